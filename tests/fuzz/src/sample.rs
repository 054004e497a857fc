//! Commands of every kind, from which the seeds are made.

use api::authpb::Permission;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{
    AlarmRequest, CompactionRequest, Compare, DeleteRangeRequest, LeaseGrantRequest, PutRequest,
    RangeRequest, RequestOp, TxnRequest,
};
use store::v2::{self, New, Path, UnixNanos, Write};
use store::{AuthOp, Command, CommandId, LeaseId, MemberAttributes, MemberId, Op, PasswordHash};

/// A put without a lease.
pub fn put(key: &'static str) -> PutRequest {
    PutRequest { key: key.into(), value: "value".into(), ..PutRequest::default() }
}

/// A transaction with every kind of operation.
pub fn txn() -> TxnRequest {
    let range = RangeRequest { key: "a".into(), range_end: "z".into(), ..RangeRequest::default() };
    let delete = DeleteRangeRequest { key: "b".into(), prev_kv: true, ..Default::default() };
    let op = |request| RequestOp { request: Some(request) };
    TxnRequest {
        compare: vec![Compare { key: "none".into(), ..Compare::default() }],
        success: [Request::RequestPut(put("c")), Request::RequestDeleteRange(delete)]
            .map(op)
            .into(),
        failure: [Request::RequestRange(range), Request::RequestTxn(<_>::default())].map(op).into(),
    }
}

/// An internal command.
pub fn command(op: Op) -> Command {
    Command::new(CommandId { member: MemberId(1), sequence: 1 }, op)
}

/// Commands that leave rows in every table of the database.
pub fn commands() -> Vec<Command> {
    let v2_set = |path, expires| {
        let new = New { value: "value".into(), expires, ..New::default() };
        let write = Write::Set(Path::parse(path).expect("a short path"), new);
        Op::V2(v2::Request { at: UnixNanos(1), write })
    };
    let (name, hashed_password) = ("user".to_owned(), PasswordHash("hash".into()));
    let permission = Some(Permission { key: "a".into(), range_end: "b".into(), perm_type: 2 });
    let client_urls = vec!["http://m1:2379".to_owned()];
    let ops = [
        Op::ClusterVersion("3.7.0".into()),
        Op::MemberAttributes(MemberAttributes {
            member: MemberId(1),
            name: "m1".into(),
            client_urls,
        }),
        Op::LeaseGrant(LeaseGrantRequest { id: 7, ttl: 60 }),
        Op::LeaseGrant(LeaseGrantRequest { id: 8, ttl: 60 }),
        Op::Put(put("a")),
        Op::Put(PutRequest { lease: 7, ..put("a") }),
        Op::Put(put("b")),
        Op::Compact(CompactionRequest { revision: 3, physical: false }),
        Op::Txn(txn()),
        Op::DeleteRange(DeleteRangeRequest { key: "c".into(), ..Default::default() }),
        Op::LeaseRevoke(vec![LeaseId(8)]),
        v2_set("/d/k", None),
        v2_set("/t", Some(UnixNanos(9))),
        Op::Auth(AuthOp::UserAdd { name: name.clone(), hashed_password, no_password: false }),
        Op::Auth(AuthOp::RoleAdd { name: "role".into() }),
        Op::Auth(AuthOp::RoleGrantPermission { role: "role".into(), permission }),
        Op::Auth(AuthOp::UserGrantRole { user: name, role: "role".into() }),
        Op::Downgrade(Some("3.6.0".into())),
        Op::Alarm(AlarmRequest { action: 1, member_id: 1, alarm: 1 }),
    ];
    ops.map(command).into()
}
