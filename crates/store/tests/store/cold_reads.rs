//! Reads of rows that only the history has, and the quick reads that must not wait for it.

use api::etcdserverpb::compare::{CompareTarget, TargetUnion};
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{Compare, RangeRequest, RequestOp, TxnRequest};
use quorate_store::{Op, Options, QuickReadLimits, Reply};

use crate::common::member::{HEADER, Member, all_keys, put};

const QUICK: QuickReadLimits = QuickReadLimits { rows_max: 100, bytes_max: 1 << 20 };

/// Each key is written at the revision of its number, from 2 on. The test history reads odd revisions without waiting.
fn uncached(keys: i64) -> Member {
    let mut member = Member::new(0);
    for number in 2..2 + keys {
        member.put(&format!("{number:04}"), "value");
    }
    member.apply_all(&[]);
    member
}

fn get(number: i64) -> RangeRequest {
    RangeRequest { key: format!("{number:04}").into(), ..Default::default() }
}

fn reads(ranges: impl IntoIterator<Item = RangeRequest>) -> TxnRequest {
    let op = |range| RequestOp { request: Some(Request::RequestRange(range)) };
    TxnRequest { success: ranges.into_iter().map(op).collect(), ..Default::default() }
}

/// Whether the transaction is quick. If so, its response must be that of the other path.
fn is_quick(member: &Member, request: &TxnRequest) -> bool {
    let slow: Reply = member.store.txn_read_only(request, &HEADER, usize::MAX).unwrap();
    let quick = member.store.txn_quick(request, &HEADER, QUICK).unwrap();
    quick.inspect(|quick| assert_eq!(*quick, slow)).is_some()
}

#[test]
fn quick_get_loads_a_row_only_if_that_needs_no_wait() {
    let member = uncached(10);
    let quick = |number| member.store.range_quick(&get(number), &HEADER, QUICK).unwrap();
    assert_eq!(quick(3), Some(member.store.range(&get(3), &HEADER).unwrap()));
    assert_eq!(quick(4), None);
}

#[test]
fn quick_transaction_loads_only_a_few_rows_in_all() {
    let member = uncached(10);
    assert!(is_quick(&member, &reads([get(3), get(99), get(5)])));
    assert!(is_quick(&member, &reads(vec![get(3); 16])));
    assert!(!is_quick(&member, &reads(vec![get(3); 17])));
    assert!(!is_quick(&member, &reads([get(3), get(4)])));
    assert!(!is_quick(&member, &reads(vec![get(99); 101])));
    assert!(!is_quick(&member, &reads([RangeRequest { count_only: true, ..all_keys() }])));
}

#[test]
fn quick_transaction_compares_only_single_keys_and_values_in_memory() {
    let mut member = uncached(10);
    member.put("fresh", "value");
    let guarded = |compare| TxnRequest { compare: vec![compare], ..reads([get(3)]) };
    let by_value = |key: &'static str, value: &'static str| Compare {
        key: key.into(),
        target: CompareTarget::Value.into(),
        target_union: Some(TargetUnion::Value(value.into())),
        ..Default::default()
    };
    for compare in [by_value("fresh", "value"), by_value("fresh", "other"), by_value("none", "")] {
        assert!(is_quick(&member, &guarded(compare)));
    }
    assert!(!is_quick(&member, &guarded(by_value("0003", "value"))));
    let by_version = Compare { key: "0004".into(), ..Default::default() };
    assert!(is_quick(&member, &guarded(by_version.clone())));
    assert!(!is_quick(&member, &guarded(Compare { range_end: "9".into(), ..by_version })));
}

#[test]
fn quick_transaction_fails_like_the_other_path() {
    let mut member = uncached(10);
    member.compact(5).unwrap();
    for revision in [4, 99] {
        let request = reads([RangeRequest { revision, ..get(3) }]);
        let slow = member.store.txn_read_only(&request, &HEADER, usize::MAX).unwrap_err();
        let quick = member.store.txn_quick(&request, &HEADER, QUICK).unwrap_err();
        assert_eq!(quick.to_string(), slow.to_string());
    }
}

#[test]
fn old_keys_are_the_same_however_many_the_budget_lets_a_response_keep() {
    let mut reserved = Vec::new();
    for response_bytes_max in [0, 150_000, 1 << 30] {
        let mut member = Member::with_options(Options { response_bytes_max, ..Options::default() });
        for value in ["old", "new"] {
            let put =
                |number: usize| Op::Put(put(&format!("key {:04}", number * 7 % 3_000), value));
            member.apply_all(&(0..3_000).map(put).collect::<Vec<_>>());
        }
        let request = RangeRequest { revision: 3_001, keys_only: true, ..all_keys() };
        for bytes_max in [1, 20_000, usize::MAX] {
            let mut pieces = member.store.range_pieces(&request, &HEADER).unwrap();
            reserved.push(pieces.reserved_bytes());
            let (mut encoded, longest) = (Vec::new(), pieces.row_bytes_max() as usize);
            while let Some(piece) =
                pieces.next_quick(bytes_max).or_else(|| pieces.next(bytes_max).unwrap())
            {
                assert!(piece.len() <= bytes_max.saturating_add(longest + 32));
                encoded.extend_from_slice(&piece);
            }
            assert!(encoded == member.store.range(&request, &HEADER).unwrap());
        }
    }
    reserved.dedup();
    assert!(matches!(reserved[..], [0, some, all] if some < all), "{reserved:?}");
}
