//! Downloads the chain that a restore needs, and falls back to an earlier backup if the chain is damaged.

use std::collections::{BTreeMap, HashSet};
use std::ops::ControlFlow;
use std::path::Path;

use super::history;
use super::races::{RELISTS_MAX, confirm_damage};
use super::session::Session;
use crate::format::increment::Trailer;
use crate::format::read::BackupFile;
use crate::stores::catalog::Catalog;
use crate::stores::catalog::entry::Entry;
use crate::stores::catalog::selection::Selection;
use crate::stores::catalog::timelines::Summary;
use crate::stores::error::{Error, note};
use crate::stores::location::scratch::TempBackupFile;
use crate::stores::repository::store::Store;
use crate::support::progress;

/// A chain on the local disk, verified.
pub struct Downloaded {
    /// The last backup of the chain.
    pub last: Entry,
    /// The chain's full backup, as a snapshot file.
    pub full: TempBackupFile,
    /// The chain's incremental backups, concatenated.
    pub increments: TempBackupFile,
}

/// How chains are fetched.
pub struct Download<'a> {
    /// The store to read.
    pub store: Store,
    /// The directory for temporary files.
    pub directory: &'a Path,
    /// The backup to restore.
    pub selection: &'a Selection,
    /// Use a full backup even if its checksum is wrong.
    pub skip_hash_check: bool,
}

impl Downloaded {
    /// Appends the cluster's history from the end of the chain up to `revision`. Returns false, and leaves the chain
    /// unusable, if the cluster has compacted some of it.
    pub async fn continue_to(&mut self, session: &Session, revision: i64) -> Result<bool, Error> {
        let increments = &mut self.increments;
        history::read(session, self.last.revision, revision, |change| change.write(increments))
            .await
    }
}

impl Download<'_> {
    /// Returns the requested backup, and the downloaded chain of the nearest undamaged one.
    pub async fn best(&self, catalog: &Catalog) -> Result<(Entry, Downloaded), Error> {
        let mut fresh = None;
        for _ in 0..RELISTS_MAX {
            match self.best_of(fresh.as_ref().unwrap_or(catalog)).await? {
                ControlFlow::Break(found) => return Ok(found),
                ControlFlow::Continue(changed) => fresh = Some(changed),
            }
        }
        let text = "retention keeps deleting the backups that are being restored; stop the backups, or raise --keep";
        Err(Error::Other(text.to_owned()))
    }

    /// Continues with a new listing if a chain seems damaged only because another process is changing it.
    async fn best_of(
        &self,
        catalog: &Catalog,
    ) -> Result<ControlFlow<(Entry, Downloaded), Catalog>, Error> {
        self.selection.check_timeline(&self.store, catalog).await?;
        let candidates = self.selection.candidates(catalog)?;
        let first = candidates.iter().position(|entry| !catalog.is_leftover(entry));
        let mut candidates = &candidates[first.unwrap_or(0)..];
        if self.selection.revision.is_none() {
            candidates = &candidates[super::v2::newest(&self.store, catalog, candidates).await?..];
        }
        let (mut damaged, mut reasons) = (HashSet::new(), Vec::new());
        for candidate in candidates {
            let outcome = match catalog.chain(candidate) {
                Ok(chain) if chain.iter().any(|entry| damaged.contains(&entry.id)) => continue,
                Ok(chain) => self.chain(catalog, &chain).await,
                Err(error) => Err(error),
            };
            match outcome {
                Err(Error::Damaged { id, .. }) if damaged.contains(&id) => {}
                Err(error @ Error::Damaged { id, .. }) => {
                    if !catalog.is_leftover(candidate)
                        && confirm_damage(&self.store, catalog, vec![*candidate]).await?.is_empty()
                    {
                        return Ok(ControlFlow::Continue(self.store.catalog().await?));
                    }
                    damaged.insert(id);
                    reasons.push(error.to_string());
                }
                outcome => {
                    reasons.iter().for_each(|reason| note(format!("warning: {reason}")));
                    return Ok(ControlFlow::Break((candidates[0], outcome?)));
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
    pub async fn earlier_leases(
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

    /// Downloads and verifies `chain`, which begins with its full backup.
    pub async fn chain(&self, catalog: &Catalog, chain: &[Entry]) -> Result<Downloaded, Error> {
        let (first, rest) = chain.split_first().expect("a chain starts with a full backup");
        if first.encoding.is_encrypted() {
            self.store.manifest_to_decode(first).await?;
        }
        let bytes = chain.iter().map(|entry| entry.bytes).sum();
        let scratch = |bytes| TempBackupFile::leaving(self.store.headroom(), self.directory, bytes);
        let (mut full, mut increments, bar) =
            (scratch(bytes)?, scratch(0)?, progress::bytes(bytes));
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
            return Err(too_early(catalog, first.line.number, revision, compacted));
        }
        // Unlike the full backup, these have no checksum that the restore verifies.
        increments.sync()?;
        Ok(Downloaded { last: *rest.last().unwrap_or(first), full, increments })
    }
}

/// The error for a `revision` before `earliest`, where the history of timeline `line` begins. A restore marks all earlier
/// revisions as compacted, but their backups are still in an earlier timeline.
fn too_early(catalog: &Catalog, line: u64, revision: i64, earliest: i64) -> Error {
    let earlier = Summary::all(catalog, |entry| entry.line.number < line);
    // A full backup also has the history before its own revision.
    let nearest = earlier.iter().rfind(|it| it.first.revision <= revision).or(earlier.first());
    let Some(nearest) = nearest else {
        return Error::Other(format!(
            "revision {revision} is compacted in timeline {line}; the next restorable revision is {earliest}"
        ));
    };
    let (other, last) = (nearest.number(), nearest.last.revision);
    let fact = format!(
        "timeline {line} has no revision {revision}: its next restorable revision is {earliest}"
    );
    if revision > last {
        return Error::Other(format!(
            "{fact}, and timeline {other} ends at revision {last} (see backup list)"
        ));
    }
    Error::Other(format!(
        "{fact}; select timeline {other}, which ends at revision {last}, with --line {other}"
    ))
}
