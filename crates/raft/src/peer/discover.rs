//! Discovery: querying a running cluster for its ID and members before this member has an identity.

use std::io;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures::future::join_all;
use lineage::{History, Mark};
use storage::Incarnation;
use store::MemberId;
use thiserror::Error;
use tokio::io::AsyncWriteExt;

use super::dial::Dialer;
use super::frame::{self, Frame, Kind, PREFACE};
use super::message::{HandshakeRejection, OtherCluster};
use super::presence::{Presence, TAG};
use super::proof::{self, ACCEPTS_CHALLENGE};
use super::socket::Stream;
use crate::model::codec::{DecodeError, Wire, wire_struct};
use crate::model::lineage::Lineage;
use crate::model::url::PeerAddress;

/// How long one peer may take to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// How long opening a connection for a single question may take.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// A member's response to a discovery request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Discovered {
    /// The cluster's id.
    pub cluster: u64,
    /// The cluster's members, as known to the responding member.
    pub members: Vec<DiscoveredMember>,
    /// The IDs of removed members.
    pub removed: Vec<u64>,
    /// The responding member. `None` from a process that neither runs raft nor is an initial member.
    pub responder: Option<Responder>,
    /// The clusters that this one was recovered from.
    pub lineage: Lineage,
    /// Sent by a member that runs raft.
    pub history: Option<Box<History>>,
}

/// Follows the cluster ID in a discovery request whose sender decides by [`History::meet`].
pub(super) const COMPARES_HISTORIES: &[u8] = &[1];

/// How an initial member with an empty data directory identifies itself in a discovery request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InitialMemberIdentity {
    /// The ID of the cluster that the initial member would bootstrap.
    pub cluster: u64,
    /// The initial member's ID in that cluster.
    pub member: u64,
    /// The initial member's incarnation, which identifies its data directory from then on.
    pub incarnation: Incarnation,
}

/// The responding member and its view of the requesting initial member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Responder {
    /// The responder's member ID.
    pub member: u64,
    /// The responder's bootstrap status.
    pub bootstrap_status: BootstrapStatus,
}

/// The bootstrap status that a member reports to an initial member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BootstrapStatus {
    /// No information: the requester is not an initial member, or the responder has no membership yet.
    None,
    /// The responder's data directory is empty too. Holds its incarnation.
    Empty(Incarnation),
    /// The cluster exists and lists the requester, which has not started yet.
    Expected,
    /// As `Expected`, and a quorum has recorded the requester's incarnation.
    Recorded,
    /// The requester has been in the cluster with a different data directory.
    Bootstrapped,
}

/// A member of a running cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiscoveredMember {
    /// The member ID.
    pub id: u64,
    /// The member's peer URLs.
    pub peer_urls: Vec<String>,
    /// The member's incarnation is known, so it has started before.
    pub is_pinned: bool,
}

/// Nobody answered.
#[derive(Debug, Error)]
pub enum DiscoverError {
    /// There was no peer to query.
    #[error(
        "--initial-cluster names no other member of the existing cluster; add the peer URLs of a running \
         member"
    )]
    NoPeers,
    /// Nobody answered.
    #[error(
        "cannot reach a member of the existing cluster at {urls}: {last}; check that it runs and that --initial-cluster names its peer URLs"
    )]
    Unreachable {
        /// The URLs that were queried.
        urls: String,
        /// The error of the last request.
        last: io::Error,
    },
}

wire_struct!(DiscoveredMember { id, peer_urls, is_pinned });

wire_struct!(InitialMemberIdentity { cluster, member, incarnation });

impl Wire for Responder {
    fn put(&self, buffer: &mut BytesMut) {
        self.member.put(buffer);
        match self.bootstrap_status {
            BootstrapStatus::None => 0u8.put(buffer),
            BootstrapStatus::Empty(incarnation) => {
                1u8.put(buffer);
                incarnation.0.put(buffer);
            }
            BootstrapStatus::Expected => 2u8.put(buffer),
            BootstrapStatus::Recorded => 3u8.put(buffer),
            BootstrapStatus::Bootstrapped => 4u8.put(buffer),
        }
    }
    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        let member = u64::parse(bytes)?;
        let bootstrap_status = match u8::parse(bytes)? {
            0 => BootstrapStatus::None,
            1 => BootstrapStatus::Empty(Incarnation(Wire::parse(bytes)?)),
            2 => BootstrapStatus::Expected,
            3 => BootstrapStatus::Recorded,
            4 => BootstrapStatus::Bootstrapped,
            _ => return Err(DecodeError::Undefined("the bootstrap status")),
        };
        Ok(Self { member, bootstrap_status })
    }
}

/// The responder, the lineage and the history come last and without flags.
impl Wire for Discovered {
    fn put(&self, buffer: &mut BytesMut) {
        self.cluster.put(buffer);
        self.members.put(buffer);
        self.removed.put(buffer);
        if let Some(responder) = &self.responder {
            responder.put(buffer);
            if let Some(history) = &self.history {
                self.lineage.put_whole(buffer);
                history.put(buffer);
            } else {
                self.lineage.put(buffer);
            }
        }
    }
    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        Ok(Self {
            cluster: u64::parse(bytes)?,
            members: Vec::parse(bytes)?,
            removed: Vec::parse(bytes)?,
            responder: if bytes.is_empty() { None } else { Some(Responder::parse(bytes)?) },
            lineage: Lineage::parse(bytes)?,
            history: if bytes.is_empty() { None } else { Some(Box::new(History::parse(bytes)?)) },
        })
    }
}

impl Discovered {
    /// The history of the responding cluster, or what its lineage shows if the response has none.
    pub(crate) fn history(&self) -> History {
        let recorded = || self.lineage.record.history(self.cluster, Mark::default());
        self.history.as_deref().cloned().unwrap_or_else(recorded)
    }

    /// Whether the responding cluster has replaced `cluster`, judging by that ID alone.
    pub(crate) fn replaces(&self, cluster: u64) -> bool {
        self.history().replaces(cluster)
    }

    /// Whether the responding cluster awaits the first start of this initial member.
    pub(crate) fn expects(&self, initial_member: MemberId) -> bool {
        match self.responder.map(|responder| responder.bootstrap_status) {
            Some(BootstrapStatus::Expected | BootstrapStatus::Recorded) => true,
            Some(BootstrapStatus::Bootstrapped) => false,
            _ => self.members.iter().any(|known| known.id == initial_member.0 && !known.is_pinned),
        }
    }
}

/// Queries all peers at `urls` and returns the responses that list members, with their addresses. A member that was
/// only just admitted has no member list yet.
///
/// # Errors
/// If there is no such response. The error names the last failure.
pub(crate) async fn discover(
    dialer: &Dialer,
    urls: &[String],
) -> Result<Vec<(PeerAddress, Discovered)>, DiscoverError> {
    let addresses = urls.iter().filter_map(|url| PeerAddress::parse(url));
    let asked = addresses.map(async |at| (discover_at(dialer, &at).await, at));
    let (mut answers, mut last) = (Vec::new(), None);
    for (answer, at) in join_all(asked).await {
        match answer {
            Ok(found) if found.members.is_empty() => {
                last = Some(io::Error::other("the peer has no member list yet"));
            }
            Ok(found) => answers.push((at, found)),
            Err(error) => last = Some(error),
        }
    }
    if !answers.is_empty() {
        return Ok(answers);
    }
    let urls = urls.join(", ");
    Err(last.map_or(DiscoverError::NoPeers, |last| DiscoverError::Unreachable { urls, last }))
}

/// Asks one address.
///
/// # Errors
/// If there is no valid response in time.
pub(crate) async fn discover_at(dialer: &Dialer, address: &PeerAddress) -> io::Result<Discovered> {
    discover_as(dialer, address, None).await
}

/// Like [`discover_at`], but identifies the requester as an initial member.
///
/// # Errors
/// As [`discover_at`].
pub(crate) async fn discover_as(
    dialer: &Dialer,
    address: &PeerAddress,
    initial_member: Option<&InitialMemberIdentity>,
) -> io::Result<Discovered> {
    let question = initial_member.map(InitialMemberIdentity::to_bytes).unwrap_or_default();
    let mut payload = ask(dialer, address, Kind::Discover, question, ANSWER_TIMEOUT).await?;
    Discovered::parse(&mut payload).map_err(io::Error::other)
}

/// Like [`discover_as`], and also returns the state of the peer's disk, unless it is an initial member that does not heal itself.
///
/// # Errors
/// As [`discover_at`].
pub(crate) async fn survey(
    dialer: &Dialer,
    address: &PeerAddress,
    initial_member: Option<&InitialMemberIdentity>,
) -> io::Result<(Discovered, Option<Presence>)> {
    let question =
        [&initial_member.map(InitialMemberIdentity::to_bytes).unwrap_or_default()[..], TAG]
            .concat();
    let mut payload = ask(dialer, address, Kind::Discover, question.into(), ANSWER_TIMEOUT).await?;
    let presence = Presence::take(&mut payload).map_err(io::Error::other)?;
    Ok((Discovered::parse(&mut payload).map_err(io::Error::other)?, presence))
}

/// Sends a single request on a new connection. The requester needs no identity.
///
/// # Errors
/// If there is no reply frame within `limit`.
pub(crate) async fn ask(
    dialer: &Dialer,
    address: &PeerAddress,
    kind: Kind,
    payload: Bytes,
    limit: Duration,
) -> io::Result<Bytes> {
    let mut response =
        tokio::time::timeout(limit, exchange(dialer, address, kind, payload)).await??;
    match response.kind {
        Kind::Reply => Ok(response.payload),
        Kind::Refused => {
            let refusal =
                HandshakeRejection::parse(&mut response.payload).map_err(io::Error::other)?;
            Err(io::Error::new(io::ErrorKind::PermissionDenied, refusal.text))
        }
        _ => Err(io::Error::new(
            io::ErrorKind::InvalidData,
            "unexpected frame instead of a response",
        )),
    }
}

/// Whether an error of [`ask`] is the peer's refusal of this member's credentials, and not that of a local firewall.
pub(crate) fn is_refusal(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::PermissionDenied && error.raw_os_error().is_none()
}

/// The cluster at `address`, if it responds and is not `cluster`. A caller with a revoked certificate is told that too.
pub(crate) async fn other_cluster_at(
    dialer: &Dialer,
    address: &PeerAddress,
    cluster: u64,
) -> Option<OtherCluster> {
    let question = [&cluster.to_bytes()[..], COMPARES_HISTORIES].concat();
    let asking = exchange(dialer, address, Kind::Discover, question.into());
    let mut response = tokio::time::timeout(ANSWER_TIMEOUT, asking).await.ok()?.ok()?;
    match response.kind {
        Kind::Reply => {
            let found = Discovered::parse(&mut response.payload).ok()?;
            let history = Box::new(found.history());
            (found.cluster != cluster).then_some(OtherCluster { cluster: found.cluster, history })
        }
        Kind::Refused => HandshakeRejection::parse(&mut response.payload).ok()?.successor,
        _ => None,
    }
}

async fn exchange(
    dialer: &Dialer,
    address: &PeerAddress,
    kind: Kind,
    payload: Bytes,
) -> io::Result<Frame> {
    let mut stream = tokio::time::timeout(CONNECT_TIMEOUT, dialer.connect(address)).await??;
    stream.write_all(PREFACE).await?;
    let guard = if kind.needs_proof() { dialer.join_guard.as_deref() } else { None };
    let number = if guard.is_some() { ACCEPTS_CHALLENGE } else { 0 };
    let request = Frame::new(kind, number, payload);
    frame::write(&mut stream, &request).await?;
    let response = read_response(&mut stream).await?;
    if let Some(guard) = guard
        && response.kind == Kind::Challenge
    {
        proof::give(guard, &mut stream, &request, &response.payload).await?;
        return read_response(&mut stream).await;
    }
    Ok(response)
}

async fn read_response(stream: &mut Stream) -> io::Result<Frame> {
    frame::read(stream).await?.ok_or_else(|| io::ErrorKind::ConnectionReset.into())
}
