//! Which pods a StatefulSet wants.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Deserialize;

use super::pods::{Metadata, Pod};

/// A larger replica count is treated as a typo, not as a desired size.
const REPLICAS_MAX: u64 = 99;

/// The label that names the revision of the template from which a pod was created.
const REVISION_LABEL: &str = "controller-revision-hash";

/// A StatefulSet.
#[derive(Debug, Deserialize)]
pub struct StatefulSet {
    metadata: Metadata,
    spec: Spec,
    #[serde(default)]
    status: Status,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Status {
    update_revision: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Spec {
    replicas: u64,
    ordinals: Ordinals,
    selector: Selector,
    pod_management_policy: String,
    service_name: String,
    template: Template,
    update_strategy: UpdateStrategy,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct UpdateStrategy {
    r#type: String,
    rolling_update: RollingUpdate,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct RollingUpdate {
    partition: usize,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Template {
    spec: PodSpec,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct PodSpec {
    termination_grace_period_seconds: Option<u32>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Ordinals {
    start: u32,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Selector {
    match_labels: BTreeMap<String, String>,
}

impl StatefulSet {
    /// The names of the pods that should be members, by ordinal. `None` for a set that is scaled to zero or
    /// being deleted: its members stop without leaving, so that their volumes can form the cluster again.
    pub fn desired_names(&self) -> Option<Vec<String>> {
        let (start, replicas) = (u64::from(self.spec.ordinals.start), self.spec.replicas);
        if self.metadata.deletion_timestamp.is_some() || !(1..=REPLICAS_MAX).contains(&replicas) {
            return None;
        }
        let name = |ordinal| format!("{}-{ordinal}", self.metadata.name);
        Some((start..start + replicas).map(name).collect())
    }

    /// Whether pods are made without waiting for the one before to be ready.
    pub fn starts_in_parallel(&self) -> bool {
        self.spec.pod_management_policy == "Parallel"
    }

    /// Whether `pod` was created from another template than the current one.
    pub fn is_outdated(&self, pod: &Pod) -> bool {
        let revisions = (pod.metadata.labels.get(REVISION_LABEL), &self.status.update_revision);
        matches!(revisions, (Some(revision), Some(current)) if revision != current)
    }

    /// Whether Kubernetes replaces the pod of this name when the template changes.
    pub fn updates_automatically(&self, pod: &str) -> bool {
        let strategy = &self.spec.update_strategy;
        let names = self.desired_names().unwrap_or_default();
        let mut unheld = names.iter().skip(strategy.rolling_update.partition);
        strategy.r#type == "RollingUpdate" && unheld.any(|name| name == pod)
    }

    /// Whether `host` is the DNS name that the set's headless Service gives to `pod`, and so stands for the pod's IP
    /// address.
    pub fn is_pod_host(&self, pod: &str, host: &str) -> bool {
        host.split('.').take(2).eq([pod, self.spec.service_name.as_str()])
    }

    /// The time from the start of a pod's termination to SIGKILL, if the pod template sets it.
    pub fn grace_period(&self) -> Option<Duration> {
        let seconds = self.spec.template.spec.termination_grace_period_seconds?;
        Some(Duration::from_secs(seconds.into()))
    }

    /// A label selector for the StatefulSet's pods. Match expressions are omitted, so other pods may match too.
    pub fn selector(&self) -> String {
        let labels = self.spec.selector.match_labels.iter();
        labels.map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(",")
    }
}

/// The ordinal of `pod` in StatefulSet `set`; `None` if the pod does not belong to the set.
pub fn ordinal(set: &str, pod: &str) -> Option<u32> {
    let ordinal = pod.rsplit_once('-')?.1.parse().ok()?;
    (pod == format!("{set}-{ordinal}")).then_some(ordinal)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn desired(spec: Value, deleted: Option<&str>) -> Option<String> {
        let set = json!({"metadata": {"name": "q", "deletionTimestamp": deleted}, "spec": spec});
        Some(serde_json::from_value::<StatefulSet>(set).unwrap().desired_names()?.join(" "))
    }

    #[test]
    fn names_count_from_the_first_ordinal() {
        assert_eq!(desired(json!({"replicas": 2}), None).unwrap(), "q-0 q-1");
        let moved = json!({"replicas": 2, "ordinals": {"start": 9}});
        assert_eq!(desired(moved, None).unwrap(), "q-9 q-10");
    }

    #[test]
    fn stopped_or_deleted_stateful_set_removes_no_members() {
        assert_eq!(desired(json!({"replicas": 0}), None), None);
        assert_eq!(desired(json!({"replicas": 3000}), None), None);
        assert_eq!(desired(json!({"replicas": 3}), Some("2026-01-01T00:00:00Z")), None);
    }

    #[test]
    fn pods_of_other_sets_have_no_ordinal() {
        assert_eq!(ordinal("a-b", "a-b-12"), Some(12));
        for pod in ["a", "a-", "a-b-1", "a-01", "b-1"] {
            assert_eq!(ordinal("a", pod), None, "{pod}");
        }
    }
}
