//! What happens when a member meets a cluster that has replaced its own.
//!
//! No acknowledged write is given up without an operator's decision. If only one side has writes that the other lacks,
//! that side goes on. If both have, the older one stops serving and keeps its data.

use serde::{Deserialize, Serialize};

use crate::ancestry::Name;
use crate::record::Discard;
use crate::{Ancestry, Concession, End, Mark, Relation};

/// What one member knows of its cluster's history.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct History {
    /// The member's cluster.
    pub ancestry: Ancestry,
    /// See [`crate::Record::is_replacement`]. Any other cluster counts only at the address of a member.
    pub is_replacement: bool,
    pub(crate) first_change: u64,
    /// The last client write that the member has, or a later point.
    pub last_write: Mark,
    pub(crate) discards: Vec<Discard>,
    /// Set once the cluster has given way to an older one.
    pub concession: Option<Concession>,
    /// While it has no writes, the cluster gives way if the receiver's cluster asks it to.
    pub may_concede: bool,
}

/// The writes that one history has and another lacks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Unshared {
    /// An upper bound: leases that expired between two writes count too.
    pub writes: u64,
    /// Both have all writes up to this revision.
    pub after_revision: i64,
}

/// What a member of the older cluster does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It archives its data and joins the newer cluster.
    Join,
    /// It goes on. The newer cluster gives way once the older one has a quorum.
    Continue,
    /// It stops serving, and keeps its data in place until an operator chooses a side.
    Hold,
}

/// The result of [`History::meet`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Meeting {
    /// What the member does.
    pub outcome: Outcome,
    /// What the member has, and the newer cluster lacks.
    pub own: Unshared,
    /// The number of writes that the newer cluster has, and the member lacks.
    pub other_writes: u64,
}

impl History {
    /// `None` unless `other` has replaced this member's cluster.
    pub fn meet(&self, other: &Self) -> Option<Meeting> {
        let is_newer = match self.ancestry.relation_to(&other.ancestry) {
            Relation::Ancestor => true,
            // Every recovery and restore begins above the revisions that it knows of.
            Relation::Diverged => {
                self.is_replacement
                    && other.is_replacement
                    && other.first_change > self.first_change
            }
            Relation::Same | Relation::Descendant | Relation::Unrelated => false,
        };
        (is_newer && other.is_in_use()).then(|| self.weigh(other))
    }

    /// Whether this cluster has replaced `cluster_id`, for a member of which only that ID is known.
    pub fn replaces(&self, cluster_id: u64) -> bool {
        let is_ancestor =
            Ancestry::of_ids(cluster_id, &[]).relation_to(&self.ancestry) == Relation::Ancestor;
        is_ancestor && self.is_replacement && !self.gives_way_to(cluster_id)
    }

    /// False for what may be a mere copy: a directory from `snapshot restore` to which no client has written.
    fn is_in_use(&self) -> bool {
        self.is_replacement || self.last_write.change > self.first_change
    }

    /// As [`Self::meet`], if `successor` is known to have replaced this member's cluster.
    pub fn weigh(&self, successor: &Self) -> Meeting {
        let (own, other_writes) =
            (self.unshared_with(successor), successor.unshared_with(self).writes);
        let is_chosen = |it: &Concession| it.recovering_member.is_some();
        let concession =
            successor.concession.as_ref().filter(|it| it.cluster_id == self.ancestry.cluster_id);
        let outcome = match concession {
            Some(concession) if is_chosen(concession) => Outcome::Hold,
            Some(_) => Outcome::Continue,
            None if self.concession.as_ref().is_some_and(is_chosen) => Outcome::Join,
            None if own.writes <= successor.discarded_writes_of(self) => Outcome::Join,
            None if other_writes == 0 && successor.may_concede => Outcome::Continue,
            None => Outcome::Hold,
        };
        Meeting { outcome, own, other_writes }
    }

    /// Whether this cluster has left its place to `cluster_id`, which goes on under that ID.
    fn gives_way_to(&self, cluster_id: u64) -> bool {
        let concession = self.concession.as_ref();
        concession.is_some_and(|it| it.cluster_id.0 == cluster_id && it.recovering_member.is_none())
    }

    /// The writes of this history that `other` lacks, summed over this cluster and its ancestors.
    pub fn unshared_with(&self, other: &Self) -> Unshared {
        let ancestors = self.ancestry.ancestors.iter();
        let ancestors = ancestors.filter_map(|it| Some((it.name(), it.first_change, it.end?.last)));
        let own = (self.ancestry.name(), self.first_change, self.last_write);
        let mut unshared = Unshared::default();
        for (name, first_change, last) in ancestors.chain([own]) {
            let shared = other.share_of(name, last);
            let shared_change = shared.map_or(0, |mark| mark.change).max(first_change);
            unshared.writes += last.change.saturating_sub(shared_change);
            if let Some(shared) = shared {
                unshared.after_revision = shared.revision.min(last.revision);
            }
        }
        unshared
    }

    /// How much this history has of a copy of cluster `name` that ends at `last`.
    fn share_of(&self, name: Name, last: Mark) -> Option<Mark> {
        // A cluster has all its acknowledged writes, even if the member that reports lags.
        if self.ancestry.name().matches(name) {
            return Some(last);
        }
        let End { last: end, committed } = self.ancestry.ancestor(name)?.end?;
        Some(match last.position.zip(end.position) {
            Some((last_position, end_position)) if last_position <= end_position => last,
            Some(((last_term, _), (end_term, _))) if last_term > end_term => committed,
            _ => end,
        })
    }

    fn discarded_writes_of(&self, other: &Self) -> u64 {
        let discards = self.discards.iter().filter(|it| it.cluster_id == other.ancestry.cluster_id);
        discards.map(|it| it.writes).max().unwrap_or(0)
    }
}
