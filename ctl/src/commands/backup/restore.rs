//! `backup restore`

use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};

use backup::command::MemberFlags;
use backup::{BackupFile, PointInTime, Trailer, UNKNOWN_LEASE_TTL_S};
use clap::Args;
use serde_json::{Value, json};

use super::catalog::Catalog;
use super::entry::Entry;
use super::error::{Error, note};
use super::flags::Origin;
use super::scratch::TempBackupFile;
use super::selection::Selection;
use super::store::Store;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::Format;
use crate::progress;

/// The flags of `backup restore`.
#[derive(Args, Debug)]
pub struct Restore {
    #[command(flatten)]
    store: Origin,
    #[command(flatten)]
    selection: Selection,
    /// Directory for downloaded backups; by default on the disk of the data directory
    #[arg(long, value_name = "path")]
    spool_dir: Option<PathBuf>,
    #[command(flatten)]
    member: MemberFlags,
}

/// A chain on the local disk, verified.
struct Downloaded {
    last: Entry,
    full: TempBackupFile,
    increments: TempBackupFile,
}

/// How chains are fetched.
struct Download<'a> {
    store: Store,
    directory: &'a Path,
    selection: &'a Selection,
    skip_hash_check: bool,
}

impl Restore {
    /// Restores a backup. Writes nothing to the data directory until every checksum has been verified.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        context.printer.takes(&[Format::Simple, Format::Json])?;
        let failed = |error: backup::RestoreError| Failure::Other(error.to_string());
        let mut restore = self.member.restore(PathBuf::new()).map_err(failed)?;
        restore.check_directories().map_err(failed)?;
        let place = self.spool_dir.as_ref().unwrap_or(&restore.data_dir);
        let download = Download {
            store: self.store.open()?,
            directory: place.ancestors().find(|it| it.is_dir()).unwrap_or(Path::new(".")),
            selection: &self.selection,
            skip_hash_check: restore.skip_hash_check,
        };
        let catalog = download.store.catalog().await?;
        let (wanted, Downloaded { last, mut full, mut increments }) =
            download.best(&catalog).await?;
        let revision = self.selection.revision.unwrap_or(last.revision);
        restore.file = full.path().map_err(Error::from)?;
        let increments = increments.path().map_err(Error::from)?;
        let (earlier_id, earlier_leases) =
            download.earlier_leases(&catalog, &last).await.unwrap_or_default();
        let point = PointInTime { increments, revision, earlier_leases, id: last.id ^ earlier_id };
        let restored = progress::during("restoring", || restore.run_to(Some(&point)));
        let restored = restored.map_err(failed)?;

        let mut object = Entry { revision, ..last }.json();
        object["restored_revision"] = restored.revision.into();
        object["restored_cluster_id"] = format!("{:x}", restored.cluster).into();
        if !restored.unknown_leases.is_empty() {
            object["unknown_leases"] =
                restored.unknown_leases.iter().copied().map(report_lease).collect();
        }
        if last < wanted {
            object["lost"] = report_loss(&last, &wanted);
        }
        Ok(context.printer.line(&match context.printer.format {
            Format::Json => object.to_string(),
            _ => format!(
                "{}from {last} of timeline {}",
                self.member.summary(&restored),
                last.line.number
            ),
        })?)
    }
}

impl Download<'_> {
    /// Returns the requested backup, and the downloaded chain of the nearest undamaged one.
    async fn best(&self, catalog: &Catalog) -> Result<(Entry, Downloaded), Error> {
        let candidates = self.selection.candidates(catalog)?;
        let (mut damaged, mut reasons) = (HashSet::new(), Vec::new());
        for candidate in &candidates {
            let outcome = match catalog.chain(candidate) {
                Ok(chain) if chain.iter().any(|entry| damaged.contains(&entry.id)) => continue,
                Ok(chain) => self.chain(&chain).await,
                Err(error) => Err(error),
            };
            match outcome {
                Err(error @ Error::Damaged { id, .. }) => {
                    reasons.extend(damaged.insert(id).then(|| error.to_string()));
                }
                outcome => {
                    reasons.iter().for_each(|reason| note(format!("warning: {reason}")));
                    return Ok((candidates[0], outcome?));
                }
            }
        }
        Err(Error::Other(format!(
            "{}; run backup verify to list the usable backups",
            reasons.join("; ")
        )))
    }

    /// When a full backup is restored to an earlier revision: the ID and leases of the last backup at or before that
    /// revision.
    async fn earlier_leases(
        &self,
        catalog: &Catalog,
        last: &Entry,
    ) -> Option<(u64, BTreeMap<i64, i64>)> {
        let revision =
            self.selection.revision.filter(|it| last.is_full() && *it < last.revision)?;
        let earlier = catalog.of(last.line).rfind(|entry| entry.revision <= revision)?;
        let warn = |error: &Error| note(format!("warning: cannot read earlier leases: {error}"));
        Some((earlier.id, self.leases(earlier).await.inspect_err(warn).ok()?))
    }

    async fn leases(&self, entry: &Entry) -> Result<BTreeMap<i64, i64>, Error> {
        let mut data = TempBackupFile::new(self.directory, entry.bytes)?;
        self.store.read(entry, &mut data, &progress::bytes(entry.bytes)).await?;
        if !entry.is_full() {
            return Ok(Trailer::read(&data.path()?)?.leases);
        }
        let leases = BackupFile::open(&data.path()?)?.leases()?;
        Ok(leases.into_iter().map(|(id, ttl_s)| (id.0, ttl_s)).collect())
    }

    async fn chain(&self, chain: &[Entry]) -> Result<Downloaded, Error> {
        let (first, rest) = chain.split_first().expect("a chain starts with a full backup");
        let bytes = chain.iter().map(|entry| entry.bytes).sum();
        let (mut full, bar) = (TempBackupFile::new(self.directory, bytes)?, progress::bytes(bytes));
        let mut increments = TempBackupFile::new(self.directory, 0)?;
        // Fetch the small incremental backups first: if one is damaged, the large full backup need not be downloaded.
        for entry in rest {
            self.store.read(entry, &mut increments, &bar).await?;
        }
        match self.store.read(first, &mut full, &bar).await {
            Err(error @ Error::Damaged { .. }) if self.skip_hash_check && full.bytes > 0 => {
                note(format!("warning: {error}; using it anyway because of --skip-hash-check"));
            }
            outcome => drop(outcome?),
        }
        let compacted = BackupFile::open(&full.path()?)?.compacted_revision()?.unwrap_or(0);
        if let Some(revision) = self.selection.revision.filter(|revision| *revision < compacted) {
            return Err(Error::Other(format!(
                "revision {revision} is compacted in timeline {}; the next restorable revision is {compacted}",
                first.line.number
            )));
        }
        Ok(Downloaded { last: *rest.last().unwrap_or(first), full, increments })
    }
}

/// Reports the revisions lost by restoring `used` instead of `wanted`.
fn report_loss(used: &Entry, wanted: &Entry) -> Value {
    let (after, until, since, till) = (used.revision, wanted.revision, used.time(), wanted.time());
    note(format!(
        "warning: lost all changes after revision {after} ({since}) up to revision {until} ({till})"
    ));
    json!({ "after_revision": after, "to_revision": until, "after_time": since, "to_time": till })
}

/// Warns that a lease's TTL is unknown and a default is used.
fn report_lease(id: i64) -> String {
    note(format!("warning: the TTL of lease {id:016x} is unknown; using {UNKNOWN_LEASE_TTL_S} s"));
    format!("{id:016x}")
}
