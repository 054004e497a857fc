//! The fields of a Kubernetes pod that a member needs.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::IgnoredAny;

/// A pod.
#[derive(Debug, Default, Deserialize)]
pub struct Pod {
    pub metadata: Metadata,
    #[serde(default)]
    spec: Spec,
    #[serde(default)]
    pub status: Status,
}

/// The metadata that every Kubernetes object has.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Metadata {
    pub name: String,
    pub uid: String,
    pub labels: BTreeMap<String, String>,
    pub annotations: BTreeMap<String, String>,
    /// Kubernetes writes all times in UTC and to the second, so they can be compared as text.
    pub creation_timestamp: Option<String>,
    pub deletion_timestamp: Option<String>,
    pub deletion_grace_period_seconds: Option<u64>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Spec {
    volumes: Vec<Volume>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Volume {
    empty_dir: Option<IgnoredAny>,
    persistent_volume_claim: Option<IgnoredAny>,
}

/// A pod's status, as reported by the kubelet.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Status {
    #[serde(rename = "podIP")]
    pub pod_ip: Option<String>,
    #[serde(rename = "hostIP")]
    pub host_ip: Option<String>,
    phase: String,
    conditions: Vec<Condition>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Condition {
    r#type: String,
    status: String,
    last_transition_time: Option<String>,
}

impl Pod {
    /// Whether it will never run again. The object of an evicted pod stays for a long time.
    pub fn has_ended(&self) -> bool {
        matches!(self.status.phase.as_str(), "Failed" | "Succeeded")
    }

    /// Whether the pod is ready and not being deleted.
    pub fn is_ready(&self) -> bool {
        let is_ready = |it: &Condition| it.r#type == "Ready" && it.status == "True";
        self.metadata.deletion_timestamp.is_none() && self.status.conditions.iter().any(is_ready)
    }

    /// Whether the pod existed at `time`, and has not been ready at any moment since.
    pub fn is_unready_since(&self, time: &str) -> bool {
        let is_earlier = |other: &Option<String>| other.as_deref().is_some_and(|it| it <= time);
        if self.is_pending() {
            return is_earlier(&self.metadata.creation_timestamp);
        }
        let ready = self.status.conditions.iter().find(|condition| condition.r#type == "Ready");
        ready.is_some_and(|ready| ready.status != "True" && is_earlier(&ready.last_transition_time))
    }

    /// Whether the pod has run, and may keep its data on a volume that is deleted with it.
    pub fn may_lose_data(&self) -> bool {
        let volumes = &self.spec.volumes;
        let has_claim = volumes.iter().any(|volume| volume.persistent_volume_claim.is_some());
        let has_empty_dir = volumes.iter().any(|volume| volume.empty_dir.is_some());
        !self.is_pending() && (has_empty_dir || !has_claim)
    }

    fn is_pending(&self) -> bool {
        self.status.phase == "Pending"
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn pod_is_ready_only_if_serving_and_not_terminating() {
        for (phase, ready, deleted, expected) in [
            ("Running", "True", None, (true, false)),
            ("Running", "Unknown", None, (false, false)),
            ("Running", "True", Some("2026-01-01T00:00:00Z"), (false, false)),
            ("Pending", "False", None, (false, false)),
            ("Failed", "False", None, (false, true)),
        ] {
            let conditions = json!([{"type": "PodScheduled", "status": "True"}, {"type": "Ready", "status": ready}]);
            let pod = json!({
                "metadata": {"name": "a", "deletionTimestamp": deleted},
                "status": {"phase": phase, "conditions": conditions},
            });
            let pod: Pod = serde_json::from_value(pod).unwrap();
            assert_eq!((pod.is_ready(), pod.has_ended()), expected, "{pod:?}");
        }
    }
}
