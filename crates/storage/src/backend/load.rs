//! Reads the database at start-up and compares every table with its digest.

mod versions;

use std::path::Path;
use std::sync::atomic::Ordering;
use std::thread;

use api::etcdserverpb::{AlarmMember, Member};
use prost::Message;
use rusqlite::Connection;
use store::{LeaseId, Loader, MemberAttributes, MemberId, Options, Store};

use super::digest::{self, Digests};
use super::history::damaged;
use super::indexed::IndexedVersions;
use super::readers::Generation;
use super::tables::Table;
use super::{Backend, BackendError, auth, files, schema, v2};

/// The small tables with a rowid.
const ROWID_TABLES: [Table; 4] = [Table::LEASE, Table::MEMBER, Table::USER, Table::ROLE];

/// A member reads a database of up to this size whole before it serves, which takes about a second.
const WHOLE_LOAD_BYTES_MAX: u64 = 256 << 20;

impl Backend {
    /// The store as of the last commit, in one scan in order of revision. Called at start-up, while nothing is
    /// enqueued. Blocks.
    ///
    /// # Errors
    /// When the database cannot be read, or a row is damaged or missing.
    pub fn load(&self, options: Options) -> Result<Store, BackendError> {
        self.complete(IndexedVersions::new(options), read_verified)
    }

    /// Like [`Self::load`], but skips the long values of a large database. Every later read verifies its row, and the
    /// caller must run [`store::SharedStore::read_skipped_values`] to verify the rest.
    ///
    /// # Errors
    /// As [`Self::load`].
    pub fn load_to_serve(&self, options: Options) -> Result<Store, BackendError> {
        let bytes_max = host::limit("whole load bytes", WHOLE_LOAD_BYTES_MAX, 1..=131_072);
        self.load_summaries_above(bytes_max, options)
    }

    pub(crate) fn load_summaries_above(
        &self,
        database_bytes: u64,
        options: Options,
    ) -> Result<Store, BackendError> {
        let (mut versions, damaged) =
            (IndexedVersions::new(options), files::damaged_path(self.directory()));
        versions.skips_values = self.size_bytes() > database_bytes && !damaged.exists();
        let skips_values = versions.skips_values;
        let store = self.complete(versions, read_verified)?;
        self.0.shared.skips_values.store(skips_values, Ordering::Relaxed);
        files::remove(&damaged).map(|()| store)
    }

    /// Makes the next [`Self::load_to_serve`] read every value. A reader that finds damage does this itself. Blocks.
    pub fn require_whole_load(&self) {
        files::mark_damaged(self.directory());
    }

    /// Like [`Self::load`], for a database that was just written from `versions`: reads only the other tables.
    pub(super) fn load_around(&self, versions: IndexedVersions) -> Result<Store, BackendError> {
        self.complete(versions, |Generation { path, baseline, .. }, versions| {
            let connection = schema::open_reader(path)?;
            let mut read = || {
                connection.execute_batch("BEGIN")?;
                let mut found = read_other_tables(&connection, &mut versions.loader)?;
                *found.of_mut(digest::VERSIONS) = versions.digest;
                baseline.expected(&connection)?.check_all(&found)
            };
            read().map_err(|error| BackendError::sqlite_read("reading", path, &error))
        })
    }

    /// Lets `read` add what `versions` lacks, and returns the store.
    fn complete(
        &self,
        mut versions: IndexedVersions,
        read: impl FnOnce(&Generation, &mut IndexedVersions) -> Result<(), BackendError>,
    ) -> Result<Store, BackendError> {
        let generation = self.generation();
        let report = self.corruption_report(&generation);
        read(&generation, &mut versions).map_err(|error| report.pass(error))?;
        let mut view = self.0.shared.view.write();
        if view.generation.number == generation.number {
            view.revisions.adopt(versions.revisions);
            view.awaits_load = false;
        }
        drop(view);
        Ok(versions.loader.finish())
    }
}

fn read_verified(
    generation: &Generation,
    versions: &mut IndexedVersions,
) -> Result<(), BackendError> {
    let Generation { path, baseline, .. } = generation;
    let at = |error| BackendError::sqlite_read("reading", path, &error);
    let connection = schema::open_reader(path)?;
    connection.execute_batch("BEGIN").map_err(at)?;
    if let Some(expected) = baseline.known(&connection).map_err(at)? {
        let rows = expected.of(digest::VERSIONS).rows();
        let found = read_all(connection, versions, Some(rows)).map_err(at)?;
        return expected.check_all(&found).map_err(at);
    }
    // An earlier release wrote last. Its rows become the baseline, unless the pages show that some are hidden.
    let found = thread::scope(|scope| {
        let checking = scope.spawn(|| check_pages(path));
        let found = read_all(connection, versions, None).map_err(at)?;
        checking.join().expect("the checking thread does not panic").map(|()| found)
    })?;
    baseline.set(found);
    Ok(())
}

fn check_pages(path: &Path) -> Result<(), BackendError> {
    digest::check_pages(&schema::open_reader(path)?)
        .map_err(|error| BackendError::sqlite_read("checking", path, &error))
}

fn read_all(
    reader: Connection,
    versions: &mut IndexedVersions,
    rows_expected: Option<u64>,
) -> rusqlite::Result<Digests> {
    let mut found = read_other_tables(&reader, &mut versions.loader)?;
    versions::load(reader, versions, rows_expected)?;
    *found.of_mut(digest::VERSIONS) = versions.digest;
    Ok(found)
}

/// Loads everything but the versions of keys, and returns the digests of what it read.
fn read_other_tables(connection: &Connection, loader: &mut Loader) -> rusqlite::Result<Digests> {
    let mut found = Digests::default();
    ROWID_TABLES.into_iter().try_for_each(|table| digest::check_structure(connection, table))?;
    Table::META.each(connection, &mut found, |_| Ok(()))?;
    load_meta(connection, loader)?;
    Table::LEASE.each(connection, &mut found, |lease| {
        loader.lease(LeaseId(lease.get(0)?), lease.get(1)?);
        Ok(())
    })?;
    loader.lease_checkpoints(super::lease_checkpoints::load(connection, &mut found)?);
    Table::ALARM.each(connection, &mut found, |alarm| {
        let member_id = alarm.get::<_, i64>(0)?.cast_unsigned();
        loader.alarm(AlarmMember { member_id, alarm: alarm.get(1)? });
        Ok(())
    })?;
    load_members(connection, loader, &mut found)?;
    auth::load(connection, loader, &mut found)?;
    v2::load(connection, loader, &mut found)?;
    Ok(found)
}

pub(super) fn load_meta(connection: &Connection, loader: &mut Loader) -> rusqlite::Result<()> {
    if let Some(revision) = schema::meta(connection, schema::META_COMPACTED)? {
        loader.compacted(revision);
    }
    if let Some(revision) = schema::meta(connection, schema::META_CURRENT)? {
        loader.current_revision(revision);
    }
    if let Some(version) = schema::meta(connection, schema::META_CLUSTER_VERSION)? {
        loader.cluster_version(version);
    }
    if let Some(target) = schema::meta(connection, schema::META_DOWNGRADE)? {
        loader.downgrade(target);
    }
    Ok(())
}

pub(super) fn load_members(
    connection: &Connection,
    loader: &mut Loader,
    found: &mut Digests,
) -> rusqlite::Result<()> {
    Table::MEMBER.each(connection, found, |member| {
        let attributes = Member::decode(member.get_ref(1)?.as_blob()?)
            .map_err(|error| damaged(1, &error.to_string()))?;
        loader.member(MemberAttributes {
            member: MemberId(member.get::<_, i64>(0)?.cast_unsigned()),
            name: attributes.name,
            client_urls: attributes.client_ur_ls,
        });
        Ok(())
    })
}
