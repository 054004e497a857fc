//! Lease checkpoints: the lease clock in `meta`, and the table `lease_deadline`.
//!
//! Deadlines are valid only while there is a clock.

use rusqlite::Connection;
use rusqlite::types::ValueRef::Integer;
use store::{CheckpointChange, LeaseCheckpoints, LeaseClock, LeaseId};

use super::digest::{self, Digests};
use super::meta::{meta, remove_meta, set_meta};
use super::names::META_LEASE_CLOCK;
use super::table::Table;
use super::tables::Tables;

/// The stored clock: milliseconds (8, little endian), confirmed (1).
pub(crate) type StoredClock = [u8; 9];

pub(crate) fn write(tables: &Tables, change: CheckpointChange) -> rusqlite::Result<()> {
    match change {
        CheckpointChange::Discarded => {
            let (select, delete) = ("SELECT * FROM lease_deadline", "DELETE FROM lease_deadline");
            tables.remove_where(Table::LEASE_DEADLINE, select, delete, &[])?;
            remove_meta(tables, META_LEASE_CLOCK)
        }
        CheckpointChange::Clock(clock) | CheckpointChange::Confirmed(clock) => {
            let LeaseClock { now_ms, is_confirmed } = clock;
            let mut stored = [u8::from(is_confirmed); 9];
            stored[..8].copy_from_slice(&now_ms.to_le_bytes());
            set_meta(tables, META_LEASE_CLOCK, stored)
        }
        CheckpointChange::Deadline(id, Some(deadline_ms)) => {
            insert_deadline(tables, id.0, deadline_ms.cast_signed())
        }
        CheckpointChange::Deadline(id, None) => {
            tables.remove(Table::LEASE_DEADLINE, &[Integer(id.0)])
        }
    }
}

/// Stores the clock of a snapshot, before its deadlines.
pub(crate) fn receive_clock(tables: &Tables, stored: StoredClock) -> rusqlite::Result<()> {
    set_meta(tables, META_LEASE_CLOCK, stored)
}

pub(crate) fn insert_deadline(tables: &Tables, id: i64, deadline_ms: i64) -> rusqlite::Result<()> {
    tables.put(Table::LEASE_DEADLINE, Integer(id), Integer(deadline_ms))
}

pub(crate) fn stored_clock(connection: &Connection) -> rusqlite::Result<Option<StoredClock>> {
    meta(connection, META_LEASE_CLOCK)
}

pub(crate) fn load(
    connection: &Connection,
    found: &mut Digests,
) -> rusqlite::Result<LeaseCheckpoints> {
    let clock = stored_clock(connection)?.map(|[now_ms @ .., is_confirmed]| LeaseClock {
        now_ms: u64::from_le_bytes(now_ms),
        is_confirmed: is_confirmed != 0,
    });
    let mut loaded = LeaseCheckpoints { clock, ..Default::default() };
    digest::check_structure(connection, Table::LEASE_DEADLINE)?;
    Table::LEASE_DEADLINE.each(connection, found, |row| {
        let deadline = (LeaseId(row.get(0)?), row.get::<_, i64>(1)?.cast_unsigned());
        loaded.deadlines_ms.extend(clock.map(|_| deadline));
        Ok(())
    })?;
    Ok(loaded)
}

#[cfg(test)]
mod tests {
    use store::{Change, Options};
    use tempfile::TempDir;

    use super::*;
    use crate::Backend;
    use crate::backend::tests::{batch, directory, flush, open};

    const CLOCK: LeaseClock = LeaseClock { now_ms: 77, is_confirmed: true };

    /// 900 leases, of which all but the first have a deadline.
    fn written() -> (TempDir, LeaseCheckpoints) {
        let deadline = |id: i64| (LeaseId(id), u64::MAX - id.cast_unsigned());
        let mut changes = vec![CheckpointChange::Discarded, CheckpointChange::Clock(CLOCK)];
        changes.extend(
            (1..=900).map(deadline).map(|(id, at)| CheckpointChange::Deadline(id, Some(at))),
        );
        changes.push(CheckpointChange::Deadline(LeaseId(1), None));
        let leases = (1..=900).map(|id| Change::Lease { id: LeaseId(id), ttl_s: 60 });
        let place = directory();
        let backend = open(&place);
        backend.enqueue(batch(
            1,
            leases.chain(changes.into_iter().map(Change::LeaseCheckpoint)).collect(),
        ));
        flush(&backend);
        backend.close();
        (
            place,
            LeaseCheckpoints {
                clock: Some(CLOCK),
                deadlines_ms: (2..=900).map(deadline).collect(),
            },
        )
    }

    fn loaded(backend: &Backend) -> LeaseCheckpoints {
        let store = backend.load(Options::default()).unwrap();
        assert_eq!(store.leases().len(), 900);
        store.lease_checkpoints().clone()
    }

    fn through_snapshot(source: &Backend) -> LeaseCheckpoints {
        let place = directory();
        let target = open(&place);
        let (mut reader, mut writer) =
            (source.snapshot().unwrap(), target.receive(store::Options::default()).unwrap());
        while let Some(chunk) = reader.next_chunk(4096).unwrap() {
            writer.write(&chunk).unwrap();
        }
        writer.finish().unwrap();
        target.install(writer).unwrap();
        loaded(&target)
    }

    #[test]
    fn checkpoints_survive_a_restart_and_a_snapshot() {
        let (place, expected) = written();
        let backend = open(&place);
        assert_eq!(loaded(&backend), expected);
        assert_eq!(through_snapshot(&backend), expected);
    }
}
