//! Keeps many watchers running for a long time, as etcd's Go client does.
//!
//! - All watchers share one stream, and the member assigns their IDs.
//! - One create request is in flight at a time, so the next response with `created` belongs to it.
//! - A canceled watcher is forgotten at once.
//! - After an error, the client opens another stream, and resumes each watcher after its last revision.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use api::etcdserverpb::watch_request::RequestUnion;
use api::etcdserverpb::{
    WatchCancelRequest, WatchCreateRequest, WatchProgressRequest, WatchResponse,
};
use rand::seq::IteratorRandom;
use tokio::time::{Instant, timeout_at};

use super::fragments::Fragments;
use super::state::pair_of;
use super::watch_client::{message, random_request, record};
use super::watches::NO_WATCHER;
use crate::clients::grpc::Call;
use crate::clients::held::Held;
use crate::clients::{Shared, findings};
use crate::machine::clock::seconds_between;
use crate::machine::network::MachineId;
use crate::trace;

const WATCHERS_MAX: usize = 5;

/// The longest time between two changes of the set of watchers, in seconds.
const CHANGE_PAUSE_MAX_S: f64 = 6.0;

/// The client leaves a member that has sent nothing for this long.
const SILENCE_MAX: Duration = Duration::from_secs(15);
const RECONNECT_PROBABILITY: f64 = 0.05;

/// The share of the watchers that get a progress notification every 0.5 s.
const PROGRESS_NOTIFY_PROBABILITY: f64 = 0.2;

struct Watcher {
    /// `start_revision` follows the responses.
    request: WatchCreateRequest,
    /// The cluster whose revision `start_revision` is.
    cluster_id: Option<u64>,
    held: Held,
}

#[derive(Default)]
struct Watchers {
    /// The first one's create request is in flight.
    waiting: VecDeque<Watcher>,
    /// By watch ID.
    running: BTreeMap<i64, Watcher>,
}

struct Stream<'a> {
    shared: &'a Shared,
    watchers: &'a mut Watchers,
    server: MachineId,
    /// The stream's number in the journal.
    number: usize,
    call: Call,
    fragments: Fragments,
    /// The IDs of the watchers that the client has canceled.
    canceled: BTreeSet<i64>,
}

pub async fn run(shared: Rc<Shared>) {
    let mut watchers = Watchers::default();
    while !shared.is_read_only.get() {
        let _ended = use_stream(&shared, &mut watchers).await;
        watchers.waiting.extend(std::mem::take(&mut watchers.running).into_values());
    }
}

async fn use_stream(shared: &Shared, watchers: &mut Watchers) -> Result<()> {
    let connection = shared.connect().await;
    while watchers.waiting.len() < WATCHERS_MAX {
        watchers.waiting.push_back(Watcher::random());
    }
    let first = message(RequestUnion::CreateRequest(watchers.waiting[0].request.clone()));
    let (server, call) = (connection.server, connection.stream("Watch/Watch", &first).await?);
    let number = shared.record.borrow_mut().journal.open_stream(server);
    let (fragments, canceled) = Default::default();
    let mut stream = Stream { shared, watchers, server, number, call, fragments, canceled };
    let mut heard_at = Instant::now();
    while heard_at.elapsed() < SILENCE_MAX && !shared.is_read_only.get() {
        let change_at = Instant::now() + seconds_between(0.0, CHANGE_PAUSE_MAX_S);
        while let Ok(response) = timeout_at(change_at, stream.call.next()).await {
            stream.receive(response?)?;
            heard_at = Instant::now();
        }
        ensure!(!rand::random_bool(RECONNECT_PROBABILITY), "the client reconnects");
        stream.change_watchers()?;
    }
    Ok(())
}

impl Stream<'_> {
    fn change_watchers(&mut self) -> Result<()> {
        let Watchers { waiting, running } = &mut *self.watchers;
        let Some(watch_id) = running.keys().copied().choose(&mut rand::rng()) else {
            return self.add_watcher();
        };
        if waiting.len() + running.len() < WATCHERS_MAX {
            return self.add_watcher();
        }
        if rand::random() {
            running.remove(&watch_id);
            self.canceled.insert(watch_id);
            let request = RequestUnion::CancelRequest(WatchCancelRequest { watch_id });
            return self.call.send(&message(request));
        }
        let mut record = self.shared.record.borrow_mut();
        record.journal.streams[self.number].progress_requests.push(watch_id);
        self.call.send(&message(RequestUnion::ProgressRequest(WatchProgressRequest {})))
    }

    fn add_watcher(&mut self) -> Result<()> {
        self.watchers.waiting.push_back(Watcher::random());
        if self.watchers.waiting.len() == 1 {
            self.create_next()?;
        }
        Ok(())
    }

    fn create_next(&mut self) -> Result<()> {
        let Some(next) = self.watchers.waiting.front() else { return Ok(()) };
        self.call.send(&message(RequestUnion::CreateRequest(next.request.clone())))
    }

    fn receive(&mut self, part: WatchResponse) -> Result<()> {
        let wants_fragments = {
            let record = self.shared.record.borrow();
            let request = record.journal.streams[self.number].requests.get(&part.watch_id);
            request.is_some_and(|request| request.fragment)
        };
        let joined = self.fragments.join(part, wants_fragments);
        let Some(response) = joined.map_err(|cause| self.report(&cause))? else { return Ok(()) };
        // The member has refused the token. The next connection has a new one.
        ensure!(response.cancel_reason.is_empty() || response.compact_revision > 0, "refused");
        let outcome = if response.created {
            self.note_creation(&response)
        } else if response.canceled {
            self.note_cancellation(&response)
        } else {
            self.advance(&response)
        };
        outcome.map_err(|cause| self.report(&format!("{cause}: {response:?}")))?;
        if response.created {
            self.create_next()?;
        }
        record(self.shared, self.number, response)
    }

    fn note_creation(&mut self, response: &WatchResponse) -> Result<()> {
        let mut watcher = self.watchers.waiting.pop_front().context("no watcher was requested")?;
        let watch_id = response.watch_id;
        let request = WatchCreateRequest { watch_id, ..watcher.request.clone() };
        let mut record = self.shared.record.borrow_mut();
        let earlier = record.journal.streams[self.number].requests.insert(watch_id, request);
        ensure!(earlier.is_none(), "the watch ID is assigned twice");
        if watcher.request.start_revision == 0 {
            let header = response.header.context("no header")?;
            (watcher.request.start_revision, watcher.cluster_id) =
                (header.revision + 1, Some(header.cluster_id));
        } else {
            trace::count("client resumed watcher");
        }
        self.watchers.running.insert(watch_id, watcher);
        Ok(())
    }

    fn note_cancellation(&mut self, response: &WatchResponse) -> Result<()> {
        if self.canceled.contains(&response.watch_id) {
            return Ok(());
        }
        ensure!(response.compact_revision > 0, "the client has not canceled this watcher");
        let watcher = self.watchers.running.remove(&response.watch_id);
        watcher.context("the watcher does not run")?.held.note_use(self.server);
        Ok(())
    }

    /// Takes events or a progress notification. The model checks them at the end of the run.
    fn advance(&mut self, response: &WatchResponse) -> Result<()> {
        let header = response.header.context("no header")?;
        let last = response.events.last().map_or(header.revision, |it| pair_of(it).mod_revision);
        for (id, watcher) in &mut self.watchers.running {
            if response.watch_id != *id && response.watch_id != NO_WATCHER {
                continue;
            }
            ensure!(
                watcher.cluster_id == Some(header.cluster_id),
                "watcher {id} was resumed at revision {} of another cluster, and is not told of a compaction",
                watcher.request.start_revision
            );
            watcher.request.start_revision = last + 1;
            watcher.held.note_use(self.server);
        }
        Ok(())
    }

    /// Returns the error that ends the stream.
    fn report(&self, cause: &str) -> anyhow::Error {
        findings::report(format!("on a watch stream of server {}, {cause}", self.server));
        anyhow!("the stream is broken")
    }
}

impl Watcher {
    fn random() -> Self {
        let request = WatchCreateRequest {
            fragment: rand::random_bool(0.7),
            progress_notify: rand::random_bool(PROGRESS_NOTIFY_PROBABILITY),
            ..random_request()
        };
        Self { request, cluster_id: None, held: Held::begin("watcher") }
    }
}
