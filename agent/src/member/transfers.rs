//! The snapshots that this member is sending or receiving, for status.

use raft::{PeerStats, TransferProgress};
use serde::Serialize;

use super::Member;
use super::health::name_of;

/// A smaller transfer is over before anybody could act on it, so it does not change the health verdict.
const NOTABLE_BYTES_MIN: u64 = 64 << 20;

/// One transfer in progress; docs/reference/admin.md describes the fields.
#[derive(Debug, Serialize)]
pub struct SnapshotTransfer {
    peer: String,
    direction: &'static str,
    index: u64,
    bytes: u64,
    bytes_expected: Option<u64>,
    is_installing: bool,
}

impl SnapshotTransfer {
    /// All transfers in progress at `member`.
    pub fn all_of(member: &Member) -> Vec<Self> {
        let members = member.node.members();
        let mut all = Vec::new();
        for PeerStats { peer, snapshots_sent, snapshots_received, .. } in member.node.peer_stats() {
            for (direction, stats) in [("to", snapshots_sent), ("from", snapshots_received)] {
                if let Some(progress) = stats.newest
                    && stats.under_way > 0
                {
                    let TransferProgress { index, bytes, bytes_expected, is_installing } = progress;
                    let peer = name_of(&members, peer);
                    all.push(Self { peer, direction, index, bytes, bytes_expected, is_installing });
                }
            }
        }
        all
    }

    /// A line for a person, if the transfer is large.
    pub fn advice(&self) -> Option<String> {
        let total = self.bytes_expected.unwrap_or_default().max(self.bytes);
        let progress = match (self.is_installing, self.bytes_expected) {
            (true, _) => "is being installed".to_owned(),
            (false, Some(_)) => format!("is at {} of about {} MiB", self.bytes >> 20, total >> 20),
            (false, None) => format!("is at {} MiB", self.bytes >> 20),
        };
        (total >= NOTABLE_BYTES_MIN).then(|| {
            let (direction, peer) = (self.direction, &self.peer);
            format!("the snapshot {direction} member {peer} {progress}: wait until it is complete")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_large_transfers_appear_in_the_advice() {
        let transfer = |bytes, bytes_expected| SnapshotTransfer {
            peer: "b".to_owned(),
            direction: "to",
            index: 7,
            bytes,
            bytes_expected,
            is_installing: false,
        };
        assert_eq!(transfer(1 << 20, Some(2 << 20)).advice(), None);
        let line = transfer(3 << 20, Some(1 << 30)).advice().expect("a large transfer");
        assert!(line.starts_with("the snapshot to member b is at 3 of about 1024 MiB"), "{line}");
    }
}
