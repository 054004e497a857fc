//! Mirrors keys to another cluster: first the existing keys, then the changes.

use std::cell::Cell;
use std::time::Duration;

use api::etcdserverpb::{RangeRequest, WatchCreateRequest};
use api::mvccpb::event::EventType;
use backup::progress;
use bytes::Bytes;
use indicatif::ProgressBar;
use tokio::time::{Instant, interval_at};

use super::batch::Batch;
use crate::model::failure::Failure;
use crate::model::ranges;
use crate::output::Printer;
use crate::session::Session;
use crate::session::watcher::{Watcher, reason};

/// Keys that are read at once.
const PAGE: i64 = 1000;

/// How often the count is printed.
const REPORT_EVERY: Duration = Duration::from_secs(30);

/// The source, destination and settings of a mirror.
pub struct Mirror {
    /// The source cluster.
    pub from: Session,
    /// The destination cluster.
    pub to: Session,
    /// The prefix of the keys to mirror.
    pub prefix: Bytes,
    /// The prefix that replaces `prefix` on the destination.
    pub new_prefix: Bytes,
    /// The maximum number of changes per transaction.
    pub changes_max: usize,
}

/// The number of mirrored changes, and its progress display.
struct Count {
    total: Cell<u64>,
    bar: ProgressBar,
}

impl Mirror {
    /// Mirrors until an error occurs. If `revision` is 0, copies the existing keys first; otherwise mirrors only the
    /// changes from that revision on.
    pub async fn run(&self, revision: i64, printer: &mut Printer) -> Result<(), Failure> {
        let count = Count { total: Cell::new(0), bar: progress::endless("keys copied") };
        let copying = async {
            let revision = match revision {
                0 => self.present(&count).await? + 1,
                later => later,
            };
            self.changes(revision, &count).await
        };
        tokio::pin!(copying);
        let mut reports = interval_at(Instant::now() + REPORT_EVERY, REPORT_EVERY);
        loop {
            tokio::select! {
                outcome = &mut copying => return outcome,
                _ = reports.tick() => {
                    printer.line(&count.total.get().to_string())?;
                    printer.flush()?;
                }
            }
        }
    }

    /// Copies the existing keys, and returns the revision at which they were read.
    async fn present(&self, count: &Count) -> Result<i64, Failure> {
        let (key, range_end) = ranges::prefixed(self.prefix.clone());
        let mut request = RangeRequest { key, range_end, limit: PAGE, ..RangeRequest::default() };
        let mut batch = Batch::new(&self.to, self.changes_max);
        loop {
            let page = self.from.ask(&request).await?.message;
            if request.revision == 0 {
                // Read all pages at the revision of the first.
                request.revision = page.header.as_ref().map_or(0, |header| header.revision);
            }
            if let Some(last) = page.kvs.last() {
                request.key = [&last.key[..], b"\0"].concat().into();
            }
            for pair in page.kvs {
                batch.put(self.renamed(&pair.key), pair.value).await?;
                count.add();
            }
            if !page.more {
                batch.write().await?;
                return Ok(request.revision);
            }
        }
    }

    /// Copies changes from a revision on, each revision by itself.
    async fn changes(&self, start_revision: i64, count: &Count) -> Result<(), Failure> {
        let (key, range_end) = ranges::prefixed(self.prefix.clone());
        let request =
            WatchCreateRequest { key, range_end, start_revision, ..WatchCreateRequest::default() };
        let mut watcher = Watcher::new(&self.from, request);
        let mut batch = Batch::new(&self.to, self.changes_max);
        loop {
            let response = watcher.next().await?;
            if response.canceled {
                return Err(Failure::Other(reason(&response)));
            }
            let mut revision = 0;
            for event in response.events {
                let kind = event.r#type();
                let pair = event.kv.unwrap_or_default();
                if pair.mod_revision != revision {
                    batch.write().await?;
                    revision = pair.mod_revision;
                }
                let key = self.renamed(&pair.key);
                match kind {
                    EventType::Put => batch.put(key, pair.value).await?,
                    EventType::Delete => batch.delete(key).await?,
                }
                count.add();
            }
            batch.write().await?;
        }
    }

    fn renamed(&self, key: &Bytes) -> Bytes {
        if self.prefix == self.new_prefix {
            return key.clone();
        }
        [&self.new_prefix, &key[self.prefix.len()..]].concat().into()
    }
}

impl Count {
    fn add(&self) {
        self.total.set(self.total.get() + 1);
        self.bar.inc(1);
    }
}
