//! Entry points for the fuzz target of the peer protocol (`tests/fuzz`). A violated property panics.

use std::collections::{BTreeMap, BTreeSet};

use bytes::{Bytes, BytesMut};
use futures::FutureExt;
use openraft::raft::{AppendEntriesRequest, TransferLeaderRequest, VoteRequest, VoteResponse};
use storage::Incarnation;
use store::Command;

use crate::membership::{
    AddressAnnouncement, AnnounceReply, RemovalReply, RemovalRequest, VoterReport,
};
use crate::model::codec::{DecodeError, Wire, log_id};
use crate::model::join_request::{JoinRequest, JoinResponse};
use crate::model::operation::Record;
use crate::model::types::{Entry, Membership, Payload, Peer, SnapshotMeta, StoredMembership, Vote};
use crate::peer::forks::HistoryReport;
use crate::peer::high_water::HighWaterMark;
use crate::peer::message::{self, HandshakeRejection, Hello};
use crate::peer::{Discovered, Frame, InitialMemberIdentity, Kind, frame};
use crate::state_machine::ClusterMembership;

/// Decodes a payload and encodes the result.
type Codec = fn(&mut Bytes) -> Result<Bytes, DecodeError>;

/// The index of a codec is the first byte of a fuzz input, so new ones go last.
const CODECS: [Codec; 22] = [
    |bytes| message::take_append(bytes).map(|it| message::put_append(&it)),
    |bytes| message::take_append_result(bytes).map(|it| message::put_append_result(&it)),
    |bytes| {
        let request = message::take_vote_request(bytes, Vote::new_committed(1, 1));
        request.map(|it| message::put_vote_request(&it))
    },
    |bytes| message::take_vote_response(bytes).map(|it| message::put_vote_response(&it)),
    |bytes| message::take_transfer(bytes).map(|it| message::put_transfer(&it)),
    |bytes| {
        let (vote, meta, bytes_expected) = message::take_snapshot_begin(bytes)?;
        Ok(message::put_snapshot_begin(&vote, &meta, bytes_expected))
    },
    wire::<Hello>,
    wire::<HandshakeRejection>,
    wire::<api::Error>,
    wire::<Discovered>,
    wire::<InitialMemberIdentity>,
    wire::<JoinRequest>,
    wire::<JoinResponse>,
    wire::<Record>,
    wire::<ClusterMembership>,
    wire::<Vec<HighWaterMark>>,
    wire::<HistoryReport>,
    wire::<AddressAnnouncement>,
    wire::<AnnounceReply>,
    wire::<RemovalRequest>,
    wire::<RemovalReply>,
    wire::<VoterReport>,
];

/// Enough zeros for the fixed fields of any message.
const ZEROS_BYTES: usize = 96;

fn wire<T: Wire>(bytes: &mut Bytes) -> Result<Bytes, DecodeError> {
    T::parse(bytes).map(|value| value.to_bytes())
}

/// Decodes `payload` as the message with this number, and checks that its encoding decodes to the same encoding.
/// Returns whether the payload is valid; `None` if no message has the number.
pub fn check_message(number: usize, payload: &[u8]) -> Option<bool> {
    let codec = CODECS.get(number)?;
    let Ok(encoded) = codec(&mut Bytes::copy_from_slice(payload)) else { return Some(false) };
    assert_eq!(codec(&mut encoded.clone()), Ok(encoded), "message {number} does not round-trip");
    Some(true)
}

/// Reads frames until the first error, and checks that they encode to the bytes that were read. Returns whether
/// `stream` holds only whole, valid frames.
pub fn check_frames(stream: &[u8]) -> bool {
    let (mut rest, mut encoded) = (stream, BytesMut::new());
    loop {
        match frame::read(&mut rest).now_or_never().expect("reading a slice never waits") {
            Ok(Some(frame)) => frame.put(&mut encoded),
            end => {
                assert!(stream.starts_with(&encoded), "a frame does not round-trip");
                return end.is_ok();
            }
        }
    }
}

/// A valid frame with this payload.
pub fn sample_frame(payload: &[u8]) -> Vec<u8> {
    let mut buffer = BytesMut::new();
    Frame::new(Kind::Call, 1, Bytes::copy_from_slice(payload)).put(&mut buffer);
    buffer.into()
}

/// Valid payloads, each with its number for [`check_message`]. The append carries `command`.
pub fn sample_messages(command: Command) -> Vec<(usize, Bytes)> {
    let (vote, last) = (Vote::new_committed(2, 1), Some(log_id(2, 4)));
    let peer_urls = vec!["http://m1:2380".to_owned()];
    let peer = Peer { peer_urls, becomes_voter: true, incarnation: Some([7; 16]) };
    let membership = Membership::new(vec![BTreeSet::from([1])], BTreeMap::from([(1, peer)]));
    let membership = membership.expect("the voter is a member");
    let payloads =
        [Payload::Blank, Payload::Normal(command), Payload::Membership(membership.clone())];
    let entry = |(index, payload)| Entry { log_id: log_id(2, index), payload };
    let entries = (5..).zip(payloads).map(entry).collect();
    let append = AppendEntriesRequest { vote, prev_log_id: last, leader_commit: last, entries };
    let last_membership = StoredMembership::new(last, membership);
    let incarnation = Incarnation([7; 16]);
    let first = [
        message::put_append(&append),
        message::put_append_result(&Ok(last)),
        message::put_vote_request(&VoteRequest::new(vote, last)),
        message::put_vote_response(&VoteResponse::new(vote, last, true)),
        message::put_transfer(&TransferLeaderRequest::new(vote, 2, last)),
        message::put_snapshot_begin(&vote, &SnapshotMeta { last_log_id: last, last_membership }, 9),
        Hello { cluster: 1, from: 2, incarnation, to: 3 }.to_bytes(),
    ];
    // Most other messages are valid with empty lists and zeros, from which a fuzzer finds the rest.
    let zeros = Bytes::from_static(&[0; ZEROS_BYTES]);
    let others = (first.len()..CODECS.len()).map(|number| (number, zeros.clone()));
    let others = others.filter(|(number, zeros)| check_message(*number, zeros) == Some(true));
    first.into_iter().enumerate().chain(others).collect()
}
