//! A cluster and its ancestors, and the comparison of two of them.

use serde::{Deserialize, Serialize};

use crate::HexId;

/// A cluster, and the clusters that its data came from.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Ancestry {
    /// etcd's cluster ID.
    pub cluster_id: HexId,
    /// Random, and kept by every recovery and restore. `None` until a leader has heard from all members.
    pub identity: Option<HexId>,
    /// Oldest first.
    pub ancestors: Vec<Ancestor>,
}

/// A cluster that another one came from or has replaced.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Ancestor {
    /// etcd's cluster ID.
    pub cluster_id: HexId,
    /// The ancestor's identity, if it had one.
    pub identity: Option<HexId>,
    /// The [`change_count`] with which the ancestor began.
    pub first_change: u64,
    /// How much of the ancestor's history the descendant has. `None` if it has nothing, or that is not recorded.
    pub end: Option<End>,
    /// The data came from this ancestor through a mere copy, so the descendant has not replaced it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_copied: bool,
}

/// Where a descendant's copy of a history ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct End {
    /// The end of the copy.
    pub last: Mark,
    /// The end of what was known to be committed. A later leader may have replaced the rest.
    pub committed: Mark,
}

/// A point in the history of one cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    /// The revision.
    pub revision: i64,
    /// The [`change_count`].
    pub change: u64,
    /// Term and index in the raft log. A backup has none.
    pub position: Option<(u64, u64)>,
}

/// A number that every change of keys, v2 keys, users or roles raises by one.
pub fn change_count(revision: i64, v2_index: u64, auth_revision: u64) -> u64 {
    revision.unsigned_abs().saturating_add(v2_index).saturating_add(auth_revision)
}

/// The [`change_count`] of a cluster without any write: revision 1, and auth revision 1.
pub(crate) const EMPTY_CHANGE: u64 = 2;

/// What one cluster is to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Relation {
    /// They are one cluster.
    Same,
    /// The other cluster was recovered or restored from this one.
    Ancestor,
    /// This cluster was recovered or restored from the other one.
    Descendant,
    /// Both come from a third cluster.
    Diverged,
    /// No record connects them.
    Unrelated,
}

/// A cluster ID with its identity.
#[derive(Clone, Copy)]
pub(crate) struct Name(HexId, Option<HexId>);

impl Name {
    pub(crate) fn cluster_id(self) -> HexId {
        self.0
    }

    /// Without an identity, the cluster ID alone decides.
    pub(crate) fn matches(self, other: Self) -> bool {
        self.0 == other.0 && self.1.zip(other.1).is_none_or(|(own, other)| own == other)
    }
}

impl Ancestor {
    pub(crate) fn name(&self) -> Name {
        Name(self.cluster_id, self.identity)
    }
}

impl Ancestry {
    /// What a release before 0.6 records: a cluster ID, and the IDs before its recoveries.
    pub fn of_ids(cluster_id: u64, parents: &[u64]) -> Self {
        let ancestor = |id: &u64| Ancestor { cluster_id: HexId(*id), ..Ancestor::default() };
        let ancestors = parents.iter().map(ancestor).collect();
        Self { cluster_id: HexId(cluster_id), identity: None, ancestors }
    }

    /// What this cluster is to `other`.
    pub fn relation_to(&self, other: &Self) -> Relation {
        if self.name().matches(other.name()) {
            return Relation::Same;
        }
        if other.ancestor(self.name()).is_some() {
            return Relation::Ancestor;
        }
        if self.ancestor(other.name()).is_some() {
            return Relation::Descendant;
        }
        let has_same_identity = self.identity.is_some() && self.identity == other.identity;
        let has_common_ancestor =
            self.ancestors.iter().any(|ancestor| other.ancestor(ancestor.name()).is_some());
        if has_same_identity || has_common_ancestor {
            return Relation::Diverged;
        }
        Relation::Unrelated
    }

    /// Whether both clusters have an identity and are unrelated. Without an identity, a restore is not recorded.
    pub fn is_certainly_unrelated_to(&self, other: &Self) -> bool {
        self.identity.is_some()
            && other.identity.is_some()
            && self.relation_to(other) == Relation::Unrelated
    }

    pub(crate) fn name(&self) -> Name {
        Name(self.cluster_id, self.identity)
    }

    pub(crate) fn ancestor(&self, name: Name) -> Option<&Ancestor> {
        self.ancestors.iter().rfind(|ancestor| ancestor.name().matches(name))
    }
}
