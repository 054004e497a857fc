//! Bounds how long readers and watchers delay the removal of compacted rows, and what those rows may cost.
//!
//! A count of compactions is no bound: quota compaction can make several in a second, and others may be hours apart.

use std::time::Duration;

use host::memory::Buffer;
use tokio::time::Instant;

use crate::member::Member;

/// How long readers may delay one compaction. Kubernetes compacts at this interval.
const DELAY_MAX: Duration = Duration::from_secs(5 * 60);

/// The disk space that must remain for the writes that arrive until the rows are deleted.
const HEADROOM_BYTES_MIN: u64 = 64 << 20;

/// During a delay, the free disk space may fall to this fraction of what it was.
const HEADROOM_DIVISOR: u64 = 2;

/// During a delay, an index beyond [`Buffer::KeyIndex`] may grow by this fraction of that size.
const INDEX_GROWTH_DIVISOR: u64 = 16;

/// The oldest compaction that readers are delaying, if any.
#[derive(Default)]
pub(super) struct ReaderDelay(Option<Delayed>);

struct Delayed {
    revision: i64,
    since: Instant,
    /// The member's resources when the delay began.
    before: Resources,
}

/// What compacted rows take away while they are kept.
#[derive(Clone, Copy)]
struct Resources {
    /// 0 if the disk is full.
    headroom_bytes: u64,
    /// Writes will soon wait for the deletion of compacted rows.
    is_database_large: bool,
    index_bytes: u64,
    /// The index's share of the member's memory.
    index_bytes_max: u64,
}

/// Which readers must end, and why.
#[derive(Debug, PartialEq, Eq)]
struct Expiry {
    below_revision: i64,
    cause: Cause,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Cause {
    Timeout,
    DiskSpace,
    DatabaseSize,
    IndexMemory,
}

impl ReaderDelay {
    /// Ends the readers that exceed a bound. Call whenever the rows of the compaction at `compacted` could not be removed.
    pub(super) fn enforce(&mut self, member: &Member, compacted: i64) {
        let retained = member.store.retained_revision();
        let expiry = self.check(compacted, retained, Resources::of(member), Instant::now());
        let Some(Expiry { below_revision, cause }) = expiry else { return };
        tracing::warn!(
            below_revision,
            ?cause,
            "ending slow reads and watches that delay the removal of compacted history"
        );
        member.store.expire_readers(below_revision);
    }

    fn check(
        &mut self,
        compacted: i64,
        retained: i64,
        resources: Resources,
        now: Instant,
    ) -> Option<Expiry> {
        self.0.take_if(|delayed| delayed.revision <= retained);
        if compacted <= retained {
            return None;
        }
        let delayed =
            self.0.get_or_insert(Delayed { revision: compacted, since: now, before: resources });
        if let Some(cause) = resources.shortage(delayed.before) {
            return Some(Expiry { below_revision: compacted, cause });
        }
        // Readers that delay only later compactions have not had their time yet.
        if now.duration_since(delayed.since) >= DELAY_MAX {
            return Some(Expiry { below_revision: delayed.revision, cause: Cause::Timeout });
        }
        None
    }
}

impl Resources {
    fn of(member: &Member) -> Self {
        let backend = member.node.backend();
        let used_bytes = backend.size_bytes().saturating_sub(backend.reclaimable_bytes());
        Self {
            headroom_bytes: if member.disk_has_space() { backend.headroom_bytes() } else { 0 },
            is_database_large: member.space.quota.is_nearly_overgrown(used_bytes),
            index_bytes: member.store.read(|store| store.index_bytes()),
            index_bytes_max: Buffer::KeyIndex.bytes() as u64,
        }
    }

    fn shortage(self, before: Self) -> Option<Cause> {
        if self.headroom_bytes < HEADROOM_BYTES_MIN.max(before.headroom_bytes / HEADROOM_DIVISOR) {
            return Some(Cause::DiskSpace);
        }
        if self.is_database_large {
            return Some(Cause::DatabaseSize);
        }
        // Only growth counts, because current keys alone may exceed the index's share.
        let growth_bytes = self.index_bytes.saturating_sub(before.index_bytes);
        if self.index_bytes > self.index_bytes_max
            && growth_bytes > self.index_bytes_max / INDEX_GROWTH_DIVISOR
        {
            return Some(Cause::IndexMemory);
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const AMPLE: Resources = Resources {
        headroom_bytes: 1 << 30,
        is_database_large: false,
        index_bytes: 100,
        index_bytes_max: 1600,
    };

    #[test]
    fn readers_get_their_time_however_many_compactions_follow() {
        let (mut delay, start) = (ReaderDelay::default(), Instant::now());
        for compacted in 10..=20 {
            assert_eq!(delay.check(compacted, 5, AMPLE, start), None);
        }
        let expired = |below_revision| Some(Expiry { below_revision, cause: Cause::Timeout });
        assert_eq!(delay.check(20, 5, AMPLE, start + DELAY_MAX), expired(10));
        assert_eq!(delay.check(20, 15, AMPLE, start + DELAY_MAX), None);
        assert_eq!(delay.check(20, 15, AMPLE, start + 2 * DELAY_MAX), expired(20));
        assert_eq!(delay.check(20, 20, AMPLE, start + 9 * DELAY_MAX), None);
    }

    #[test]
    fn shortage_ends_all_readers_of_compacted_revisions_at_once() {
        let cause = |before, later| {
            let (mut delay, now) = (ReaderDelay::default(), Instant::now());
            delay.check(10, 5, before, now);
            let expiry = delay.check(20, 5, later, now)?;
            assert_eq!(expiry.below_revision, 20);
            Some(expiry.cause)
        };
        let disk = |mib: u64| Resources { headroom_bytes: mib << 20, ..AMPLE };
        assert_eq!(cause(disk(1024), disk(512)), None);
        assert_eq!(cause(disk(1024), disk(511)), Some(Cause::DiskSpace));
        assert_eq!(cause(disk(70), disk(63)), Some(Cause::DiskSpace));
        let large = Resources { is_database_large: true, ..AMPLE };
        assert_eq!(cause(AMPLE, large), Some(Cause::DatabaseSize));
        let index = |index_bytes| Resources { index_bytes, ..AMPLE };
        assert_eq!(cause(AMPLE, index(1600)), None);
        assert_eq!(cause(AMPLE, index(1601)), Some(Cause::IndexMemory));
        assert_eq!(cause(index(2000), index(2100)), None);
    }
}
