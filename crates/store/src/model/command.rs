//! The payload of a raft log entry: a versioned command with its origin and proposal ID.
//!
//! ```text
//! offset  size  field
//!      0     1  version of the command format, 2
//!      1     1  kind
//!      2     8  member that proposed it, little endian
//!     10     8  sequence number on that member, little endian
//!     18     1  origin: 0 a member, 1 a client, 2 a client that is a user
//!     19  12+n  of a user only: auth revision (8), length of the name (4), name
//!      .     n  body: for most kinds the client's own request, byte for byte
//! ```
//!
//! Version 1, which predates authentication, has no origin and is decoded as issued by a member.
//!
//! A member rejects an unknown version or kind, because it cannot apply the command correctly.

use std::fmt;
use std::sync::Arc;

use api::etcdserverpb::{
    AlarmRequest, CompactionRequest, DeleteRangeRequest, LeaseGrantRequest, PutRequest, TxnRequest,
};
use api::limits::Limit;
use bytes::{BufMut, Bytes, BytesMut};
use prost::Message;
use thiserror::Error;

use crate::model::auth::{AuthInfo, AuthOp, Origin};
use crate::model::change::MemberAttributes;
use crate::model::ids::{LeaseId, MemberId};
use crate::model::lease_checkpoint::LeaseCheckpoint;
use crate::model::v2;

/// The version this build writes, and the newest it reads.
pub const COMMAND_VERSION: u8 = 2;

/// The version without an origin, still read.
const VERSION_WITHOUT_ORIGIN: u8 = 1;

/// Length of the fixed fields that precede the origin.
const HEADER_BYTES: usize = 18;

/// The protobuf key of field 1000, length-delimited. A member's transaction that consists of this field is a
/// [`LeaseCheckpoint`].
const LEASE_CHECKPOINT_KEY: [u8; 2] = [0xc2, 0x3e];

/// Identifies a proposal, so that its outcome can be routed to the waiting client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct CommandId {
    /// The member whose client waits.
    pub member: MemberId,
    /// Unique on that member, including across restarts.
    pub sequence: u64,
}

/// What a command does.
#[derive(Clone, Debug, PartialEq)]
pub enum Op {
    /// Write one key.
    Put(PutRequest),
    /// Delete a range of keys.
    DeleteRange(DeleteRangeRequest),
    /// Compare, then act.
    Txn(TxnRequest),
    /// Compact the history.
    Compact(CompactionRequest),
    /// Grant a lease; the proposer has filled in the id and raised the TTL to the minimum.
    LeaseGrant(LeaseGrantRequest),
    /// Revoke leases, each in its own revision. An unknown lease is an error only if it is the only one listed.
    LeaseRevoke(Vec<LeaseId>),
    /// The leader records lease deadlines.
    LeaseCheckpoint(LeaseCheckpoint),
    /// Raise or clear an alarm.
    Alarm(AlarmRequest),
    /// A member publishes its name and client URLs.
    MemberAttributes(MemberAttributes),
    /// The leader decides the cluster version.
    ClusterVersion(String),
    /// The leader records an intended membership change. Opaque to the store, whose state does not change; the raft
    /// layer keeps the record with the membership (docs/design/formats/peer.md).
    MembershipRecord(Bytes),
    /// Change users or roles, or register a token.
    Auth(AuthOp),
    /// Start a downgrade to this version, for example "3.6.0". `None` ends a cancelled or completed downgrade.
    Downgrade(Option<String>),
    /// Write to the tree of the v2 API.
    V2(v2::Request),
    /// Set a limit, or remove one.
    Limit(Box<Limit>),
}

/// The command kind byte in a log entry. Numbers are never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum CommandKind {
    /// Body: `PutRequest`.
    Put = 1,
    /// Body: `DeleteRangeRequest`.
    DeleteRange = 2,
    /// Body: `TxnRequest`.
    Txn = 3,
    /// Body: `CompactionRequest`.
    Compact = 4,
    /// Body: `LeaseGrantRequest`.
    LeaseGrant = 5,
    /// Body: lease ids, 8 bytes little endian each.
    LeaseRevoke = 6,
    /// Body: `AlarmRequest`.
    Alarm = 7,
    /// Body: `Member` with id, name and client URLs.
    MemberAttributes = 8,
    /// Body: the version as UTF-8.
    ClusterVersion = 9,
    /// Body: opaque bytes defined by the raft layer.
    MembershipRecord = 10,
    /// Body: one byte for the auth operation, then its payload.
    Auth = 11,
    /// Body: the target version as UTF-8; empty for none.
    Downgrade = 12,
    /// Body: an encoded v2 request (docs/design/formats/command.md).
    V2 = 13,
    /// Body: the limit as text (docs/design/formats/limits.md).
    Limit = 14,
}

impl CommandKind {
    fn from_byte(byte: u8) -> Result<Self, CommandError> {
        Ok(match byte {
            1 => Self::Put,
            2 => Self::DeleteRange,
            3 => Self::Txn,
            4 => Self::Compact,
            5 => Self::LeaseGrant,
            6 => Self::LeaseRevoke,
            7 => Self::Alarm,
            8 => Self::MemberAttributes,
            9 => Self::ClusterVersion,
            10 => Self::MembershipRecord,
            11 => Self::Auth,
            12 => Self::Downgrade,
            13 => Self::V2,
            14 => Self::Limit,
            other => return Err(CommandError::Kind(other)),
        })
    }
}

/// Why this build cannot decode a command.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum CommandError {
    /// The command is shorter than its header.
    #[error("command of {0} bytes is shorter than its header")]
    Short(usize),
    /// Written by a newer release.
    #[error("command version {0} is newer than this release understands; upgrade this member")]
    Version(u8),
    /// Written by a newer release.
    #[error("command kind {0} is unknown to this release; upgrade this member")]
    Kind(u8),
    /// The body does not parse.
    #[error("cannot parse command body: {0}")]
    Body(String),
}

/// A command as bytes for the log and as a value for the store; cloning shares both.
#[derive(Clone)]
pub struct Command(Arc<Inner>);

struct Inner {
    encoded: Bytes,
    id: CommandId,
    origin: Origin,
    op: Op,
}

impl Command {
    /// Builds a command from a client's request bytes: copied once, right-sized, and decoded from that copy so that
    /// keys and values share its memory. `user` is the authenticated user, if any.
    ///
    /// # Errors
    /// When the request does not parse.
    pub fn from_request(
        id: CommandId,
        user: Option<&AuthInfo>,
        kind: CommandKind,
        raw: &[u8],
    ) -> Result<Self, CommandError> {
        let origin = Origin::Client(user.cloned());
        let mut buffer = header(id, kind, &origin, raw.len());
        let body_at = buffer.len();
        buffer.put_slice(raw);
        let encoded = buffer.freeze();
        let op = decode_body(kind, encoded.slice(body_at..))?;
        Ok(Self(Arc::new(Inner { encoded, id, origin, op })))
    }

    /// Builds a client command from a decoded operation. `user` is the authenticated user, if any.
    pub fn of_client(id: CommandId, user: Option<&AuthInfo>, op: Op) -> Self {
        Self::with_origin(id, Origin::Client(user.cloned()), op)
    }

    /// Builds an internal command, which bypasses permission checks. Never use this for a client request.
    pub fn new(id: CommandId, op: Op) -> Self {
        Self::with_origin(id, Origin::Member, op)
    }

    /// Builds a command from a decoded operation and an explicit origin.
    pub fn with_origin(id: CommandId, origin: Origin, op: Op) -> Self {
        let encoded = encode(id, &origin, &op);
        Self(Arc::new(Inner { encoded, id, origin, op }))
    }

    /// Reads a command out of the log.
    ///
    /// # Errors
    /// When it was written by a newer release or is damaged.
    pub fn decode(encoded: Bytes) -> Result<Self, CommandError> {
        if encoded.len() < HEADER_BYTES {
            return Err(CommandError::Short(encoded.len()));
        }
        if !(VERSION_WITHOUT_ORIGIN..=COMMAND_VERSION).contains(&encoded[0]) {
            return Err(CommandError::Version(encoded[0]));
        }
        let kind = CommandKind::from_byte(encoded[1])?;
        let id =
            CommandId { member: MemberId(u64_at(&encoded, 2)), sequence: u64_at(&encoded, 10) };
        let mut body = encoded.slice(HEADER_BYTES..);
        let origin = match encoded[0] {
            VERSION_WITHOUT_ORIGIN => Origin::Member,
            _ => Origin::decode(&mut body)?,
        };
        let op = match (kind, &origin, body.strip_prefix(&LEASE_CHECKPOINT_KEY)) {
            (CommandKind::Txn, Origin::Member, Some(field))
                if encoded[0] > VERSION_WITHOUT_ORIGIN =>
            {
                let entry = LeaseCheckpoint::decode_length_delimited(field);
                Op::LeaseCheckpoint(entry.map_err(|error| CommandError::Body(error.to_string()))?)
            }
            _ => decode_body(kind, body)?,
        };
        Ok(Self(Arc::new(Inner { encoded, id, origin, op })))
    }

    /// The bytes for the log.
    pub fn encoded(&self) -> &Bytes {
        &self.0.encoded
    }

    /// The proposal ID, which routes the outcome to the waiting client.
    pub fn id(&self) -> CommandId {
        self.0.id
    }

    /// Whether a member or a client issued the command.
    pub fn origin(&self) -> &Origin {
        &self.0.origin
    }

    /// The authenticated user that issued the command, if any.
    pub fn auth(&self) -> Option<&AuthInfo> {
        self.0.origin.user()
    }

    /// The decoded operation.
    pub fn op(&self) -> &Op {
        &self.0.op
    }
}

impl fmt::Display for Command {
    /// Prints only the kind and size, never the contents, because the output is logged.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = self.0.encoded.get(1).copied().unwrap_or_default();
        write!(f, "command kind {kind}, {} bytes", self.0.encoded.len())
    }
}

impl fmt::Debug for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

fn u64_at(bytes: &[u8], offset: usize) -> u64 {
    u64::from_le_bytes(bytes[offset..offset + 8].try_into().expect("eight bytes"))
}

fn header(id: CommandId, kind: CommandKind, origin: &Origin, body_bytes: usize) -> BytesMut {
    let mut buffer = BytesMut::with_capacity(HEADER_BYTES + origin.encoded_len() + body_bytes);
    buffer.put_u8(COMMAND_VERSION);
    buffer.put_u8(kind as u8);
    buffer.put_u64_le(id.member.0);
    buffer.put_u64_le(id.sequence);
    origin.encode(&mut buffer);
    buffer
}

fn encode(id: CommandId, origin: &Origin, op: &Op) -> Bytes {
    match op {
        Op::Put(request) => encode_message(id, origin, CommandKind::Put, request),
        Op::DeleteRange(request) => encode_message(id, origin, CommandKind::DeleteRange, request),
        Op::Txn(request) => encode_message(id, origin, CommandKind::Txn, request),
        Op::Compact(request) => encode_message(id, origin, CommandKind::Compact, request),
        Op::LeaseGrant(request) => encode_message(id, origin, CommandKind::LeaseGrant, request),
        Op::Alarm(request) => encode_message(id, origin, CommandKind::Alarm, request),
        Op::LeaseRevoke(leases) => {
            let mut buffer = header(id, CommandKind::LeaseRevoke, origin, leases.len() * 8);
            leases.iter().for_each(|lease| buffer.put_i64_le(lease.0));
            buffer.freeze()
        }
        Op::LeaseCheckpoint(entry) => {
            let body =
                [&LEASE_CHECKPOINT_KEY[..], &entry.encode_length_delimited_to_vec()].concat();
            encode_body(id, origin, CommandKind::Txn, &body)
        }
        Op::MemberAttributes(attributes) => {
            let member = api::etcdserverpb::Member {
                id: attributes.member.0,
                name: attributes.name.clone(),
                client_ur_ls: attributes.client_urls.clone(),
                ..Default::default()
            };
            encode_message(id, origin, CommandKind::MemberAttributes, &member)
        }
        Op::ClusterVersion(version) => {
            encode_body(id, origin, CommandKind::ClusterVersion, version.as_bytes())
        }
        Op::Downgrade(target) => {
            let target = target.as_deref().unwrap_or_default();
            encode_body(id, origin, CommandKind::Downgrade, target.as_bytes())
        }
        Op::MembershipRecord(record) => {
            encode_body(id, origin, CommandKind::MembershipRecord, record)
        }
        Op::Auth(auth) => encode_body(id, origin, CommandKind::Auth, &auth.encode()),
        Op::V2(request) => encode_body(id, origin, CommandKind::V2, &request.to_bytes()),
        Op::Limit(limit) => encode_body(id, origin, CommandKind::Limit, limit.to_text().as_bytes()),
    }
}

fn encode_body(id: CommandId, origin: &Origin, kind: CommandKind, body: &[u8]) -> Bytes {
    let mut buffer = header(id, kind, origin, body.len());
    buffer.put_slice(body);
    buffer.freeze()
}

fn encode_message(
    id: CommandId,
    origin: &Origin,
    kind: CommandKind,
    message: &impl Message,
) -> Bytes {
    let mut buffer = header(id, kind, origin, message.encoded_len());
    message.encode(&mut buffer).expect("a BytesMut grows");
    buffer.freeze()
}

fn decode_body(kind: CommandKind, body: Bytes) -> Result<Op, CommandError> {
    Ok(match kind {
        CommandKind::Put => Op::Put(message(body)?),
        CommandKind::DeleteRange => Op::DeleteRange(message(body)?),
        CommandKind::Txn => Op::Txn(message(body)?),
        CommandKind::Compact => Op::Compact(message(body)?),
        CommandKind::LeaseGrant => Op::LeaseGrant(message(body)?),
        CommandKind::Alarm => Op::Alarm(message(body)?),
        CommandKind::LeaseRevoke => Op::LeaseRevoke(lease_ids(&body)?),
        CommandKind::MemberAttributes => {
            let member: api::etcdserverpb::Member = message(body)?;
            Op::MemberAttributes(MemberAttributes {
                member: MemberId(member.id),
                name: member.name,
                client_urls: member.client_ur_ls,
            })
        }
        CommandKind::ClusterVersion => Op::ClusterVersion(text(&body)?),
        CommandKind::Downgrade => {
            Op::Downgrade(Some(text(&body)?).filter(|target| !target.is_empty()))
        }
        CommandKind::MembershipRecord => Op::MembershipRecord(body),
        CommandKind::Limit => {
            let malformed = || CommandError::Body("the limit is malformed".to_owned());
            Op::Limit(Box::new(Limit::from_text(&text(&body)?).ok_or_else(malformed)?))
        }
        CommandKind::Auth => Op::Auth(AuthOp::decode(body)?),
        CommandKind::V2 => {
            let request = v2::Request::from_bytes(&body);
            Op::V2(request.map_err(|error| CommandError::Body(error.to_string()))?)
        }
    })
}

fn message<M: Message + Default>(body: Bytes) -> Result<M, CommandError> {
    M::decode(body).map_err(|error| CommandError::Body(error.to_string()))
}

fn text(body: &[u8]) -> Result<String, CommandError> {
    String::from_utf8(body.to_vec()).map_err(|error| CommandError::Body(error.to_string()))
}

fn lease_ids(body: &[u8]) -> Result<Vec<LeaseId>, CommandError> {
    let (ids, []) = body.as_chunks() else {
        return Err(CommandError::Body("lease ids are not eight bytes each".to_owned()));
    };
    Ok(ids.iter().map(|id| LeaseId(i64::from_le_bytes(*id))).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: CommandId = CommandId { member: MemberId(7), sequence: 9 };

    fn put() -> PutRequest {
        PutRequest { key: "k".into(), value: "v".into(), ..Default::default() }
    }

    #[test]
    fn a_lease_checkpoint_is_an_empty_transaction_to_earlier_releases_and_from_clients() {
        let entry = LeaseCheckpoint { reset: true, cleared: vec![7], ..Default::default() };
        let op = Op::LeaseCheckpoint(entry);
        let encoded = Command::new(ID, op.clone()).encoded().clone();
        assert_eq!(Command::decode(encoded.clone()).unwrap().op(), &op);
        assert_eq!(encoded[1], CommandKind::Txn as u8);
        let body = &encoded[HEADER_BYTES + Origin::Member.encoded_len()..];
        assert_eq!(TxnRequest::decode(body), Ok(TxnRequest::default()));
        let of_client = Command::from_request(ID, None, CommandKind::Txn, body).unwrap();
        let logged = Command::decode(of_client.encoded().clone()).unwrap();
        assert_eq!(logged.op(), &Op::Txn(TxnRequest::default()));
    }

    #[test]
    fn every_kind_round_trips() {
        let ops = [
            Op::Put(put()),
            Op::DeleteRange(DeleteRangeRequest { key: "k".into(), ..Default::default() }),
            Op::Txn(TxnRequest::default()),
            Op::Compact(CompactionRequest { revision: 4, physical: true }),
            Op::LeaseGrant(LeaseGrantRequest { ttl: 5, id: 6 }),
            Op::LeaseRevoke(vec![LeaseId(1), LeaseId(-2)]),
            Op::Alarm(AlarmRequest { member_id: 3, ..Default::default() }),
            Op::MemberAttributes(MemberAttributes {
                member: MemberId(1),
                name: "one".to_owned(),
                client_urls: vec!["http://127.0.0.1:2379".to_owned()],
            }),
            Op::ClusterVersion("3.7.0".to_owned()),
            Op::MembershipRecord("opaque".into()),
            Op::Downgrade(Some("3.6.0".to_owned())),
            Op::Downgrade(None),
            Op::Limit(Box::new(Limit::from_text("keys=1/prefix=a").unwrap())),
            Op::Auth(AuthOp::RoleAdd { name: "r".to_owned() }),
            Op::V2(v2::Request { at: v2::UnixNanos(5), write: v2::Write::Expire(7) }),
        ];
        for op in ops {
            for origin in origins() {
                let command = Command::with_origin(ID, origin.clone(), op.clone());
                let read = Command::decode(command.encoded().clone()).expect("our own bytes");
                assert_eq!((read.op(), read.id(), read.origin()), (&op, ID, &origin));
            }
        }
    }

    fn origins() -> [Origin; 3] {
        let user = AuthInfo { user: "jürgen".into(), revision: 7 };
        [Origin::Member, Origin::Client(None), Origin::Client(Some(user))]
    }

    #[test]
    fn truncated_origin_is_rejected() {
        for origin in origins() {
            let command = Command::with_origin(ID, origin.clone(), Op::Put(PutRequest::default()));
            for length in HEADER_BYTES..command.encoded().len() {
                let cut = Command::decode(command.encoded().slice(..length));
                assert!(matches!(cut, Err(CommandError::Body(_))), "{origin} at {length}");
            }
        }
    }

    /// Log entries that predate authentication must still be applied, without a permission check.
    #[test]
    fn command_without_an_origin_is_read_as_a_member_command() {
        let with_origin = Command::new(ID, Op::Put(put()));
        let mut bytes = with_origin.encoded().to_vec();
        bytes.remove(HEADER_BYTES);
        bytes[0] = VERSION_WITHOUT_ORIGIN;
        let read = Command::decode(bytes.into()).expect("an old command");
        assert_eq!((read.op(), read.origin()), (&Op::Put(put()), &Origin::Member));
    }

    #[test]
    fn request_bytes_are_kept_as_the_client_sent_them() {
        let raw = put().encode_to_vec();
        for user in [None, Some(&AuthInfo { user: "u".into(), revision: 3 })] {
            let command = Command::from_request(ID, user, CommandKind::Put, &raw);
            let command = command.expect("a valid request");
            assert!(command.encoded().ends_with(&raw));
            assert_eq!((command.op(), command.auth()), (&Op::Put(put()), user));
            let read = Command::decode(command.encoded().clone()).expect("our own bytes");
            assert_eq!((read.op(), read.auth()), (&Op::Put(put()), user));
        }
    }

    #[test]
    fn commands_from_a_newer_release_are_rejected() {
        let mut bytes = Command::new(ID, Op::Put(put())).encoded().to_vec();
        bytes[0] = COMMAND_VERSION + 1;
        assert_eq!(
            Command::decode(bytes.clone().into()).unwrap_err(),
            CommandError::Version(COMMAND_VERSION + 1)
        );
        bytes[0] = COMMAND_VERSION;
        bytes[1] = 200;
        assert_eq!(Command::decode(bytes.into()).unwrap_err(), CommandError::Kind(200));
    }
}
