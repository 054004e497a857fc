//! Reads what members promise each other from the bytes that they send (docs/design/formats/peer.md).

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::{Buf, BytesMut};
use raft::Node;
use storage::LogPosition;

use super::leadership::{self, Confirmations};
use super::proposals::{ProposalId, Proposals};
use super::synced_log::{Vote, take_position};
use crate::machine::clock;
use crate::machine::network::Written;

const PREFACE_BYTES: usize = 8;
const HEADER_BYTES: usize = 17;

/// The kinds of frames.
const HELLO: u8 = 1;
const WELCOME: u8 = 2;
const CALLED_BACK: u8 = 7;
const APPEND: u8 = 10;
const VOTE: u8 = 11;
const TRANSFER: u8 = 13;
const SNAPSHOT_END: u8 = 16;
const PROPOSE_FAILED: u8 = 21;
const READ_INDEX: u8 = 22;
const CALL: u8 = 23;
const PROPOSE_IN_TERM: u8 = 28;
const REPLY: u8 = 100;

/// The kind of an entry that holds a command.
const COMMAND_ENTRY: u8 = 1;

/// The first byte of the response to an append.
const ACCEPTED: u8 = 0;
const HIGHER_VOTE: u8 = 2;

/// The method of a call that asks for the receiver's saved vote.
const SAVED_VOTE: u8 = 210;

/// Something that a message requires of its sender's disk or memory.
#[derive(Clone, Copy, Debug)]
pub enum Promise {
    /// The sender has voted for this member, or is this member.
    Vote(Vote),
    /// The sender follows no leader of an earlier term.
    Term(u64),
    /// The sender has all entries up to this one.
    Entry(LogPosition),
    /// The sender leads in `term_min` or later, and `index` is an entry of its own term. An earlier entry may precede
    /// writes that the previous leader has acknowledged. See [`Confirmations::count`] for `confirmations`.
    ReadIndex { index: u64, term_min: u64, confirmations: usize },
    /// The sender has given up its leader lease of this term.
    Transfer(u64),
}

impl Promise {
    /// Checks the promise against the memory of its sender, at the end of the tick.
    pub fn check_memory(self, sender: &Node) -> Result<(), String> {
        match self {
            Self::ReadIndex { index, confirmations, .. } => {
                leadership::check_read_quorum(sender, index, confirmations)
            }
            Self::Transfer(term) => leadership::check_transfer(sender, term),
            Self::Vote(_) | Self::Term(_) | Self::Entry(_) => Ok(()),
        }
    }
}

/// A request whose response may promise something.
enum Request {
    Append(Vote),
    Vote(Vote),
    SnapshotEnd,
    SavedVote,
    ReadIndex { sent_at: Duration, term_min: u64 },
}

/// The member IDs at the two ends of a frame.
#[derive(Clone, Copy)]
struct Route {
    sender: u64,
    receiver: u64,
}

/// The connections between members.
#[derive(Default)]
pub struct Conversations {
    by_connection: BTreeMap<u64, Conversation>,
    evidence: Evidence,
    /// The first contradiction between messages since the last verdict.
    violation: Option<String>,
}

/// What the messages on all connections have shown.
#[derive(Default)]
struct Evidence {
    proposals: Proposals,
    confirmations: Confirmations,
}

#[derive(Default)]
struct Conversation {
    has_preface: bool,
    /// The member ID of each side, from the handshake.
    members: [u64; 2],
    /// For each side, the beginning of its next frame.
    unparsed: [BytesMut; 2],
    /// By request number. Only one side of a connection sends requests.
    unanswered: BTreeMap<u64, Request>,
}

impl Conversations {
    /// The promises in the frames that a write completes.
    pub fn hear(&mut self, written: &Written) -> Vec<Promise> {
        let conversation = self.by_connection.entry(written.connection).or_default();
        conversation.unparsed[written.side].extend_from_slice(&written.bytes);
        let mut promises = Vec::new();
        while let Some(frame) = conversation.next_frame(written.side) {
            let outcome =
                conversation.interpret(written.side, &frame, &mut self.evidence, &mut promises);
            if let Err(violation) = outcome {
                self.violation.get_or_insert(violation);
            }
        }
        promises
    }

    pub fn take_verdict(&mut self) -> Result<(), String> {
        self.violation.take().map_or(Ok(()), Err)
    }

    pub fn retain(&mut self, is_open: impl Fn(u64) -> bool) {
        self.by_connection.retain(|connection, _| is_open(*connection));
    }
}

impl Conversation {
    fn next_frame(&mut self, side: usize) -> Option<BytesMut> {
        let unparsed = &mut self.unparsed[side];
        if side == 0 && !self.has_preface {
            if unparsed.len() < PREFACE_BYTES {
                return None;
            }
            unparsed.advance(PREFACE_BYTES);
            self.has_preface = true;
        }
        let length = HEADER_BYTES + unparsed.get(..4)?.get_u32_le() as usize;
        (unparsed.len() >= length).then(|| unparsed.split_to(length))
    }

    fn interpret(
        &mut self,
        side: usize,
        frame: &[u8],
        evidence: &mut Evidence,
        promises: &mut Vec<Promise>,
    ) -> Result<(), String> {
        let mut payload = &frame[8..];
        let (kind, number) = (payload.get_u8(), payload.get_u64_le());
        let route = Route { sender: self.members[side], receiver: self.members[1 - side] };
        match kind {
            HELLO | WELCOME | CALLED_BACK => self.members[side] = (&payload[8..]).get_u64_le(),
            APPEND => {
                let vote = Vote::take(&mut payload);
                promises.push(Promise::Vote(vote));
                self.unanswered.insert(number, Request::Append(vote));
                evidence.check_entries(payload)?;
            }
            VOTE => {
                let vote = Vote::take(&mut payload);
                promises.push(Promise::Vote(vote));
                self.unanswered.insert(number, Request::Vote(vote));
            }
            TRANSFER => promises.push(Promise::Transfer(Vote::take(&mut payload).term)),
            SNAPSHOT_END => {
                self.unanswered.insert(number, Request::SnapshotEnd);
            }
            CALL if payload.first() == Some(&SAVED_VOTE) => {
                self.unanswered.insert(number, Request::SavedVote);
            }
            READ_INDEX => {
                let mut term_min = 0;
                if let Some(vote) = saved_vote(payload)
                    && vote.member == route.receiver
                {
                    evidence.confirm(route);
                    term_min = vote.term;
                }
                self.unanswered
                    .insert(number, Request::ReadIndex { sent_at: clock::now(), term_min });
            }
            PROPOSE_IN_TERM => {
                let term = payload.get_u64_le();
                evidence.proposals.note_forwarded(ProposalId::of_command(payload), term);
            }
            PROPOSE_FAILED => {
                let id = ProposalId { member: route.receiver, sequence: number };
                evidence.proposals.check_rejection(id)?;
            }
            REPLY => {
                if let Some(request) = self.unanswered.remove(&number) {
                    evidence.interpret_reply(route, &request, payload, promises);
                }
            }
            _ => {}
        }
        Ok(())
    }
}

impl Evidence {
    /// `payload` is that of an append, after the vote.
    fn check_entries(&mut self, mut payload: &[u8]) -> Result<(), String> {
        let _previous = take_optional_position(&mut payload);
        let _committed = take_optional_position(&mut payload);
        for _ in 0..payload.get_u32_le() {
            let (position, kind) = (take_position(&mut payload), payload.get_u8());
            let length = payload.get_u32_le() as usize;
            if kind == COMMAND_ENTRY {
                self.proposals.check_entry(ProposalId::of_command(payload), position)?;
            }
            payload.advance(length);
        }
        Ok(())
    }

    fn interpret_reply(
        &mut self,
        route: Route,
        request: &Request,
        mut payload: &[u8],
        promises: &mut Vec<Promise>,
    ) {
        match *request {
            Request::Append(leader) => {
                let outcome = payload.get_u8();
                if outcome != HIGHER_VOTE {
                    self.confirm(route);
                }
                if outcome == ACCEPTED {
                    promises.push(Promise::Term(leader.term));
                    promises.extend(take_optional_position(&mut payload).map(Promise::Entry));
                }
            }
            Request::Vote(candidate) => {
                let is_granted = payload.last() == Some(&1);
                if is_granted {
                    self.confirm(route);
                    promises.push(Promise::Vote(candidate));
                }
            }
            Request::SnapshotEnd => {
                self.confirm(route);
                promises.push(Promise::Term(Vote::take(&mut payload).term));
            }
            Request::SavedVote => {
                let Some(vote) = saved_vote(payload) else { return };
                if vote.member == route.receiver {
                    self.confirm(route);
                }
                promises.push(Promise::Vote(vote));
            }
            Request::ReadIndex { sent_at, term_min } => {
                let confirmations = self.confirmations.count(route.sender, sent_at);
                promises.push(Promise::ReadIndex {
                    index: payload.get_u64_le(),
                    term_min,
                    confirmations,
                });
            }
        }
    }

    /// Records that the sender accepts the receiver as its leader.
    fn confirm(&mut self, route: Route) {
        self.confirmations.note(route.receiver, route.sender);
    }
}

fn saved_vote(payload: &[u8]) -> Option<Vote> {
    let mut vote = payload.strip_prefix(&[1_u8])?;
    Some(Vote::take(&mut vote))
}

fn take_optional_position(payload: &mut &[u8]) -> Option<LogPosition> {
    let is_present = payload.get_u8() == 1;
    is_present.then(|| take_position(payload))
}
