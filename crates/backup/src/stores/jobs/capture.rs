//! Captures the next backup into a temporary file, and decides its kind (full or incremental) and its timeline.

use std::io;
use std::path::Path;
use std::time::Duration;

use crate::format::increment::{AuthState, Change, LimitRoles, Trailer};
use crate::format::read::BackupFile;
use crate::format::v2::{V2Changes, V2Gap};
use crate::stores::location::disk::Headroom;
use api::etcdserverpb::ResponseHeader;
use api::v2_backup::{V2Query, V2Status};
use tokio::task::spawn_blocking;

use super::session::Session;
use super::v2;
use super::{cluster, history};
use crate::stores::catalog::entry::{Entry, Timeline, now_ms};
use crate::stores::catalog::head::Head;
use crate::stores::catalog::manifest::{self, FORMAT, Manifest, Tail, leases_sum};
use crate::stores::catalog::provenance::Provenance;
use crate::stores::catalog::samples::Samples;
use crate::stores::catalog::v2_mark::V2Mark;
use crate::stores::error::{Error, note};
use crate::stores::location::scratch::TempBackupFile;
use crate::stores::repository::codec::Encoder;
use crate::stores::repository::store::Store;
use crate::support::parallel::both;

/// What is needed to take one backup.
pub struct Capture<'a> {
    /// The session with the cluster to back up.
    pub session: &'a Session,
    /// The directory for temporary files.
    pub directory: &'a Path,
    /// The disk space that temporary files leave free.
    pub headroom: Headroom,
    /// The chain age at which a full backup starts a new chain.
    pub full_every: Duration,
    /// The number to use if a new timeline begins.
    pub next_timeline: u64,
    /// How the backup is compressed and encrypted.
    pub encoder: Encoder,
}

/// A backup that is not stored yet.
pub struct Captured {
    /// The backup's name and manifest.
    pub head: Head,
    /// Whether it holds nothing that its parent lacks.
    pub is_unchanged: bool,
    /// Why it lacks the v2 data, if it does.
    pub v2_gap: Option<V2Gap>,
    data: TempBackupFile,
}

/// How the history of the cluster relates to a backup.
enum Relation {
    Continues { compacted: i64 },
    Compacted,
    Diverged,
}

/// The cluster's state at the start of a backup.
struct Start {
    header: ResponseHeader,
    time_ms: i64,
    /// The auth version, read before the users themselves, so that a concurrent change is captured twice rather than
    /// missed.
    auth: String,
    limits: Option<LimitRoles>,
    /// Read after `header`, so that the v2 data is at least as new as the revision.
    v2: Option<V2Status>,
    provenance: Provenance,
}

impl Capture<'_> {
    /// The backup that follows `head`: incremental where that is allowed and possible.
    pub async fn next(&self, head: Option<&Head>) -> Result<Captured, Error> {
        let resumed = head.and_then(|head| self.encoder.resume(head));
        let head = resumed.as_ref();
        let header = cluster::header(self.session).await?;
        let (time_ms, auth) = (now_ms(), cluster::auth_version(self.session).await?);
        let v2 = v2::status(self.session, head.and_then(|head| head.manifest.v2)).await?;
        let provenance = Provenance::ask(self.session).await;
        let limits = cluster::limits(self.session).await?;
        let start = Start { header, time_ms, auth, limits, v2, provenance };
        let captured = match head.filter(|head| head.entry.line.cluster == header.cluster_id) {
            Some(head) => self.after(head, &start).await?,
            None => self.full(None, &start).await?,
        };
        let end = cluster::header(self.session).await?;
        let is_between = (header.revision..=end.revision).contains(&captured.head.entry.revision);
        if end.cluster_id != header.cluster_id || !is_between {
            let text =
                "a different cluster or a lagging member responded during the backup; try again";
            return Err(Error::Other(text.to_owned()));
        }
        let encoder = self.encoder.clone();
        spawn_blocking(move || captured.seal(&encoder)).await.map_err(io::Error::other)?
    }

    async fn after(&self, head: &Head, start: &Start) -> Result<Captured, Error> {
        let last = &head.entry;
        match self.relation(head, start).await? {
            Relation::Diverged => {
                note(format!(
                    "the cluster's history does not continue {last}: starting a new timeline"
                ));
                return self.full(None, start).await;
            }
            _ if !head.is_younger_than(self.full_every) => {
                return self.full(Some(last), start).await;
            }
            Relation::Continues { compacted } => {
                if let Some(captured) = self.incremental(head, start, compacted).await? {
                    return Ok(captured);
                }
            }
            Relation::Compacted => {}
        }
        note(format!(
            "history after revision {} is compacted: taking a full backup; the compacted revisions cannot be restored",
            last.revision
        ));
        let mut captured = self.full(Some(last), start).await?;
        captured.head.manifest.regular_full_ms = head.regular_full_ms();
        Ok(captured)
    }

    async fn relation(&self, head: &Head, start: &Start) -> Result<Relation, Error> {
        let revision = head.entry.revision;
        if start.header.revision < revision || start.v2.is_some_and(|v2| v2.diverges) {
            return Ok(Relation::Diverged);
        } else if cluster::is_compacted(self.session, revision).await? {
            return self.relation_by_samples(head).await;
        }
        let compacted = cluster::compacted(self.session, head.manifest.compacted, revision).await?;
        let (expected, mut found) = (head.manifest.tail.after(compacted), Tail::default());
        let samples = &head.manifest.samples;
        let needs_samples = expected.first().is_none() && !samples.is_empty();
        if needs_samples && !samples.are_found(self.session, revision, revision).await? {
            return Ok(Relation::Diverged);
        }
        let after = expected.first().map_or(revision, |first| first - 1);
        let reading = history::read(self.session, after, revision, |change| {
            found.add(change);
            Ok(())
        });
        let has_history = reading.await?;
        if !has_history {
            return self.relation_by_samples(head).await;
        }
        if found != expected {
            return Ok(Relation::Diverged);
        }
        Ok(Relation::Continues { compacted })
    }

    /// Compares sampled keys. If in doubt, starts a new timeline: that costs disk space, whereas wrongly continuing one
    /// lets retention delete the backups of lost data.
    async fn relation_by_samples(&self, head: &Head) -> Result<Relation, Error> {
        let (samples, revision) = (&head.manifest.samples, head.entry.revision);
        // Every history begins with the empty revision 1.
        let is_same = revision == 1 || samples.are_found(self.session, revision, 0).await?;
        Ok(if is_same { Relation::Compacted } else { Relation::Diverged })
    }

    async fn incremental(
        &self,
        head: &Head,
        start: &Start,
        compacted: i64,
    ) -> Result<Option<Captured>, Error> {
        let (last, before, revision) = (head.entry, &head.manifest, start.header.revision);
        let v2 = self.v2_changes(start, before.v2).await?;
        let leases = cluster::leases(self.session).await?;
        let (mut data, mut tail) = (self.scratch(0)?, before.tail.clone());
        let mut samples = before.samples.clone();
        let reading = history::read(self.session, last.revision, revision, |change| {
            tail.add(change);
            samples.add(change);
            change.write(&mut data)
        });
        if !reading.await? {
            return Ok(None);
        }
        // The roles of a snapshot include the limits, as of a later moment than the manifest's checksum.
        let is_due = |limits: &LimitRoles| {
            Some(limits.checksum()) != before.limits || start.auth != before.auth
        };
        let limits = start.limits.clone().filter(is_due);
        let mut trailer = Trailer { revision, compacted, leases, auth: None, v2, limits };
        if start.auth != before.auth {
            // Only a snapshot contains the password hashes.
            trailer.auth =
                Some(self.snapshot(V2Query::default(), |file| Ok(AuthState::of(file)?)).await?.1);
        }
        trailer.write(&mut data)?;
        let mut manifest = describe(start, &trailer, tail, samples, before.v2);
        manifest.regular_full_ms = before.regular_full_ms;
        let is_unchanged = revision == last.revision
            && trailer.auth.is_none()
            && trailer.limits.is_none()
            && manifest.leases == before.leases
            && manifest.v2.unwrap_or_default() == before.v2.unwrap_or_default();
        let (sequence, parent) = (last.sequence + 1, Some(last.id));
        let entry = Entry { revision, sequence, time_ms: start.time_ms, parent, ..last };
        let head = Head { entry, manifest, full_time_ms: head.full_time_ms };
        Ok(Some(Captured { head, is_unchanged, v2_gap: V2Gap::of(trailer.v2.as_ref()), data }))
    }

    async fn v2_changes(
        &self,
        start: &Start,
        mark: Option<V2Mark>,
    ) -> Result<Option<V2Changes>, Error> {
        let Some(status) = start.v2 else { return Ok(None) };
        if let Some(changes) = v2::without_download(status, mark) {
            return Ok(Some(changes));
        }
        Ok(self.snapshot(v2::since(self.session, mark), |file| Ok(file.v2()?)).await?.1)
    }

    async fn full(&self, last: Option<&Entry>, start: &Start) -> Result<Captured, Error> {
        let (data, (state, tail, samples)) =
            self.snapshot(v2::everything(self.session), inspect).await?;
        let new = Timeline { number: self.next_timeline, cluster: start.header.cluster_id };
        let (line, sequence) = last.map_or((new, 1), |last| (last.line, last.sequence + 1));
        let (revision, time_ms) = (state.revision, now_ms());
        let encoding = self.encoder.encoding;
        let entry =
            Entry { line, revision, sequence, time_ms, bytes: 0, parent: None, id: 0, encoding };
        let manifest = describe(start, &state, tail, samples, None);
        let head = Head { entry, manifest, full_time_ms: Some(time_ms) };
        Ok(Captured { head, is_unchanged: false, v2_gap: V2Gap::of(state.v2.as_ref()), data })
    }

    fn scratch(&self, expected_bytes: u64) -> Result<TempBackupFile, Error> {
        self.encoder.scratch(self.headroom, self.directory, expected_bytes)
    }

    /// Downloads a snapshot, verifies its checksum, and returns it with the result of `read`.
    async fn snapshot<T: Send + 'static>(
        &self,
        query: V2Query,
        read: fn(&BackupFile) -> Result<T, Error>,
    ) -> Result<(TempBackupFile, T), Error> {
        let mut data = cluster::snapshot(self.session, query, |bytes| self.scratch(bytes)).await?;
        let reading = spawn_blocking(move || {
            let file = data.open_snapshot()?;
            let (verified, found) = both(|| file.sum(false), || read(&file));
            verified?;
            Ok((data, found?))
        });
        reading.await.map_err(io::Error::other)?
    }
}

impl Captured {
    /// Writes the backup to `store`.
    pub async fn put(&mut self, store: &Store) -> Result<(), Error> {
        store.put(&self.head.entry, &self.head.manifest, &self.data.path()?).await
    }

    /// The directory of the temporary file that holds the backup.
    pub(super) fn directory(&self) -> &Path {
        &self.data.directory
    }

    /// Encodes the data, and fills in the backup's checksum, size and ID. Blocks.
    fn seal(mut self, encoder: &Encoder) -> Result<Self, Error> {
        let Head { entry, manifest, .. } = &mut self.head;
        self.data = encoder.encode(self.data, manifest)?;
        // Only the first fsync reports a failed write. A later one would pass for a store's outage, and be repeated.
        self.data.sync()?;
        (entry.encoding, entry.bytes) = (manifest.encoding, self.data.bytes);
        entry.id = manifest::id(entry, &manifest.encode());
        Ok(self)
    }
}

fn describe(
    start: &Start,
    state: &Trailer,
    tail: Tail,
    samples: Samples,
    v2_before: Option<V2Mark>,
) -> Manifest {
    let v2 = V2Mark::after(v2_before, state.v2.as_ref());
    let (auth, leases) = (start.auth.clone(), leases_sum(&state.leases));
    Manifest {
        format: FORMAT,
        compacted: state.compacted,
        auth,
        limits: start.limits.as_ref().map(LimitRoles::checksum),
        leases,
        tail,
        samples,
        v2,
        provenance: start.provenance.clone(),
        ..Manifest::default()
    }
}

/// Reads all that a restore will read, so that a snapshot that cannot be restored is never stored.
fn inspect(file: &BackupFile) -> Result<(Trailer, Tail, Samples), Error> {
    let compacted = file.compacted_revision()?.unwrap_or(0);
    let (mut revision, mut tail) = (compacted.max(1), Tail::default());
    let mut samples = Samples::default();
    for row in file.rows()? {
        let row = row?;
        revision = revision.max(row.main_revision());
        if let Some(change) = Change::of(row) {
            tail.add(&change);
            samples.add(&change);
        }
    }
    let leases = file.leases()?.into_iter().map(|(id, ttl_s)| (id.0, ttl_s)).collect();
    Ok((
        Trailer {
            revision,
            compacted,
            leases,
            auth: Some(AuthState::of(file)?),
            v2: file.v2_header()?,
            limits: None,
        },
        tail,
        samples,
    ))
}
