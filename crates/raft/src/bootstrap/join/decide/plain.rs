//! Decides for a member without join settings, which starts as etcd does unless its cluster was recovered without it.

use storage::KnownCluster;

/// The inputs of the decision in plain mode.
#[derive(Debug)]
pub(in crate::bootstrap::join) struct PlainInputs {
    /// The directory records a cluster that has superseded its own.
    pub(in crate::bootstrap::join) has_successor: bool,
    pub(in crate::bootstrap::join) has_identity: bool,
    /// `--initial-cluster-state existing`.
    pub(in crate::bootstrap::join) joins_existing: bool,
    /// A recovered cluster that has lost a member with this member's peer URLs.
    pub(in crate::bootstrap::join) missed_by: Option<KnownCluster>,
}

/// The next action in plain mode.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::bootstrap::join) enum PlainAction {
    /// Start the node. That fails for a member that was removed, has left, or was never added.
    Start,
    /// Bootstrap a cluster once the other initial members agree.
    Bootstrap,
    /// Record this recovered cluster in the directory, then join it.
    RecordSuccessor(KnownCluster),
    /// Join the recovered cluster that the directory records. No operator has to add the member.
    JoinSuccessor,
}

/// Returns the next action for the data directory of a member in plain mode.
pub(in crate::bootstrap::join) fn decide_plain(now: PlainInputs) -> PlainAction {
    if now.has_successor {
        return PlainAction::JoinSuccessor;
    }
    if now.has_identity {
        return PlainAction::Start;
    }
    if !now.joins_existing {
        return PlainAction::Bootstrap;
    }
    if let Some(successor_cluster) = now.missed_by {
        return PlainAction::RecordSuccessor(successor_cluster);
    }
    PlainAction::Start
}

#[cfg(test)]
mod tests {
    use super::*;

    const EMPTY: PlainInputs = PlainInputs {
        has_successor: false,
        has_identity: false,
        joins_existing: false,
        missed_by: None,
    };

    #[test]
    fn only_an_empty_directory_of_a_new_cluster_bootstraps() {
        assert_eq!(decide_plain(EMPTY), PlainAction::Bootstrap);
        assert_eq!(decide_plain(PlainInputs { has_identity: true, ..EMPTY }), PlainAction::Start);
        assert_eq!(decide_plain(PlainInputs { joins_existing: true, ..EMPTY }), PlainAction::Start);
    }

    #[test]
    fn member_joins_the_cluster_that_was_recovered_without_it() {
        for has_identity in [false, true] {
            let superseded = PlainInputs { has_successor: true, has_identity, ..EMPTY };
            assert_eq!(decide_plain(superseded), PlainAction::JoinSuccessor);
        }
        let recovered = KnownCluster { cluster: 7, peer_urls: Vec::new() };
        let missed =
            PlainInputs { joins_existing: true, missed_by: Some(recovered.clone()), ..EMPTY };
        assert_eq!(decide_plain(missed), PlainAction::RecordSuccessor(recovered));
    }
}
