//! Whether the cluster's data fits on this disk next to the archives of earlier members: pure functions.

use super::probe::SeedResponse;
use crate::model::marker::ProcessIdentity;

/// The raft log and the database's write-ahead file need about this much beside a large database.
const WORKING_BYTES: u64 = 64 << 20;

/// The disk space that a new member needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SpaceNeeded {
    /// Below this the data certainly do not fit.
    pub(super) least_bytes: u64,
    /// Below this, redundant archives are emptied.
    pub(super) wanted_bytes: u64,
    /// A quorum answers, and has at least two voters besides the member that the joining one replaces.
    pub(super) may_empty_archives: bool,
}

impl SpaceNeeded {
    /// By what the members of `cluster` report. Released versions report no size: `former_bytes`, the largest
    /// member that this directory has held, stands in. Nor do they tell voters from learners, so no archive is
    /// emptied on their word. `own` is the joining member.
    pub(super) fn of(
        cluster: u64,
        own: &ProcessIdentity,
        answers: &[SeedResponse],
        former_bytes: u64,
    ) -> Self {
        let members = || answers.iter().filter(|peer| peer.found.cluster == cluster);
        let running = || members().filter_map(SeedResponse::running);
        // A compressed database is smaller than its data.
        let stored_bytes = running().map(|report| match report.database_bytes {
            0 => report.in_use_bytes,
            database_bytes => database_bytes.min(report.in_use_bytes),
        });
        let least_bytes = stored_bytes.min().unwrap_or_default();
        let reported =
            running().map(|report| report.database_bytes).max().filter(|bytes| *bytes > 0);
        let size = reported.unwrap_or(former_bytes).max(least_bytes);
        let is_other = |voter: &&ProcessIdentity| {
            voter.name != own.name && !voter.peer_urls.iter().any(|url| own.peer_urls.contains(url))
        };
        let mut other_voter_counts = running()
            .filter(|report| report.has_quorum)
            .map(|report| report.voters.iter().filter(is_other).count());
        Self {
            least_bytes,
            wanted_bytes: size.saturating_add(size / 4).saturating_add(size.min(WORKING_BYTES)),
            may_empty_archives: other_voter_counts.any(|count| count >= 2),
        }
    }

    /// Bytes that an operator has to free before a join request is worth making; a member that cannot catch up
    /// would block every other membership change.
    pub(super) fn missing_bytes(&self, free_bytes: u64, redundant_bytes: u64) -> u64 {
        let freed = if self.may_empty_archives { redundant_bytes } else { 0 };
        self.least_bytes.saturating_sub(free_bytes.saturating_add(freed))
    }
}
