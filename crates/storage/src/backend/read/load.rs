//! Reads the database at start-up and compares every table with its digest.

mod versions;

use std::path::Path;
use std::thread;

use api::etcdserverpb::{AlarmMember, Member};
use prost::Message;
use rusqlite::Connection;
use store::{LeaseId, Loader, MemberAttributes, MemberId};

use super::generation::Generation;
use super::indexed::IndexedVersions;
use crate::backend::error::{BackendError, damaged};
use crate::backend::schema::digest::{self, Digests};
use crate::backend::schema::table::Table;
use crate::backend::schema::{self, auth, lease_checkpoints, v2};

/// The small tables with a rowid.
const ROWID_TABLES: [Table; 4] = [Table::LEASE, Table::MEMBER, Table::USER, Table::ROLE];

pub(crate) fn read_verified(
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
    // The database has no digests. Its rows become the baseline, unless the pages show that some are hidden.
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
pub(crate) fn read_other_tables(
    connection: &Connection,
    loader: &mut Loader,
) -> rusqlite::Result<Digests> {
    let mut found = Digests::default();
    ROWID_TABLES.into_iter().try_for_each(|table| digest::check_structure(connection, table))?;
    Table::META.each(connection, &mut found, |_| Ok(()))?;
    load_meta(connection, loader)?;
    Table::LEASE.each(connection, &mut found, |lease| {
        loader.lease(LeaseId(lease.get(0)?), lease.get(1)?);
        Ok(())
    })?;
    loader.lease_checkpoints(lease_checkpoints::load(connection, &mut found)?);
    Table::ALARM.each(connection, &mut found, |alarm| {
        let member_id = alarm.get::<_, i64>(0)?.cast_unsigned();
        loader.alarm(AlarmMember { member_id, alarm: alarm.get(1)? });
        Ok(())
    })?;
    load_members(connection, loader, &mut found)?;
    auth::load(connection, loader, &mut found)?;
    schema::limits::load(connection, loader, &mut found)?;
    v2::load(connection, loader, &mut found)?;
    Ok(found)
}

pub(crate) fn load_meta(connection: &Connection, loader: &mut Loader) -> rusqlite::Result<()> {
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

pub(crate) fn load_members(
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
