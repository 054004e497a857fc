//! The replicated state as every layer of the request path sees it.

use std::sync::Arc;
use std::time::Duration;

use api::Error;
use api::etcdserverpb::ResponseHeader;
use futures::future::BoxFuture;
use raft::{Action, Leadership, Node, Restriction, VotingStatus};
use store::{MemberId, SharedStore};
use tokio::sync::watch as channel;

use crate::config::limits::Limits;
use crate::member::model::state::AppliedState;
use crate::metrics::Metrics;
use crate::metrics::request_stages::{self, Stage};

/// How long [`Core::catch_up`] holds up a response.
const CATCH_UP_MAX: Duration = Duration::from_secs(1);

/// A member counts as alive if its last contact is this recent: several default election timeouts.
const ALIVE_MAX: Duration = Duration::from_secs(5);

/// The raft node with its store, and what a member derives from them.
pub struct Core {
    /// The replicated state machine.
    pub node: Node,
    /// The node's store, for reads.
    pub store: Arc<SharedStore>,
    /// Configured size and time limits.
    pub limits: Limits,
    /// State derived from applied entries: alarms, space in use, compactions.
    pub applied: Arc<AppliedState>,
    /// Counters.
    pub metrics: Arc<Metrics>,
    leadership: channel::Receiver<Leadership>,
    cluster_id: u64,
    member_id: u64,
}

impl Core {
    /// Wraps a running node.
    pub fn new(
        node: Node,
        limits: Limits,
        applied: Arc<AppliedState>,
        metrics: Arc<Metrics>,
    ) -> Self {
        Self {
            store: node.store().clone(),
            leadership: node.leadership(),
            cluster_id: node.cluster_id(),
            member_id: node.member_id().0,
            node,
            limits,
            applied,
            metrics,
        }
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

    /// As [`Self::read_index`] on a replica or a tiebreaker, which may not know yet that authentication is on. Call it
    /// before a permission check that applying the request does not repeat.
    ///
    /// # Errors
    /// Those of [`Self::read_index`].
    pub async fn learn_access_rules(&self) -> Result<(), Error> {
        if self.node.may_trail() { Box::pin(self.read_index()).await } else { Ok(()) }
    }

    /// Whether this member knows a leader.
    pub fn has_leader(&self) -> bool {
        self.leadership.borrow().leader.is_some()
    }

    /// Whether the client ports are open.
    pub fn is_open(&self) -> bool {
        self.node.may(Action::AcceptClients)
    }

    /// Whether requests for keys and leases fail with `Corrupt`, after an alarm or a fork.
    pub fn is_corrupt(&self) -> bool {
        !self.node.may(Action::ServeKeys)
    }

    /// Whether the cluster is the target of an unfinished migration.
    pub fn is_migrating(&self) -> bool {
        self.store.read(|store| store.auth().role(client::MIGRATION_ROLE).is_some())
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

    /// This member's id, as it stands on the wire.
    pub fn id(&self) -> u64 {
        self.member_id
    }

    /// Whether `member` has had recent contact with member `id`; `None` if that is not known yet.
    pub fn is_alive(&self, id: MemberId) -> Option<bool> {
        if id == self.node.member_id() {
            return Some(true);
        }
        self.node.last_contact(id).map(|ago| ago <= ALIVE_MAX)
    }

    /// Whether any limit applies. None does to a migration, which replays the writes of all clients as one caller.
    pub fn enforces_limits(&self) -> bool {
        self.store.limits_version() != 0 && !self.is_migrating()
    }
}
