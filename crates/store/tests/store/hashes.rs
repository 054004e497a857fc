//! Compares HashKV results with etcd's.

use crate::common::member::Member;
use quorate_store::{HashKv, ReadError};

/// Revisions between compactions.
const CYCLE: i64 = 71;
const REVISIONS: i64 = 1210;

fn member() -> Member {
    Member::new(u64::MAX)
}

/// Cycles through a fixed, unsorted list of keys.
fn key(number: i64) -> &'static str {
    const NAMES: [&str; 7] = ["alice", "bob", "celine", "dominik", "eve", "frederica", "gorge"];
    match number {
        _ if number % (2 * CYCLE) == 30 => "zenek",
        _ if number % CYCLE == 30 => "xavery",
        _ => NAMES[(number % 7) as usize],
    }
}

fn put_all(member: &mut Member, from: i64, count: i64) {
    for number in from..=from + count {
        member.put(key(number), &number.to_string());
    }
}

fn compaction(member: &Member, before: i64, revision: i64) -> Result<HashKv, ReadError> {
    member.store.hash_compaction(before, revision, &mut || true)
}

/// The expected hashes are those in etcd's own tests.
#[test]
fn hashes_match_etcd_at_any_compact_revision() {
    let expected: [(u32, i64, i64); 19] = [
        (4_082_599_214, -1, 35),
        (2_279_933_401, 35, 106),
        (3_284_231_217, 106, 177),
        (126_286_495, 177, 248),
        (900_108_730, 248, 319),
        (2_475_485_232, 319, 390),
        (1_226_296_507, 390, 461),
        (2_503_661_030, 461, 532),
        (4_155_130_747, 532, 603),
        (106_915_399, 603, 674),
        (406_914_006, 674, 745),
        (1_882_211_381, 745, 816),
        (806_177_088, 816, 887),
        (664_311_366, 887, 958),
        (1_496_914_449, 958, 1029),
        (2_434_525_091, 1029, 1100),
        (3_988_652_253, 1100, 1171),
        (1_122_462_288, 1171, 1242),
        (724_436_716, 1242, 1883),
    ];
    let mut member = member();
    let (mut from, mut before) = (0, -1);
    for (hash, compact_revision, hash_revision) in expected {
        let count = if from < REVISIONS { CYCLE } else { REVISIONS };
        put_all(&mut member, from, count);
        let expected = HashKv { hash, compact_revision, hash_revision };
        assert_eq!(member.store.hash_for_clients(hash_revision).unwrap(), expected);
        member.compact(hash_revision).unwrap();
        // The hash is the same while the compaction is in progress.
        assert_eq!(compaction(&member, before, hash_revision).unwrap(), expected);
        member.trim();
        (from, before) = (from + CYCLE, hash_revision);
    }
}

/// Matches etcd 3.4 and 3.5: with no keys in the index, they hash the rows that compaction left.
#[test]
fn store_without_keys_hashes_the_rows_left_by_compaction() {
    let mut member = member();
    member.put("a", "1");
    member.compact(2).unwrap();
    member.trim();
    assert_eq!(member.delete("a"), 3);
    assert_eq!(member.store.hash_for_clients(0).unwrap().hash, 3_520_211_144);
    // The hash exchanged between members differs, and must stay compatible with earlier releases.
    assert_eq!(member.store.hash_kv(0).unwrap().hash, 3_681_333_679);
}

#[test]
fn compaction_hash_can_be_cancelled() {
    let mut member = member();
    put_all(&mut member, 0, 10);
    let stopped = member.store.hash_compaction(-1, 5, &mut || false);
    assert!(matches!(stopped, Err(ReadError::Etcd(api::Error::Stopped))));
}
