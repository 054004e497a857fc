//! Asking a running cluster who it is, before this member has an identity of its own, and answering.

use std::io;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures::future::join_all;
use storage::Incarnation;
use store::MemberId;
use thiserror::Error;
use tokio::io::AsyncWriteExt;

use super::dial::Dialer;
use super::frame::{self, Frame, Kind, PREFACE};
use super::message::Hello;
use super::presence::{Presence, TAG};
use crate::codec::{DecodeError, Wire};
use crate::machine::Lineage;
use crate::node::Shared;
use crate::types::StoredMembership;
use crate::url::PeerAddress;

/// How long one peer may take to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// How long opening a connection for a single question may take.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// What a member of a running cluster says of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Discovered {
    /// The cluster's id.
    pub cluster: u64,
    /// Its members, as the answering one knows them.
    pub members: Vec<DiscoveredMember>,
    /// Members that are no more.
    pub removed: Vec<u64>,
    /// Who answers; members of the first release do not say.
    pub speaker: Option<Speaker>,
    /// What the cluster was before it was recovered.
    pub lineage: Lineage,
}

/// A founder whose directory is empty: what it says of itself when it asks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Founder {
    /// The cluster that it would found.
    pub cluster: u64,
    /// Its id there.
    pub member: u64,
    /// Its directory, which is known by this from then on.
    pub incarnation: Incarnation,
}

/// Who answers, and what it knows of the founder that asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Speaker {
    /// Its id.
    pub member: u64,
    /// What it says.
    pub word: Word,
}

/// What a member says to a founder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Word {
    /// It cannot say anything: the question was no founder's, or it does not know its members yet.
    None,
    /// Its directory is empty too; the cluster will know that directory by this.
    Nothing(Incarnation),
    /// There is a cluster which that founder has its place in, and has not come to yet.
    Expected,
    /// The same, and a majority has agreed on the founder's very directory.
    Recorded,
    /// That founder has been in the cluster, with another directory.
    Bootstrapped,
}

/// A member of a running cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiscoveredMember {
    /// Its id.
    pub id: u64,
    /// Where its peers reach it.
    pub peer_urls: Vec<String>,
    /// Its data directory is known: it has started.
    pub is_pinned: bool,
}

/// Nobody answered.
#[derive(Debug, Error)]
pub enum DiscoverError {
    /// There was nobody to ask.
    #[error(
        "--initial-cluster names no other member of the existing cluster; name the peer URLs of one that runs"
    )]
    Nobody,
    /// Nobody answered.
    #[error(
        "cannot reach a member of the existing cluster at {urls}: {last}; check that it runs and that --initial-cluster names its peer URLs"
    )]
    Unreachable {
        /// Who was asked.
        urls: String,
        /// What became of the last question.
        last: io::Error,
    },
}

impl Wire for DiscoveredMember {
    fn put(&self, buffer: &mut BytesMut) {
        self.id.put(buffer);
        self.peer_urls.put(buffer);
        self.is_pinned.put(buffer);
    }
    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        Ok(Self {
            id: u64::parse(bytes)?,
            peer_urls: Vec::parse(bytes)?,
            is_pinned: bool::parse(bytes)?,
        })
    }
}

impl Wire for Founder {
    fn put(&self, buffer: &mut BytesMut) {
        self.cluster.put(buffer);
        self.member.put(buffer);
        self.incarnation.0.put(buffer);
    }
    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        Ok(Self {
            cluster: u64::parse(bytes)?,
            member: u64::parse(bytes)?,
            incarnation: Incarnation(Wire::parse(bytes)?),
        })
    }
}

impl Wire for Speaker {
    fn put(&self, buffer: &mut BytesMut) {
        self.member.put(buffer);
        match self.word {
            Word::None => 0u8.put(buffer),
            Word::Nothing(incarnation) => {
                1u8.put(buffer);
                incarnation.0.put(buffer);
            }
            Word::Expected => 2u8.put(buffer),
            Word::Recorded => 3u8.put(buffer),
            Word::Bootstrapped => 4u8.put(buffer),
        }
    }
    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        let member = u64::parse(bytes)?;
        let word = match u8::parse(bytes)? {
            0 => Word::None,
            1 => Word::Nothing(Incarnation(Wire::parse(bytes)?)),
            2 => Word::Expected,
            3 => Word::Recorded,
            4 => Word::Bootstrapped,
            _ => return Err(DecodeError::Undefined("what a member says to a founder")),
        };
        Ok(Self { member, word })
    }
}

/// The speaker and the lineage come last and without flags: the first release stops reading before them.
impl Wire for Discovered {
    fn put(&self, buffer: &mut BytesMut) {
        self.cluster.put(buffer);
        self.members.put(buffer);
        self.removed.put(buffer);
        if let Some(speaker) = &self.speaker {
            speaker.put(buffer);
            self.lineage.put(buffer);
        }
    }
    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        Ok(Self {
            cluster: u64::parse(bytes)?,
            members: Vec::parse(bytes)?,
            removed: Vec::parse(bytes)?,
            speaker: if bytes.is_empty() { None } else { Some(Speaker::parse(bytes)?) },
            lineage: Lineage::parse(bytes)?,
        })
    }
}

impl Discovered {
    /// Whether the cluster that answers waits for the first start of this founder. Members of the first
    /// release only tell of whom they know a directory.
    pub(crate) fn expects(&self, founder: MemberId) -> bool {
        match self.speaker.map(|speaker| speaker.word) {
            Some(Word::Expected | Word::Recorded) => true,
            Some(Word::Bootstrapped) => false,
            _ => self.members.iter().any(|known| known.id == founder.0 && !known.is_pinned),
        }
    }
}

/// Answers for a member that runs. `question` is a [`Founder`], or empty; either may ask for a [`Presence`].
pub(super) fn answer(shared: &Shared, question: Bytes) -> Bytes {
    let found = describe(shared, question.clone());
    if question.ends_with(TAG) { Presence::of(shared).before(&found) } else { found.to_bytes() }
}

fn describe(shared: &Shared, mut question: Bytes) -> Discovered {
    let founder = Founder::parse(&mut question).ok();
    let members = newest_membership(shared);
    let word = founder.map_or(Word::None, |founder| word_to(shared, &members, &founder));
    let named = shared.local.machine.store.read(|store| store.members());
    let listed = members.nodes().map(|(id, peer)| DiscoveredMember {
        id: *id,
        peer_urls: peer.peer_urls.clone(),
        // It may have told clients where it is before its directory is noted.
        is_pinned: peer.incarnation.is_some() || named.iter().any(|it| it.member.0 == *id),
    });
    Discovered {
        cluster: shared.local.cluster,
        members: listed.collect(),
        removed: shared.tombstones().iter().map(|gone| gone.id.0).collect(),
        speaker: Some(Speaker { member: shared.local.member, word }),
        lineage: shared.local.machine.membership.read().lineage.clone(),
    }
}

fn newest_membership(shared: &Shared) -> StoredMembership {
    // A change is applied and answered a moment before openraft reports it, and who was told of it
    // may ask in that moment.
    let applied = shared.local.machine.membership.read().stored.clone();
    let reported = shared.membership();
    if applied.log_id() > reported.log_id() { applied } else { reported }
}

/// What this member knows of a founder that asks. One that was never met is met by that, as by a
/// hand-shake: its directory is pinned, and another one under its name is refused from then on.
fn word_to(shared: &Shared, members: &StoredMembership, founder: &Founder) -> Word {
    let local = &shared.local;
    if founder.cluster != local.cluster || members.nodes().next().is_none() {
        return Word::None;
    }
    let Founder { cluster, member: from, incarnation } = *founder;
    let hello = Hello { cluster, from, incarnation, to: local.member, answers_echo: false };
    let was_there = members.get_node(&from).is_none_or(|peer| {
        // It has told clients where it is, and nobody has noted its directory yet.
        let names = || local.machine.store.read(|store| store.members());
        local.incarnation_of(from, peer).is_none() && names().iter().any(|it| it.member.0 == from)
    });
    // Pinning writes a file.
    if was_there || tokio::task::block_in_place(|| local.check_peer(&hello)).is_err() {
        return Word::Bootstrapped;
    }
    let applied = local.machine.membership.read();
    let recorded = applied.stored.get_node(&from).and_then(|peer| peer.incarnation);
    if recorded == Some(incarnation.0) { Word::Recorded } else { Word::Expected }
}

/// Asks all peers at `urls`; those that know who is a member count, with their addresses. One that was
/// admitted a moment ago does not know yet.
///
/// # Errors
/// When there is none; the last failure is named.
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
                last = Some(io::Error::other("it does not know the members itself yet"));
            }
            Ok(found) => answers.push((at, found)),
            Err(error) => last = Some(error),
        }
    }
    if !answers.is_empty() {
        return Ok(answers);
    }
    let urls = urls.join(", ");
    Err(last.map_or(DiscoverError::Nobody, |last| DiscoverError::Unreachable { urls, last }))
}

/// Asks one address.
///
/// # Errors
/// When nobody there answers in time, or not as a member does.
pub(crate) async fn discover_at(dialer: &Dialer, address: &PeerAddress) -> io::Result<Discovered> {
    discover_as(dialer, address, None).await
}

/// As [`discover_at`], for a founder that says who it is.
///
/// # Errors
/// As [`discover_at`].
pub(crate) async fn discover_as(
    dialer: &Dialer,
    address: &PeerAddress,
    founder: Option<&Founder>,
) -> io::Result<Discovered> {
    let question = founder.map(Founder::to_bytes).unwrap_or_default();
    let mut payload = ask(dialer, address, Kind::Discover, question, ANSWER_TIMEOUT).await?;
    Discovered::parse(&mut payload).map_err(io::Error::other)
}

/// As [`discover_as`], and what the other one holds, unless it is of a release that does not say.
///
/// # Errors
/// As [`discover_at`].
pub(crate) async fn survey(
    dialer: &Dialer,
    address: &PeerAddress,
    founder: Option<&Founder>,
) -> io::Result<(Discovered, Option<Presence>)> {
    let question = [&founder.map(Founder::to_bytes).unwrap_or_default()[..], TAG].concat();
    let mut payload = ask(dialer, address, Kind::Discover, question.into(), ANSWER_TIMEOUT).await?;
    let presence = Presence::take(&mut payload).map_err(io::Error::other)?;
    Ok((Discovered::parse(&mut payload).map_err(io::Error::other)?, presence))
}

/// Asks a single question on a connection of its own, for which the asker needs no identity.
///
/// # Errors
/// When nobody answers within `limit`, or not with a reply.
pub(crate) async fn ask(
    dialer: &Dialer,
    address: &PeerAddress,
    kind: Kind,
    payload: Bytes,
    limit: Duration,
) -> io::Result<Bytes> {
    let asked = tokio::time::timeout(limit, converse(dialer, address, kind, payload)).await;
    asked.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
}

async fn converse(
    dialer: &Dialer,
    address: &PeerAddress,
    kind: Kind,
    payload: Bytes,
) -> io::Result<Bytes> {
    let connecting = tokio::time::timeout(CONNECT_TIMEOUT, dialer.connect(address)).await;
    let mut stream = connecting.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))?;
    stream.write_all(PREFACE).await?;
    frame::write(&mut stream, &Frame::new(kind, 0, payload)).await?;
    let answer = frame::read(&mut stream)
        .await?
        .ok_or_else(|| io::Error::from(io::ErrorKind::ConnectionReset))?;
    if answer.kind != Kind::Reply {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "not an answer"));
    }
    Ok(answer.payload)
}
