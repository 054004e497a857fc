//! Compaction with concurrent readers, and regression tests for known etcd compaction bugs.

use crate::common::member::{HEADER, Member, all_keys, get, put, txn_reply};
use api::Error;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{RangeRequest, RangeResponse, RequestOp, TxnRequest};
use prost::Message;
use quorate_store::{Change, Op, ReadError, Revision, RowKind, Store};

fn at(revision: i64) -> RangeRequest {
    RangeRequest { revision, ..get("k") }
}

fn with_keys(keys: usize) -> Member {
    let mut member = Member::new(u64::MAX);
    let ops: Vec<_> = (0..keys).map(|n| Op::Put(put(&format!("k{n:05}"), "1"))).collect();
    member.apply_all(&ops);
    member
}

#[test]
fn compact_revision_is_readable_and_the_one_before_is_not() {
    let mut member = Member::new(u64::MAX);
    (0..5).for_each(|n| _ = member.put("k", &n.to_string()));
    assert_eq!(member.compact(7), Err(Error::FutureRevision));
    member.compact(4).unwrap();
    assert_eq!(member.compact(4), Err(Error::Compacted));
    assert_eq!(member.compact(3), Err(Error::Compacted));
    for trimmed in [false, true] {
        assert_eq!(member.range(&at(3)), Err(Error::Compacted), "trimmed: {trimmed}");
        assert_eq!(member.range(&at(4)).unwrap().kvs[0].mod_revision, 4);
        assert_eq!(member.range(&at(7)), Err(Error::FutureRevision));
        assert_eq!(member.store.current_revision(), 6, "compaction takes no revision");
        member.trim();
    }
    let compacted = member.changes.iter().filter(|c| matches!(c, Change::Compacted(4)));
    assert_eq!(compacted.count(), 1);
}

#[test]
fn compacting_an_empty_store_at_zero_is_legal_once() {
    let mut member = Member::new(u64::MAX);
    assert_eq!(member.compact(-1), Err(Error::Compacted));
    member.compact(0).unwrap();
    assert_eq!(member.compact(0), Err(Error::Compacted));
    assert_eq!(member.store.compact_revision(), 0);
}

/// etcd #18089, #19179: after compaction exactly at a deletion, a watch from there must still see
/// the deletion, on every member, restarted or not.
#[test]
fn etcd_18089_and_19179_a_deletion_at_the_compacted_revision_is_kept() {
    let mut member = Member::new(u64::MAX);
    member.put("k", "1");
    let deleted = member.delete("k");
    member.put("other", "");
    member.compact(deleted).unwrap();
    member.trim();
    let kept = |member: &Member| {
        let rows = member.history.rows();
        rows.iter().map(|(revision, kind, _)| (revision.main, *kind)).collect::<Vec<_>>()
    };
    let expected = [(deleted, RowKind::Delete), (deleted + 1, RowKind::Put)];
    assert_eq!(kept(&member), expected);
    let mut restarted = member.restarted();
    restarted.trim();
    assert_eq!(kept(&restarted), expected);
    assert_eq!(member.store.hash_kv(0).unwrap(), restarted.store.hash_kv(0).unwrap());
    member.compact(deleted + 1).unwrap();
    member.trim();
    assert_eq!(kept(&member), [(deleted + 1, RowKind::Put)]);
}

/// A tombstone must not be removed before the version that it deleted: after a crash between the two, the key would
/// reappear.
#[test]
fn interrupted_removal_never_resurrects_a_key() {
    let mut member = Member::new(u64::MAX);
    for key in ["a", "b", "c"] {
        (0..3).for_each(|n| _ = member.put(key, &n.to_string()));
        member.delete(key);
    }
    let last = member.put("z", "");
    member.compact(last).unwrap();
    loop {
        let mut restarted = member.restarted();
        assert_eq!(restarted.range(&all_keys()).unwrap().count, 1);
        restarted.trim();
        assert_eq!(restarted.history.rows().len(), 1);
        if !member.step(1) {
            break;
        }
    }
}

/// etcd #18667: a range at a compacted revision inside a transaction must return an error before any operation runs,
/// and must not crash the member.
#[test]
fn etcd_18667_a_compacted_revision_in_a_transaction_is_refused_as_a_whole() {
    let mut member = Member::new(u64::MAX);
    (0..5).for_each(|n| _ = member.put("k", &n.to_string()));
    member.compact(5).unwrap();
    let txn = |revision| TxnRequest {
        success: [Request::RequestPut(put("new", "")), Request::RequestRange(at(revision))]
            .map(|request| RequestOp { request: Some(request) })
            .into(),
        ..Default::default()
    };
    assert_eq!(member.txn(txn(4)), Err(Error::Compacted));
    assert_eq!(member.txn(txn(7)), Err(Error::FutureRevision));
    assert_eq!(member.range(&get("new")).unwrap().count, 0);
    assert_eq!(member.store.current_revision(), 6);
    assert!(txn_reply(member.txn(txn(5))).succeeded);
    assert_eq!(member.store.current_revision(), 7);
}

/// etcd #17780: the revision must not decrease when the member crashes during a compaction.
#[test]
fn etcd_17780_a_restart_within_compaction_keeps_the_revision() {
    let mut member = Member::new(u64::MAX);
    member.put("k", "1");
    let deleted = member.delete("k");
    member.compact(deleted).unwrap();
    while member.step(1) {
        assert_eq!(member.restarted().store.current_revision(), deleted);
    }
    assert_eq!(member.restarted().store.current_revision(), deleted);
}

#[test]
fn a_stream_reads_its_revision_to_the_end_while_all_of_it_is_compacted_away() {
    let mut member = with_keys(3_000);
    let revision = member.store.current_revision();
    let mut stream = member.store.range_stream(all_keys(), HEADER, 3_000).unwrap();
    let mut keys = Vec::new();
    keys.extend(rows(stream.next().unwrap().unwrap()));
    let ops: Vec<_> = (0..3_000).map(|n| Op::Put(put(&format!("k{n:05}"), "2"))).collect();
    member.apply_all(&ops);
    member.compact(member.store.current_revision()).unwrap();
    while member.step(500) {}
    assert!(!member.store.read(Store::is_trimmed), "the stream delays removal");
    stream.for_each(|chunk| keys.extend(rows(chunk.unwrap())));
    assert_eq!(keys.len(), 3_000);
    assert!(keys.iter().all(|kv| kv.mod_revision <= revision && kv.value == "1"));
    member.trim();
    assert_eq!(member.history.rows().len(), 3_000);
}

fn rows(chunk: bytes::Bytes) -> Vec<api::mvccpb::KeyValue> {
    RangeResponse::decode(chunk).unwrap().kvs
}

#[test]
fn unread_stream_delays_removal_until_it_expires() {
    let mut member = with_keys(3_000);
    let mut stream = member.store.range_stream(all_keys(), HEADER, 3_000).unwrap();
    stream.next().unwrap().unwrap();
    let pinned = member.store.current_revision();
    for _ in 0..4 {
        let ops: Vec<_> = (0..3_000).map(|n| Op::Put(put(&format!("k{n:05}"), "2"))).collect();
        member.apply_all(&ops);
        member.compact(member.store.current_revision()).unwrap();
        while member.step(500) {}
        assert_eq!(member.store.retained_revision(), pinned);
    }
    member.store.expire_readers(pinned);
    stream.next().unwrap().unwrap();
    member.store.expire_readers(i64::MAX);
    assert_eq!(member.store.retained_revision(), member.store.compact_revision());
    member.trim();
    let last = stream.next().unwrap();
    assert!(matches!(last, Err(ReadError::Etcd(Error::Compacted))));
    assert!(stream.next().is_none());
}

#[test]
fn installing_a_snapshot_fails_open_streams() {
    let mut member = with_keys(3_000);
    let mut stream = member.store.range_stream(all_keys(), HEADER, 3_000).unwrap();
    stream.next().unwrap().unwrap();
    let mut loader = Store::loader(quorate_store::Options::default());
    for (revision, kind, record) in member.history.rows() {
        loader.row(revision, kind, &record.as_bytes().into()).expect("a record");
    }
    member.store.replace(loader.finish());
    assert!(matches!(stream.next(), Some(Err(ReadError::Etcd(Error::Compacted)))));
    member.put("k", "");
    assert_eq!(member.range(&all_keys()).unwrap().count, 3_001);
}

#[test]
fn a_half_installed_snapshot_yields_neither_a_wrong_hash_nor_a_database_error() {
    let mut member = Member::new(u64::MAX);
    let first = member.put("k", "old");
    (0..3).for_each(|_| _ = member.put("k", "new"));
    let replacement = member.store.begin_replacement();
    member.history.take(&[Change::RowsRemoved(vec![Revision::new(first, 0)])]);
    assert!(matches!(member.store.hash_kv(0), Err(ReadError::Etcd(Error::Compacted))));
    assert!(matches!(member.range(&at(first)), Err(Error::Unavailable(_))));
    assert_eq!(member.range(&get("k")).unwrap().count, 1);
    member.store.replace(Store::new(Default::default()));
    drop(replacement);
    member.store.hash_kv(0).unwrap();
}

#[test]
fn a_step_removes_no_more_than_asked() {
    let mut member = Member::new(u64::MAX);
    (0..100).for_each(|n| _ = member.put("k", &n.to_string()));
    member.compact(member.store.current_revision()).unwrap();
    let mut changes = Vec::new();
    assert!(member.store.compact_step(i64::MAX, 7, &mut changes));
    let expected: Vec<_> = (2..9).map(|main| Revision::new(main, 0)).collect();
    assert_eq!(changes, [Change::RowsRemoved(expected)]);
}

/// A key deleted and rewritten in one transaction (etcd allows an open-ended delete beside a put) has two rows in one
/// revision. After compaction at that revision, the bytes in use must not depend on how far removal has progressed.
#[test]
fn rows_of_one_key_and_one_transaction_are_counted_as_they_are_removed() {
    let mut member = Member::new(u64::MAX);
    member.put("k", "1");
    let delete = Request::RequestDeleteRange(crate::common::member::delete("k", "\0"));
    let both = [delete, Request::RequestPut(put("k", "2"))];
    let request = TxnRequest {
        success: both.map(|request| RequestOp { request: Some(request) }).into(),
        ..Default::default()
    };
    member.txn(request).unwrap();
    let bytes = |member: &Member| -> usize {
        member.history.rows().iter().map(|(.., record)| record.as_bytes().len()).sum()
    };
    for (compacted, rows) in [(3, 2), (4, 1)] {
        if compacted == 4 {
            member.put("other", "");
        }
        member.compact(compacted).unwrap();
        member.trim();
        assert_eq!(member.store.read(Store::bytes_in_use), bytes(&member) as u64);
        let kept = member.history.rows();
        assert_eq!(kept.iter().filter(|(.., row)| row.view().key == b"k").count(), rows);
    }
    assert_eq!(member.restarted().store.hash_kv(0).unwrap(), member.store.hash_kv(0).unwrap());
}
