//! Prefix limits on a running member. The store's tests cover the estimate of a write's growth.

use api::Error;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest};
use api::limits::{Limit, LimitTarget, LimitValues};
use futures::future::join_all;
use store::{AuthOp, Op};

use super::{PrefixTotals, Verdict, admit, check};
use crate::member::Member;
use crate::member::identify::auth::Access;
use crate::tests::client::TestMember;

fn keys(keys: u64) -> LimitValues {
    LimitValues { keys: Some(keys), ..LimitValues::default() }
}

fn request(key: &str, value: &'static str) -> PutRequest {
    PutRequest { key: key.to_owned().into(), value: value.into(), ..PutRequest::default() }
}

fn put(key: &str, value: &'static str) -> Op {
    Op::Put(request(key, value))
}

async fn write(member: &Member, op: Op) -> Result<(), Error> {
    let access = Access::open();
    member.propose(&access, member.command_of(&access, op)?).await.map(drop)
}

async fn set_limit(member: &Member, generation: u64, values: LimitValues) {
    let limit = Limit { target: LimitTarget::Prefix(b"/a/".to_vec()), values };
    let add = AuthOp::RoleAdd { name: limit.role_name(generation) };
    member.node.propose_op(Op::Auth(add)).await.expect("a new role");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn prefix_above_its_limit_refuses_only_its_own_growth() {
    let test = TestMember::start(&[]).await;
    let member = test.lifecycle.member().expect("the member is serving");
    write(&member, put("/a/1", "v")).await.unwrap();
    set_limit(&member, 1, keys(0)).await;
    let text = "etcdserver: limit exceeded: prefix \"/a/\" is limited to 0 keys; delete keys under \
                the prefix, or raise the limit with `quoratectl limit set`";
    assert_eq!(write(&member, put("/a/2", "v")).await, Err(Error::ResourceExhausted(text.into())));
    let get = RangeRequest { key: "/a/1".into(), ..RangeRequest::default() };
    let update = TxnRequest {
        compare: Vec::new(),
        success: vec![RequestOp { request: Some(Request::RequestPut(request("/a/1", "12"))) }],
        failure: vec![RequestOp { request: Some(Request::RequestRange(get)) }],
    };
    write(&member, Op::Txn(update)).await.unwrap();

    set_limit(&member, 2, LimitValues { bytes: Some(1), ..LimitValues::default() }).await;
    let large = PutRequest { value: vec![0; 5000].into(), ..request("/a/1", "") };
    assert!(write(&member, Op::Put(large)).await.is_err());
    write(&member, put("/a/1", "123")).await.expect("a little growth precedes many deletions");
    write(&member, put("/a/1", "34")).await.unwrap();
    let delete = DeleteRangeRequest { key: "/a/1".into(), ..DeleteRangeRequest::default() };
    write(&member, Op::DeleteRange(delete)).await.unwrap();
    write(&member, put("/b/1", "v")).await.unwrap();

    set_limit(&member, 3, LimitValues { report_only: true, ..keys(0) }).await;
    write(&member, put("/a/2", "v")).await.unwrap();
    assert_eq!(member.prefix_limits.totals(), PrefixTotals { refused: 2, reported: 1 });
    assert_eq!(member.prefix_limits.refused_recently(b"/a/"), 3);
    drop(member);
    test.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_writes_do_not_overshoot_and_release_their_reservations() {
    let test = TestMember::start(&[]).await;
    let member = test.lifecycle.member().expect("the member is serving");
    set_limit(&member, 1, keys(1)).await;
    let abandoned = admit(&member, &member.prefix_limits, &put("/a/x", "v")).await.unwrap();
    assert!(matches!(
        check(&member, &member.prefix_limits, &put("/a/y", "v")),
        Verdict::Contended(_)
    ));
    drop(abandoned);

    set_limit(&member, 2, keys(5)).await;
    let outcomes =
        join_all((0..40).map(|number| write(&member, put(&format!("/a/{number}"), "v")))).await;
    assert_eq!(outcomes.iter().flatten().count(), 5);
    assert!(member.prefix_limits.state.lock().reserved.is_empty());
    write(&member, put("/b/1", "v")).await.unwrap();
    drop(member);
    test.running.stop().await;
}
