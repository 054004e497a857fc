//! Receiving a snapshot: chunks into a new database. Versions are indexed as they arrive, so that the
//! installation need not read them back, unless that index outgrows its memory.

use bytes::{Buf, Bytes};
use store::v2::Event;
use store::{Loader, Options, Revision, Store};

use super::format::{
    Header, RECORD_ALARM, RECORD_AUTH, RECORD_DOWNGRADE, RECORD_HEADER, RECORD_LEASE, RECORD_LIMIT,
    RECORD_MEMBER, RECORD_META, RECORD_ROLE, RECORD_ROW, RECORD_TRAILER, RECORD_USER,
    RECORD_V2_EVENT, RECORD_V2_NODE, damaged, decode_compacted, open_chunk, take_record,
};
use super::v2_node;
use crate::backend::BackendError;
use crate::backend::incoming::{IncomingDatabase, IncomingFiles};
use crate::backend::schema::tables::Tables;
use crate::backend::schema::{self, auth, lease_checkpoints, row_kind, v2};
use crate::backend::transaction::{insert_alarm, insert_lease, insert_member};
use crate::history::HistoryRow;
use crate::position::LogPosition;

/// A database that is being received. Dropped before it is installed, it leaves nothing behind.
pub struct SnapshotWriter {
    /// `None` once the snapshot is finished.
    database: Option<IncomingDatabase>,
    /// `None` until then.
    finished: Option<IncomingFiles>,
    loader: Loader,
    /// The revision of the last row.
    last: Revision,
    /// The memory for the index; `None` once it has outgrown that, and only checks each chunk's records.
    index_bytes_max: Option<u64>,
    header: Option<Header>,
    next_number: u64,
    records: u64,
    checksum: u32,
    trailer_seen: bool,
}

impl SnapshotWriter {
    pub(crate) fn new(database: IncomingDatabase, options: Options) -> Self {
        Self {
            database: Some(database),
            finished: None,
            loader: Store::loader(options),
            last: Revision::default(),
            index_bytes_max: Some(u64::MAX),
            header: None,
            next_number: 0,
            records: 0,
            checksum: 0,
            trailer_seen: false,
        }
    }

    /// Gives the index up if it grows beyond `bytes`. Call before the first chunk.
    pub fn limit_index(&mut self, bytes: u64) {
        self.index_bytes_max = Some(bytes);
    }

    /// False if the index was given up. The caller then uses [`crate::Backend::install_unindexed`].
    pub fn is_indexed(&self) -> bool {
        self.index_bytes_max.is_some()
    }

    /// The number of the next expected chunk.
    pub fn next_number(&self) -> u64 {
        self.next_number
    }

    /// The snapshot's applied position; known after the first chunk.
    pub fn position(&self) -> Option<LogPosition> {
        self.header.as_ref()?.position
    }

    /// The membership at that position; known after the first chunk.
    pub fn membership(&self) -> Option<Bytes> {
        self.header.as_ref()?.membership.clone()
    }

    /// Takes the next chunk. Blocks on writes.
    ///
    /// # Errors
    /// If the chunk is damaged or out of order, nothing changes and the right chunk can be sent. If a record is
    /// invalid or a write fails, the snapshot must be abandoned.
    pub fn write(&mut self, chunk: &[u8]) -> Result<(), BackendError> {
        let all = open_chunk(chunk, self.next_number)?;
        let (mut body, mut versions) = (all, Vec::new());
        while !body.is_empty() {
            let before = &all[..all.len() - body.len()];
            let (kind, payload) = take_record(&mut body)?;
            if kind == RECORD_TRAILER {
                self.checksum = crc32c::crc32c_append(self.checksum, before);
            }
            self.take(kind, payload, &mut versions)?;
            self.records += 1;
        }
        if !self.trailer_seen {
            self.checksum = crc32c::crc32c_append(self.checksum, all);
        }
        self.next_number += 1;
        let index_bytes = self.loader.index_bytes();
        self.index_bytes_max.take_if(|bytes_max| index_bytes > *bytes_max);
        if !self.is_indexed() {
            self.loader = Store::loader(Options::default());
        }
        self.database.as_mut().ok_or_else(already_finished)?.append(versions)
    }

    fn run<R>(&self, run: impl FnOnce(&Tables) -> rusqlite::Result<R>) -> Result<R, BackendError> {
        self.database.as_ref().ok_or_else(already_finished)?.write(run)
    }

    /// Stores a record. A version is only added to `versions`, because the rows of one append share blocks.
    fn take<'a>(
        &mut self,
        kind: u8,
        mut payload: &'a [u8],
        versions: &mut Vec<HistoryRow<'a>>,
    ) -> Result<(), BackendError> {
        if self.trailer_seen || (self.header.is_none()) != (kind == RECORD_HEADER) {
            return Err(damaged("records are out of order"));
        }
        let fixed = match kind {
            RECORD_META | RECORD_LEASE => 16,
            RECORD_ALARM | RECORD_TRAILER => 12,
            RECORD_AUTH => 9,
            RECORD_MEMBER => 8,
            RECORD_ROW => 17,
            _ => 0,
        };
        if payload.len() < fixed {
            return Err(damaged("a record is too short"));
        }
        match kind {
            RECORD_HEADER => self.take_header(Header::decode(payload)?),
            RECORD_META => self.take_meta(payload),
            RECORD_LEASE => {
                let (id, ttl_s) = (payload.get_i64_le(), payload.get_i64_le());
                self.run(|connection| match payload.try_get_i64_le() {
                    Ok(deadline_ms) => {
                        lease_checkpoints::insert_deadline(connection, id, deadline_ms)
                    }
                    Err(_) => insert_lease(connection, id, ttl_s),
                })
            }
            RECORD_ALARM => {
                let (member, kind) = (payload.get_u64_le(), payload.get_i32_le());
                self.run(|connection| insert_alarm(connection, member, kind))
            }
            RECORD_MEMBER => {
                let id = payload.get_u64_le();
                self.run(|connection| insert_member(connection, id, payload))
            }
            RECORD_ROW => {
                let revision = Revision::new(payload.get_i64_le(), payload.get_i64_le());
                if !revision.is_in_range() {
                    return Err(damaged(format!("revision {revision} is out of range")));
                }
                let kind = row_kind(payload.get_u8().into());
                let kind = kind.map_err(|_| damaged("a row has an unknown kind"))?;
                if revision <= self.last
                    || self.loader.row(revision, kind, &payload.into()).is_err()
                {
                    return Err(damaged(format!("row {revision} is invalid or out of order")));
                }
                self.last = revision;
                versions.push((revision, kind, payload));
                Ok(())
            }
            RECORD_AUTH => self.take_auth(payload),
            RECORD_DOWNGRADE => self.take_downgrade(payload),
            RECORD_USER => {
                let user =
                    auth::user(payload).ok_or_else(|| damaged("a user record is malformed"))?;
                self.run(|connection| auth::insert_user(connection, &user.name, payload))
            }
            RECORD_ROLE => {
                let role =
                    auth::role(payload).ok_or_else(|| damaged("a role record is malformed"))?;
                self.run(|connection| auth::insert_role(connection, &role.name, payload))
            }
            RECORD_LIMIT => {
                let limit = schema::limits::limit(payload);
                let limit = limit.ok_or_else(|| damaged("a limit record is malformed"))?;
                self.run(|connection| schema::limits::write(connection, &limit))
            }
            RECORD_V2_NODE => {
                let (path, node) = v2_node::take(payload)?;
                self.run(|connection| v2::receive_node(connection, path, node))
            }
            RECORD_V2_EVENT => {
                let event = Event::from_bytes(payload);
                let index = event.map_err(|error| damaged(error.to_string()))?.index();
                self.run(|connection| v2::receive_event(connection, index.0, payload))
            }
            RECORD_TRAILER => self.take_trailer(payload),
            other => Err(damaged(format!("record kind {other} is unknown; upgrade this member"))),
        }
    }

    fn take_header(&mut self, header: Header) -> Result<(), BackendError> {
        if let Some(position) = header.position {
            self.run(|connection| {
                schema::set_meta(connection, schema::META_POSITION, position.to_bytes())
            })?;
        }
        if let Some(membership) = &header.membership {
            self.run(|connection| {
                schema::set_meta(connection, schema::META_MEMBERSHIP, &membership[..])
            })?;
        }
        self.header = Some(header);
        Ok(())
    }

    fn take_meta(&self, mut payload: &[u8]) -> Result<(), BackendError> {
        let (compacted, current) = (decode_compacted(payload.get_i64_le()), payload.get_i64_le());
        let version = std::str::from_utf8(payload)
            .map_err(|_| damaged("the cluster version is not valid UTF-8"))?;
        self.run(|connection| {
            if let Some(compacted) = compacted {
                schema::set_meta(connection, schema::META_COMPACTED, compacted)?;
            }
            if current > 0 {
                schema::set_meta(connection, schema::META_CURRENT, current)?;
            }
            if !version.is_empty() {
                schema::set_meta(connection, schema::META_CLUSTER_VERSION, version)?;
            }
            Ok(())
        })
    }

    fn take_downgrade(&self, payload: &[u8]) -> Result<(), BackendError> {
        let target = std::str::from_utf8(payload)
            .map_err(|_| damaged("the downgrade target version is not valid UTF-8"))?;
        self.run(|connection| schema::set_meta(connection, schema::META_DOWNGRADE, target))
    }

    fn take_auth(&self, mut payload: &[u8]) -> Result<(), BackendError> {
        let (enabled, revision) = (payload.get_u8() != 0, payload.get_u64_le());
        if i64::try_from(revision).is_err() {
            return Err(damaged("the auth revision is out of range"));
        }
        self.run(|connection| {
            auth::set_enabled(connection, enabled)?;
            if let Some(clock) = payload.first_chunk() {
                lease_checkpoints::receive_clock(connection, *clock)?;
            }
            if revision > 0 {
                auth::set_revision(connection, revision)?;
            }
            Ok(())
        })
    }

    fn take_trailer(&mut self, mut payload: &[u8]) -> Result<(), BackendError> {
        let (records, checksum) = (payload.get_u64_le(), payload.get_u32_le());
        if (records, checksum) != (self.records, self.checksum) {
            return Err(damaged(format!(
                "record count or checksum mismatch: received {} records, expected {records}",
                self.records
            )));
        }
        self.trailer_seen = true;
        Ok(())
    }

    /// Checks that the stream is complete, closes the files and syncs them.
    ///
    /// # Errors
    /// When the trailer has not come.
    pub fn finish(&mut self) -> Result<(), BackendError> {
        if !self.trailer_seen {
            return Err(damaged("the stream is not complete"));
        }
        self.finished = Some(self.database.take().ok_or_else(already_finished)?.finish()?);
        Ok(())
    }

    pub(crate) fn into_received(self) -> Result<(IncomingFiles, Loader), BackendError> {
        Ok((self.finished.ok_or_else(|| damaged("the transfer is incomplete"))?, self.loader))
    }
}

fn already_finished() -> BackendError {
    damaged("already finished")
}
