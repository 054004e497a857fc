//! The requests, responses and events that the model is checked against.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::response_op::Response;
use api::etcdserverpb::{ResponseHeader, WatchCreateRequest, WatchResponse};
use api::mvccpb::Event;

use super::state::{by_revision, without_previous};
use crate::machine::clock;
use crate::machine::network::MachineId;

#[derive(Default)]
pub struct Journal {
    pub(super) clusters: BTreeMap<u64, ClusterFacts>,
    pub(super) exchanges: Vec<Exchange>,
    pub(super) streams: Vec<WatchStream>,
    /// The streams with a lower number record no more responses.
    pub(super) streams_forgotten: usize,
    /// The newest known revision of the cluster that has responded last. Clients choose revisions near it.
    pub(super) recent_revision: i64,
    /// The highest revision that any client has asked any cluster to compact.
    pub(super) compaction_requested_max: i64,
    /// The cluster ID and revision of the first key-value response; zeros after a fork.
    first_response: Option<(u64, i64)>,
}

/// What is known of one cluster ID.
#[derive(Default)]
pub struct ClusterFacts {
    known: KnownRevisions,
    /// All events, of any key, of each revision that a watcher of all keys has seen. They have no `prev_kv`.
    pub events: BTreeMap<i64, Vec<Event>>,
    /// For each lease that has expired or was revoked, a revision at which it no longer existed.
    pub ended_leases: BTreeMap<i64, i64>,
    /// By revision: the first disagreement of two watchers.
    pub conflicts: BTreeMap<i64, String>,
}

/// The revisions that some client has seen a cluster reach. A later linearizable request cannot find lower ones.
#[derive(Clone, Copy, Default)]
pub struct KnownRevisions {
    pub current: i64,
    pub compacted: i64,
}

/// A key-value request. Without an outcome it may have been applied once, at any later time.
pub struct Exchange {
    pub request: Request,
    server: MachineId,
    sent_at: Duration,
    /// By cluster ID, when the request was sent.
    known: BTreeMap<u64, KnownRevisions>,
    outcome: Option<Outcome>,
}

pub struct Outcome {
    /// For a rejection, the header of a linearizable read that followed it.
    pub header: ResponseHeader,
    /// The response without its headers, or an error that proves that the request has changed nothing.
    pub result: Result<Response, api::Error>,
    /// The cluster cannot have been compacted beyond this revision when the response arrived.
    pub compacted_max: i64,
}

/// The transcript of one watch stream. All its responses have the same cluster ID.
pub struct WatchStream {
    pub server: MachineId,
    /// By watch ID.
    pub requests: BTreeMap<i64, WatchCreateRequest>,
    /// For each progress request, the watch ID of the create request before it.
    pub progress_requests: Vec<i64>,
    pub responses: Vec<Notification>,
}

pub struct Notification {
    pub header: ResponseHeader,
    pub response: WatchResponse,
    pub received_at: Duration,
    /// See [`Outcome::compacted_max`].
    pub compacted_max: i64,
}

impl Journal {
    /// Records a response's events for a watcher of all keys without filters.
    pub fn all_events(&mut self, server: MachineId, cluster: u64, events: &[Event]) {
        for (revision, run) in by_revision(events) {
            self.reached(cluster, revision);
            let (facts, seen) = (self.clusters.entry(cluster).or_default(), without_previous(run));
            let first = facts.events.entry(revision).or_insert_with(|| seen.clone());
            if *first != seen {
                facts.conflicts.entry(revision).or_insert_with(|| format!(
                    "at {:.2?}, server {server} sent {seen:?} for revision {revision}, and an earlier response had {first:?}",
                    clock::now()
                ));
            }
        }
    }

    /// Forgets the responses of `cluster` from `revision` on, the last one that both sides of a fork share. The requests
    /// stay, because each may have been applied.
    pub fn forget_fork(&mut self, cluster: u64, revision: i64) {
        let is_void =
            |header: &ResponseHeader| header.cluster_id == cluster && header.revision >= revision;
        let facts = self.clusters.entry(cluster).or_default();
        facts.known = KnownRevisions::default();
        facts.events.split_off(&(revision + 1));
        facts.conflicts.split_off(&(revision + 1));
        facts.ended_leases.retain(|_, ended| *ended < revision);
        for exchange in &mut self.exchanges {
            exchange.outcome.take_if(|outcome| is_void(&outcome.header));
            if exchange.outcome_in(cluster).is_none() {
                exchange.known.remove(&cluster);
            }
        }
        for responses in self.streams.iter_mut().map(|stream| &mut stream.responses) {
            let first_void = responses.iter().position(|it| is_void(&it.header));
            responses.truncate(first_void.unwrap_or(responses.len()));
        }
        self.streams_forgotten = self.streams.len();
        self.first_response = Some(Default::default());
    }

    /// Every client must call this before it sends a compaction.
    pub fn compaction_sent(&mut self, revision: i64) {
        self.compaction_requested_max = self.compaction_requested_max.max(revision);
    }

    /// Whether a client has asked for a compaction that removes the state at `revision`.
    pub fn may_be_compacted(&self, revision: i64) -> bool {
        revision < self.compaction_requested_max
    }

    pub fn compaction_acknowledged(&mut self, revision: i64, header: &ResponseHeader) {
        let known = &mut self.clusters.entry(header.cluster_id).or_default().known;
        known.compacted = known.compacted.max(revision);
    }

    /// Returns the number of the exchange.
    pub(super) fn begin(&mut self, server: MachineId, request: Request) -> usize {
        let known = self.clusters.iter().map(|(cluster, facts)| (*cluster, facts.known)).collect();
        let sent_at = clock::now();
        self.exchanges.push(Exchange { request, server, sent_at, known, outcome: None });
        self.exchanges.len() - 1
    }

    pub(super) fn finish(
        &mut self,
        exchange: usize,
        header: ResponseHeader,
        result: Result<Response, api::Error>,
    ) {
        self.first_response.get_or_insert((header.cluster_id, header.revision));
        self.reached(header.cluster_id, header.revision);
        let compacted_max = self.compacted_max(header.cluster_id);
        self.exchanges[exchange].outcome = Some(Outcome { header, result, compacted_max });
    }

    /// The lease did not exist at the header's revision. No lease ID is granted twice.
    pub(super) fn lease_has_ended(&mut self, lease: i64, header: &ResponseHeader) {
        let facts = self.clusters.entry(header.cluster_id).or_default();
        facts.ended_leases.entry(lease).or_insert(header.revision);
    }

    /// Returns the number of the stream.
    pub(super) fn open_stream(&mut self, server: MachineId) -> usize {
        self.streams.push(WatchStream {
            server,
            requests: BTreeMap::new(),
            progress_requests: Vec::new(),
            responses: Vec::new(),
        });
        self.streams.len() - 1
    }

    pub(super) fn notified(
        &mut self,
        stream: usize,
        header: ResponseHeader,
        response: WatchResponse,
    ) {
        let compacted_max = self.compacted_max(header.cluster_id);
        let received = Notification { header, response, received_at: clock::now(), compacted_max };
        self.streams[stream].responses.push(received);
    }

    fn reached(&mut self, cluster: u64, revision: i64) {
        let known = &mut self.clusters.entry(cluster).or_default().known;
        known.current = known.current.max(revision);
        self.recent_revision = known.current;
    }

    /// A recovery or restore compacts without a client's request, so only the first cluster has a bound.
    fn compacted_max(&self, cluster: u64) -> i64 {
        match self.first_response {
            Some((first, revision)) if first == cluster => {
                self.compaction_requested_max.max(revision)
            }
            _ => i64::MAX,
        }
    }
}

impl Exchange {
    /// `None` also if another cluster has responded, because `cluster` may have inherited the request's log entry.
    pub fn outcome_in(&self, cluster: u64) -> Option<&Outcome> {
        self.outcome.as_ref().filter(|it| it.header.cluster_id == cluster)
    }

    pub fn known_before(&self, cluster: u64) -> KnownRevisions {
        self.known.get(&cluster).copied().unwrap_or_default()
    }
}

impl Outcome {
    /// Whether the response says that the request has created the header's revision.
    pub fn has_written(&self) -> bool {
        self.result.as_ref().is_ok_and(has_written)
    }
}

impl fmt::Display for Exchange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}, sent to server {} at {:.2?}", self.request, self.server, self.sent_at)?;
        match &self.outcome {
            Some(it) => write!(f, ", with {:?} at revision {}", it.result, it.header.revision),
            None => write!(f, ", with an unknown outcome"),
        }
    }
}

fn has_written(response: &Response) -> bool {
    match response {
        Response::ResponseRange(_) => false,
        Response::ResponsePut(_) => true,
        Response::ResponseDeleteRange(range) => range.deleted > 0,
        Response::ResponseTxn(txn) => {
            txn.responses.iter().filter_map(|op| op.response.as_ref()).any(has_written)
        }
    }
}
