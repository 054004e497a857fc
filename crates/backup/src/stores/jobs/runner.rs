//! One round of scheduled backups.
//!
//! Each round starts from the store's contents, so runners need no coordination. A runner relies on its local record of
//! the newest backup only while the store is unavailable.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use super::capture::{Capture, Captured};
use super::schedule::Schedule;
use super::session::Session;
use super::space_guard::SpaceGuard;
use super::spool::Spool;
use super::{cluster, races, retention};
use crate::format::v2::V2Gap;
use crate::stores::catalog::encoding::Encoding;
use crate::stores::catalog::entry::now_ms;
use crate::stores::catalog::head::Head;
use crate::stores::error::{Error, note};
use crate::stores::repository::codec::EncodingChoice;
use crate::stores::repository::store::Store;

/// How many times in a row a full backup is retaken after failing verification.
const RETAKES_MAX: u32 = 3;

/// How often retention is tried while backups fail: an attempt may read a full backup.
const ENFORCE_RETENTION_EVERY: Duration = Duration::from_secs(600);

/// After a backup that did not fit, the next waits this many times as long as that one took, up to the maximum: each
/// attempt may download a snapshot.
const STOPPED_PAUSE_FACTOR: u32 = 10;
const STOPPED_PAUSE_MAX: Duration = Duration::from_secs(600);

/// The schedule and retention settings of `backup run`.
pub struct Policy {
    /// When full backups are due.
    pub full: Schedule,
    /// When incremental backups are due; `None` takes only full ones.
    pub incremental: Option<Schedule>,
    /// Number of chains to keep; 0 keeps all.
    pub keep: usize,
    /// Directory that holds backups while the store is unavailable.
    pub spool_dir: PathBuf,
    /// Limit for the total size of the spooled backups.
    pub spool_max_bytes: u64,
    /// Leave the backups to the leader's runner, as long as they arrive in this runner's store.
    pub only_leader: bool,
    /// How backups are compressed and encrypted, in the spool as in the store.
    pub encoding: EncodingChoice,
}

impl Policy {
    /// Time between backups of any kind.
    fn interval(&self) -> Duration {
        self.incremental.as_ref().unwrap_or(&self.full).period()
    }
}

/// The state of `backup run` that persists between rounds.
pub struct Runner<'a> {
    store: Store,
    spool: Spool,
    space: SpaceGuard,
    /// The time of the next attempt, while backups are stopped for lack of disk space.
    stopped_until: Option<Instant>,
    /// At the last listing, the newest chain had outgrown its share of the disk.
    needs_new_chain: bool,
    policy: &'a Policy,
    has_increments: bool,
    /// The encoding of the newest backup when the store was last listed.
    store_encoding: Option<Encoding>,
    is_idle: bool,
    /// Whether the store has failed in this round.
    is_store_unavailable: bool,
    is_spool_full: bool,
    is_retention_due: bool,
    enforce_retention_at: Instant,
    /// The number of consecutive full backups that failed verification.
    damaged_fulls: u32,
    /// When the store was last fully up to date, in seconds since the Unix epoch.
    success_s: u64,
    /// The last reported store error, while the store is unavailable.
    outage: Option<String>,
    /// The last reported reason why backups lack the v2 data.
    v2_gap: Option<V2Gap>,
}

/// The outcome of one attempt at the backup that is due.
enum Attempt {
    Done,
    /// Another process has begun a chain meanwhile, so the backup must be taken again.
    Overtaken,
}

impl<'a> Runner<'a> {
    /// Creates a runner and locks its spool directory.
    pub fn new(store: Store, policy: &'a Policy) -> Result<Self, Error> {
        let spool = Spool::open(&policy.spool_dir, policy.spool_max_bytes, &store)?;
        store.create()?;
        let space = SpaceGuard::new(&store, policy.keep, spool.head().map(|head| head.entry.line));
        Ok(Self {
            store,
            spool,
            space,
            stopped_until: None,
            needs_new_chain: false,
            policy,
            has_increments: policy.incremental.is_some(),
            store_encoding: None,
            is_idle: false,
            is_store_unavailable: false,
            is_spool_full: false,
            is_retention_due: true,
            enforce_retention_at: Instant::now(),
            damaged_fulls: 0,
            success_s: 0,
            outage: None,
            v2_gap: None,
        })
    }

    /// Uploads spooled backups, then awaits `connect` and takes the backup that is due.
    pub async fn round<E: From<Error>>(
        &mut self,
        connect: impl Future<Output = Result<Session, E>>,
    ) -> Result<(), E> {
        self.is_store_unavailable = false;
        self.free_disk_space().await;
        // Drain before contacting the cluster: the spooled backups matter most when the cluster is lost.
        match self.spool.drain(&self.store, &self.policy.encoding).await {
            Ok(has_moved) => self.is_retention_due |= has_moved,
            Err(error) => self.store_failed(&error),
        }
        // Reconnect every round: certificates may have been renewed or authentication enabled.
        let session = connect.await?;
        self.space.observe(&session).await;
        let is_idle = self.policy.only_leader && self.may_idle(&session).await?;
        if is_idle != std::mem::replace(&mut self.is_idle, is_idle) {
            note(if is_idle {
                "the member is not the leader: idle"
            } else {
                "the member is the leader, or the leader's backups are not in this store: taking backups"
            });
        }
        let outcome = if is_idle {
            self.stand_by(&session).await
        } else {
            self.back_up_if_it_fits(&session).await
        };
        self.space
            .report(&session, self.stopped_until.is_some(), Some(self.policy.interval()))
            .await;
        Ok(outcome?)
    }

    /// Whether another runner serves this store. A directory may exist on each host without being shared: it would
    /// then lack all that is written while other members lead, and a restore from it would silently be too old.
    async fn may_idle(&self, session: &Session) -> Result<bool, Error> {
        if cluster::is_leader(session).await? {
            return Ok(false);
        } else if self.store.directory().is_none() {
            return Ok(true);
        }
        // Read before the listing: a backup is reported only once it is stored.
        let Some(reported) = cluster::last_backup(session).await? else { return Ok(true) };
        let Ok(catalog) = self.store.catalog().await else { return Ok(true) };
        Ok(catalog.newest_of(reported.cluster).is_some_and(|own| own.revision >= reported.revision))
    }

    /// Deletes old chains if the disk is about to fill. Cheap otherwise, and needs no cluster: call it between rounds.
    pub async fn free_disk_space(&mut self) {
        if self.space.is_urgent(&self.store) {
            self.restore_reserve().await;
        }
    }

    async fn restore_reserve(&mut self) {
        if let Err(error) = self.space.restore_reserve(&self.store).await {
            self.deletion_failed(&error);
        }
    }

    fn deletion_failed(&mut self, error: &Error) {
        note(format!("warning: cannot delete old backups to free disk space: {error}"));
        if matches!(error, Error::Damaged { .. }) {
            self.damaged_fulls = self.damaged_fulls.max(1);
        }
    }

    async fn back_up_if_it_fits(&mut self, session: &Session) -> Result<(), Error> {
        let started = Instant::now();
        if self.stopped_until.is_some_and(|until| started < until) {
            return Err(stopped());
        }
        let outcome = self.back_up_with_retries(session).await;
        // If the spool shares a full disk with the store, the spool fails before the store is tried.
        let may_be_full = self.is_store_unavailable
            || matches!(outcome, Err(Error::Local(_) | Error::DiskSpace(_) | Error::Other(_)));
        if may_be_full && self.enforce_retention_at <= Instant::now() {
            self.enforce_retention_at = Instant::now() + ENFORCE_RETENTION_EVERY;
            if let Err(error) = self.enforce_retention(session).await {
                note(format!("warning: removal of old backups is postponed: {error}"));
            }
        }
        self.restore_reserve().await;

        let Err(error) = outcome else {
            self.stopped_until = None;
            return Ok(());
        };
        if !error.is_lack_of_space() {
            return Err(error);
        }
        if self.stopped_until.is_none() {
            note(format!("warning: {error}"));
        }
        let pause = STOPPED_PAUSE_MAX.min(started.elapsed() * STOPPED_PAUSE_FACTOR);
        self.stopped_until = Some(Instant::now() + pause);
        Err(stopped())
    }

    async fn back_up_with_retries(&mut self, session: &Session) -> Result<(), Error> {
        for _ in 0..races::RELISTS_MAX {
            let error = match self.back_up(session).await {
                Ok(Attempt::Done) => return Ok(()),
                Ok(Attempt::Overtaken) => continue,
                Err(error) => error,
            };
            let freed = self.space.make_space_after(&self.store, &error).await;
            let has_freed_space = freed.unwrap_or_else(|error| {
                self.deletion_failed(&error);
                false
            });
            if !has_freed_space {
                return Err(error);
            }
        }
        self.back_up(session).await.map(drop)
    }

    /// Names and values of its metrics.
    pub async fn gauges(&self) -> Result<[(&'static str, u64); 4], Error> {
        Ok([
            ("last_success_timestamp_seconds", self.success_s),
            ("store_up", u64::from(!self.is_store_unavailable)),
            ("spool_bytes", self.spool.bytes().await?),
            ("v2_data_withheld", u64::from(self.v2_gap == Some(V2Gap::Withheld))),
        ])
    }

    /// While idle, remembers the timeline but marks the chain as not continuable: another runner may delete it.
    async fn stand_by(&mut self, session: &Session) -> Result<(), Error> {
        self.stopped_until = None;
        self.restore_reserve().await;
        self.space.forget_listing();
        let head = match self.spool.head() {
            None => self.find_head(session).await?.0,
            known => known.filter(|head| head.full_time_ms.is_some()),
        };
        head.map_or(Ok(()), |head| self.spool.remember(&Head { full_time_ms: None, ..head }))
    }

    async fn back_up(&mut self, session: &Session) -> Result<Attempt, Error> {
        let started = Instant::now();
        let (mut head, next_timeline) = self.find_head(session).await?;
        self.is_spool_full &= self.is_store_unavailable;
        let full_every = self.full_every();
        let is_recent = head.as_ref().is_some_and(|head| head.is_younger_than(full_every));
        if !self.is_spool_full && (self.has_increments || !is_recent) {
            let directory = &self.policy.spool_dir;
            let encoder = self.policy.encoding.encoder(self.store_encoding, head.as_ref())?;
            let capture = Capture {
                session,
                directory,
                headroom: self.store.headroom(),
                full_every,
                next_timeline,
                encoder,
            };
            let mut captured = capture.next(head.as_ref()).await?;
            if std::mem::replace(&mut self.v2_gap, captured.v2_gap) != self.v2_gap {
                note(self.v2_gap.map_or("backups include the v2 data again", |gap| gap.warning()));
            }
            if !captured.is_unchanged {
                self.keep(&mut captured).await?;
                if self.is_overtaken(&captured.head).await {
                    return Ok(Attempt::Overtaken);
                }
                head = Some(captured.head);
            }
        }
        if self.is_spool_full {
            return Err(spool_full());
        }
        let head = head.expect("without a recent backup, one has just been taken");
        self.spool.remember(&head)?;
        if !self.is_store_unavailable {
            self.finish(&head).await?;
            // Without incremental backups, most rounds do not bring the store up to date.
            let age = if self.has_increments {
                started.elapsed()
            } else {
                Duration::from_millis(now_ms().abs_diff(head.entry.time_ms))
            };
            // The next round reports again.
            let _ = cluster::report(session, &head.entry, age, Some(self.policy.interval())).await;
        }
        Ok(Attempt::Done)
    }

    async fn is_overtaken(&mut self, stored: &Head) -> bool {
        if self.is_store_unavailable {
            return false;
        }
        match races::is_safe(&self.store, &stored.entry).await {
            Ok(is_safe) => !is_safe,
            Err(error) => {
                // The backup is stored, so the spool must continue from it.
                self.store_failed(&error);
                false
            }
        }
    }

    /// Applies retention to free space: a full store can still list and delete. Spooled backups do not count for
    /// `--keep`.
    async fn enforce_retention(&self, session: &Session) -> Result<(), Error> {
        let cluster = cluster::header(session).await?.cluster_id;
        let catalog = self.store.catalog().await?;
        let Some(newest) = catalog.newest_of(cluster) else { return Ok(()) };
        retention::apply(&self.store, newest.line, self.policy.keep).await
    }

    fn full_every(&self) -> Duration {
        if self.is_store_unavailable && self.has_increments {
            // Keep extending the chain: a full backup would fill the spool.
            return Duration::MAX;
        }
        let must_retake = (1..=RETAKES_MAX).contains(&self.damaged_fulls);
        if !self.is_store_unavailable && (must_retake || self.needs_new_chain) {
            return Duration::ZERO;
        }
        self.policy.full.due_age()
    }

    /// Returns the backup to continue from, and the number for a new timeline.
    async fn find_head(&mut self, session: &Session) -> Result<(Option<Head>, u64), Error> {
        let cluster = cluster::header(session).await?.cluster_id;
        if !self.is_store_unavailable {
            match Head::find(&self.store, cluster).await {
                Err(error @ Error::Store(_)) => self.store_failed(&error),
                Err(error) => return Err(error),
                Ok((head, catalog)) => {
                    self.store_encoding = catalog.encoding();
                    self.needs_new_chain = self.space.needs_new_chain(&self.store, &catalog);
                    return Ok((head, catalog.next_timeline()));
                }
            }
        }
        // The store's timeline numbers are unknown, but all are below the current Unix time.
        let head = self.spool.head();
        let next_timeline = head.as_ref().map_or(0, |head| head.entry.line.number + 1).max(now_s());
        Ok((head, next_timeline))
    }

    async fn keep(&mut self, captured: &mut Captured) -> Result<(), Error> {
        let entry = captured.head.entry;
        self.is_retention_due |= entry.is_full();
        if !self.is_store_unavailable {
            match self.space.put(&self.store, captured).await {
                Ok(()) => note(format!("stored {entry}")),
                // Spooled incremental backups would hold up the full backup that frees the space.
                Err(error @ Error::DiskSpace(_)) => return Err(error),
                Err(error) => self.store_failed(&error),
            }
        }
        if self.is_store_unavailable {
            self.space.admit_to_spool(captured, self.spool.bytes().await?)?;
            self.is_spool_full = !self.spool.put(captured).await?;
            if !self.is_spool_full {
                self.spool.remember(&captured.head)?;
                note(format!("spooled {entry}"));
            }
        }
        Ok(())
    }

    /// Completes a round in which the store is up to date: applies retention and records the success.
    async fn finish(&mut self, head: &Head) -> Result<(), Error> {
        if self.outage.take().is_some() {
            note("the backup store is available again and has all spooled backups");
        }
        // Apply retention once per full backup, even if it fails, because each attempt reads that backup.
        if std::mem::take(&mut self.is_retention_due) {
            let applied = retention::apply(&self.store, head.entry.line, self.policy.keep).await;
            let is_damaged = matches!(applied, Err(Error::Damaged { .. }));
            self.damaged_fulls = if is_damaged { self.damaged_fulls + 1 } else { 0 };
            applied?;
        }
        if self.damaged_fulls > 0 {
            return Err(Error::Other(
                "the newest full backup is damaged (see backup verify)".into(),
            ));
        }
        self.success_s = now_s();
        Ok(())
    }

    fn store_failed(&mut self, error: &Error) {
        self.is_store_unavailable = true;
        if self.outage.replace(error.to_string()) != self.outage {
            note(format!("warning: backups wait in the spool: {error}"));
        }
    }
}

fn now_s() -> u64 {
    now_ms().unsigned_abs() / 1000
}

fn spool_full() -> Error {
    let text = "the spool is full: backups are paused until the backup store is available";
    Error::Other(format!("{text} (see --spool-max-bytes)"))
}

/// Has no sizes, so that the log does not repeat it in every round.
fn stopped() -> Error {
    Error::Other("backups have stopped for lack of disk space".to_owned())
}
