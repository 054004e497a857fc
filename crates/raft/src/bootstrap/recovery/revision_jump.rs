//! The first revision of a recovered or restored cluster. Clients may have seen revisions that only the lost members
//! had, so the new cluster begins far above the highest known one.
//!
//! The functions here return a revision. Two other places compute a `--bump-revision`, the amount that a restore adds
//! to data whose revision has not been read yet:
//!
//! - `agent/src/roles/boot/restore.rs` adds the Unix time in seconds, to raise the v2 index, which no witness or backup
//!   store reserves. The first revision is chosen afterwards, from the raised data. Skipping revisions in the agent
//!   would skip them twice.
//! - `hooks/src/features/backup/restore/attempt.rs` adds [`REVISIONS_SKIPPED`] plus the distance from a lower bound of
//!   the data's revision to the highest known revision. The result exceeds that of `after_recorded` if the bound is
//!   not exact. The charm repeats the constant, because this crate would bring openraft, tokio and SQLite into the
//!   hooks. Change both constants together.

/// The default revision bump of a recovery: more revisions than the lost members can have been ahead.
pub const REVISIONS_SKIPPED: i64 = 1_000_000_000;

/// More revisions than any cluster writes in a second. Multiplied by the Unix time, it stays exact in JSON.
const REVISIONS_PER_S_MAX: i64 = 1_000_000;

/// The first revision if no cluster is known to have passed `reached`, and a record would show one that has.
pub(crate) fn after_recorded(reached: i64) -> i64 {
    reached.saturating_add(REVISIONS_SKIPPED)
}

/// The first revision if the same data may have begun another cluster, at a revision that nothing records.
pub(crate) fn after_unrecorded(reached: i64, now_s: u64) -> i64 {
    let from_clock = i64::try_from(now_s).unwrap_or(0).saturating_mul(REVISIONS_PER_S_MAX);
    after_recorded(reached).max(from_clock)
}

/// The first revision for superseded data. The lost successor has skipped revisions too, from about the same data.
pub(super) fn after_lost_successor(reached: i64, now_s: u64) -> i64 {
    after_unrecorded(after_recorded(reached), now_s)
}
