//! The refusals that protect data or access. A batch fails if none of its runs reaches one of them.
//!
//! A guard is recognized by its message, in the timeline or in a gRPC status, so the members need no special build.
//! Every edit changes every seed's run, so list a guard only if at least 8 of 200 seeds reach it.

use std::cell::RefCell;
use std::collections::BTreeSet;

/// A batch of fewer runs may miss a guard by chance.
pub const RUNS_MIN: u64 = 200;

pub struct Guard {
    pub name: &'static str,
    /// A part of the message that only this refusal produces.
    pub text: &'static str,
}

#[rustfmt::skip]
pub const ALL: &[Guard] = &[
    guard("a request without permission is denied", "etcdserver: permission denied"),
    guard("an invalid token is rejected", "etcdserver: invalid auth token"),
    guard("a compacted revision is not read", "required revision has been compacted"),
    guard("no key is attached to a lease that has ended", "etcdserver: requested lease not found"),
    guard("a full quota or disk rejects puts", "mvcc: database space exceeded"),
    guard("a learner without the log is not promoted", "a learner member which is in sync with leader"),
    guard("the last voter stays", "this is the last voting member"),
    guard("a voter that the quorum needs is not removed", "etcdserver: unhealthy cluster"),
    guard("a running member with a quorum is not recovered", "admin recover is refused: QuorumAvailable"),
    guard("a stopped member of a quorum is not recovered", "quorate recover is refused: HasQuorum"),
    guard("--force-new-cluster is refused beside a quorum", "--force-new-cluster would create a second cluster"),
    guard("a recovered member does not start beside the old quorum", "of the original cluster are running again"),
    guard("a superseded cluster stops", "the cluster was recovered without this member"),
    guard("the writes of a superseded cluster await a choice", "histories have diverged"),
    guard("--restore-file overwrites no member", "has the data of a member; restore on an empty volume"),
    guard("--restore-file replaces no running cluster", "serves other data at"),
    guard("snapshot restore overwrites no member", "belongs to a member already; choose an empty"),
    guard("another cluster's disk does not start", ", but the member at "),
    guard("a copy of a disk stays out", "this data directory is a copy of the member"),
    guard("a disk that was rolled back does not vote", "this member's disk was rolled back"),
    guard("a fork is reported", "forked history: a peer's log contradicts"),
    guard("the side of a fork without a quorum is fenced", "which is fenced and keeps its data"),
    guard("a fenced or corrupt member serves no keys", "etcdserver: corrupt cluster"),
];

thread_local! {
    static REACHED: RefCell<BTreeSet<&'static str>> = const { RefCell::new(BTreeSet::new()) };
}

const fn guard(name: &'static str, text: &'static str) -> Guard {
    Guard { name, text }
}

/// Records the guards that `message` shows.
pub fn observe(message: &str) {
    let shown = ALL.iter().filter(|guard| message.contains(guard.text));
    REACHED.with_borrow_mut(|reached| reached.extend(shown.map(|guard| guard.name)));
}

/// The names of the guards that this run has reached.
pub fn reached() -> Vec<String> {
    REACHED.with_borrow(|reached| reached.iter().map(|name| (*name).to_owned()).collect())
}
