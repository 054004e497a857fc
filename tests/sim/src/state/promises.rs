//! Reads what members promise each other from the bytes that they send (docs/design/formats/peer.md).

use std::collections::BTreeMap;

use bytes::{Buf, BytesMut};
use storage::LogPosition;

use super::synced_log::{Vote, take_position};
use crate::machine::network::Written;

const PREFACE_BYTES: usize = 8;
const HEADER_BYTES: usize = 17;

/// The kinds of frames.
const APPEND: u8 = 10;
const VOTE: u8 = 11;
const SNAPSHOT_END: u8 = 16;
const CALL: u8 = 23;
const REPLY: u8 = 100;

/// The method of a call that asks for the receiver's saved vote.
const SAVED_VOTE: u8 = 210;

/// Something that a message requires to be on its sender's disk.
#[derive(Clone, Copy, Debug)]
pub enum Promise {
    /// The sender has voted for this member, or is this member.
    Vote(Vote),
    /// The sender follows no leader of an earlier term.
    Term(u64),
    /// The sender has all entries up to this one.
    Entry(LogPosition),
}

/// A request whose response may promise something.
enum Request {
    Append(Vote),
    Vote(Vote),
    SnapshotEnd,
    SavedVote,
}

/// The connections between members.
#[derive(Default)]
pub struct Conversations(BTreeMap<u64, Conversation>);

#[derive(Default)]
struct Conversation {
    has_preface: bool,
    /// For each side, the beginning of its next frame.
    unparsed: [BytesMut; 2],
    /// By request number. Only one side of a connection sends requests.
    unanswered: BTreeMap<u64, Request>,
}

impl Conversations {
    /// The promises in the frames that a write completes.
    pub fn hear(&mut self, written: &Written) -> Vec<Promise> {
        let conversation = self.0.entry(written.connection).or_default();
        conversation.unparsed[written.side].extend_from_slice(&written.bytes);
        let mut promises = Vec::new();
        while let Some(frame) = conversation.next_frame(written.side) {
            conversation.interpret(&frame, &mut promises);
        }
        promises
    }

    pub fn retain(&mut self, is_open: impl Fn(u64) -> bool) {
        self.0.retain(|connection, _| is_open(*connection));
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

    fn interpret(&mut self, frame: &[u8], promises: &mut Vec<Promise>) {
        let mut payload = &frame[8..];
        let (kind, number) = (payload.get_u8(), payload.get_u64_le());
        let request = match kind {
            APPEND => Request::Append(Vote::take(&mut payload)),
            VOTE => Request::Vote(Vote::take(&mut payload)),
            SNAPSHOT_END => Request::SnapshotEnd,
            CALL if payload.first() == Some(&SAVED_VOTE) => Request::SavedVote,
            REPLY => {
                if let Some(request) = self.unanswered.remove(&number) {
                    interpret_reply(&request, payload, promises);
                }
                return;
            }
            _ => return,
        };
        if let Request::Append(vote) | Request::Vote(vote) = request {
            promises.push(Promise::Vote(vote));
        }
        self.unanswered.insert(number, request);
    }
}

fn interpret_reply(request: &Request, mut payload: &[u8], promises: &mut Vec<Promise>) {
    match request {
        Request::Append(leader) => {
            let is_accepted = payload.get_u8() == 0;
            if !is_accepted {
                return;
            }
            promises.push(Promise::Term(leader.term));
            if payload.get_u8() == 1 {
                promises.push(Promise::Entry(take_position(&mut payload)));
            }
        }
        Request::Vote(candidate) => {
            let is_granted = payload.last() == Some(&1);
            if is_granted {
                promises.push(Promise::Vote(*candidate));
            }
        }
        Request::SnapshotEnd => promises.push(Promise::Term(Vote::take(&mut payload).term)),
        Request::SavedVote => {
            if payload.get_u8() == 1 {
                promises.push(Promise::Vote(Vote::take(&mut payload)));
            }
        }
    }
}
