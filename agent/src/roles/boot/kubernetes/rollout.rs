//! What a StatefulSet's rolling update means for one of its pods.
//!
//! Kubernetes replaces the pods from the highest ordinal down, and waits until each new pod is ready. It does not look
//! at the lower pods, and knows nothing of a quorum.

use super::pods::Pod;
use super::stateful_set::StatefulSet;

/// Whether the rolling update has yet to replace `pod`.
pub fn will_replace(set: &StatefulSet, pod: &Pod) -> bool {
    set.is_outdated(pod) && set.updates_automatically(&pod.metadata.name)
}

/// Whether `own` has to pass its readiness probe without a quorum, so that the update reaches the other pods.
///
/// That is so only if the outage is older than `own`. Otherwise a template that breaks the first pod would spread to
/// all pods in any later outage.
pub fn is_blocked_by(set: &StatefulSet, own: &Pod, pods: &[Pod]) -> bool {
    if set.is_outdated(own) {
        return false;
    }
    let is_remaining =
        |pod: &&Pod| set.is_outdated(pod) && pod.metadata.deletion_timestamp.is_none();
    let remaining: Vec<_> = pods.iter().filter(is_remaining).collect();
    if !remaining.iter().any(|pod| will_replace(set, pod)) {
        return false;
    }
    if remaining.iter().any(|pod| pod.may_lose_data()) {
        return false;
    }
    let Some(created) = &own.metadata.creation_timestamp else { return false };
    remaining.iter().all(|pod| pod.is_unready_since(created))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    const BEFORE: &str = "2026-01-01T00:00:00Z";
    const UPDATE: &str = "2026-01-01T00:01:00Z";
    const AFTER: &str = "2026-01-01T00:02:00Z";

    fn set(strategy: Value) -> StatefulSet {
        let spec = json!({"replicas": 3, "updateStrategy": strategy});
        let status = json!({"updateRevision": "new"});
        from_value(json!({"metadata": {"name": "q"}, "spec": spec, "status": status})).unwrap()
    }

    fn rolling(partition: u32) -> StatefulSet {
        set(json!({"type": "RollingUpdate", "rollingUpdate": {"partition": partition}}))
    }

    /// `N` has the new template. Of the old pods, `R` is ready, `p` is pending, `u` has been unready since before the
    /// update, `l` became unready later, and `t` is terminating. `e` is like `u`, and `E` like `p`, with an emptyDir.
    fn pod((ordinal, letter): (usize, char)) -> Pod {
        let (revision, created) = if letter == 'N' { ("new", UPDATE) } else { ("old", BEFORE) };
        let metadata = json!({
            "name": format!("q-{ordinal}"),
            "labels": {"controller-revision-hash": revision},
            "creationTimestamp": created,
            "deletionTimestamp": (letter == 't').then_some(AFTER),
        });
        let ready = json!({
            "type": "Ready",
            "status": if letter == 'R' { "True" } else { "False" },
            "lastTransitionTime": if letter == 'l' { AFTER } else { BEFORE },
        });
        let status = match letter {
            'p' | 'E' => json!({"phase": "Pending"}),
            _ => json!({"phase": "Running", "conditions": [ready]}),
        };
        let volumes = match letter {
            'e' | 'E' => json!([{"persistentVolumeClaim": {}}, {"emptyDir": {}}]),
            _ => json!([{"persistentVolumeClaim": {}}]),
        };
        from_value(json!({"metadata": metadata, "spec": {"volumes": volumes}, "status": status}))
            .unwrap()
    }

    fn is_blocked_by_last(set: &StatefulSet, letters: &str) -> bool {
        let pods: Vec<_> = letters.chars().enumerate().map(pod).collect();
        is_blocked_by(set, pods.last().unwrap(), &pods)
    }

    #[test]
    fn correction_reaches_pods_that_were_already_down() {
        for pods in ["ppN", "uuN", "uNN", "utN", "EEN"] {
            assert!(is_blocked_by_last(&rolling(0), pods), "{pods}");
        }
    }

    #[test]
    fn update_spreads_neither_to_pods_that_served_nor_to_ephemeral_data() {
        for pods in ["RRN", "RuN", "luN", "llN", "epN", "tNN", "NNN", "uuu"] {
            assert!(!is_blocked_by_last(&rolling(0), pods), "{pods}");
        }
    }

    #[test]
    fn pods_that_the_strategy_holds_back_are_not_replaced() {
        let on_delete = set(json!({"type": "OnDelete"}));
        for (set, is_replaced) in [(rolling(1), true), (rolling(2), false), (on_delete, false)] {
            assert_eq!(will_replace(&set, &pod((1, 'R'))), is_replaced, "{set:?}");
            assert_eq!(is_blocked_by_last(&set, "uuN"), is_replaced, "{set:?}");
        }
    }
}
