//! Tests of snapshots.

use bytes::Bytes;
use store::{Change, LeaseId, Record, RecordView, Store};
use tempfile::TempDir;

use super::{SnapshotReader, format};
use crate::backend::tests::{batch, flush, image, row, scan};
use crate::{Backend, BackendError, BackendOptions, LogPosition};

const CHUNK_BYTES: usize = 4 << 10;

fn directory() -> TempDir {
    tempfile::tempdir().expect("a temporary directory")
}

fn open(directory: &TempDir) -> Backend {
    Backend::open(BackendOptions::new(directory.path())).expect("the database opens")
}

fn filled(directory: &TempDir, rows: i64) -> Backend {
    let backend = open(directory);
    let mut first = batch(50, (1..=rows).map(|main| row(main, 100)).collect());
    first.membership = Some(Bytes::from_static(b"members"));
    first.changes.extend((1..900).map(|id| Change::Lease { id: LeaseId(id), ttl_s: id * 2 }));
    first.changes.push(Change::ClusterVersion("3.7.0".to_owned()));
    first.changes.push(Change::Downgrade(Some("3.6.0".to_owned())));
    backend.enqueue(first);
    flush(&backend);
    backend
}

fn chunks(reader: &mut SnapshotReader) -> Vec<Bytes> {
    std::iter::from_fn(|| reader.next_chunk(CHUNK_BYTES).expect("readable")).collect()
}

/// Regression test: with tombstones, two indexes exceeded the memory limit at every attempt to catch up.
#[test]
fn snapshot_whose_index_does_not_fit_is_loaded_after_the_old_index_is_freed() {
    let (here, there) = (directory(), directory());
    let (source, target) = (filled(&here, 1_000), open(&there));
    let load = |options| target.load(options).unwrap();
    let old = load(store::Options::default());
    let shared = store::SharedStore::new(old, std::sync::Arc::new(target.clone()));
    let mut writer = target.receive(store::Options::default()).unwrap();
    writer.limit_index(1);
    for chunk in chunks(&mut source.snapshot().unwrap()) {
        writer.write(&chunk).unwrap();
    }
    writer.finish().unwrap();
    assert!(!writer.is_indexed());
    target.install_unindexed(writer).unwrap();
    shared.resize(1 << 20, 8 << 20);
    shared.reload(|options| {
        assert_eq!((options.value_bytes_max, options.large_index_bytes), (1 << 20, 8 << 20));
        load(options)
    });

    let expected = source.load(store::Options::default()).unwrap();
    let totals =
        |store: &store::Store| (store.current_revision(), store.keys_total(), store.leases());
    assert_eq!(shared.read(totals), totals(&expected));
    assert_eq!(shared.current_revision(), 1_000);
    assert_eq!(scan(&target, 1, i64::MAX), (1..=1_000).collect::<Vec<_>>());
}

#[test]
fn a_snapshot_carries_everything_to_another_member() {
    let (here, there) = (directory(), directory());
    let source = filled(&here, 1_000);
    let target = open(&there);
    target.enqueue(batch(3, vec![row(1, 1), row(2_000, 1)]));
    let mut writer = target.receive(store::Options::default()).unwrap();
    let mut reader = source.snapshot().unwrap();
    for chunk in chunks(&mut reader) {
        writer.write(&chunk).unwrap();
    }
    writer.finish().unwrap();
    assert_eq!(writer.position(), Some(LogPosition::new(1, 50)));
    let installed = target.install(writer).unwrap();

    assert_eq!(target.durable(), Some(LogPosition::new(1, 50)));
    assert_eq!(target.membership(), Some(Bytes::from_static(b"members")));
    assert_eq!(scan(&target, 1, i64::MAX), (1..=1_000).collect::<Vec<_>>());
    for store in [installed, target.load(store::Options::default()).unwrap()] {
        assert_eq!(store.leases().len(), 899);
        assert_eq!((store.cluster_version(), store.current_revision()), (Some("3.7.0"), 1_000));
        assert_eq!(store.downgrade_target(), Some("3.6.0"));
    }
    target.enqueue(batch(51, vec![row(1_001, 5)]));
    assert_eq!(flush(&target), Some(LogPosition::new(1, 51)));
    target.close();
    drop(target);
    let names: Vec<_> = std::fs::read_dir(there.path())
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    assert!(names.contains(&"state-00000002.db".to_owned()), "{names:?}");
    assert!(!names.iter().any(|name| name.contains("00000001")), "{names:?}");
    assert_eq!(scan(&open(&there), 1, i64::MAX).len(), 1_001);
}

/// A restart loads leases before rows, and a transfer indexes the rows first.
#[test]
fn the_installed_store_equals_the_one_that_a_restart_loads() {
    let (here, there) = (directory(), directory());
    let source = filled(&here, 300);
    let leased = |main, lease| {
        let Change::Row(mut row) = row(main, 0) else { unreachable!("a row was requested") };
        let view = RecordView::parse(row.record.as_bytes()).unwrap();
        row.record = Record::encode(&RecordView { lease: LeaseId(lease), ..view });
        Change::Row(row)
    };
    let changes = vec![leased(301, 1), leased(302, 1), leased(401, 2), Change::Compacted(250)];
    source.enqueue(batch(51, changes));
    flush(&source);
    let target = open(&there);
    let mut writer = target.receive(store::Options::default()).unwrap();
    chunks(&mut source.snapshot().unwrap()).iter().for_each(|chunk| writer.write(chunk).unwrap());
    writer.finish().unwrap();
    let summary = |store: Store| {
        let keys = |id| store.lease_keys(LeaseId(id)).map(<[u8]>::to_vec).collect::<Vec<_>>();
        let revisions = (store.compact_revision(), store.current_revision());
        ([keys(1), keys(2)], revisions, store.keys_total(), store.bytes_in_use())
    };
    let installed = summary(target.install(writer).unwrap());
    assert_eq!(installed.0, [[b"key-2"], [b"key-1"]]);
    assert_eq!(installed, summary(target.load(store::Options::default()).unwrap()));
}

#[test]
fn a_snapshot_tells_a_compaction_at_revision_zero_from_none() {
    for (compaction, expected) in [(None, -1), (Some(0), 0), (Some(1), 1)] {
        let (here, there) = (directory(), directory());
        let (source, target) = (filled(&here, 3), open(&there));
        source.enqueue(batch(51, compaction.map(Change::Compacted).into_iter().collect()));
        flush(&source);
        let mut writer = target.receive(store::Options::default()).unwrap();
        for chunk in chunks(&mut source.snapshot().unwrap()) {
            writer.write(&chunk).unwrap();
        }
        writer.finish().unwrap();
        assert_eq!(target.install(writer).unwrap().compact_revision(), expected);
        assert_eq!(target.load(store::Options::default()).unwrap().compact_revision(), expected);
    }
}

#[test]
fn snapshot_neither_sees_nor_blocks_later_writes() {
    let temporary = directory();
    let backend = filled(&temporary, 500);
    let mut reader = backend.snapshot().unwrap();
    let first = reader.next_chunk(CHUNK_BYTES).unwrap().unwrap();
    backend.enqueue(batch(51, (501..3_000).map(|main| row(main, 50)).collect()));
    flush(&backend);
    let mut second_reader = backend.snapshot().unwrap();
    assert_eq!(second_reader.position(), Some(LogPosition::new(1, 51)));
    let mut before = vec![first];
    before.extend(chunks(&mut reader));
    assert!(chunks(&mut second_reader).len() > 2 * before.len());
    let rows = before.iter().map(Bytes::len).sum::<usize>();
    assert!(rows < 500 * 300, "only the rows of before: {rows} bytes");
}

#[test]
fn a_damaged_missing_or_repeated_chunk_is_refused_and_can_be_sent_again() {
    let (here, there) = (directory(), directory());
    let all = chunks(&mut filled(&here, 300).snapshot().unwrap());
    let target = open(&there);
    let mut writer = target.receive(store::Options::default()).unwrap();
    writer.write(&all[0]).unwrap();
    for byte in 0..all[1].len() {
        let mut bad = all[1].to_vec();
        bad[byte] ^= 4;
        assert!(matches!(writer.write(&bad), Err(BackendError::Snapshot(_))), "byte {byte}");
    }
    assert!(writer.write(&all[0]).is_err());
    assert!(writer.write(&all[2]).is_err());
    for chunk in &all[1..] {
        writer.write(chunk).unwrap();
    }
    writer.finish().unwrap();
    target.install(writer).unwrap();
    assert_eq!(scan(&target, 1, i64::MAX).len(), 300);
}

#[test]
fn an_incomplete_snapshot_is_not_installed_and_leaves_nothing_behind() {
    let (here, there) = (directory(), directory());
    let all = chunks(&mut filled(&here, 300).snapshot().unwrap());
    let target = open(&there);
    let mut writer = target.receive(store::Options::default()).unwrap();
    for chunk in &all[..all.len() - 1] {
        writer.write(chunk).unwrap();
    }
    assert!(matches!(writer.finish(), Err(BackendError::Snapshot(_))));
    assert!(matches!(target.install(writer), Err(BackendError::Snapshot(_))));
    let left = std::fs::read_dir(there.path()).unwrap();
    let incoming = left
        .filter(|entry| entry.as_ref().unwrap().file_name().to_string_lossy().contains("incoming"));
    assert_eq!(incoming.count(), 0);
}

#[test]
fn a_repeated_row_is_refused_before_the_installation() {
    let (here, there) = (directory(), directory());
    let mut all = chunks(&mut filled(&here, 300).snapshot().unwrap());
    all.pop();
    let target = open(&there);
    let mut writer = target.receive(store::Options::default()).unwrap();
    all.iter().for_each(|chunk| writer.write(chunk).unwrap());
    let mut rows = all.pop().unwrap().to_vec();
    format::finish_chunk(&mut rows, writer.next_number());
    let error = writer.write(&rows).unwrap_err();
    assert!(error.to_string().contains("out of order"), "{error}");
}

/// The files that a crash between the steps of an installation leaves.
#[test]
fn installation_interrupted_at_any_step_leaves_the_old_or_the_new_database() {
    let (here, there) = (directory(), directory());
    let all = chunks(&mut filled(&here, 300).snapshot().unwrap());
    let target = open(&there);
    target.enqueue(batch(3, vec![row(1, 1)]));
    flush(&target);
    let mut writer = target.receive(store::Options::default()).unwrap();
    let old = |path: &TempDir| assert_eq!(scan(&open(path), 1, i64::MAX).len(), 1);
    for chunk in &all {
        writer.write(chunk).unwrap();
    }
    old(&image(&there));
    writer.finish().unwrap();
    old(&image(&there));
    let half_renamed = image(&there);
    let rename = |place: &TempDir, from, to| {
        std::fs::rename(place.path().join(from), place.path().join(to)).unwrap();
    };
    rename(&half_renamed, "history-incoming-00000001", "history-00000002");
    let renamed = image(&half_renamed);
    old(&half_renamed);
    assert!(!half_renamed.path().join("history-00000002").exists());
    rename(&renamed, "incoming-00000001.db", "state-00000002.db");
    assert_eq!(scan(&open(&renamed), 1, i64::MAX).len(), 300);
    assert!(
        ["state-00000001.db", "history-00000001"]
            .iter()
            .all(|it| !renamed.path().join(it).exists())
    );
}
