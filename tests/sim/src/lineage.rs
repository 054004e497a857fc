//! The state with which each cluster ID began, and the cluster from which that state came.
//!
//! A client that has a response of one cluster asks here what that response still promises in another cluster.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use crate::contents::Contents;

thread_local! {
    /// By cluster ID. The inheritance rule writes, and the clients read.
    static ORIGINS: RefCell<BTreeMap<u64, Rc<Origin>>> = RefCell::default();
}

pub struct Origin {
    /// `None` for a cluster that began empty.
    pub parent: Option<Parent>,
    /// The first member's state, which the inheritance rule has compared with its source.
    pub contents: Contents,
    pub began_at: Duration,
}

#[derive(Clone, Copy)]
pub struct Parent {
    pub cluster: u64,
    pub kept: Kept,
}

/// How much of one cluster's history a later cluster must have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Kept {
    pub revision: i64,
    pub v2_index: u64,
}

impl Kept {
    /// Within one cluster ID, and for a successor without an excuse.
    pub const ALL: Self = Self { revision: i64::MAX, v2_index: u64::MAX };

    fn min(self, other: Self) -> Self {
        Self {
            revision: self.revision.min(other.revision),
            v2_index: self.v2_index.min(other.v2_index),
        }
    }
}

pub fn add(cluster: u64, origin: Origin) {
    ORIGINS.with_borrow_mut(|origins| origins.insert(cluster, Rc::new(origin)));
}

/// `None` until a member of the cluster has run.
pub fn origin(cluster: u64) -> Option<Rc<Origin>> {
    ORIGINS.with_borrow(|origins| origins.get(&cluster).cloned())
}

/// What `later` has of the history of `earlier`; `None` if it does not descend from `earlier`.
pub fn kept(earlier: u64, later: u64) -> Option<Kept> {
    if earlier == later {
        return Some(Kept::ALL);
    }
    let parent = origin(later)?.parent?;
    Some(kept(earlier, parent.cluster)?.min(parent.kept))
}

/// The origins of all clusters that descend from `cluster`.
pub fn successors(cluster: u64) -> Vec<Rc<Origin>> {
    let origins = ORIGINS.with_borrow(BTreeMap::clone).into_iter();
    let later = origins.filter(|(id, _)| *id != cluster && kept(cluster, *id).is_some());
    later.map(|(_, origin)| origin).collect()
}

/// Whether `later` must have the write that `earlier` has acknowledged at `revision`.
pub fn has_revision(earlier: u64, later: u64, revision: i64) -> bool {
    kept(earlier, later).is_some_and(|kept| revision <= kept.revision)
}

/// The time at which a promise of `earlier` about the lease of `key` ends in `later`, however long the promise was.
pub fn lease_bound(earlier: u64, later: u64, key: &str) -> Duration {
    let (Some(kept), Some(origin)) = (kept(earlier, later), origin(later)) else {
        return Duration::ZERO;
    };
    if kept == Kept::ALL {
        return Duration::MAX;
    }
    origin.contents.lease_time_left(key).map_or(Duration::ZERO, |left| origin.began_at + left)
}
