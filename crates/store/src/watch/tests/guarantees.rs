//! Random interleavings. [`Client`] checks the watch guarantees on every response it reads.

use std::collections::{BTreeSet, VecDeque};

use api::etcdserverpb::WatchCreateRequest;
use proptest::collection::vec;
use proptest::prelude::*;

use super::client::Client;
use super::model::{Edit, Model};
use crate::model::change::Row;
use crate::watch::{CatchUp, Hub, Limits, Replay, WatchHistory};

const STREAMS: usize = 3;
/// Keys are single bytes up to this one.
const KEYS: u8 = 6;

/// Bounds so small that everything overflows all the time.
const TIGHT: Limits = Limits {
    stream_bytes_max: 700,
    crowded_stream_bytes_max: 250,
    total_bytes_max: 1500,
    recent_bytes_max: 900,
    response_bytes_max: 300,
    fragment_bytes_max: 200,
    catch_up_revisions_max: 4,
    catch_up_bytes_max: 300,
    revision_bytes_max: 1200,
};

#[derive(Clone, Debug)]
enum Step {
    Write(Vec<Edit>, bool),
    /// Feeds this many pending revisions to the hub.
    Feed(usize),
    /// The queue before the hub overflows.
    Overflow,
    /// Compacts at this many revisions before the current one.
    Compact(i64),
    /// Removes all compacted rows, whichever watcher needs them.
    Expire,
    Create(usize, Box<WatchCreateRequest>, i64),
    Cancel(usize, i64),
    RequestBookmark(usize),
    Tick(usize),
    Read(usize, usize),
    Plan,
    ReadPast,
    Replay,
    Reopen(usize),
}

struct World {
    model: Model,
    hub: Hub,
    clients: Vec<Client>,
    not_fed: VecDeque<Vec<Row>>,
    planned: Option<CatchUp>,
    read: Option<Replay>,
}

impl World {
    fn new(limits: Limits) -> Self {
        let mut hub = Hub::new(limits, 1);
        let clients = (0..STREAMS).map(|_| Client::open(&mut hub)).collect();
        let not_fed = VecDeque::new();
        Self { model: Model::new(), hub, clients, not_fed, planned: None, read: None }
    }

    fn step(&mut self, step: Step) {
        let Self { model, hub, clients, .. } = self;
        match step {
            Step::Write(mut edits, cold) => {
                // A key changed twice in one revision loses the first change if the history is compacted at that
                // revision. That matches etcd, but is not a guarantee to check.
                let mut seen = BTreeSet::new();
                edits.retain(|(key, _)| seen.insert(*key));
                let rows = model.write(&edits, cold);
                self.not_fed.extend((!rows.is_empty()).then_some(rows));
            }
            Step::Feed(revisions) => self.feed(revisions),
            Step::Overflow => {
                self.not_fed.clear();
                hub.resync(model.current);
            }
            Step::Compact(back) => {
                model.compact_around(hub, model.compacted.max(model.current - back));
            }
            Step::Expire => model.removable = model.compacted,
            Step::Create(client, request, back) => {
                let mut request = *request;
                if request.start_revision > 0 {
                    request.start_revision = (model.current - back).max(1);
                }
                clients[client].create(hub, model, request);
            }
            Step::Cancel(client, id) => hub.cancel(clients[client].stream, id, model.current),
            Step::RequestBookmark(client) => {
                hub.request_bookmark(clients[client].stream, model.current);
            }
            Step::Tick(client) => hub.tick(clients[client].stream),
            Step::Read(client, bytes) => {
                clients[client].read(hub, model, bytes);
                reopen_if_ended(hub, &mut clients[client]);
            }
            Step::Plan => self.plan(),
            Step::ReadPast => self.read_past(),
            Step::Replay => self.replay(),
            Step::Reopen(client) => {
                hub.close(clients[client].stream);
                clients[client] = Client::open(hub);
            }
        }
    }

    fn feed(&mut self, revisions: usize) {
        let count = revisions.min(self.not_fed.len());
        let rows: Vec<Row> = self.not_fed.drain(..count).flatten().collect();
        let fed = self.hub.feed_some(&rows, 3);
        self.hub.feed(&rows[fed..]);
    }

    fn plan(&mut self) {
        if self.planned.is_none() && self.read.is_none() {
            self.planned = self.hub.plan(self.model.compacted);
        }
    }

    fn read_past(&mut self) {
        if let Some(planned) = self.planned.take() {
            self.read = Some(planned.read(&self.model).unwrap());
        }
    }

    fn replay(&mut self) {
        if let Some(read) = self.read.take() {
            self.hub.replay(read, self.model.compact_revision());
        }
    }

    /// Lets everybody finish: all rows are fed, all clients read, all watchers catch up.
    fn settle(&mut self) {
        self.feed(usize::MAX);
        loop {
            self.plan();
            let mut busy = self.planned.is_some() || self.read.is_some();
            self.read_past();
            self.replay();
            for client in &mut self.clients {
                busy |= client.read(&mut self.hub, &self.model, 1);
                reopen_if_ended(&mut self.hub, client);
            }
            if !busy {
                break;
            }
        }
    }

    fn check_settled(&mut self) {
        let (model, counters) = (&self.model, self.hub.counters());
        assert_eq!(self.hub.position(), model.current);
        assert_eq!((counters.slow_watchers(), counters.pending_events()), (0, 0));
        assert_eq!(counters.pending_bytes(), 0);
        let alive: usize = self.clients.iter().map(|client| client.watched.len()).sum();
        assert_eq!(counters.watchers(), alive);
        for watched in self.clients.iter().flat_map(|client| client.watched.values()) {
            assert_eq!(watched.missed(model, model.current), Vec::<i64>::new());
        }
    }

    /// A bookmark asked for now arrives, unless a watcher has not reached its own start.
    fn check_bookmarks(&mut self) {
        for client in &mut self.clients {
            client.bookmarks.clear();
            self.hub.request_bookmark(client.stream, self.model.current);
            while client.read(&mut self.hub, &self.model, usize::MAX) {}
            let reached = |start: i64| start <= self.model.current;
            let due = !client.watched.is_empty()
                && client.watched.values().all(|watched| reached(watched.bookmark_from()));
            let expected = if due { vec![self.model.current] } else { Vec::new() };
            assert_eq!(client.bookmarks, expected);
        }
    }
}

fn reopen_if_ended(hub: &mut Hub, client: &mut Client) {
    if client.has_ended {
        hub.close(client.stream);
        *client = Client::open(hub);
    }
}

fn create() -> impl Strategy<Value = Step> {
    let range =
        (0..KEYS, prop_oneof![Just(vec![]), Just(vec![0]), (0..KEYS + 2).prop_map(|k| vec![k])]);
    let filters = prop_oneof![4 => Just(vec![]), 1 => Just(vec![0]), 1 => Just(vec![1])];
    let start = prop_oneof![4 => Just(0i64), 6 => Just(1), 1 => Just(-1)];
    let id = prop_oneof![3 => Just(0i64), 1 => 0..4i64];
    (0..STREAMS, range, filters, start, any::<[bool; 3]>(), id, -5..25i64).prop_map(
        |(client, (key, range_end), filters, start_revision, flags, watch_id, back)| {
            let request = WatchCreateRequest {
                key: vec![key].into(),
                range_end: range_end.into(),
                start_revision,
                progress_notify: flags[0],
                filters,
                prev_kv: flags[1],
                watch_id,
                fragment: flags[2],
            };
            Step::Create(client, Box::new(request), back)
        },
    )
}

fn step() -> impl Strategy<Value = Step> {
    let value = prop_oneof![4 => vec(any::<u8>(), 0..40).prop_map(Some), 1 => Just(None)];
    let edits = vec((0..KEYS, value), 1..5);
    prop_oneof![
        12 => (edits, any::<bool>()).prop_map(|(edits, cold)| Step::Write(edits, cold)),
        8 => (1..4usize).prop_map(Step::Feed),
        1 => Just(Step::Overflow),
        2 => (0..12i64).prop_map(Step::Compact),
        1 => Just(Step::Expire),
        4 => create(),
        1 => (0..STREAMS, 0..4i64).prop_map(|(client, id)| Step::Cancel(client, id)),
        2 => (0..STREAMS).prop_map(Step::RequestBookmark),
        2 => (0..STREAMS).prop_map(Step::Tick),
        6 => (0..STREAMS, 1..600usize).prop_map(|(client, bytes)| Step::Read(client, bytes)),
        4 => Just(Step::Plan),
        4 => Just(Step::ReadPast),
        4 => Just(Step::Replay),
        1 => (0..STREAMS).prop_map(Step::Reopen),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, ..ProptestConfig::default() })]

    #[test]
    fn watchers_see_every_event_once_in_order_in_whole_revisions_and_no_early_bookmark(
        steps in vec(step(), 1..150),
    ) {
        let mut world = World::new(TIGHT);
        for step in steps {
            world.step(step);
        }
        world.settle();
        world.check_settled();
        world.check_bookmarks();
    }

    #[test]
    fn watch_guarantees_hold_with_generous_limits(steps in vec(step(), 1..80)) {
        let mut world = World::new(Limits::default());
        for step in steps {
            world.step(step);
        }
        world.settle();
        world.check_settled();
        world.check_bookmarks();
    }
}
