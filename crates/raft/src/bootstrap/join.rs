//! Prepares the data directory so that a node can start, based on the directory's contents and the peers'
//! responses. A self-managing member contacts its seeds. Any other member only verifies that no cluster exists
//! before it bootstraps one ([`crate::bootstrap::new_cluster`]).
//!
//! - [`mod@rejoin`]: rejoining a cluster that was recovered.
//! - [`directory`]: the state of the data directory, a pure function of its contents.
//! - [`mod@decide`]: the next action, a pure function of that state and the peers' responses.
//! - [`mod@probe`]: querying the seeds and sending the join request.
//! - [`mod@facts`]: gathering the inputs of the decision.
//! - [`mod@requesting`], [`mod@witnessed`], [`mod@recovering`], [`mod@restoring`], [`mod@superseded`]: carrying
//!   decisions out; [`mod@quarantine`]: the end of a restore or recovery, on the running member.
//! - [`mod@space`]: whether the data fit on the disk; [`mod@long_wait`]: reporting a join that is stuck.
//! - [`mod@monitor`], [`mod@loss`]: conditions that make a running member stop and join again.

mod boot;
mod debounce;
mod decide;
mod directory;
mod facts;
mod long_wait;
mod loss;
mod monitor;
mod probe;
mod quarantine;
mod recovering;
mod rejoin;
mod requesting;
mod restoring;
mod space;
mod superseded;
mod witnessed;

use std::fmt;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::BoxFuture;
use host::task::blocking;
use rand::RngExt;
use storage::{DataDir, DataDirError, Incarnation, KnownCluster, MembershipStatus};
use store::MemberId;
use tokio::sync::watch;
use tokio::time::Instant;

pub use self::boot::{
    Backup, BackupOwner, Backups, BootSettings, RestartCause, RestoreKind, RestoreSource,
};
use self::debounce::Debounce;
use self::decide::{JoinAction, advice, decide};
use self::long_wait::{DEFERRED_FOR, LongWait, STUCK_AFTER};
pub(crate) use self::monitor::BootMonitor;
use crate::bootstrap::config::Config;
use crate::bootstrap::new_cluster::{BootstrapAgreement, InitialClusterBootstrap};
use crate::bootstrap::recovery;
use crate::bootstrap::start::{StartError, check_may_bootstrap};
use crate::bootstrap::start_fault::StartFault;
use crate::model::fail_point::fail_point;
use crate::model::milestone::Milestone;
use crate::model::seeds::SeedSource;
use crate::model::waits::Advice;
use crate::peer::{Dialer, DiscoveryServer};

/// The first pause between two rounds; it doubles up to [`PAUSE_MAX`].
const PAUSE_FIRST: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(10);

/// The longest pause under `boot`, before scaling. Short, because other members may be waiting for this one.
const BOOT_PAUSE_MAX: Duration = Duration::from_secs(2);

/// The shortest pause a leader may ask for.
const PAUSE_MIN: Duration = Duration::from_millis(100);

/// How long to wait for the data directory's lock: the previous process may still be exiting.
const LOCK_TIMEOUT: Duration = Duration::from_secs(10);
const BOOT_LOCK_TIMEOUT: Duration = Duration::from_secs(60);
const LOCK_PAUSE: Duration = Duration::from_millis(100);

/// How long to poll the other initial members before checking the seeds again.
const BOOTSTRAP_ROUND: Duration = Duration::from_secs(5);

/// Settings for joining a cluster automatically.
#[derive(Clone)]
pub struct JoinSettings {
    /// The member's name, which identifies it even after it has lost its disk.
    pub name: String,
    /// The client URLs that the member will advertise.
    pub client_urls: Vec<String>,
    /// Peer URLs of members, as far as known.
    pub seeds: SeedSource,
    /// Why the member's previous run stopped.
    pub finding: Option<RestartCause>,
    /// Additional settings under `quorate boot`.
    pub boot: Option<BootSettings>,
}

impl fmt::Debug for JoinSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("JoinSettings").field("name", &self.name).finish_non_exhaustive()
    }
}

/// The current stage of joining.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JoinProgress {
    /// The data directory is being inspected.
    Inspecting,
    /// Joining cannot proceed now and will be retried.
    Waiting {
        /// Why joining cannot proceed, in one line.
        reason: String,
    },
    /// A join request is in progress.
    Requesting {
        /// Where the request was sent, in one line.
        reason: String,
    },
    /// Membership was granted; the node can start.
    Granted {
        /// The cluster ID.
        cluster: u64,
        /// The assigned member ID.
        member: MemberId,
    },
    /// The member of this directory has left, and there are no seeds to join again.
    Left,
}

/// Prepares an empty data directory, or that of a member that was removed or has left, for [`crate::Node::start`].
/// Without this step an empty directory would bootstrap a second cluster next to an existing one. Returns
/// immediately for a valid directory; otherwise there is no time limit. If the future is dropped, the next call
/// resumes its work.
///
/// Also returns after [`JoinProgress::Left`], in which case the node must not be started. Under `boot` it instead
/// waits until the member is wanted again.
///
/// # Errors
/// Conditions that need an operator: the directory is unusable, this member has lost its data, or the seeds belong
/// to another cluster.
pub fn join<'a>(
    config: &'a Config,
    progress: &'a watch::Sender<JoinProgress>,
) -> BoxFuture<'a, Result<(), StartError>> {
    Box::pin(join_or_bootstrap(config, progress))
}

async fn join_or_bootstrap(
    config: &Config,
    progress: &watch::Sender<JoinProgress>,
) -> Result<(), StartError> {
    let discovery_server = DiscoveryServer::new();
    let joining = async {
        if config.boot().is_some() {
            blocking(|| DataDir::finish_replacement(&config.data_dir))?;
        }
        recovery::check_parent(config).await?;
        if config.force_new_cluster {
            recovery::check_lost(config).await?;
        }
        if let Some(settings) = &config.join {
            return join_by(settings, config, progress, &discovery_server).await;
        }
        match begin(config, progress, &discovery_server).await? {
            PlainStart::Ready => Ok(()),
            PlainStart::JoinSuccessor => {
                join_by(&rejoin::settings(config), config, progress, &discovery_server).await
            }
        }
    };
    tokio::select! {
        joined = joining => joined,
        never = discovery_server.serve(&config.peer_listeners) => match never {},
    }
}

async fn join_by(
    settings: &JoinSettings,
    config: &Config,
    progress: &watch::Sender<JoinProgress>,
    discovery_server: &DiscoveryServer,
) -> Result<(), StartError> {
    let dialer = config.dialer();
    JoinProcedure {
        config,
        settings,
        progress,
        dialer,
        discovery_server,
        debounce: Debounce::default(),
        successor: None,
        started: Instant::now(),
        advice: Advice::Investigate,
    }
    .join()
    .await
}

/// The next step of a member without join settings.
enum PlainStart {
    /// Start the node.
    Ready,
    /// Join the recovered cluster that has superseded the member's own.
    JoinSuccessor,
}

/// Agrees with the other initial members on bootstrapping, if the directory is empty and configured for that.
async fn begin(
    config: &Config,
    progress: &watch::Sender<JoinProgress>,
    discovery_server: &DiscoveryServer,
) -> Result<PlainStart, StartError> {
    let directory = blocking(|| DataDir::open(&config.data_dir))?;
    if blocking(|| directory.successor_cluster())?.is_some() {
        return Ok(PlainStart::JoinSuccessor);
    }
    if directory.identity().is_some() {
        return Ok(PlainStart::Ready);
    }
    if config.join_existing {
        if rejoin::is_missed(config, &directory).await? {
            return Ok(PlainStart::JoinSuccessor);
        }
        return Ok(PlainStart::Ready);
    }
    blocking(|| check_may_bootstrap(config, &directory))?;
    let mut new_cluster = InitialClusterBootstrap::new(config);
    let wait = |reason| drop(progress.send_replace(JoinProgress::Waiting { reason }));
    let mut long_wait = LongWait::new(&config.controller_config);
    loop {
        match new_cluster.agree(&directory, discovery_server, BOOTSTRAP_ROUND, wait).await? {
            BootstrapAgreement::Reached => return Ok(PlainStart::Ready),
            BootstrapAgreement::Missing(reason) => long_wait.note(&reason, STUCK_AFTER),
            BootstrapAgreement::Recovered { cluster, at } => {
                let successor_cluster = KnownCluster { cluster, peer_urls: vec![at.to_string()] };
                blocking(|| directory.record_successor(&successor_cluster))?;
                return Ok(PlainStart::JoinSuccessor);
            }
            BootstrapAgreement::Bootstrapped(at) => {
                let member = rejoin::own_id(config, &at).await;
                return Err(StartError::Bootstrapped { member, at: at.to_string() });
            }
        }
    }
}

/// Adds 20% of jitter either way, so that members started together do not retry in lockstep.
fn about(pause: Duration) -> Duration {
    pause.mul_f64(rand::rng().random_range(0.8..1.2))
}

/// The outcome of one join attempt.
enum RoundOutcome {
    Done,
    AtOnce,
    Idle,
    After {
        reason: String,
        hint: Option<Duration>,
    },
    /// The leader defers the join request.
    Deferred {
        reason: String,
        pause: Duration,
    },
    /// The cluster has no vacancy, which needs no operator.
    Standby {
        reason: String,
        pause: Duration,
    },
}

impl RoundOutcome {
    fn after(reason: String) -> Self {
        Self::After { reason, hint: None }
    }
}

struct JoinProcedure<'a> {
    config: &'a Config,
    settings: &'a JoinSettings,
    progress: &'a watch::Sender<JoinProgress>,
    dialer: Dialer,
    /// Responds to the other initial members while this member is joining.
    discovery_server: &'a DiscoveryServer,
    debounce: Debounce,
    /// The new incarnation that replaces a corrupt data directory.
    successor: Option<Incarnation>,
    started: Instant,
    /// The remedy if the last round has ended in a wait.
    advice: Advice,
}

impl JoinProcedure<'_> {
    async fn join(&mut self) -> Result<(), StartError> {
        let mut new_cluster = InitialClusterBootstrap::new(self.config);
        let (first, longest) = match self.settings.boot {
            Some(_) => (
                PAUSE_MIN,
                self.config.controller_config.timers.scaled(BOOT_PAUSE_MAX).max(3 * PAUSE_MIN),
            ),
            None => (PAUSE_FIRST, PAUSE_MAX),
        };
        let (mut pause, mut long_wait) = (first, LongWait::new(&self.config.controller_config));
        loop {
            if self.settings.boot.iter().any(|boot| boot.is_outdated.swap(false, Ordering::AcqRel))
            {
                return Err(StartError::Outdated);
            }
            self.debounce.next_round();
            let outcome = self.round(&mut new_cluster).await?;
            long_wait.advice = self.advice;
            match &outcome {
                RoundOutcome::Done | RoundOutcome::AtOnce => {}
                RoundOutcome::Idle | RoundOutcome::Standby { .. } => long_wait.end(),
                RoundOutcome::Deferred { reason, .. } => long_wait.note(reason, DEFERRED_FOR),
                RoundOutcome::After { reason, .. } => long_wait.note(reason, STUCK_AFTER),
            }
            let (reason, hint) = match outcome {
                RoundOutcome::Done => return Ok(()),
                RoundOutcome::AtOnce => {
                    pause = first;
                    continue;
                }
                RoundOutcome::Idle => {
                    tokio::time::sleep(about(longest)).await;
                    continue;
                }
                RoundOutcome::Deferred { reason, pause }
                | RoundOutcome::Standby { reason, pause } => (reason, Some(pause)),
                RoundOutcome::After { reason, hint } => (reason, hint),
            };
            self.wait(reason);
            tokio::time::sleep(about(hint.unwrap_or(pause).clamp(PAUSE_MIN, PAUSE_MAX))).await;
            pause = if hint.is_some() { first } else { (2 * pause).min(longest) };
        }
    }

    async fn round(
        &mut self,
        new_cluster: &mut InitialClusterBootstrap<'_>,
    ) -> Result<RoundOutcome, StartError> {
        let directory = self.open().await?;
        if blocking(|| recovery::is_placeholder(&directory))? {
            return self.archive(directory);
        }
        let has_member = directory
            .identity()
            .is_some_and(|identity| identity.standing == MembershipStatus::Member);
        if !has_member && let Some(archive) = blocking(|| directory.unreplaced_archive())? {
            tracing::warn!(archive = %archive.display(), "restoring archived data, because the replacement member never received any data");
            blocking(|| directory.restore_archive(&archive))?;
            return Ok(RoundOutcome::AtOnce);
        }
        if directory.identity().is_none() {
            // What an interrupted restore has left would take the disk space of the data.
            blocking(|| directory.clear_scratch())?;
        }
        let facts = self.gather(&directory, false).await?;
        let inputs = facts.situation(self.config);
        let action = decide(&inputs);
        self.advice = advice(&inputs);
        tracing::debug!(directory = ?inputs.state, ?action, "startup decision");
        if action == JoinAction::Recreate {
            Milestone::Recreating.announce();
        }
        if !matches!(action, JoinAction::AwaitRecoveredCluster { .. } | JoinAction::Foreign(_)) {
            superseded::note_recovered_cluster(&directory, false)?;
        }
        match action {
            JoinAction::Resume => Ok(RoundOutcome::Done),
            JoinAction::Listen => {
                let reason =
                    "waiting to see whether an existing cluster contacts this address".to_owned();
                Ok(RoundOutcome::After { reason, hint: Some(PAUSE_MIN) })
            }
            JoinAction::Bootstrap => {
                inputs.empty_peers().for_each(|name| new_cluster.note_empty(name));
                self.bootstrap(&directory, new_cluster).await
            }
            JoinAction::Propose(ready) => Ok(self.propose(&facts, ready).await),
            JoinAction::Begin(member) => self.begin_as(&directory, &facts, member),
            JoinAction::Recover => self.recover(directory).await,
            JoinAction::Recreate => self.recreate_cluster(directory, &facts).await,
            JoinAction::Restore => self.begin_cluster(directory, &facts, action).await,
            JoinAction::RefuseRestore(reason) => Err(StartError::Restore(reason)),
            JoinAction::StayOut => {
                self.tell(JoinProgress::Left);
                Ok(if facts.boot.is_some() { RoundOutcome::Idle } else { RoundOutcome::Done })
            }
            JoinAction::Retire => {
                blocking(|| directory.retire(MembershipStatus::Removed))?;
                Ok(RoundOutcome::AtOnce)
            }
            JoinAction::Supersede(successor_cluster) => {
                blocking(|| directory.record_successor(&successor_cluster))?;
                blocking(|| directory.retire(MembershipStatus::Removed))?;
                Ok(RoundOutcome::AtOnce)
            }
            JoinAction::ChangeCluster(cluster) => {
                blocking(|| directory.change_cluster(cluster))?;
                let cluster = format!("{cluster:x}");
                tracing::warn!(cluster, "this data was restored before; taking a new cluster ID");
                Ok(RoundOutcome::AtOnce)
            }
            JoinAction::AwaitRecoveredCluster { recovers } => {
                self.await_recovered_cluster(directory, &facts, recovers).await
            }
            JoinAction::Archive => self.archive(directory),
            JoinAction::JoinRequest { cluster } => {
                self.join_request(directory, cluster, &facts.answers).await
            }
            JoinAction::Wait(reason) => Ok(RoundOutcome::after(reason)),
            JoinAction::Refuse { found, own } => Err(StartError::OtherCluster { found, own }),
            JoinAction::UsedToken(reason) => self.refuse_token(reason),
            JoinAction::Foreign(what) => {
                let what = format!("{what}; mount the right volume, or correct the settings");
                Err(DataDirError::Foreign { path: self.config.data_dir.clone(), what }.into())
            }
            JoinAction::Unrecoverable => Err(self.unrecoverable_error()),
        }
    }

    fn unrecoverable_error(&self) -> StartError {
        let damage = match &self.settings.finding {
            Some(RestartCause::Corrupt(damage)) => damage,
            _ => "the data is corrupt",
        };
        let reason =
            format!("{damage}; there is no other member to rebuild it from: restore a backup");
        StartError::Refused { fault: StartFault::Corrupt, reason }
    }

    async fn bootstrap(
        &self,
        directory: &DataDir,
        new_cluster: &mut InitialClusterBootstrap<'_>,
    ) -> Result<RoundOutcome, StartError> {
        blocking(|| check_may_bootstrap(self.config, directory))?;
        let wait = |reason| drop(self.progress.send_replace(JoinProgress::Waiting { reason }));
        let reason = match new_cluster
            .agree(directory, self.discovery_server, BOOTSTRAP_ROUND, wait)
            .await?
        {
            BootstrapAgreement::Reached => {
                if self.settings.boot.as_ref().is_some_and(|boot| boot.witness.is_none()) {
                    tracing::warn!(
                        "bootstrapping a new, empty cluster; without --witness, a first start cannot be told \
                         from the loss of all disks"
                    );
                }
                return Ok(RoundOutcome::Done);
            }
            BootstrapAgreement::Missing(reason) => reason,
            // The next round sends a join request to the recovered cluster.
            BootstrapAgreement::Recovered { at, .. } => format!("{at} has recovered the cluster"),
            BootstrapAgreement::Bootstrapped(at) => {
                format!("{at} reports that this member was already bootstrapped with other data")
            }
        };
        Ok(RoundOutcome::After { reason, hint: Some(PAUSE_MIN) })
    }

    /// Opens the data directory, waiting for an exiting process to release the lock.
    async fn open(&self) -> Result<DataDir, StartError> {
        let of_boot = self.config.controller_config.timers.scaled(BOOT_LOCK_TIMEOUT);
        let deadline =
            Instant::now() + if self.settings.boot.is_some() { of_boot } else { LOCK_TIMEOUT };
        loop {
            match blocking(|| DataDir::open(&self.config.data_dir)) {
                Err(DataDirError::InUse { .. }) if Instant::now() < deadline => {
                    tokio::time::sleep(LOCK_PAUSE).await;
                }
                opened => return Ok(opened?),
            }
        }
    }

    /// Archives the data of the former member in this directory.
    fn archive(&self, directory: DataDir) -> Result<RoundOutcome, StartError> {
        let archive = blocking(|| directory.archive(host::unix_time_s()))?;
        let archive = archive.display();
        tracing::warn!(%archive, "archived the data of the former member");
        Milestone::Archived.announce();
        fail_point("claimant:archived");
        Ok(RoundOutcome::AtOnce)
    }

    fn identify(
        &self,
        directory: &DataDir,
        cluster: u64,
        member: MemberId,
    ) -> Result<(), StartError> {
        blocking(|| directory.create_identity(cluster, member))?;
        self.tell(JoinProgress::Granted { cluster, member });
        Ok(())
    }

    fn wait(&self, reason: String) {
        self.tell(JoinProgress::Waiting { reason });
    }

    fn tell(&self, progress: JoinProgress) {
        self.progress.send_if_modified(|known| {
            let is_news = *known != progress;
            if is_news {
                if let JoinProgress::Waiting { reason } | JoinProgress::Requesting { reason } =
                    &progress
                {
                    tracing::info!(reason, "joining");
                }
                *known = progress;
            }
            is_news
        });
    }
}
