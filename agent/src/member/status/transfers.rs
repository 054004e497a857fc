//! The snapshots that this member is sending or receiving, for status.

use json_types::status::SnapshotTransfer;
use raft::{PeerStats, TransferProgress};

use crate::member::handle::Member;
use crate::member::status::health::name_of;

/// A smaller transfer is over before anybody could act on it, so it does not change the health verdict.
const NOTABLE_BYTES_MIN: u64 = 64 << 20;

/// All transfers in progress at `member`.
pub fn all_of(member: &Member) -> Vec<SnapshotTransfer> {
    let members = member.node.members();
    let mut all = Vec::new();
    for PeerStats { peer, snapshots_sent, snapshots_received, .. } in member.node.peer_stats() {
        for (direction, stats) in [("to", snapshots_sent), ("from", snapshots_received)] {
            if let Some(progress) = stats.newest
                && stats.under_way > 0
            {
                let TransferProgress { index, bytes, bytes_expected, is_installing } = progress;
                let peer = name_of(&members, peer);
                all.push(SnapshotTransfer {
                    peer,
                    direction: direction.to_owned(),
                    index,
                    bytes,
                    bytes_expected,
                    is_installing,
                });
            }
        }
    }
    all
}

/// A line for a person, if the transfer is large.
pub fn advice(transfer: &SnapshotTransfer) -> Option<String> {
    let total = transfer.bytes_expected.unwrap_or_default().max(transfer.bytes);
    if total < NOTABLE_BYTES_MIN {
        return None;
    }
    let progress = match (transfer.is_installing, transfer.bytes_expected) {
        (true, _) => "is being installed".to_owned(),
        (false, Some(_)) => format!("is at {} of about {} MiB", transfer.bytes >> 20, total >> 20),
        (false, None) => format!("is at {} MiB", transfer.bytes >> 20),
    };
    let SnapshotTransfer { direction, peer, .. } = transfer;
    Some(format!("the snapshot {direction} member {peer} {progress}: wait until it is complete"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_large_transfers_appear_in_the_advice() {
        let transfer = |bytes, bytes_expected| SnapshotTransfer {
            peer: "b".to_owned(),
            direction: "to".to_owned(),
            index: 7,
            bytes,
            bytes_expected,
            is_installing: false,
        };
        assert_eq!(advice(&transfer(1 << 20, Some(2 << 20))), None);
        let line = advice(&transfer(3 << 20, Some(1 << 30))).expect("a large transfer");
        assert!(line.starts_with("the snapshot to member b is at 3 of about 1024 MiB"), "{line}");
    }
}
