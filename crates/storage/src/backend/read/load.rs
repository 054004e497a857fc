//! Reads the database at start-up and compares every table with its digest.

mod versions;

use api::etcdserverpb::{AlarmMember, Member};
use prost::Message;
use rusqlite::Connection;
use store::{LeaseId, Loader, MemberAttributes, MemberId};

use super::generation::{CommittedView, Generation};
use crate::backend::error::{BackendError, damaged};
use crate::backend::schema::digest::{self, Digests};
use crate::backend::schema::table::Table;
use crate::backend::schema::{self, auth, lease_checkpoints, v2};

/// The small tables with a rowid.
const ROWID_TABLES: [Table; 4] = [Table::LEASE, Table::MEMBER, Table::USER, Table::ROLE];

/// How a load gets the versions of keys.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Versions {
    Whole,
    /// From the footers of the history files.
    WithoutValues,
    /// The loader has them already.
    Loaded,
}

/// Adds the last commit to `loader`.
pub(crate) fn read_verified(
    generation: &Generation,
    loader: &mut Loader,
    versions: Versions,
) -> Result<(), BackendError> {
    let CommittedView { connection, digests, rows } = generation.view()?;
    let rows = rows.into_lasting()?;
    read_tables(&connection, loader)
        .and_then(|found| digests.check_all(&found))
        .map_err(|error| BackendError::sqlite_read("reading", &generation.path, &error))?;
    drop(connection);
    if versions == Versions::Loaded {
        return Ok(());
    }
    versions::load(&generation.path, &rows, versions == Versions::WithoutValues, loader)
}

/// Loads everything but the versions of keys, and returns the digests of what it read.
fn read_tables(connection: &Connection, loader: &mut Loader) -> rusqlite::Result<Digests> {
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
