//! The payloads of the peer protocol's frames.

use api::Error;
use bytes::{Bytes, BytesMut};
use lineage::History;
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, TransferLeaderRequest,
    VoteRequest, VoteResponse,
};

use storage::Incarnation;

use crate::model::codec::{DecodeError, Wire, wire_struct};
use crate::model::condition::{Condition, LogSpeed};
use crate::model::placement::{BackoffLeft, Placement};
use crate::model::types::{Entry, LogId, SnapshotMeta, StoredMembership, TypeConfig, Vote};

type Result<T> = std::result::Result<T, DecodeError>;

/// Changes of membership: the method numbers of [`super::frame::Kind::Call`] that this crate keeps for
/// itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Method {
    Add = 200,
    Remove = 201,
    Update = 202,
    Promote = 203,
    JoinRequest = 204,
    Retire = 205,
}

impl Method {
    /// The lowest reserved method number.
    pub(crate) const FIRST: u8 = 200;

    pub(crate) fn from_byte(byte: u8) -> Option<Self> {
        [Self::Add, Self::Remove, Self::Update, Self::Promote, Self::JoinRequest, Self::Retire]
            .into_iter()
            .find(|method| *method as u8 == byte)
    }
}

/// Asks whether a member responds, and on request for its [cluster's identity](crate::consensus::RecordedIdentity).
pub(crate) const PING: u8 = 206;

/// Asks whether a member has the disk space and the sound data that a leader needs. The response is 1 or 0. The number
/// is among the agent's methods, which must not use it.
pub(crate) const CAN_LEAD: u8 = 18;

/// Asks whether a member can reach another. The request is the target's ID in 8 bytes; the response is 1 or 0.
pub(crate) const REACHES: u8 = 207;

/// Asks a member for the report that the leader needs before an automatic action.
pub(crate) const REPORT: u8 = 208;

/// Asks a leader for how many milliseconds it relies on a voter's acknowledgement.
pub(crate) const TRUSTS_FOR: u8 = 209;

/// Asks a voter for the vote on its disk, to confirm a read index.
pub(crate) const SAVED_VOTE: u8 = 210;

/// Asks a member to check its disks. The response is its condition.
pub(crate) const CHECK_DISKS: u8 = 211;

/// Tells a member to stop, because an operator restores the cluster on the sender.
pub(crate) const STOP_FOR_RESTORE: u8 = 212;

/// Asks a voter whether it exchanges large messages with a quorum. The request is their size in 8 bytes; the response is
/// the last index of the voter's log if it does.
pub(crate) const REACHES_QUORUM: u8 = 213;

/// One such large message. The response is large too.
pub(crate) const LARGE_PING: u8 = 214;

/// The start of a handshake, which identifies both ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Hello {
    pub(crate) cluster: u64,
    pub(crate) from: u64,
    /// Identifies the sender's data directory. A directory that was wiped gets a new incarnation.
    pub(crate) incarnation: Incarnation,
    pub(crate) to: u64,
}

wire_struct!(Hello { cluster, from, incarnation, to });

/// What a member reports about itself in response to an echo.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct EchoResponse {
    pub(crate) applied: u64,
    pub(crate) condition: Condition,
    pub(crate) log_speed: LogSpeed,
    /// The bytes of entries after `applied` that the member can store without using its reserve.
    pub(crate) headroom_bytes: u64,
    pub(crate) placement: Placement,
    pub(crate) backoff: BackoffLeft,
    /// A write through the member has waited for longer than a commit may take.
    pub(crate) do_writes_wait: bool,
}

/// Protocol 6 ends after the headroom, and ignores what follows.
impl Wire for EchoResponse {
    fn put(&self, buffer: &mut BytesMut) {
        self.applied.put(buffer);
        self.condition.put(buffer);
        self.log_speed.put(buffer);
        self.headroom_bytes.put(buffer);
        self.placement.put(buffer);
        self.backoff.put(buffer);
        self.do_writes_wait.put(buffer);
    }
    fn parse(bytes: &mut Bytes) -> Result<Self> {
        let (applied, condition) = (u64::parse(bytes)?, Condition::parse(bytes)?);
        let (log_speed, headroom_bytes) = (LogSpeed::parse(bytes)?, u64::parse(bytes)?);
        let (placement, backoff, do_writes_wait) = if bytes.is_empty() {
            Default::default()
        } else {
            (Placement::parse(bytes)?, BackoffLeft::parse(bytes)?, bool::parse(bytes)?)
        };
        Ok(Self {
            applied,
            condition,
            log_speed,
            headroom_bytes,
            placement,
            backoff,
            do_writes_wait,
        })
    }
}

/// Why a connection is not accepted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct HandshakeRejection {
    pub(crate) removed: bool,
    pub(crate) text: String,
    /// Set if the caller's cluster may have been replaced: the cluster that rejects it.
    pub(crate) successor: Option<OtherCluster>,
}

/// A cluster that may have replaced the caller's.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OtherCluster {
    pub(crate) cluster: u64,
    /// What the caller decides by.
    pub(crate) history: Box<History>,
}

impl HandshakeRejection {
    /// A rejection after which the caller goes on as before.
    pub(crate) fn new(text: String) -> Self {
        Self { removed: false, text, successor: None }
    }
}

/// The successor comes last, without a flag.
impl Wire for HandshakeRejection {
    fn put(&self, buffer: &mut BytesMut) {
        self.removed.put(buffer);
        self.text.put(buffer);
        if let Some(OtherCluster { cluster, history }) = &self.successor {
            cluster.put(buffer);
            history.put(buffer);
        }
    }
    fn parse(bytes: &mut Bytes) -> Result<Self> {
        let (removed, text) = (bool::parse(bytes)?, String::parse(bytes)?);
        if bytes.is_empty() {
            return Ok(Self { removed, text, successor: None });
        }
        let (cluster, history) = (u64::parse(bytes)?, Box::new(History::parse(bytes)?));
        Ok(Self { removed, text, successor: Some(OtherCluster { cluster, history }) })
    }
}

impl Wire for Error {
    fn put(&self, buffer: &mut BytesMut) {
        // `NotProposed` applies to a single step, and other steps of the request may have run.
        let told = if *self == Self::NotProposed { &Self::Timeout } else { self };
        match told.table_index() {
            Some(index) => u64::from(index).put(buffer),
            None => {
                (FREE_TEXT + told.code() as u64).put(buffer);
                told.text().to_owned().put(buffer);
            }
        }
    }
    fn parse(bytes: &mut Bytes) -> Result<Self> {
        let number = u64::parse(bytes)?;
        if let Ok(index) = u16::try_from(number) {
            return Self::from_table_index(index).ok_or(DecodeError::Undefined("an error"));
        }
        let text = String::parse(bytes)?;
        Ok(match number.wrapping_sub(FREE_TEXT) {
            INVALID_ARGUMENT => Self::InvalidArgument(text),
            UNIMPLEMENTED => Self::Unimplemented(text),
            UNAVAILABLE => Self::Unavailable(text),
            INTERNAL => Self::Internal(text),
            _ => Self::Unknown(text),
        })
    }
}

/// Errors with a text of their own are numbered above every index of the table.
const FREE_TEXT: u64 = 1 << 32;
const INVALID_ARGUMENT: u64 = 3;
const UNIMPLEMENTED: u64 = 12;
const INTERNAL: u64 = 13;
const UNAVAILABLE: u64 = 14;

pub(crate) fn put_append(request: &AppendEntriesRequest<TypeConfig>) -> Bytes {
    let size: usize = request
        .entries
        .iter()
        .map(|entry| match &entry.payload {
            openraft::EntryPayload::Normal(command) => command.encoded().len() + ENTRY_OVERHEAD,
            _ => ENTRY_OVERHEAD,
        })
        .sum();
    let mut buffer = BytesMut::with_capacity(size + APPEND_OVERHEAD);
    request.vote.put(&mut buffer);
    request.prev_log_id.put(&mut buffer);
    request.leader_commit.put(&mut buffer);
    request.entries.put(&mut buffer);
    buffer.freeze()
}

/// Position, kind and length before an entry's payload.
const ENTRY_OVERHEAD: usize = 21;
/// Vote, two optional positions and a count.
const APPEND_OVERHEAD: usize = 64;

/// Decodes an append, and rejects it if its entries are not consecutive after `prev_log_id`. A faulty sender must
/// not be able to create a gap in the log.
pub(crate) fn take_append(bytes: &mut Bytes) -> Result<AppendEntriesRequest<TypeConfig>> {
    let request = AppendEntriesRequest {
        vote: Vote::parse(bytes)?,
        prev_log_id: Option::parse(bytes)?,
        leader_commit: Option::parse(bytes)?,
        entries: Vec::<Entry>::parse(bytes)?,
    };
    let first = request.prev_log_id.map_or(0, |prev| prev.index + 1);
    let mut numbered = (first..).zip(request.entries.iter());
    let consecutive = numbered.all(|(index, entry): (u64, &Entry)| index == entry.log_id.index);
    if consecutive { Ok(request) } else { Err(DecodeError::Undefined("the entry order")) }
}

pub(crate) fn put_append_result(result: &AppendResult<TypeConfig>) -> Bytes {
    let mut buffer = BytesMut::new();
    match result {
        Ok(matching) => {
            0u8.put(&mut buffer);
            matching.put(&mut buffer);
        }
        Err(AppendError::Conflict { log_id, hint: _ }) => {
            1u8.put(&mut buffer);
            log_id.put(&mut buffer);
        }
        Err(AppendError::HigherVote(vote)) => {
            2u8.put(&mut buffer);
            vote.put(&mut buffer);
        }
    }
    buffer.freeze()
}

pub(crate) fn take_append_result(bytes: &mut Bytes) -> Result<AppendResult<TypeConfig>> {
    Ok(match u8::parse(bytes)? {
        0 => Ok(Option::parse(bytes)?),
        1 => Err(AppendError::Conflict { log_id: LogId::parse(bytes)?, hint: None }),
        2 => Err(AppendError::HigherVote(Vote::parse(bytes)?)),
        _ => return Err(DecodeError::Undefined("an append result")),
    })
}

pub(crate) fn put_vote_request(request: &VoteRequest<TypeConfig>) -> Bytes {
    let mut buffer = BytesMut::new();
    request.vote.put(&mut buffer);
    request.last_log_id.put(&mut buffer);
    request.leadership_transfer_from.is_some().put(&mut buffer);
    buffer.freeze()
}

/// `own` is the receiver's vote. The message has only a flag for a leadership transfer, which suffices: the successor
/// campaigns in the term after that of the leader that chose it, and a term has one leader. A transfer in any other
/// term than the receiver's is an ordinary election to it.
pub(crate) fn take_vote_request(bytes: &mut Bytes, own: Vote) -> Result<VoteRequest<TypeConfig>> {
    let mut request = VoteRequest::<TypeConfig>::new(Vote::parse(bytes)?, Option::parse(bytes)?);
    let follows = request.vote.leader_id().term.checked_sub(1) == Some(own.leader_id().term);
    request.leadership_transfer_from =
        (bool::parse(bytes)? && follows && own.is_committed()).then_some(own);
    Ok(request)
}

pub(crate) fn put_vote_response(response: &VoteResponse<TypeConfig>) -> Bytes {
    let mut buffer = BytesMut::new();
    response.vote.put(&mut buffer);
    response.last_log_id.put(&mut buffer);
    response.vote_granted.put(&mut buffer);
    buffer.freeze()
}

pub(crate) fn take_vote_response(bytes: &mut Bytes) -> Result<VoteResponse<TypeConfig>> {
    let (vote, last) = (Vote::parse(bytes)?, Option::parse(bytes)?);
    Ok(VoteResponse::new(vote, last, bool::parse(bytes)?))
}

pub(crate) fn put_transfer(request: &TransferLeaderRequest<TypeConfig>) -> Bytes {
    let mut buffer = BytesMut::new();
    request.from_leader().put(&mut buffer);
    request.to_node_id().put(&mut buffer);
    request.last_log_id().copied().put(&mut buffer);
    buffer.freeze()
}

pub(crate) fn take_transfer(bytes: &mut Bytes) -> Result<TransferLeaderRequest<TypeConfig>> {
    Ok(TransferLeaderRequest::new(Vote::parse(bytes)?, u64::parse(bytes)?, Option::parse(bytes)?))
}

pub(crate) fn put_snapshot_begin(vote: &Vote, meta: &SnapshotMeta, bytes_expected: u64) -> Bytes {
    let mut buffer = BytesMut::new();
    vote.put(&mut buffer);
    meta.last_log_id.put(&mut buffer);
    meta.last_membership.put(&mut buffer);
    bytes_expected.put(&mut buffer);
    buffer.freeze()
}

pub(crate) fn take_snapshot_begin(bytes: &mut Bytes) -> Result<(Vote, SnapshotMeta, u64)> {
    let vote = Vote::parse(bytes)?;
    let last_log_id = Option::parse(bytes)?;
    let last_membership = StoredMembership::parse(bytes)?;
    Ok((vote, SnapshotMeta { last_log_id, last_membership }, u64::parse(bytes)?))
}

pub(crate) fn take_snapshot_response(bytes: &mut Bytes) -> Result<SnapshotResponse<TypeConfig>> {
    Vote::parse(bytes).map(SnapshotResponse::new)
}

#[cfg(test)]
mod tests {
    use openraft::EntryPayload;

    use super::*;
    use crate::model::codec::log_id;

    #[test]
    fn errors_reach_the_client_of_another_member_unchanged() {
        for error in [
            Error::MemberNotFound,
            Error::InvalidArgument("a".to_owned()),
            Error::Unknown("b".to_owned()),
            Error::Unimplemented("c".to_owned()),
            Error::Unavailable("d".to_owned()),
            Error::Internal("e".to_owned()),
        ] {
            assert_eq!(Error::parse(&mut error.to_bytes()), Ok(error));
        }
        assert_eq!(Error::parse(&mut Error::NotProposed.to_bytes()), Ok(Error::Timeout));
    }

    #[test]
    fn rejection_names_the_recovered_cluster_only_with_its_history() {
        let plain = HandshakeRejection { removed: true, ..HandshakeRejection::new("a".to_owned()) };
        let successor = Some(OtherCluster { cluster: 7, history: Box::default() });
        for refusal in [plain.clone(), HandshakeRejection { successor, ..plain.clone() }] {
            assert_eq!(HandshakeRejection::parse(&mut refusal.to_bytes()), Ok(refusal));
        }
        // Read as a plain removal, this would stop a member without a comparison of the histories.
        let without_history = [plain.to_bytes(), 7_u64.to_bytes()].concat();
        assert!(HandshakeRejection::parse(&mut without_history.into()).is_err());
    }

    #[test]
    fn echo_response_of_protocol_6_has_the_default_placement() {
        let plain = EchoResponse::parse(&mut vec![0; 18].into()).expect("a response");
        assert_eq!(plain.placement, Placement::default());
        let placed = EchoResponse {
            placement: Placement { leader_priority: 0, ..Placement::default() },
            backoff: BackoffLeft { automatic_ms: 1, operator_ms: 2, chosen: 4, links_ms: 3 },
            do_writes_wait: true,
            ..plain
        };
        assert_eq!(placed.to_bytes()[..18], [0; 18]);
        assert_eq!(EchoResponse::parse(&mut placed.to_bytes()), Ok(placed));
    }

    #[test]
    fn append_with_a_gap_is_rejected() {
        let entry = |index| Entry { log_id: log_id(2, index), payload: EntryPayload::Blank };
        let append = |prev: Option<u64>, indexes: &[u64]| {
            let request = AppendEntriesRequest {
                vote: Vote::new_committed(2, 1),
                prev_log_id: prev.map(|index| log_id(1, index)),
                leader_commit: None,
                entries: indexes.iter().map(|index| entry(*index)).collect(),
            };
            take_append(&mut put_append(&request)).is_ok()
        };
        assert!(append(None, &[0, 1]) && append(Some(4), &[5, 6, 7]) && append(Some(4), &[]));
        assert!(!append(None, &[1]) && !append(Some(4), &[6]) && !append(Some(4), &[5, 7]));
    }

    #[test]
    fn append_results_round_trip() {
        let results: [AppendResult<TypeConfig>; 4] = [
            Ok(None),
            Ok(Some(log_id(2, 3))),
            Err(AppendError::Conflict { log_id: log_id(1, 1), hint: None }),
            Err(AppendError::HigherVote(Vote::new(9, 1))),
        ];
        for result in results {
            assert_eq!(take_append_result(&mut put_append_result(&result)), Ok(result));
        }
    }

    #[test]
    fn transfer_flag_ends_only_the_lease_of_the_leader_that_has_transferred() {
        let leader = Vote::new_committed(2, 3);
        let ordinary = VoteRequest::new(Vote::new(3, 1), None);
        let transfer = VoteRequest { leadership_transfer_from: Some(leader), ..ordinary };
        let sent = put_vote_request(&transfer);
        // The wire format: the vote, no last position, and the flag.
        assert_eq!(sent, [&Vote::new(3, 1).to_bytes()[..], &[0, 1]].concat());
        assert_eq!(take_vote_request(&mut sent.clone(), leader), Ok(transfer));
        for other in [Vote::new_committed(1, 3), Vote::new(2, 3), Vote::new_committed(3, 2)] {
            assert_eq!(take_vote_request(&mut sent.clone(), other), Ok(ordinary.clone()));
        }
    }

    #[test]
    fn votes_and_transfers_round_trip() {
        let vote = VoteRequest::new(Vote::new(3, 1), Some(log_id(2, 9)));
        let own = Vote::new_committed(2, 3);
        assert_eq!(take_vote_request(&mut put_vote_request(&vote), own), Ok(vote));
        let response = VoteResponse::new(Vote::new(3, 1), None, true);
        assert_eq!(take_vote_response(&mut put_vote_response(&response)), Ok(response));
        let transfer = TransferLeaderRequest::new(Vote::new_committed(3, 1), 2, None);
        assert_eq!(take_transfer(&mut put_transfer(&transfer)), Ok(transfer));
    }
}
