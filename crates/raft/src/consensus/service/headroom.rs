//! How many more bytes of entries a member's disks can store before deletions and compactions lose their reserve.
//!
//! A peer reports its headroom only a few times per election timeout, and clients can write more than its reserve in
//! that time. So the entries in this member's raft log that the peer had not applied count against its last report.

/// The disk space that one byte of an entry may take: in the raft log, in the database's write-ahead file, in the
/// database, and as unused space in its pages.
const DISK_BYTES_PER_BYTE: u64 = 4;

/// The bytes of entries that fit if the raft log may grow by `log_bytes` and the database by `database_bytes`. Both
/// may be on one disk.
pub(super) fn entry_bytes(log_bytes: u64, database_bytes: u64) -> u64 {
    log_bytes.min(database_bytes) / DISK_BYTES_PER_BYTE
}

/// The end of this member's raft log at one moment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LogEnd {
    pub(crate) index: u64,
    /// The size of all entries that this process had appended.
    pub(crate) appended_bytes: u64,
}

/// One peer's headroom.
#[derive(Debug, Default)]
pub(super) struct PeerHeadroom {
    reported_bytes: u64,
    /// The part of this member's appended bytes that the peer had applied when it reported.
    applied_bytes: u64,
    /// An earlier end of the log that the peer has yet to reach. A peer under load never reaches the current end.
    awaited: Option<LogEnd>,
}

impl PeerHeadroom {
    /// Records a report that the peer made at the index `applied`, and that arrives when the log ends at `end`.
    pub(super) fn record(&mut self, reported_bytes: u64, applied: u64, end: LogEnd) {
        self.reported_bytes = reported_bytes;
        let awaited = *self.awaited.get_or_insert(end);
        if applied >= end.index {
            (self.applied_bytes, self.awaited) = (end.appended_bytes, None);
        } else if applied >= awaited.index {
            (self.applied_bytes, self.awaited) = (awaited.appended_bytes, Some(end));
        }
    }

    /// Whether the peer can store all entries up to a total of `appended_bytes`.
    pub(super) fn covers(&self, appended_bytes: u64) -> bool {
        let outstanding_bytes = appended_bytes.saturating_sub(self.applied_bytes);
        outstanding_bytes <= self.reported_bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Every entry has 100 bytes.
    fn end(index: u64) -> LogEnd {
        LogEnd { index, appended_bytes: 100 * index }
    }

    #[test]
    fn entries_since_the_report_use_up_the_headroom() {
        let mut peer = PeerHeadroom::default();
        peer.record(500, 10, end(10));
        assert!(peer.covers(1500) && !peer.covers(1501));
        peer.record(0, 16, end(16));
        assert!(peer.covers(1600), "one more write may find out whether the disk is full");
        assert!(!peer.covers(1601));
    }

    #[test]
    fn entries_that_a_lagging_peer_has_not_applied_still_count() {
        let mut peer = PeerHeadroom::default();
        peer.record(500, 10, end(10));
        peer.record(500, 10, end(14));
        peer.record(500, 13, end(18));
        assert!(!peer.covers(1501));
        peer.record(500, 15, end(22));
        assert!(peer.covers(1900) && !peer.covers(1901));
    }

    #[test]
    fn index_of_a_truncated_entry_is_not_awaited_forever() {
        let mut peer = PeerHeadroom::default();
        peer.record(0, 10, end(20));
        peer.record(0, 11, LogEnd { index: 11, appended_bytes: 2100 });
        assert!(peer.covers(2100));
    }

    #[test]
    fn large_disk_holds_up_nothing() {
        let mut peer = PeerHeadroom::default();
        peer.record(entry_bytes(u64::MAX, u64::MAX), 1, end(1));
        assert!(peer.covers(1 << 60));
    }
}
