//! State shared by all request handlers: the replicated store, limits and metrics.

pub(crate) mod admission;
pub mod audit;
pub mod auth;
pub mod backup_space;
pub(crate) mod busy_poll;
pub mod caller_limits;
pub mod certificates;
pub(crate) mod compaction_hashes;
pub mod database_size;
pub mod fairness;
pub mod fault;
pub mod health;
pub(crate) mod http_rules;
pub(crate) mod index_memory;
pub mod largest_prefixes;
pub mod last_backup;
pub(crate) mod lessor;
pub mod lifecycle;
pub mod limit_report;
pub mod peer_request;
pub mod prefix_limits;
pub mod proposal;
mod quorum_space;
pub mod quota;
pub mod quota_compaction;
pub mod readiness;
pub mod report;
pub mod request;
pub mod state;
pub mod traffic;
pub(crate) mod transfers;
pub mod v2;
pub(crate) mod version;
pub mod watch;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use api::Error;
use api::etcdserverpb::ResponseHeader;
use futures::future::BoxFuture;
use raft::{Action, Leadership, Node, Restriction, VotingStatus};
use store::{Command, CommandKind, Op, Outcome, SharedStore};
use tokio::sync::{Semaphore, watch as channel};
use tonic::Code;

use self::auth::{Access, Authenticator};
use self::busy_poll::BusyPoll;
use self::lessor::Lessor;
use self::quota::Quota;
use self::quota_compaction::QuotaCompaction;
use self::state::AppliedState;
use self::watch::{Hub, WatchService};
use crate::config::AutoCompaction;
use crate::config::limits::Limits;
use crate::logging::Limiter;
use crate::member::certificates::Certificates;
use crate::metrics::Metrics;
use crate::metrics::request_stages::{self, Stage};
use transport::rpc::status::Failure;

/// Hashes that work through the rows at the same time, on blocking threads; the next ones wait.
const HASHES_MAX: usize = 4;

/// How long [`Member::catch_up`] holds up a response.
const CATCH_UP_MAX: Duration = Duration::from_secs(1);

/// Snapshots for clients that are made and sent at the same time; the next ones wait.
pub const SNAPSHOTS_MAX: usize = 2;

/// This member as the services see it.
pub struct Member {
    /// The replicated state machine.
    pub node: Node,
    /// The node's store, for reads.
    pub store: Arc<SharedStore>,
    /// Configured size and time limits.
    pub limits: Limits,
    /// State derived from applied entries: alarms, space in use, compactions.
    pub applied: Arc<AppliedState>,
    /// Deadlines of leases while this member leads.
    pub lessor: Arc<Lessor>,
    /// Counters.
    pub metrics: Arc<Metrics>,
    /// The storage quota.
    pub quota: Quota,
    /// The writes that the voters' disks have yet to store.
    admitted_bytes: quorum_space::AdmittedBytes,
    /// Keeps history from filling the quota.
    pub quota_compaction: QuotaCompaction,
    /// The writes in flight to limited prefixes, and their refusals.
    pub prefix_limits: prefix_limits::PrefixLimits,
    /// Shares writes and long reads between callers.
    pub fairness: Arc<fairness::Fairness>,
    /// Bounds hashes for clients.
    pub hashes: Arc<Semaphore>,
    /// Bounds snapshots for clients.
    pub snapshots: Arc<Semaphore>,
    /// The prefixes that the admin socket names while the quota is exceeded.
    pub largest_prefixes: largest_prefixes::LargestPrefixes,
    /// Lets one report for `quoratectl top` run at a time. Separate from `fairness`, whose load it must diagnose.
    pub top_reports: Arc<Semaphore>,
    /// Lets one status page survey the cluster at a time. Anyone may ask for the page, and a survey occupies the peers.
    pub page_surveys: Semaphore,
    /// Records finished requests for `quoratectl top` and the audit log.
    pub recorder: Arc<request::RequestRecorder>,
    /// Rate-limits log lines about slow requests.
    pub slow_lines: Limiter,
    /// Opens watch streams.
    pub watch: WatchService,
    /// The v3 watchers.
    pub watchers: Arc<Hub>,
    /// v2 watchers and v2 key expiry.
    pub v2: Arc<v2::Changes>,
    /// Tokens and passwords.
    pub authenticator: Arc<Authenticator>,
    /// TLS certificates and trusted CAs.
    pub certificates: Arc<Certificates>,
    /// HTTP settings of the client port.
    pub web: Arc<http_rules::HttpRules>,
    /// The last backup that was reported to the cluster.
    pub last_backup: last_backup::LastBackup,
    /// What a backup job has told this member about its disk space.
    pub backup_space: backup_space::BackupSpace,
    /// `--initial-cluster-token`, if it is set.
    pub cluster_token: Option<String>,
    /// The platform's view, for [`Self::size`].
    pub platform: channel::Receiver<raft::Platform>,
    /// The client ports stay closed until authentication is enabled, and health checks fail meanwhile.
    pub awaits_authentication: AtomicBool,
    /// Turns true when the member stops: no new requests, streams end.
    pub stop: channel::Sender<bool>,
    busy_poll: BusyPoll,
    leadership: channel::Receiver<Leadership>,
    cluster_id: u64,
    member_id: u64,
}

/// Components that are created before the node and notified of applied entries.
#[derive(Clone)]
pub struct SharedComponents {
    /// See [`Member::applied`].
    pub applied: Arc<AppliedState>,
    /// See [`Member::lessor`].
    pub lessor: Arc<Lessor>,
    /// See [`Member::metrics`].
    pub metrics: Arc<Metrics>,
    /// See [`Member::watchers`].
    pub watchers: Arc<Hub>,
    /// See [`Member::v2`].
    pub v2: Arc<v2::Changes>,
    /// See [`Member::web`].
    pub web: Arc<http_rules::HttpRules>,
    /// See [`Member::authenticator`].
    pub authenticator: Arc<Authenticator>,
    /// See [`Member::certificates`].
    pub certificates: Arc<Certificates>,
}

impl Member {
    /// Puts the parts together around a running node.
    pub fn new(node: Node, limits: Limits, parts: SharedComponents, watch: WatchService) -> Self {
        Self {
            store: node.store().clone(),
            quota: Quota::new(limits.quota_bytes),
            admitted_bytes: quorum_space::AdmittedBytes::default(),
            quota_compaction: QuotaCompaction::new(None, AutoCompaction::Off),
            prefix_limits: prefix_limits::PrefixLimits::default(),
            fairness: Arc::default(),
            hashes: Arc::new(Semaphore::new(HASHES_MAX)),
            snapshots: Arc::new(Semaphore::new(SNAPSHOTS_MAX)),
            largest_prefixes: largest_prefixes::LargestPrefixes::default(),
            top_reports: Arc::new(Semaphore::new(1)),
            page_surveys: Semaphore::new(1),
            recorder: Arc::default(),
            slow_lines: Limiter::default(),
            leadership: node.leadership(),
            busy_poll: BusyPoll::default(),
            cluster_id: node.cluster_id(),
            member_id: node.member_id().0,
            node,
            limits,
            applied: parts.applied,
            lessor: parts.lessor,
            metrics: parts.metrics,
            watchers: parts.watchers,
            v2: parts.v2,
            web: parts.web,
            authenticator: parts.authenticator,
            certificates: parts.certificates,
            watch,
            last_backup: last_backup::LastBackup::default(),
            backup_space: backup_space::BackupSpace::default(),
            awaits_authentication: AtomicBool::new(false),
            cluster_token: None,
            platform: channel::channel(raft::Platform::default()).1,
            stop: channel::Sender::new(false),
        }
    }

    /// Waits until the member stops.
    pub async fn stopped(&self) {
        // The sender lives as long as this value.
        let _ = self.stop.subscribe().wait_for(|stop| *stop).await;
    }

    /// Maps the error of a step that executed nothing. If this member has left the cluster, `Stopped`
    /// becomes `HasLeft`, which tells the client that it can retry on another member.
    pub fn unprocessed(&self, error: Error) -> Error {
        if error == Error::Stopped && self.node.has_left() { Error::HasLeft } else { error }
    }

    /// Returns once everything that was acknowledged before the call can be read here.
    ///
    /// # Errors
    /// `Timeout` when no leader confirms itself in time; `Corrupt` if catching up brings the alarm that fences this member.
    pub async fn read_index(&self) -> Result<(), Error> {
        request_stages::passed(Stage::Checks);
        let wait = self.metrics.consensus.read_index_begun();
        let was_corrupt = self.is_corrupt();
        let outcome = self.node.read_index().await;
        wait.ended();
        request_stages::passed(Stage::ReadIndex);
        let outcome = outcome.inspect_err(|error| self.metrics.consensus.read_index_failed(error));
        outcome.map_err(|error| self.unprocessed(error))?;
        if self.is_corrupt() && !was_corrupt { Err(Error::Corrupt) } else { Ok(()) }
    }

    /// As [`Self::read_index`], for a response that falls back on local state after [`CATCH_UP_MAX`]. Call it before a
    /// refusal that a newer alarm could lift.
    pub fn catch_up(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            let _ = tokio::time::timeout(CATCH_UP_MAX, self.node.read_index()).await;
        })
    }

    /// The number of long reads in progress.
    pub fn long_reads_under_way(&self) -> usize {
        self.fairness.reads_under_way() + HASHES_MAX - self.hashes.available_permits()
    }

    /// Whether this member knows a leader.
    pub fn has_leader(&self) -> bool {
        self.leadership.borrow().leader.is_some()
    }

    /// Whether the member has a root password to set, and so does not serve clients yet.
    pub fn is_awaiting_authentication(&self) -> bool {
        self.awaits_authentication.load(Ordering::Relaxed)
    }

    /// Whether the client ports are open.
    pub fn is_open(&self) -> bool {
        self.node.may(Action::AcceptClients)
    }

    /// Whether requests for keys and leases fail with `Corrupt`, after an alarm or a fork.
    pub fn is_corrupt(&self) -> bool {
        !self.node.may(Action::ServeKeys)
    }

    /// Whether this member has compacted, to stay below its quota, revisions that the retention still covers.
    pub fn is_history_shortened(&self) -> bool {
        let current_revision = self.store.current_revision();
        self.quota_compaction.is_history_shortened(current_revision, host::Instant::now())
    }

    /// Whether the cluster is the target of an unfinished migration.
    pub fn is_migrating(&self) -> bool {
        self.store.read(|store| store.auth().role(client::MIGRATION_ROLE).is_some())
    }

    /// The last backup that was reported to the cluster, with its current age.
    pub fn backup_report(&self) -> Option<client::details::BackupReport> {
        self.last_backup.report(self.cluster_id, certificates::now())
    }

    /// The number of voters and the desired size; `None` if no size is known.
    pub fn size(&self) -> Option<::health::ClusterSize> {
        let voters = self.node.members().iter().filter(|member| member.votes).count();
        let platform = self.platform.borrow();
        // A cluster may grow beyond the size of its discovery token.
        let desired = platform.desired_size.or(platform.bootstrap_size.filter(|it| *it > voters));
        desired.filter(|it| *it > 0).map(|desired| ::health::ClusterSize { voters, desired })
    }

    /// Whether this member votes.
    pub fn voting_status(&self) -> VotingStatus {
        self.node.voting_status()
    }

    /// Whether there is disk space for the WAL and the database to grow.
    pub fn disk_has_space(&self) -> bool {
        self.node.has_disk_space()
    }

    /// Records the result of [`Self::disk_has_space`], and logs a change.
    pub fn note_disk_space(&self, has_space: bool) {
        let has_changed = self.node.restrict(Restriction::DiskFull, !has_space);
        if !has_changed {
            return;
        }
        if has_space {
            tracing::info!("disk space is available again");
        } else {
            tracing::error!(
                "the disk is full: this member refuses writes; free disk space or enlarge the disk"
            );
        }
    }

    /// A response header with this member's ID and the current revision and term.
    pub fn header(&self) -> ResponseHeader {
        self.header_at(self.store.current_revision())
    }

    /// As [`Self::header`], with the given revision.
    pub fn header_at(&self, revision: i64) -> ResponseHeader {
        ResponseHeader {
            cluster_id: self.cluster_id,
            member_id: self.member_id,
            revision,
            raft_term: self.leadership.borrow().term,
        }
    }

    /// Adds the cluster ID, member ID and term, which the deterministic state machine leaves out.
    pub fn complete(&self, header: &mut Option<ResponseHeader>) {
        let revision = header.as_ref().map_or(0, |header| header.revision);
        *header = Some(self.header_at(revision));
    }

    async fn propose_once(&self, command: Command) -> Outcome {
        request_stages::passed(Stage::Checks);
        let keeps_pace = self.node.proposals_pending() == 0 && self.busy_poll.end();
        let wait = self.metrics.consensus.proposal_begun();
        let outcome = self.node.propose_command(command).await;
        wait.ended();
        if self.node.proposals_pending() == 0 {
            self.busy_poll.begin(keeps_pace);
        }
        request_stages::passed(Stage::Consensus);
        let has_failed =
            |error: &Error| matches!(error.code(), Code::Unavailable | Code::DeadlineExceeded);
        if outcome.as_ref().is_err_and(has_failed) {
            self.metrics.proposal_failed();
        }
        outcome
    }

    /// This member's id, as it stands on the wire.
    pub fn id(&self) -> u64 {
        self.member_id
    }

    /// Builds a command from a client's encoded request, with the client's identity.
    ///
    /// # Errors
    /// `Internal` when the request does not parse, as grpc-go has it; `RequestTooLarge`.
    pub fn command(
        &self,
        access: &Access,
        kind: CommandKind,
        raw: &[u8],
    ) -> Result<Command, Failure> {
        let (id, proposer) = (self.node.next_command_id(), access.proposer(self));
        let command = Command::from_request(id, proposer.as_ref(), kind, raw)
            .map_err(|error| unparsable(&error))?;
        Ok(self.of_size(command)?)
    }

    /// Builds a command from `op`, with the client's identity.
    ///
    /// # Errors
    /// `RequestTooLarge`.
    pub fn command_of(&self, access: &Access, op: Op) -> Result<Command, Error> {
        let (id, proposer) = (self.node.next_command_id(), access.proposer(self));
        self.of_size(Command::of_client(id, proposer.as_ref(), op))
    }

    /// Makes a command that the state machine applies without checking v3 permissions. Only for
    /// v2 writes that v2 roles or the admin socket have authorized.
    ///
    /// # Errors
    /// `RequestTooLarge`.
    pub fn authorized_command(&self, op: Op) -> Result<Command, Error> {
        self.of_size(Command::new(self.node.next_command_id(), op))
    }

    fn of_size(&self, command: Command) -> Result<Command, Error> {
        if command.encoded().len() > self.limits.request_bytes_max {
            return Err(Error::RequestTooLarge);
        }
        Ok(command)
    }
}

/// grpc-go's error for a request that cannot be decoded.
pub fn unparsable(error: &dyn std::fmt::Display) -> Failure {
    Failure::new(Code::Internal, format!("grpc: error unmarshalling request: {error}"))
}

/// Reads a request message.
///
/// # Errors
/// `Internal` when the bytes do not parse.
pub fn decode<M: prost::Message + Default>(raw: bytes::Bytes) -> Result<M, Failure> {
    M::decode(raw).map_err(|error| unparsable(&error))
}
