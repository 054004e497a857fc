//! The join request ([`JoinRequest`]), with which a data directory that has no member asks to join a cluster.

use bytes::{Bytes, BytesMut};
use storage::Incarnation;

use crate::model::codec::{DecodeError, Wire, wire_struct};
use crate::model::types::StoredMembership;

/// The strings and lists in a join request are bounded, because anyone who can reach the peer port may send one.
const NAME_BYTES_MAX: usize = 256;
pub(crate) const URLS_MAX: usize = 32;
pub(crate) const URL_BYTES_MAX: usize = 1024;

/// On the wire, a [`JoinResponse::Standby`] is a wait whose reason starts with this text.
const STANDBY: &str = "standby: ";

/// On the wire, [`JoinResponse::IncarnationTaken`] is a rejection with this reason.
const INCARNATION_TAKEN: &str =
    "this data directory has already joined from another address; start with an empty one";

/// On the wire, [`JoinResponse::NameRemoved`] is a rejection with this reason.
pub(crate) const NAME_REMOVED: &str =
    "the leader's seeds file lists this member's name as removed; stop this process";

/// On the wire, [`JoinResponse::Unproven`] is a rejection with this reason.
const UNPROVEN: &str = "the leader demands a proof";

/// The requester's own view of its request. The leader tells the first two apart by its own state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JoinRequestKind {
    /// No member has the requester's name or addresses.
    Join = 0,
    /// The requester was a member and has lost its disk.
    ReplaceSelf = 1,
    /// The requester wants no vote. Release 0.6 cannot decode this, and so never makes it a voter.
    Replica = 2,
}

/// A join request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct JoinRequest {
    pub(crate) name: String,
    pub(crate) peer_urls: Vec<String>,
    pub(crate) client_urls: Vec<String>,
    pub(crate) incarnation: Incarnation,
    pub(crate) kind: JoinRequestKind,
}

/// Why a join request is invalid in any cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum InvalidJoinRequest {
    #[error("the member name is empty or longer than {NAME_BYTES_MAX} bytes")]
    Name,
    #[error("there is no peer URL")]
    NoPeerUrl,
    #[error("there are more than {URLS_MAX} URLs, or one is longer than {URL_BYTES_MAX} bytes")]
    Urls,
}

impl JoinRequest {
    /// Whether the request contains any of these peer URLs.
    pub(crate) fn is_at(&self, peer_urls: &[String]) -> bool {
        peer_urls.iter().any(|url| self.peer_urls.contains(url))
    }

    /// Validates the request by itself, without regard to the membership.
    pub(crate) fn check(&self) -> Result<(), InvalidJoinRequest> {
        if self.name.is_empty() || self.name.len() > NAME_BYTES_MAX {
            return Err(InvalidJoinRequest::Name);
        }
        if self.peer_urls.is_empty() {
            return Err(InvalidJoinRequest::NoPeerUrl);
        }
        let urls = || self.peer_urls.iter().chain(&self.client_urls);
        if urls().count() > URLS_MAX || urls().any(|url| url.len() > URL_BYTES_MAX) {
            return Err(InvalidJoinRequest::Urls);
        }
        Ok(())
    }
}

/// A join request as a member passes it on to the leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ForwardedJoinRequest {
    pub(crate) request: JoinRequest,
    /// The requester has shown a peer certificate or a password to the forwarding member.
    pub(crate) is_proven: bool,
}

/// Protocol 6 omits and ignores the flag. Such a member admits anyone, so its requests count as proven.
impl Wire for ForwardedJoinRequest {
    fn put(&self, buffer: &mut BytesMut) {
        self.request.put(buffer);
        self.is_proven.put(buffer);
    }
    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        let request = JoinRequest::parse(bytes)?;
        Ok(Self { request, is_proven: bytes.is_empty() || bool::parse(bytes)? })
    }
}

/// The response to a join request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum JoinResponse {
    /// The requester is now a member, possibly a learner at first.
    Granted { cluster: u64, member: u64, members: Vec<KnownMember> },
    /// The requester should retry after `after_ms`.
    Wait { reason: String, after_ms: u64 },
    /// The cluster has no vacancy. The requester should retry after `after_ms`.
    Standby { reason: String, after_ms: u64 },
    /// The request is rejected.
    Refuse { reason: String },
    /// The request comes from a copy of a joining member's directory, which must draw a new incarnation.
    IncarnationTaken,
    /// The requester's name is one of the leader's [`crate::RemovedNames`].
    NameRemoved,
    /// The request needs a proof and has none. Only the forwarding member receives this response.
    Unproven,
}

/// A member as listed in the response to a join request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct KnownMember {
    pub(crate) id: u64,
    pub(crate) peer_urls: Vec<String>,
    pub(crate) incarnation: Option<[u8; 16]>,
}

/// Lists the members for the response to a join request.
pub(crate) fn known_members(membership: &StoredMembership) -> Vec<KnownMember> {
    membership
        .nodes()
        .map(|(id, peer)| KnownMember {
            id: *id,
            peer_urls: peer.peer_urls.clone(),
            incarnation: peer.incarnation,
        })
        .collect()
}

wire_struct!(KnownMember { id, peer_urls, incarnation });

impl Wire for JoinRequest {
    fn put(&self, buffer: &mut BytesMut) {
        self.name.put(buffer);
        self.peer_urls.put(buffer);
        self.client_urls.put(buffer);
        self.incarnation.0.put(buffer);
        (self.kind as u8).put(buffer);
    }
    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        Ok(Self {
            name: String::parse(bytes)?,
            peer_urls: Vec::parse(bytes)?,
            client_urls: Vec::parse(bytes)?,
            incarnation: Incarnation(Wire::parse(bytes)?),
            kind: match u8::parse(bytes)? {
                0 => JoinRequestKind::Join,
                1 => JoinRequestKind::ReplaceSelf,
                2 => JoinRequestKind::Replica,
                _ => return Err(DecodeError::Undefined("the join request kind")),
            },
        })
    }
}

impl Wire for JoinResponse {
    fn put(&self, buffer: &mut BytesMut) {
        match self {
            Self::Granted { cluster, member, members } => {
                0u8.put(buffer);
                cluster.put(buffer);
                member.put(buffer);
                members.put(buffer);
            }
            Self::Wait { reason, after_ms } => {
                1u8.put(buffer);
                reason.put(buffer);
                after_ms.put(buffer);
            }
            Self::Refuse { reason } => {
                2u8.put(buffer);
                reason.put(buffer);
            }
            Self::Standby { reason, after_ms } => {
                Self::Wait { reason: format!("{STANDBY}{reason}"), after_ms: *after_ms }.put(buffer)
            }
            Self::IncarnationTaken => {
                Self::Refuse { reason: INCARNATION_TAKEN.to_owned() }.put(buffer)
            }
            Self::Unproven => Self::Refuse { reason: UNPROVEN.to_owned() }.put(buffer),
            Self::NameRemoved => Self::Refuse { reason: NAME_REMOVED.to_owned() }.put(buffer),
        }
    }
    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        Ok(match u8::parse(bytes)? {
            0 => Self::Granted {
                cluster: u64::parse(bytes)?,
                member: u64::parse(bytes)?,
                members: Vec::parse(bytes)?,
            },
            1 => {
                let (reason, after_ms) = (String::parse(bytes)?, u64::parse(bytes)?);
                match reason.strip_prefix(STANDBY) {
                    Some(reason) => Self::Standby { reason: reason.to_owned(), after_ms },
                    None => Self::Wait { reason, after_ms },
                }
            }
            2 => match String::parse(bytes)? {
                reason if reason == INCARNATION_TAKEN => Self::IncarnationTaken,
                reason if reason == NAME_REMOVED => Self::NameRemoved,
                reason if reason == UNPROVEN => Self::Unproven,
                reason => Self::Refuse { reason },
            },
            _ => return Err(DecodeError::Undefined("the join response")),
        })
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn join_request() -> JoinRequest {
        JoinRequest {
            name: "new".to_owned(),
            peer_urls: vec!["http://127.0.0.1:7".to_owned()],
            client_urls: Vec::new(),
            incarnation: Incarnation([7; 16]),
            kind: JoinRequestKind::Join,
        }
    }

    #[test]
    fn join_requests_and_responses_round_trip() {
        let replace = JoinRequest { kind: JoinRequestKind::ReplaceSelf, ..join_request() };
        let replica = JoinRequest { kind: JoinRequestKind::Replica, ..join_request() };
        for join_request in [join_request(), replace, replica] {
            assert_eq!(JoinRequest::parse(&mut join_request.to_bytes()), Ok(join_request));
        }
        let known = KnownMember { id: 1, peer_urls: Vec::new(), incarnation: Some([1; 16]) };
        for answer in [
            JoinResponse::Granted { cluster: 1, member: 2, members: vec![known] },
            JoinResponse::Wait { reason: "a".to_owned(), after_ms: 3 },
            JoinResponse::Refuse { reason: "b".to_owned() },
            JoinResponse::Standby { reason: "c".to_owned(), after_ms: 4 },
            JoinResponse::IncarnationTaken,
            JoinResponse::NameRemoved,
            JoinResponse::Unproven,
        ] {
            assert_eq!(JoinResponse::parse(&mut answer.to_bytes()), Ok(answer));
        }
    }

    #[test]
    fn forwarded_request_is_compatible_with_protocol_6() {
        let unproven = ForwardedJoinRequest { request: join_request(), is_proven: false };
        assert_eq!(JoinRequest::parse(&mut unproven.to_bytes()), Ok(join_request()));
        assert_eq!(ForwardedJoinRequest::parse(&mut unproven.to_bytes()), Ok(unproven));
        let old = ForwardedJoinRequest::parse(&mut join_request().to_bytes());
        assert!(old.expect("valid").is_proven);
    }

    #[test]
    fn join_request_without_name_or_url_or_over_the_limits_is_invalid() {
        assert_eq!(join_request().check(), Ok(()));
        let url = "http://127.0.0.1:7".to_owned();
        for faulty in [
            JoinRequest { name: String::new(), ..join_request() },
            JoinRequest { name: "n".repeat(NAME_BYTES_MAX + 1), ..join_request() },
            JoinRequest { peer_urls: Vec::new(), ..join_request() },
            JoinRequest { client_urls: vec![url; URLS_MAX], ..join_request() },
            JoinRequest { peer_urls: vec!["u".repeat(URL_BYTES_MAX + 1)], ..join_request() },
        ] {
            assert!(faulty.check().is_err(), "{faulty:?}");
        }
    }
}
