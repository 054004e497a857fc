//! Membership operations as stored in the replicated state.
//!
//! An operation is recorded before it acts and closed afterwards. Its phase is not stored but derived from the
//! record and the membership (see `membership::step`). The two therefore cannot contradict each other, and a new
//! leader can resume from any state that its predecessor left.

use std::fmt;
use std::str::FromStr;

use bytes::{Bytes, BytesMut};
use store::MemberId;

use crate::model::codec::{DecodeError, Wire, wire_struct};

/// What an operation does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OperationKind {
    /// A new member is added.
    Join,
    /// A new member replaces one that has lost its disk.
    Replace,
    /// A member is removed.
    Remove,
    /// A member leaves at its own request.
    Leave,
    /// A member announced other peer URLs.
    Move,
    /// A learner is promoted to a voter.
    Promote,
}

impl OperationKind {
    const ALL: [Self; 6] =
        [Self::Join, Self::Replace, Self::Remove, Self::Leave, Self::Move, Self::Promote];

    /// The display name, in lower case.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Join => "join",
            Self::Replace => "replace",
            Self::Remove => "remove",
            Self::Leave => "leave",
            Self::Move => "move",
            Self::Promote => "promote",
        }
    }

    fn number(self) -> u8 {
        match self {
            Self::Join => 1,
            Self::Replace => 2,
            Self::Remove => 3,
            Self::Leave => 4,
            Self::Move => 5,
            Self::Promote => 6,
        }
    }
}

/// Why a member was removed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RemovalReason {
    /// The cluster was scaled down.
    ScaleIn,
    /// Another member replaced this member.
    Replaced,
    /// An operator removed the member, or the member never became a voter.
    #[default]
    Operator,
}

impl RemovalReason {
    const ALL: [Self; 3] = [Self::ScaleIn, Self::Replaced, Self::Operator];

    /// The name used in messages and on the admin socket.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::ScaleIn => "scale-in",
            Self::Replaced => "replaced",
            Self::Operator => "operator",
        }
    }

    fn number(self) -> u8 {
        match self {
            Self::ScaleIn => 1,
            Self::Replaced => 2,
            Self::Operator => 3,
        }
    }
}

impl fmt::Display for RemovalReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// The parsed text is not the name of a [`RemovalReason`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unknown removal reason {name:?}; use scale-in, replaced or operator")]
pub struct UnknownRemovalReason {
    name: String,
}

impl FromStr for RemovalReason {
    type Err = UnknownRemovalReason;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let known = Self::ALL.into_iter().find(|reason| reason.as_str() == text);
        known.ok_or_else(|| UnknownRemovalReason { name: text.to_owned() })
    }
}

/// The record of a removed member. Its ID is never reused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tombstone {
    /// The removed member's ID.
    pub id: MemberId,
    /// The removed member's name; empty if it never started.
    pub name: String,
    /// Why the member was removed.
    pub reason: RemovalReason,
}

/// The open membership operation, as shown to operators.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation {
    /// The kind of operation.
    pub kind: OperationKind,
    /// The affected member; for a replacement, the new member.
    pub member: MemberId,
    /// The member's name, if known.
    pub name: String,
    /// The name of the next step.
    pub phase: &'static str,
    /// When the operation was recorded, in Unix seconds by the clock of the leader at that time.
    pub started_s: u64,
    /// When the operation is rolled back if it has not finished, in Unix seconds.
    pub deadline_s: u64,
}

/// The open operation as stored in the replicated state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OpenOperation {
    /// A random ID that identifies the operation.
    pub(crate) id: u64,
    pub(crate) kind: OperationKind,
    pub(crate) member: u64,
    pub(crate) name: String,
    /// The member that is being replaced.
    pub(crate) replaces: Option<u64>,
    /// For a join or replacement, the incarnation in the join request.
    pub(crate) incarnation: Option<[u8; 16]>,
    /// For a join, replacement or move, the member's peer URLs.
    pub(crate) peer_urls: Vec<String>,
    /// For a removal or leave, the reason.
    pub(crate) reason: RemovalReason,
    pub(crate) started_s: u64,
    pub(crate) deadline_s: u64,
}

impl OpenOperation {
    /// The reason to record if `member` is removed while this operation is open.
    pub(crate) fn reason_for(&self, member: u64) -> RemovalReason {
        match self.kind {
            OperationKind::Replace if self.replaces == Some(member) => RemovalReason::Replaced,
            OperationKind::Remove | OperationKind::Leave if self.member == member => self.reason,
            _ => RemovalReason::Operator,
        }
    }
}

/// A compare-and-swap of the open operation. It takes effect only if `expected` is the open operation's ID, so if
/// two leaders write conflicting records, the later one in the log has no effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Record {
    pub(crate) expected: Option<u64>,
    pub(crate) next: Option<OpenOperation>,
}

impl Wire for OperationKind {
    fn put(&self, buffer: &mut BytesMut) {
        self.number().put(buffer);
    }
    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        let number = u8::parse(bytes)?;
        Self::ALL
            .into_iter()
            .find(|kind| kind.number() == number)
            .ok_or(DecodeError::Undefined("the operation kind"))
    }
}

impl Wire for RemovalReason {
    fn put(&self, buffer: &mut BytesMut) {
        self.number().put(buffer);
    }
    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        let number = u8::parse(bytes)?;
        Self::ALL
            .into_iter()
            .find(|reason| reason.number() == number)
            .ok_or(DecodeError::Undefined("the removal reason"))
    }
}

wire_struct!(Tombstone { id, name, reason });

wire_struct!(OpenOperation {
    id,
    kind,
    member,
    name,
    replaces,
    incarnation,
    peer_urls,
    reason,
    started_s,
    deadline_s
});

wire_struct!(Record { expected, next });

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn operation(kind: OperationKind) -> OpenOperation {
        OpenOperation {
            id: 77,
            kind,
            member: 9,
            name: "nine".to_owned(),
            replaces: (kind == OperationKind::Replace).then_some(3),
            incarnation: Some([4; 16]),
            peer_urls: vec!["http://127.0.0.1:9".to_owned()],
            reason: RemovalReason::ScaleIn,
            started_s: 1_000,
            deadline_s: 2_000,
        }
    }

    #[test]
    fn operations_round_trip_and_truncated_ones_are_rejected() {
        for kind in OperationKind::ALL {
            let record = Record { expected: Some(1), next: Some(operation(kind)) };
            let encoded = record.to_bytes();
            assert_eq!(Record::parse(&mut encoded.clone()), Ok(record));
            for length in 0..encoded.len() {
                assert!(Record::parse(&mut encoded.slice(..length)).is_err());
            }
        }
    }

    #[test]
    fn removal_reason_parses_only_from_its_name() {
        for reason in RemovalReason::ALL {
            assert_eq!(reason.as_str().parse(), Ok(reason));
        }
        assert!("Scale-In".parse::<RemovalReason>().is_err());
    }

    #[test]
    fn removal_reason_applies_only_to_the_member_the_operation_names() {
        assert_eq!(operation(OperationKind::Leave).reason_for(9), RemovalReason::ScaleIn);
        assert_eq!(operation(OperationKind::Leave).reason_for(3), RemovalReason::Operator);
        assert_eq!(operation(OperationKind::Replace).reason_for(3), RemovalReason::Replaced);
        // The new member of a replacement that is rolled back.
        assert_eq!(operation(OperationKind::Replace).reason_for(9), RemovalReason::Operator);
    }
}
