//! One round of scheduled backups.
//!
//! Each round starts from what the store has, so runners need not know of one another. Only while the store is
//! away does a runner go by its own note of the newest backup.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::Args;

use super::capture::{Capture, Captured};
use super::entry::now_ms;
use super::error::{Error, note};
use super::head::Head;
use super::spool::Spool;
use super::store::Store;
use super::{cluster, retention};
use crate::cli::duration;
use crate::failure::Failure;
use crate::session::Session;
use crate::target::Target;

/// How often in a row a full backup is taken again because it read back damaged.
const RETAKES_MAX: u32 = 3;

/// How often retention is tried while backups fail: an attempt may read a full backup.
const MAKE_ROOM_EVERY: Duration = Duration::from_secs(600);

/// What a runner takes and keeps.
#[derive(Args, Debug)]
pub struct Policy {
    /// Time between full backups
    #[arg(long, value_name = "duration", default_value = "24h", value_parser = duration)]
    pub full_every: Duration,
    /// Keep this many full backups with their incremental ones; 0 keeps all
    #[arg(long, value_name = "number", default_value_t = 7)]
    keep: usize,
    /// Where backups wait while the store is away; one for each runner
    #[arg(long, value_name = "path")]
    spool_dir: PathBuf,
    /// How much may wait there
    #[arg(long, value_name = "bytes", default_value_t = 4 << 30)]
    spool_max_bytes: u64,
    /// Take backups only while the one endpoint is the leader, so that a runner can be beside each member
    #[arg(long)]
    pub only_leader: bool,
}

/// What lasts from round to round.
pub struct Runner<'a> {
    store: Store,
    spool: Spool,
    policy: &'a Policy,
    has_increments: bool,
    is_idle: bool,
    /// Whether the store has failed in this round.
    is_store_away: bool,
    is_spool_full: bool,
    is_retention_due: bool,
    make_room_at: Instant,
    /// Full backups in a row that read back damaged.
    damaged_fulls: u32,
    /// When the store last had all that it should; Unix time.
    success_s: u64,
    /// What was last said about the store, while it is away.
    outage: Option<String>,
}

impl<'a> Runner<'a> {
    /// Takes the spool.
    pub fn new(store: Store, policy: &'a Policy, has_increments: bool) -> Result<Self, Error> {
        let spool = Spool::open(&policy.spool_dir, policy.spool_max_bytes, &store)?;
        store.create()?;
        Ok(Self {
            store,
            spool,
            policy,
            has_increments,
            is_idle: false,
            is_store_away: false,
            is_spool_full: false,
            is_retention_due: true,
            make_room_at: Instant::now(),
            damaged_fulls: 0,
            success_s: 0,
            outage: None,
        })
    }

    /// Stores what waits, then takes the backup that is due.
    pub async fn round(&mut self, target: &Target) -> Result<(), Failure> {
        self.is_store_away = false;
        // Before the cluster is asked: when that is lost, the spool matters most.
        match self.spool.drain(&self.store).await {
            Ok(has_moved) => self.is_retention_due |= has_moved,
            Err(error) => self.store_failed(&error),
        }
        // Anew each time: certificates are renewed, and authentication is turned on.
        let session = target.open().await?;
        let is_idle = self.policy.only_leader && !cluster::is_leader(&session).await?;
        if is_idle != std::mem::replace(&mut self.is_idle, is_idle) {
            note(if is_idle { "the member does not lead: idle" } else { "the member leads" });
        }
        if is_idle {
            return Ok(self.stand_by(&session).await?);
        }
        let outcome = self.back_up(&session).await;
        // A spool on the disk of the store fails before the store is tried.
        let may_be_full =
            self.is_store_away || matches!(outcome, Err(Error::Local(_) | Error::Other(_)));
        if may_be_full && self.make_room_at <= Instant::now() {
            self.make_room_at = Instant::now() + MAKE_ROOM_EVERY;
            if let Err(error) = self.make_room(&session).await {
                note(format!("warning: retention has to wait: {error}"));
            }
        }
        Ok(outcome?)
    }

    /// Names and values of its metrics.
    pub async fn gauges(&self) -> Result<[(&'static str, u64); 3], Error> {
        Ok([
            ("last_success_timestamp_seconds", self.success_s),
            ("store_up", u64::from(!self.is_store_away)),
            ("spool_bytes", self.spool.bytes().await?),
        ])
    }

    /// Keeps the line in mind, but not the chain: another runner may remove that.
    async fn stand_by(&mut self, session: &Session) -> Result<(), Error> {
        let head = match self.spool.head() {
            None => self.find_head(session).await?.0,
            known => known.filter(|head| head.full_time_ms.is_some()),
        };
        head.map_or(Ok(()), |head| self.spool.remember(&Head { full_time_ms: None, ..head }))
    }

    async fn back_up(&mut self, session: &Session) -> Result<(), Error> {
        let (mut head, next_line) = self.find_head(session).await?;
        self.is_spool_full &= self.is_store_away;
        let full_every = self.full_every();
        let is_recent = head.as_ref().is_some_and(|head| head.is_younger_than(full_every));
        if !self.is_spool_full && (self.has_increments || !is_recent) {
            let directory = &self.policy.spool_dir;
            let capture = Capture { session, directory, full_every, next_line };
            let mut captured = capture.next(head.as_ref()).await?;
            if !captured.is_unchanged {
                self.keep(&mut captured).await?;
                head = Some(captured.head);
            }
        }
        let Some(head) = head.filter(|_| !self.is_spool_full) else {
            let text = "the spool is full: none is taken until the store is back";
            return Err(Error::Other(format!("{text} (see --spool-max-bytes)")));
        };
        self.spool.remember(&head)?;
        if self.is_store_away { Ok(()) } else { self.finish(&head).await }
    }

    /// A store that is full still lists and deletes. Only what it holds counts for `--keep`.
    async fn make_room(&self, session: &Session) -> Result<(), Error> {
        let cluster = cluster::header(session).await?.cluster_id;
        let catalog = self.store.catalog().await?;
        let Some(newest) = catalog.newest_of(cluster) else { return Ok(()) };
        retention::apply(&self.store, newest.line, self.policy.keep).await
    }

    fn full_every(&self) -> Duration {
        match self.is_store_away {
            // The chain grows on: a full backup would use up the spool.
            true if self.has_increments => Duration::MAX,
            false if (1..=RETAKES_MAX).contains(&self.damaged_fulls) => Duration::ZERO,
            _ => self.policy.full_every,
        }
    }

    /// The backup to start from, and the number of a new line.
    async fn find_head(&mut self, session: &Session) -> Result<(Option<Head>, u64), Error> {
        let cluster = cluster::header(session).await?.cluster_id;
        if !self.is_store_away {
            let found = async {
                let catalog = self.store.catalog().await?;
                Ok((Head::find(&self.store, &catalog, cluster).await?, catalog.next_line()))
            };
            match found.await {
                Err(error @ Error::Store(_)) => self.store_failed(&error),
                found => return found,
            }
        }
        // The numbers in the store are unknown, but below the time.
        let head = self.spool.head();
        let next_line = head.as_ref().map_or(0, |head| head.entry.line.number + 1).max(now_s());
        Ok((head, next_line))
    }

    async fn keep(&mut self, captured: &mut Captured) -> Result<(), Error> {
        let entry = captured.head.entry;
        self.is_retention_due |= entry.is_full();
        if !self.is_store_away {
            match captured.put(&self.store).await {
                Ok(()) => note(format!("stored {entry}")),
                Err(error) => self.store_failed(&error),
            }
        }
        if self.is_store_away {
            self.is_spool_full = !self.spool.put(captured).await?;
            if !self.is_spool_full {
                self.spool.remember(&captured.head)?;
                note(format!("spooled {entry}"));
            }
        }
        Ok(())
    }

    /// The store has everything.
    async fn finish(&mut self, head: &Head) -> Result<(), Error> {
        if self.outage.take().is_some() {
            note("the store is back and has caught up");
        }
        // Once for each full backup, also when it fails: each attempt reads that backup.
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
        self.is_store_away = true;
        if self.outage.replace(error.to_string()) != self.outage {
            note(format!("warning: backups wait in the spool: {error}"));
        }
    }
}

fn now_s() -> u64 {
    now_ms().unsigned_abs() / 1000
}
