//! A test client that reads its stream and checks every watch guarantee.

use std::collections::HashMap;
use std::task::{Context, Waker};

use api::etcdserverpb::{ResponseHeader, WatchCreateRequest, WatchResponse};
use api::mvccpb::Event;
use prost::Message;

use super::model::{Model, proto_event};
use crate::model::change::{Row, RowKind};
use crate::model::history::ReadError;
use crate::watch::span::Span;
use crate::watch::{Delivery, Hub, Limits, StoredRun, StreamId};

/// What the client knows of one of its watchers.
#[derive(Debug)]
pub(super) struct Watched {
    request: WatchCreateRequest,
    /// It has seen everything up to this revision.
    pub(super) cursor: i64,
    /// Pieces of a response that is not complete.
    pieces: Vec<Event>,
}

/// One stream with its watchers.
pub(super) struct Client {
    pub(super) stream: StreamId,
    pub(super) delivery: Delivery,
    /// Create requests not yet answered.
    asked: std::collections::VecDeque<WatchCreateRequest>,
    pub(super) watched: HashMap<i64, Watched>,
    /// Revisions of the bookmarks for the whole stream.
    pub(super) bookmarks: Vec<i64>,
    pub(super) responses: Vec<WatchResponse>,
    limits: Limits,
    /// The start of a message whose rest has not been read.
    pub(super) partial: Vec<u8>,
    stored: Option<Box<StoredRun>>,
    /// A compaction has ended the stream with an error.
    pub(super) has_ended: bool,
}

const HEADER: ResponseHeader =
    ResponseHeader { cluster_id: 7, member_id: 8, revision: 0, raft_term: 9 };

impl Client {
    pub(super) fn open(hub: &mut Hub) -> Self {
        let (stream, mut delivery) = hub.open();
        delivery.split_messages();
        Self {
            stream,
            delivery,
            asked: Default::default(),
            watched: HashMap::new(),
            bookmarks: Vec::new(),
            responses: Vec::new(),
            limits: hub.limits,
            partial: Vec::new(),
            stored: None,
            has_ended: false,
        }
    }

    pub(super) fn create(&mut self, hub: &mut Hub, model: &Model, request: WatchCreateRequest) {
        hub.create(self.stream, &request, model.current, model.compacted);
        self.asked.push_back(request);
    }

    /// Reads about `bytes` and checks what came. False when there was nothing.
    pub(super) fn read(&mut self, hub: &mut Hub, model: &Model, bytes: usize) -> bool {
        let Some(mut out) = self.next_chunk(hub, model, bytes) else { return false };
        self.partial.append(&mut out);
        while let Some([_, length @ ..]) = self.partial.first_chunk::<5>()
            && let end = 5 + u32::from_be_bytes(*length) as usize
            && end <= self.partial.len()
        {
            out.extend(self.partial.drain(..end));
        }
        for response in split(&out) {
            self.check(model, response);
        }
        true
    }

    fn next_chunk(&mut self, hub: &mut Hub, model: &Model, bytes: usize) -> Option<Vec<u8>> {
        if self.has_ended {
            return None;
        }
        if let Some(mut run) = self.stored.take() {
            if hub.abandons(self.stream, &run, &mut self.delivery, model.compacted) {
                return Some(Vec::new());
            }
            let read = run.read(model, &HEADER, bytes);
            if let Err(error) = &read {
                assert!(matches!(error, ReadError::Etcd(api::Error::Unavailable(_))), "{error}");
                assert!(run.extent.first.main <= model.compacted, "no compaction explains {error}");
                self.has_ended = true;
            } else if !run.is_done() {
                self.stored = Some(run);
            }
            return Some(read.unwrap_or_default());
        }
        if self.delivery.poll_ready(&mut Context::from_waker(Waker::noop())).is_pending() {
            return None;
        }
        let mut out = Vec::new();
        let encoded = self.delivery.encode(&HEADER, bytes, &mut out);
        if encoded.made_room {
            hub.resume(self.stream);
        }
        self.stored = encoded.stored;
        Some(out)
    }

    fn check(&mut self, model: &Model, response: WatchResponse) {
        let header = response.header.unwrap();
        assert_eq!((header.cluster_id, header.member_id, header.raft_term), (7, 8, 9));
        assert!(header.revision <= model.current);
        self.responses.push(response.clone());
        if response.created {
            self.check_created(response);
        } else if response.canceled {
            self.check_canceled(model, &response);
        } else if response.events.is_empty() {
            self.check_bookmark(model, &response);
        } else {
            self.check_events(model, response);
        }
    }

    fn check_created(&mut self, response: WatchResponse) {
        let request = self.asked.pop_front().expect("answers come in the order of requests");
        if response.canceled {
            assert_eq!(response.watch_id, -1);
            assert!(!response.cancel_reason.is_empty());
            return;
        }
        let current = response.header.unwrap().revision;
        let cursor = if request.start_revision == 0 { current } else { request.start_revision - 1 };
        let watched = Watched { request, cursor, pieces: Vec::new() };
        let before = self.watched.insert(response.watch_id, watched);
        assert!(before.is_none(), "an id in use was given again");
    }

    fn check_canceled(&mut self, model: &Model, response: &WatchResponse) {
        let watched = self.watched.remove(&response.watch_id).expect("an answer for a watcher");
        assert!(watched.pieces.is_empty());
        let missed = watched.missed(model, response.header.unwrap().revision);
        assert_eq!(missed, Vec::<i64>::new(), "the header is ahead of the events");
        if response.compact_revision != 0 {
            assert_eq!(response.header.unwrap().revision, 0);
            assert!(response.compact_revision <= model.compacted);
            let oldest_needed = watched.cursor + 1 - i64::from(watched.request.prev_kv);
            assert!(oldest_needed < response.compact_revision);
        }
    }

    fn check_bookmark(&mut self, model: &Model, response: &WatchResponse) {
        let revision = response.header.unwrap().revision;
        let whole_stream = response.watch_id == -1;
        if whole_stream {
            self.bookmarks.push(revision);
        }
        for (_, watched) in
            self.watched.iter().filter(|(id, _)| whole_stream || **id == response.watch_id)
        {
            assert!(whole_stream || watched.request.progress_notify);
            assert!(revision >= watched.cursor, "a bookmark from before what was seen");
            assert_eq!(watched.missed(model, revision), Vec::<i64>::new(), "bookmark too early");
        }
    }

    fn check_events(&mut self, model: &Model, response: WatchResponse) {
        let limits = self.limits;
        let watched = self.watched.get_mut(&response.watch_id).expect("events of a watcher");
        let events: usize = response.events.iter().map(Message::encoded_len).sum();
        if watched.request.fragment {
            let fits = events <= limits.fragment_bytes_max || response.events.len() == 1;
            assert!(fits, "{events} bytes in one piece");
        } else {
            assert!(!response.fragment, "nobody asked for fragments");
        }
        watched.pieces.extend(response.events);
        if !response.fragment {
            let header = response.header.unwrap().revision;
            watched.take_events(model, header);
        }
    }
}

impl Watched {
    /// Checks the events of a complete response against the model.
    fn take_events(&mut self, model: &Model, header: i64) {
        let events = std::mem::take(&mut self.pieces);
        let last = events.last().unwrap().kv.as_ref().unwrap().mod_revision;
        assert!(last <= header, "the header is behind the events");
        let expected: Vec<&Row> = self.rows(model, last).collect();
        assert_eq!(events.len(), expected.len(), "lost, repeated or torn: {events:?}");
        for (event, row) in events.into_iter().zip(expected) {
            let mut expected = proto_event(model, row);
            let main = row.revision.main;
            let starts_at_compaction =
                main == self.request.start_revision && main <= model.compacted;
            if !self.request.prev_kv || (starts_at_compaction && event.prev_kv.is_none()) {
                expected.prev_kv = None;
            }
            assert_eq!(event, expected);
        }
        self.cursor = last;
        assert_eq!(
            self.missed(model, header),
            Vec::<i64>::new(),
            "the header is ahead of the events"
        );
    }

    /// Revisions up to `to` that it should have seen and has not.
    pub(super) fn missed(&self, model: &Model, to: i64) -> Vec<i64> {
        self.rows(model, to).map(|row| row.revision.main).collect()
    }

    pub(super) fn bookmark_from(&self) -> i64 {
        self.request.start_revision
    }

    fn rows<'a>(&'a self, model: &'a Model, to: i64) -> impl Iterator<Item = &'a Row> {
        let span = Span::from_request(&self.request.key, &self.request.range_end).unwrap();
        model.rows.iter().filter(move |row| {
            let filter = i32::from(row.kind == RowKind::Delete);
            self.cursor < row.revision.main
                && row.revision.main <= to
                && span.contains(row.record.view().key)
                && !self.request.filters.contains(&filter)
        })
    }
}

/// The messages of a stream of gRPC frames.
fn split(mut bytes: &[u8]) -> Vec<WatchResponse> {
    let mut responses = Vec::new();
    while !bytes.is_empty() {
        assert_eq!(bytes[0], 0, "not compressed");
        let length = u32::from_be_bytes(bytes[1..5].try_into().unwrap()) as usize;
        responses.push(WatchResponse::decode(&bytes[5..5 + length]).unwrap());
        bytes = &bytes[5 + length..];
    }
    responses
}
