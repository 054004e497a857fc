//! How a member comes to its membership: from what is in its directory and what others say, to a
//! directory that a node can start from. One that operates itself asks the seeds; any other one only
//! makes sure that there is no cluster yet before it founds one ([`crate::founding`]).
//!
//! - [`mod@comeback`]: the way back into a cluster that was recovered.
//! - [`directory`]: what state the directory is in, a pure function of what was found there.
//! - [`mod@decide`]: what to do, a pure function of that state and of the answers.
//! - [`mod@probe`]: asking the seeds, and making the claim.
//! - [`mod@facts`]: gathering what is decided on.
//! - [`mod@claiming`], [`mod@witnessed`], [`mod@recovering`], [`mod@superseded`]: carrying decisions out.
//! - [`mod@space`]: whether the data fit on the disk; [`mod@long_wait`]: reporting a join that is stuck.
//! - [`mod@monitor`], [`mod@loss`]: what makes a running member come here again.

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

/// The longest pause under `boot`, unscaled: the others may be waiting for this one.
const BOOT_PAUSE_MAX: Duration = Duration::from_secs(2);

/// The shortest pause a leader may ask for.
const PAUSE_MIN: Duration = Duration::from_millis(100);

/// How long another process may keep the directory: the one before this may be ending.
const LOCK_TIMEOUT: Duration = Duration::from_secs(10);
const BOOT_LOCK_TIMEOUT: Duration = Duration::from_secs(60);
const LOCK_PAUSE: Duration = Duration::from_millis(100);

/// How long founders are asked before the seeds are looked at again.
const FOUNDING_ROUND: Duration = Duration::from_secs(5);

/// Where to look for members: called before every round, on a thread that may wait for a file.
pub type SeedSource = Arc<dyn Fn() -> Vec<String> + Send + Sync>;

/// What a member needs to come to its membership by itself.
#[derive(Clone)]
pub struct JoinSettings {
    /// Its name, by which a member whose disk is gone is known again.
    pub name: String,
    /// Where clients will reach it.
    pub client_urls: Vec<String>,
    /// Peer URLs of members, as far as known.
    pub seeds: SeedSource,
    /// What ended its last attempt to run.
    pub finding: Option<Finding>,
    /// What it has under `quorate boot`.
    pub boot: Option<BootSettings>,
}

impl fmt::Debug for JoinSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("JoinSettings").field("name", &self.name).finish_non_exhaustive()
    }
}

/// How far joining has come.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JoinProgress {
    /// The directory is being looked at.
    Inspecting,
    /// Nothing can be done now; it is tried again.
    Waiting {
        /// Why, in one line.
        reason: String,
    },
    /// A claim is being made.
    Claiming {
        /// To whom, in one line.
        reason: String,
    },
    /// It is a member; the node can start.
    Granted {
        /// The cluster.
        cluster: u64,
        /// The member it is there.
        member: MemberId,
    },
    /// The member of this directory has left, and there are no seeds to join again.
    Left,
}

/// Brings an empty directory, or that of a member that was removed or has left, to where
/// [`crate::Node::start`] can go on; without it an empty directory would found a cluster beside one that
/// exists. Returns at once for a valid one. Otherwise it takes as long as it takes; dropped, it goes on
/// from there the next time.
///
/// After [`JoinProgress::Left`] it returns as well, and the node must not be started; under `boot` it
/// waits until the member is wanted again.
///
/// # Errors
/// When the directory cannot be used, this member has lost the data it had, or the seeds belong to
/// another cluster: things that only a person can change.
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

/// Founds a cluster with all the others, if the directory is empty and is to do so. True when there is
/// nothing to found, because another cluster goes on for this member's and has a place for it.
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

/// A fifth more or less, so that joiners started together do not ask together for ever.
fn about(pause: Duration) -> Duration {
    pause.mul_f64(rand::rng().random_range(0.8..1.2))
}

/// What came of one round.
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
    /// Where the other founders are answered meanwhile.
    reception: &'a Reception,
    debounce: Debounce,
    /// The incarnation that takes the place of corrupt data.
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
            tracing::warn!(archive = %archive.display(), "restoring an archive that nothing has replaced");
            blocking(|| directory.restore_archive(&archive))?;
            return Ok(Round::AtOnce);
        }
        let facts = self.gather(&directory).await?;
        // A cluster that no seed leads to shows only by its calls.
        let listens = facts.boot.is_some() && self.started.elapsed() < self.config.election_timeout;
        let action = decide(&facts.situation(self.config));
        if !matches!(action, Action::OutliveHeir { .. } | Action::Foreign(_)) {
            superseded::note_heir(&directory, false)?;
        }
        match action {
            Action::Resume => Ok(Round::Done),
            Action::Found | Action::Reseed if listens => {
                let reason = "listens for a cluster that has a member at this address".to_owned();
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
            _ => "the data are corrupt",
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
                        "founds a new, empty cluster; without --witness the loss of all disks looks the same"
                    );
                }
                return Ok(Round::Done);
            }
            Agreement::Missing(reason) => reason,
            // The next round claims its place there.
            Agreement::Recovered { at, .. } => format!("{at} has recovered the cluster"),
            Agreement::Bootstrapped(at) => format!("{at} knows the data that this member had"),
        };
        Ok(Round::After { reason, hint: Some(PAUSE_MIN) })
    }

    /// Opens the directory, waiting a little for a process that is ending.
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

    /// Archives the member of this directory.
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
