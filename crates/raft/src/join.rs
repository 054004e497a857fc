//! Prepares the data directory so that a node can start, based on the directory's contents and the peers'
//! responses. A self-managing member contacts its seeds. Any other member only verifies that no cluster exists
//! before it bootstraps one ([`crate::founding`]).
//!
//! - [`mod@comeback`]: rejoining a cluster that was recovered.
//! - [`directory`]: the state of the data directory, a pure function of its contents.
//! - [`mod@decide`]: the next action, a pure function of that state and the peers' responses.
//! - [`mod@probe`]: querying the seeds and sending the join request.
//! - [`mod@facts`]: gathering the inputs of the decision.
//! - [`mod@claiming`], [`mod@witnessed`], [`mod@recovering`], [`mod@superseded`]: carrying decisions out.
//! - [`mod@space`]: whether the data fit on the disk; [`mod@long_wait`]: reporting a join that is stuck.
//! - [`mod@monitor`], [`mod@loss`]: conditions that make a running member stop and join again.

mod boot;
mod claiming;
mod comeback;
mod debounce;
mod decide;
mod directory;
mod facts;
mod long_wait;
mod loss;
mod monitor;
mod probe;
mod recovering;
mod space;
mod superseded;
mod witnessed;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures::future::BoxFuture;
use rand::RngExt;
use storage::{DataDir, DataDirError, Incarnation, KnownCluster, Standing};
use store::MemberId;
use tokio::sync::watch;
use tokio::time::Instant;

pub use self::boot::{Backup, Backups, BootSettings, Finding};
use self::debounce::Debounce;
use self::decide::{Action, decide};
use self::long_wait::{DEFERRED_FOR, LongWait, STUCK_AFTER};
pub(crate) use self::monitor::Monitor;
use crate::config::Config;
use crate::controller::STANDBY;
use crate::fail_point::fail_point;
use crate::founding::{Agreement, Founding};
use crate::machine::blocking;
use crate::peer::{Dialer, Reception};
use crate::recovery;
use crate::refusal::StartFault;
use crate::start::{StartError, check_may_found};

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
const FOUNDING_ROUND: Duration = Duration::from_secs(5);

/// Returns the seed URLs. Called before every round, on a thread that may block on file I/O.
pub type SeedSource = Arc<dyn Fn() -> Vec<String> + Send + Sync>;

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
    pub finding: Option<Finding>,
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
        /// Why, in one line.
        reason: String,
    },
    /// A join request is in progress.
    Claiming {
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
    Box::pin(join_or_found(config, progress))
}

async fn join_or_found(
    config: &Config,
    progress: &watch::Sender<JoinProgress>,
) -> Result<(), StartError> {
    let reception = Reception::new();
    let joining = async {
        if config.join.as_ref().is_some_and(|join| join.boot.is_some()) {
            blocking(|| DataDir::finish_replacement(&config.data_dir))?;
        }
        recovery::check_parent(config).await?;
        if config.force_new_cluster {
            recovery::check_lost(config).await?;
        }
        match &config.join {
            Some(settings) => join_by(settings, config, progress, &reception).await,
            None if begin(config, progress, &reception).await? => {
                join_by(&comeback::settings(config), config, progress, &reception).await
            }
            None => Ok(()),
        }
    };
    tokio::select! {
        joined = joining => joined,
        never = reception.serve(&config.peer_listeners) => match never {},
    }
}

async fn join_by(
    settings: &JoinSettings,
    config: &Config,
    progress: &watch::Sender<JoinProgress>,
    reception: &Reception,
) -> Result<(), StartError> {
    let dialer = config.dialer();
    Joiner {
        config,
        settings,
        progress,
        dialer,
        reception,
        debounce: Debounce::default(),
        successor: None,
        started: Instant::now(),
    }
    .join()
    .await
}

/// Agrees with the other initial members on bootstrapping, if the directory is empty and configured for that.
/// Returns true if this member must instead join a recovered cluster that has superseded its own.
async fn begin(
    config: &Config,
    progress: &watch::Sender<JoinProgress>,
    reception: &Reception,
) -> Result<bool, StartError> {
    let directory = blocking(|| DataDir::open(&config.data_dir))?;
    if blocking(|| directory.heir())?.is_some() {
        return Ok(true);
    }
    if directory.identity().is_some() {
        return Ok(false);
    }
    if config.join_existing {
        return comeback::is_missed(config, &directory).await;
    }
    blocking(|| check_may_found(config, &directory))?;
    let mut founding = Founding::new(config);
    let wait = |reason| drop(progress.send_replace(JoinProgress::Waiting { reason }));
    let mut long_wait = LongWait::new(&config.upkeep);
    loop {
        match founding.agree(&directory, reception, FOUNDING_ROUND, wait).await? {
            Agreement::Reached => return Ok(false),
            Agreement::Missing(reason) => long_wait.note(&reason, STUCK_AFTER),
            Agreement::Recovered { cluster, at } => {
                let heir = KnownCluster { cluster, peer_urls: vec![at.to_string()] };
                blocking(|| directory.leave_to(&heir))?;
                return Ok(true);
            }
            Agreement::Bootstrapped(at) => {
                let member = comeback::own_id(config, &at).await;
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
enum Round {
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
}

impl Round {
    fn after(reason: String) -> Self {
        Self::After { reason, hint: None }
    }
}

struct Joiner<'a> {
    config: &'a Config,
    settings: &'a JoinSettings,
    progress: &'a watch::Sender<JoinProgress>,
    dialer: Dialer,
    /// Responds to the other initial members while this member is joining.
    reception: &'a Reception,
    debounce: Debounce,
    /// The new incarnation that replaces a corrupt data directory.
    successor: Option<Incarnation>,
    started: Instant,
}

impl Joiner<'_> {
    async fn join(&mut self) -> Result<(), StartError> {
        self.recover_if_due().await?;
        let mut founding = Founding::new(self.config);
        let (first, longest) = match self.settings.boot {
            Some(_) => {
                (PAUSE_MIN, self.config.upkeep.timers.scaled(BOOT_PAUSE_MAX).max(3 * PAUSE_MIN))
            }
            None => (PAUSE_FIRST, PAUSE_MAX),
        };
        let (mut pause, mut long_wait) = (first, LongWait::new(&self.config.upkeep));
        loop {
            if self.settings.boot.iter().any(|it| it.is_outdated.swap(false, Ordering::AcqRel)) {
                return Err(StartError::Outdated);
            }
            self.debounce.next_round();
            match self.round(&mut founding).await? {
                Round::Done => return Ok(()),
                Round::AtOnce => pause = first,
                Round::Idle => {
                    long_wait.end();
                    tokio::time::sleep(about(longest)).await;
                }
                Round::Deferred { reason, pause: asked } => {
                    match reason.starts_with(STANDBY) {
                        true => long_wait.end(),
                        false => long_wait.note(&reason, DEFERRED_FOR),
                    }
                    self.wait(reason);
                    tokio::time::sleep(about(asked.clamp(PAUSE_MIN, PAUSE_MAX))).await;
                    pause = first;
                }
                Round::After { reason, hint } => {
                    long_wait.note(&reason, STUCK_AFTER);
                    self.wait(reason);
                    let wait = hint.unwrap_or(pause).clamp(PAUSE_MIN, PAUSE_MAX);
                    tokio::time::sleep(about(wait)).await;
                    pause = if hint.is_some() { first } else { (2 * pause).min(longest) };
                }
            }
        }
    }

    async fn round(&mut self, founding: &mut Founding<'_>) -> Result<Round, StartError> {
        let directory = self.open().await?;
        if blocking(|| recovery::is_stand_in(&directory))? {
            return self.archive(directory);
        }
        let has_member = directory.identity().is_some_and(|it| it.standing == Standing::Member);
        if !has_member && let Some(archive) = blocking(|| directory.unreplaced_archive())? {
            tracing::warn!(archive = %archive.display(), "restoring archived data, because the replacement member never received any data");
            blocking(|| directory.restore_archive(&archive))?;
            return Ok(Round::AtOnce);
        }
        let facts = self.gather(&directory).await?;
        // A cluster that no seed points to can be detected only by its incoming connections.
        let listens = facts.boot.is_some() && self.started.elapsed() < self.config.election_timeout;
        let action = decide(&facts.situation(self.config));
        if !matches!(action, Action::OutliveHeir { .. } | Action::Foreign(_)) {
            superseded::note_heir(&directory, false)?;
        }
        match action {
            Action::Resume => Ok(Round::Done),
            Action::Found | Action::Reseed if listens => {
                let reason = "waiting to see whether an existing cluster contacts this address".to_owned();
                Ok(Round::After { reason, hint: Some(PAUSE_MIN) })
            }
            Action::Found => self.found(&directory, founding).await,
            Action::Propose(ready) => Ok(self.propose(&facts, ready).await),
            Action::Begin(member) => self.begin_as(&directory, &facts, member),
            Action::Reseed => self.reseed(directory, &facts).await,
            Action::StayAway => {
                self.tell(JoinProgress::Left);
                Ok(if facts.boot.is_some() { Round::Idle } else { Round::Done })
            }
            Action::Retire => {
                blocking(|| directory.retire(Standing::Removed))?;
                Ok(Round::AtOnce)
            }
            Action::Supersede(heir) => {
                blocking(|| directory.leave_to(&heir))?;
                blocking(|| directory.retire(Standing::Removed))?;
                Ok(Round::AtOnce)
            }
            Action::OutliveHeir { recovers } => {
                self.outlive_heir(directory, &facts, recovers).await
            }
            Action::Archive => self.archive(directory),
            Action::Claim { cluster } => self.claim(directory, cluster, &facts.answers).await,
            Action::Wait(reason) => Ok(Round::after(reason)),
            Action::Refuse { found, own } => Err(StartError::OtherCluster { found, own }),
            Action::UsedToken(reason) => self.refuse_token(reason),
            Action::Foreign(what) => {
                let what = format!("{what}; mount the right volume, or correct the settings");
                Err(DataDirError::Foreign { path: self.config.data_dir.clone(), what }.into())
            }
            Action::GiveUp => Err(self.beyond_repair()),
        }
    }

    fn beyond_repair(&self) -> StartError {
        let damage = match &self.settings.finding {
            Some(Finding::Corrupt(damage)) => damage,
            _ => "the data is corrupt",
        };
        let reason =
            format!("{damage}; there is no other member to rebuild it from: restore a backup");
        StartError::Refused { fault: StartFault::Corrupt, reason }
    }

    async fn found(
        &self,
        directory: &DataDir,
        founding: &mut Founding<'_>,
    ) -> Result<Round, StartError> {
        blocking(|| check_may_found(self.config, directory))?;
        let wait = |reason| drop(self.progress.send_replace(JoinProgress::Waiting { reason }));
        let reason = match founding.agree(directory, self.reception, FOUNDING_ROUND, wait).await? {
            Agreement::Reached => {
                if self.settings.boot.as_ref().is_some_and(|boot| boot.witness.is_none()) {
                    tracing::warn!(
                        "bootstrapping a new, empty cluster; without --witness, a first start cannot be told \
                         from the loss of all disks"
                    );
                }
                return Ok(Round::Done);
            }
            Agreement::Missing(reason) => reason,
            // The next round sends a join request to the recovered cluster.
            Agreement::Recovered { at, .. } => format!("{at} has recovered the cluster"),
            Agreement::Bootstrapped(at) => format!("{at} reports that this member was already bootstrapped with other data"),
        };
        Ok(Round::After { reason, hint: Some(PAUSE_MIN) })
    }

    /// Opens the data directory, waiting for an exiting process to release the lock.
    async fn open(&self) -> Result<DataDir, StartError> {
        let of_boot = self.config.upkeep.timers.scaled(BOOT_LOCK_TIMEOUT);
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
    fn archive(&self, directory: DataDir) -> Result<Round, StartError> {
        let archive = blocking(|| directory.archive(now_s()))?;
        let archive = archive.display();
        tracing::warn!(%archive, "archived the data of the former member");
        fail_point("claimant:archived");
        Ok(Round::AtOnce)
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
                if let JoinProgress::Waiting { reason } | JoinProgress::Claiming { reason } =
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

/// Seconds since 1970; a clock before that counts as 1970.
fn now_s() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs())
}
