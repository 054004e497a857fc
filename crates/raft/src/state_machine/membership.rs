//! The applied membership state: current members, removed members and the open operation.

use std::collections::BTreeMap;

use bytes::{Bytes, BytesMut};
use store::MemberId;

use crate::model::codec::{DecodeError, Wire};
use crate::model::lineage::Lineage;
use crate::model::operation::{OpenOperation, Record, RemovalReason, Tombstone};
use crate::model::types::StoredMembership;

/// The membership state that is stored with the applied position and included in snapshots.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct ClusterMembership {
    /// The newest membership applied.
    pub(crate) stored: StoredMembership,
    /// The open membership operation.
    pub(crate) operation: Option<OpenOperation>,
    /// Members that were removed; their ids are never used again and their requests refused. Kept
    /// for ever: a few dozen bytes for each.
    pub(crate) tombstones: BTreeMap<u64, Tombstone>,
    /// The clusters that this one was recovered from.
    pub(crate) lineage: Lineage,
}

impl ClusterMembership {
    /// Applies a newer membership and records a tombstone for each member that it no longer contains.
    pub(crate) fn advance(
        &mut self,
        stored: StoredMembership,
        name_of: impl Fn(MemberId) -> Option<String>,
    ) {
        let gone =
            self.stored.nodes().map(|(id, _)| *id).filter(|id| stored.get_node(id).is_none());
        for id in gone {
            let open = self.operation.as_ref();
            let named = || open.filter(|open| open.member == id).map(|open| open.name.clone());
            let tombstone = Tombstone {
                id: MemberId(id),
                name: name_of(MemberId(id)).or_else(named).unwrap_or_default(),
                reason: open.map_or(RemovalReason::Operator, |open| open.reason_for(id)),
            };
            self.tombstones.insert(id, tombstone);
        }
        self.lineage.mark_rejoined(&stored);
        self.stored = stored;
    }

    /// Changes the open operation. Returns false if the record expects a different open operation.
    pub(crate) fn record(&mut self, record: Record) -> bool {
        let is_expected = self.operation.as_ref().map(|open| open.id) == record.expected;
        if is_expected {
            self.operation = record.next;
        }
        is_expected
    }

    /// Whether the member was removed.
    pub(crate) fn has_tombstone(&self, member: u64) -> bool {
        self.tombstones.contains_key(&member)
    }
}

impl Wire for ClusterMembership {
    fn put(&self, buffer: &mut BytesMut) {
        self.stored.put(buffer);
        self.operation.put(buffer);
        self.tombstones.values().cloned().collect::<Vec<_>>().put(buffer);
        self.lineage.put(buffer);
    }

    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        let (stored, operation) = (StoredMembership::parse(bytes)?, Option::parse(bytes)?);
        let tombstones = Vec::<Tombstone>::parse(bytes)?.into_iter();
        let tombstones = tombstones.map(|tombstone| (tombstone.id.0, tombstone)).collect();
        Ok(Self { stored, operation, tombstones, lineage: Lineage::parse(bytes)? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::codec::log_id;
    use crate::model::operation::OperationKind;
    use crate::model::operation::tests::operation as sample_operation;
    use crate::model::types::{Membership, Peer};

    fn stored(index: u64, ids: &[u64]) -> StoredMembership {
        let nodes: BTreeMap<u64, Peer> = ids.iter().map(|id| (*id, Peer::default())).collect();
        let voters = vec![ids.iter().copied().collect()];
        StoredMembership::new(
            Some(log_id(1, index)),
            Membership::new(voters, nodes).expect("every voter has a node"),
        )
    }

    fn nobody(_: MemberId) -> Option<String> {
        None
    }

    #[test]
    fn a_removed_member_stays_known_as_removed() {
        let mut membership = ClusterMembership::default();
        membership.advance(stored(1, &[1, 2, 3]), nobody);
        membership.advance(stored(2, &[1, 3]), |id| Some(format!("m{}", id.0)));
        membership.advance(stored(3, &[1, 3, 4]), nobody);
        assert!(membership.has_tombstone(2) && !membership.has_tombstone(3));
        assert_eq!(membership.tombstones[&2].name, "m2");
        assert_eq!(membership.tombstones[&2].reason, RemovalReason::Operator);
        let mut bytes = membership.to_bytes();
        assert_eq!(ClusterMembership::parse(&mut bytes), Ok(membership));
    }

    #[test]
    fn tombstone_takes_its_reason_from_the_open_operation() {
        let mut membership = ClusterMembership::default();
        membership.advance(stored(1, &[1, 9]), nobody);
        let leave = sample_operation(OperationKind::Leave);
        assert!(membership.record(Record { expected: None, next: Some(leave.clone()) }));
        membership.advance(stored(2, &[1]), nobody);
        assert_eq!(membership.tombstones[&9].reason, RemovalReason::ScaleIn);
        assert_eq!(membership.tombstones[&9].name, "nine", "the operation knows its name");
        let mut bytes = membership.to_bytes();
        assert_eq!(ClusterMembership::parse(&mut bytes), Ok(membership));
    }

    #[test]
    fn record_that_expects_another_open_operation_is_ignored() {
        let mut membership = ClusterMembership::default();
        let open = sample_operation(OperationKind::Join);
        assert!(membership.record(Record { expected: None, next: Some(open.clone()) }));
        assert!(!membership.record(Record { expected: None, next: Some(open.clone()) }));
        assert!(!membership.record(Record { expected: Some(open.id + 1), next: None }));
        assert_eq!(membership.operation, Some(open.clone()));
        assert!(membership.record(Record { expected: Some(open.id), next: None }));
        assert_eq!(membership.operation, None);
    }
}
