//! How a member delivers a response never changes the command's effect.

use std::sync::Arc;

use api::Error;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{DeleteRangeRequest, RangeRequest, RequestOp, TxnRequest};
use proptest::collection::vec;
use proptest::prelude::*;
use prost::Message;
use quorate_store::{
    Command, CommandId, Delivery, MemberId, Op, Options, Outcome, ReadError, Reply, SharedStore,
    check_txn_size,
};

use crate::common::member::{HEADER, Member, all_keys, delete, put};
use crate::common::requests;

const DEFER_ALL: Delivery = Delivery::Send { inline_bytes_max: 0 };

fn apply(member: &mut Member, op: &Op, delivery: Delivery) -> Outcome {
    let command = Command::new(CommandId { member: MemberId(1), sequence: 1 }, op.clone());
    let (mut outcomes, mut changes) = (Vec::new(), Vec::new());
    member.store.apply_each(&[command], &mut outcomes, &mut changes, |_| delivery, || {}).unwrap();
    member.take(changes);
    outcomes.remove(0)
}

fn encoded(store: &Arc<SharedStore>, reply: Reply) -> Result<Vec<u8>, ReadError> {
    Ok(match reply {
        Reply::Put(response) => response.encode_to_vec(),
        Reply::DeleteRange(response) => response.encode_to_vec(),
        Reply::Txn(response) => response.encode_to_vec(),
        Reply::Deferred(deferred) => {
            let (mut pieces, mut whole) = (deferred.into_pieces(store)?, Vec::new());
            let length = pieces.bytes_left();
            while let Some(piece) = pieces.next(7)? {
                whole.extend_from_slice(&piece);
            }
            assert_eq!(whole.len() as u64, length);
            whole
        }
        _ => Vec::new(),
    })
}

fn op(request: Request) -> RequestOp {
    RequestOp { request: Some(request) }
}

fn txn(success: Vec<RequestOp>) -> TxnRequest {
    TxnRequest { success, ..Default::default() }
}

/// A member with 2,000 keys and memory for the references to about 3,000 rows.
fn with_small_budget() -> Member {
    let mut member =
        Member::with_options(Options { response_bytes_max: 72_000, ..Options::default() });
    let puts: Vec<_> = (0..2_000).map(|key| Op::Put(put(&format!("k{key}"), "v"))).collect();
    member.apply_all(&puts);
    member
}

fn is_exhausted<T>(outcome: Result<T, ReadError>) -> bool {
    matches!(outcome, Err(ReadError::Etcd(Error::ResourceExhausted(_))))
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn deferred_and_discarded_responses_change_nothing(
        ops in vec(prop_oneof![requests::op(), requests::txn().prop_map(Op::Txn)], 1..40),
        value_bytes_max in prop_oneof![Just(u64::MAX), 0..400u64],
        inline_bytes_max in prop_oneof![Just(0), 0..600usize],
    ) {
        let [mut whole, mut deferring, mut discarding] = [(); 3].map(|()| Member::new(value_bytes_max));
        let mut replies = Vec::new();
        for op in &ops {
            let expected = whole.apply(op.clone()).map(|reply| encoded(&whole.store, reply).unwrap());
            let discarded = apply(&mut discarding, op, Delivery::Discard);
            prop_assert_eq!(discarded.err(), expected.clone().err());
            replies.push((apply(&mut deferring, op, Delivery::Send { inline_bytes_max }), expected));
        }
        // Encode the responses only now, to check that later commands do not affect them.
        for (outcome, expected) in replies {
            prop_assert_eq!(outcome.map(|reply| encoded(&deferring.store, reply).unwrap()), expected);
        }
        prop_assert_eq!(deferring.history.rows(), whole.history.rows());
        prop_assert_eq!(discarding.history.rows(), whole.history.rows());
    }
}

#[test]
fn a_discarded_response_has_no_pairs() {
    let mut member = with_small_budget();
    let delete = DeleteRangeRequest { prev_kv: true, ..delete("k", "l") };
    let ops = vec![op(Request::RequestRange(all_keys())), op(Request::RequestDeleteRange(delete))];
    let reply = apply(&mut member, &Op::Txn(txn(ops)), Delivery::Discard).unwrap();
    assert!(encoded(&member.store, reply).unwrap().len() < 40);
    assert_eq!(member.range(&all_keys()).unwrap().count, 0);
}

#[test]
fn responses_share_one_budget_and_a_refused_one_is_still_applied() {
    let mut member = with_small_budget();
    let read = op(Request::RequestRange(all_keys()));
    let write = Op::Txn(txn(vec![read.clone(), op(Request::RequestPut(put("z", "1")))]));
    let first = apply(&mut member, &write, DEFER_ALL).unwrap();
    let before = member.store.current_revision();
    let second = apply(&mut member, &write, DEFER_ALL).unwrap();
    assert!(is_exhausted(encoded(&member.store, second)));
    assert_eq!(member.store.current_revision(), before + 1);
    let read_only = || member.store.txn_read_only(&txn(vec![read.clone()]), &HEADER, 0).unwrap();
    assert!(is_exhausted(encoded(&member.store, read_only())));
    assert!(encoded(&member.store, first).is_ok());
    assert!(encoded(&member.store, read_only()).is_ok(), "the first has released its memory");
    let sorted = RangeRequest { sort_order: 2, ..all_keys() };
    assert!(is_exhausted(member.store.range(&sorted, &HEADER)));
    assert!(member.range(&RangeRequest { limit: 1, ..sorted }).is_ok());
}

#[test]
fn a_deferred_response_survives_compaction() {
    let mut member = with_small_budget();
    let expected = member.range(&all_keys()).unwrap().kvs;
    let delete = Op::DeleteRange(DeleteRangeRequest { prev_kv: true, ..delete("k", "l") });
    let reply = apply(&mut member, &delete, DEFER_ALL).unwrap();
    let revision = member.put("z", "1");
    member.compact(revision).unwrap();
    while member.step(1_000) {}
    let bytes = encoded(&member.store, reply).unwrap();
    let response = api::etcdserverpb::DeleteRangeResponse::decode(bytes.as_slice()).unwrap();
    assert_eq!(response.prev_kvs, expected);
}

#[test]
fn padding_completes_the_nested_messages_of_an_expired_response() {
    let mut member = Member::new(0);
    (0..50).for_each(|key| _ = member.put(&format!("k{key}"), "v"));
    let nested = op(Request::RequestTxn(txn(vec![op(Request::RequestRange(all_keys()))])));
    let delete = DeleteRangeRequest { prev_kv: true, ..delete("k", "l") };
    let request = txn(vec![nested, op(Request::RequestDeleteRange(delete))]);
    let Ok(Reply::Deferred(deferred)) = apply(&mut member, &Op::Txn(request), DEFER_ALL) else {
        panic!("the response is not deferred");
    };
    let mut pieces = deferred.into_pieces(&member.store).unwrap();
    let length = pieces.bytes_left();
    let mut message = pieces.next(1).unwrap().unwrap().to_vec();
    let revision = member.put("z", "1");
    member.compact(revision).unwrap();
    member.store.expire_readers(revision);
    member.trim();
    assert!(matches!(pieces.next(usize::MAX), Err(ReadError::Etcd(Error::Compacted))));
    let mut padding = pieces.into_padding();
    message.extend(std::iter::from_fn(|| padding.next(100)).flatten());
    assert_eq!(message.len() as u64, length);
    assert_eq!(api::etcdserverpb::TxnResponse::decode(&message[..]).unwrap().responses.len(), 2);
}

#[test]
fn operations_are_counted_before_a_transaction_is_decoded() {
    let check = |request: &TxnRequest| check_txn_size(&request.encode_to_vec(), 128);
    let nest = |ops| op(Request::RequestTxn(txn(ops)));
    assert_eq!(check(&txn(vec![RequestOp::default(); 40_000])), Err(Error::TooManyOps));
    let cube = txn(vec![nest(vec![nest(vec![nest(vec![]); 40]); 40]); 40]);
    assert_eq!(check(&cube), Err(Error::TooManyOps));
    let square =
        txn(vec![nest(vec![op(Request::RequestPut(put("key", &"v".repeat(20)))); 64]); 64]);
    assert_eq!(check(&square), Ok(()));
    let bytes = square.encode_to_vec();
    assert!(matches!(check_txn_size(&bytes[..bytes.len() - 1], 128), Err(Error::Internal(_))));
}
