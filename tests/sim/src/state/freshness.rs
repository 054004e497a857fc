//! Checks that a linearizable response is at or after everything that any member had applied when the request was sent.
//!
//! A client's history shows a stale read only if the value that it reads has changed. This check needs no such luck. It
//! also shows that no term, index or revision falls under one cluster ID.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use api::etcdserverpb::ResponseHeader;

use crate::machine::clock::{self, TICK};

thread_local! {
    /// Shared by the state checker and the clients.
    static KNOWN: RefCell<Known> = RefCell::default();
}

/// An applied entry, and the revision after it.
#[derive(Clone, Copy, Debug, Default)]
pub struct Progress {
    pub term: u64,
    pub index: u64,
    pub revision: i64,
}

#[derive(Default)]
struct Known {
    /// By cluster ID: the highest value of each field on any member.
    clusters: BTreeMap<u64, Progress>,
    /// By cluster ID and member ID: the highest applied index, and when the member was last seen.
    members: BTreeMap<(u64, u64), (u64, Duration)>,
    /// The number of calls of [`forget`].
    generation: u64,
    responses_checked: u64,
    violation: Option<String>,
}

/// What every cluster had applied when a request was sent.
pub struct Baseline {
    clusters: BTreeMap<u64, Progress>,
    generation: u64,
}

impl Baseline {
    pub fn now() -> Self {
        KNOWN.with_borrow(|known| Self {
            clusters: known.clusters.clone(),
            generation: known.generation,
        })
    }

    /// Whether the baseline may be that of the lost side of a fork.
    pub(super) fn is_void(&self) -> bool {
        KNOWN.with_borrow(|known| known.generation != self.generation)
    }

    /// Checks the header of a response to a linearizable request.
    pub fn check(&self, method: &str, header: &ResponseHeader) {
        if self.is_void() {
            return;
        }
        let Some(before) = self.clusters.get(&header.cluster_id) else { return };
        KNOWN.with_borrow_mut(|known| {
            known.responses_checked += 1;
            // A member that has stopped may have applied more than was last seen.
            let member = known.members.get(&(header.cluster_id, header.member_id));
            let applied = member.filter(|(_, seen_at)| *seen_at + TICK >= clock::now());
            if let Some(cause) = staleness(*before, header, applied.map(|(index, _)| *index)) {
                let member = header.member_id;
                known.violation.get_or_insert(format!(
                    "member {member:x} has served {method} at {cause}, which the cluster had reached before the request"
                ));
            }
        });
    }
}

fn staleness(before: Progress, header: &ResponseHeader, applied: Option<u64>) -> Option<String> {
    // The member list has no revision.
    if header.revision != 0 && header.revision < before.revision {
        return Some(format!("revision {}, below {}", header.revision, before.revision));
    }
    if header.raft_term < before.term {
        return Some(format!("term {}, below {}", header.raft_term, before.term));
    }
    let applied = applied.filter(|index| *index < before.index)?;
    Some(format!("index {applied}, below {}", before.index))
}

/// Records where a member is at the end of this tick.
pub(super) fn note(cluster: u64, member: u64, progress: Progress) {
    KNOWN.with_borrow_mut(|known| {
        let highest = known.clusters.entry(cluster).or_default();
        highest.term = highest.term.max(progress.term);
        highest.index = highest.index.max(progress.index);
        highest.revision = highest.revision.max(progress.revision);
        let (applied, seen_at) = known.members.entry((cluster, member)).or_default();
        (*applied, *seen_at) = (progress.index.max(*applied), clock::now());
    });
}

/// For a fork, whose lost side may have been ahead.
pub(super) fn forget() {
    KNOWN.with_borrow_mut(|known| {
        *known = Known { generation: known.generation + 1, ..Known::default() }
    });
}

/// The number of responses that were checked since the last call.
///
/// # Errors
/// The first stale one among them.
pub(super) fn take_outcome() -> Result<u64, String> {
    KNOWN.with_borrow_mut(|known| match known.violation.take() {
        Some(violation) => Err(violation),
        None => Ok(std::mem::take(&mut known.responses_checked)),
    })
}
