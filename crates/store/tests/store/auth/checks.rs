//! Permission checks at apply time, with the cases of etcd's security advisories.

use api::Error;
use api::authpb::permission::Type;
use api::etcdserverpb::alarm_request::AlarmAction;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{
    AlarmRequest, AlarmType, CompactionRequest, LeaseGrantRequest, RangeRequest, RequestOp,
    TxnRequest,
};
use quorate_store::{AuthInfo, AuthOp, Command, CommandId, LeaseId, MemberId, Op, ROOT, Reply, v2};

use super::{
    apply_all, authenticate, enabled, grant, grant_role, revoke, role_add, user_add, user_delete,
};
use crate::common::member::{Member, delete, put};

#[test]
fn permissions_are_evaluated_at_the_commands_log_position() {
    let mut member = enabled();
    let (user, root) = (member.user("u"), member.user(ROOT));
    let id = CommandId { member: MemberId(1), sequence: 1 };
    let of = |user: &AuthInfo, op| Command::of_client(id, Some(user), op);
    let outcomes = member.apply_commands(&[
        of(&user, Op::Put(put("k", "1"))),
        of(&root, Op::Auth(revoke("r", "k", ""))),
        of(&user, Op::Put(put("k", "2"))),
        of(&root, Op::Put(put("k", "3"))),
    ]);
    assert!(outcomes[0].is_ok() && outcomes[1].is_ok());
    // Both logins were checked at an outdated auth revision; the error makes them retry.
    assert_eq!(outcomes[2], Err(Error::AuthOldRevision));
    assert_eq!(outcomes[3], Err(Error::AuthOldRevision));
    let user = member.user("u");
    let denied = member.apply_as(Some(&user), Op::Put(put("k", "2")));
    assert_eq!(denied, Err(Error::PermissionDenied));
    let root = member.user(ROOT);
    assert!(member.apply_as(Some(&root), Op::Put(put("k", "3"))).is_ok());
    assert_eq!(member.store.current_revision(), 3);
}

/// As in etcd, an administrator's second command must not fail because the first advanced the auth revision.
#[test]
fn root_only_commands_do_not_require_the_latest_auth_revision() {
    let mut member = enabled();
    let root = member.user(ROOT);
    for op in [user_add("a"), user_add("b"), grant_role("a", "r")] {
        assert!(member.apply_as(Some(&root), Op::Auth(op)).is_ok());
    }
}

/// Roles grant v3 keys. A grant on all v3 keys must not give access to the separate v2 key space.
#[test]
fn v2_keys_require_the_root_role() {
    let mut member = enabled();
    apply_all(&mut member, [grant("r", Type::Readwrite, "\0", "\0")]);
    let write = |write| Op::V2(v2::Request { at: v2::UnixNanos(1), write });
    let set = write(v2::Write::Set(v2::Path::parse("/a").unwrap(), v2::New::default()));
    let (user, root) = (member.user("u"), member.user(ROOT));
    assert_eq!(member.apply_as(Some(&user), set.clone()), Err(Error::PermissionDenied));
    assert_eq!(member.apply_as(None, set.clone()), Err(Error::UserEmpty));
    assert!(matches!(member.apply_as(Some(&root), set), Ok(Reply::V2(Ok(_)))));
    assert_eq!(member.apply(write(v2::Write::Expire(1))), Ok(Reply::Empty));
}

fn every_write() -> Vec<Op> {
    let put_op = RequestOp { request: Some(Request::RequestPut(put("k", "v"))) };
    vec![
        Op::Put(put("k", "v")),
        Op::DeleteRange(delete("k", "")),
        Op::Txn(TxnRequest { success: vec![put_op], ..Default::default() }),
        Op::Txn(TxnRequest::default()),
        Op::LeaseGrant(LeaseGrantRequest { ttl: 5, id: 5 }),
        Op::LeaseRevoke(vec![LeaseId(4)]),
        Op::Compact(CompactionRequest::default()),
        Op::Alarm(AlarmRequest::default()),
        Op::Auth(AuthOp::Disable),
        Op::Auth(user_add("x")),
        Op::ClusterVersion("9.9.0".to_owned()),
    ]
}

#[test]
fn anonymous_client_cannot_write() {
    let mut member = enabled();
    member.grant(4, 60).unwrap();
    let before = member.changes.len();
    for op in every_write() {
        assert_eq!(member.apply_as(None, op.clone()), Err(Error::UserEmpty), "{op:?}");
    }
    assert_eq!(member.changes.len(), before);
}

#[test]
fn deleted_user_cannot_write() {
    let mut member = enabled();
    member.grant(4, 60).unwrap();
    apply_all(&mut member, [user_delete("u")]);
    let user = member.user("u");
    let before = member.changes.len();
    for op in every_write() {
        let error = member.apply_as(Some(&user), op.clone()).unwrap_err();
        assert!(matches!(error, Error::PermissionDenied | Error::UserNotFound), "{op:?}: {error}");
    }
    assert_eq!(member.changes.len(), before);
}

#[test]
fn permissions_are_not_checked_while_auth_is_disabled() {
    let mut member = enabled();
    apply_all(&mut member, [AuthOp::Disable]);
    member.grant(4, 60).unwrap();
    for op in every_write() {
        let outcome = member.apply_as(None, op.clone());
        assert!(!matches!(outcome, Err(Error::UserEmpty)), "{op:?}");
    }
}

/// Lease expiry, automatic compaction, quota alarms and member attributes are proposed without a user.
#[test]
fn member_commands_bypass_permission_checks() {
    let mut member = enabled();
    member.grant(4, 60).unwrap();
    member.put("k", "1");
    member.revoke(&[4]).unwrap();
    member.compact(2).unwrap();
    let alarm = AlarmRequest {
        action: AlarmAction::Activate as i32,
        member_id: 1,
        alarm: AlarmType::Nospace as i32,
    };
    assert!(member.apply(Op::Alarm(alarm)).is_ok());
}

/// CVE-2026-33343 / GHSA-rfx7-8w68-q57q: etcd did not check permissions in nested transactions.
#[test]
fn ghsa_rfx7_8w68_q57q_a_nested_transaction_is_checked_however_deep() {
    let mut member = enabled();
    let user = member.user("u");
    let nest = |inner: RequestOp, success: bool| {
        let (success, failure) =
            if success { (vec![inner], vec![]) } else { (vec![], vec![inner]) };
        let nested = TxnRequest { success, failure, ..Default::default() };
        RequestOp { request: Some(Request::RequestTxn(nested)) }
    };
    let forbidden = || {
        let range = RangeRequest { key: "secret".into(), ..Default::default() };
        [
            Request::RequestPut(put("secret", "v")),
            Request::RequestDeleteRange(delete("secret", "")),
            Request::RequestRange(range),
        ]
    };
    for (outer, inner) in [(true, true), (true, false), (false, true), (false, false)] {
        for request in forbidden() {
            let op = RequestOp { request: Some(request) };
            let deep = nest(nest(op, inner), outer);
            let txn = TxnRequest { success: vec![deep], ..Default::default() };
            let outcome = member.apply_as(Some(&user), Op::Txn(txn));
            assert_eq!(outcome, Err(Error::PermissionDenied));
        }
    }
    assert_eq!(member.store.current_revision(), 1);
}

/// CVE-2026-33413 / GHSA-q8m4-xhhv-38mg: some RPCs had no permission check. This covers those that go through the raft
/// log.
#[test]
fn ghsa_q8m4_xhhv_38mg_alarms_compactions_and_leases_require_permission() {
    let mut member = enabled();
    let user = member.user("u");
    member.grant(4, 60).unwrap();
    member.apply(Op::Put(api::etcdserverpb::PutRequest { lease: 4, ..put("secret", "") })).unwrap();
    let alarm = |action: AlarmAction| AlarmRequest {
        action: action as i32,
        member_id: 1,
        alarm: AlarmType::Corrupt as i32,
    };
    let root_only = [
        Op::Compact(CompactionRequest { revision: 1, physical: false }),
        Op::Alarm(alarm(AlarmAction::Activate)),
        Op::Alarm(alarm(AlarmAction::Deactivate)),
        Op::LeaseRevoke(vec![LeaseId(4)]),
    ];
    for op in root_only {
        let outcome = member.apply_as(Some(&user), op.clone());
        assert_eq!(outcome, Err(Error::PermissionDenied), "{op:?}");
        assert_eq!(member.apply_as(None, op.clone()), Err(Error::UserEmpty), "{op:?}");
    }
    let any_user =
        [Op::Alarm(alarm(AlarmAction::Get)), Op::LeaseGrant(LeaseGrantRequest { ttl: 5, id: 5 })];
    for op in any_user {
        assert_eq!(member.apply_as(None, op.clone()), Err(Error::UserEmpty), "{op:?}");
        assert!(member.apply_as(Some(&user), op).is_ok());
    }
    member.store.read(|store| {
        let user = Some(&user);
        let denied = Err(Error::PermissionDenied);
        assert_eq!(store.check_lease_keep_alive(user, LeaseId(4)), denied);
        assert_eq!(store.check_leases(user), denied);
        assert_eq!(store.check_leases(None), Err(Error::UserEmpty));
        assert_eq!(store.auth().check_any_user(None), Err(Error::UserEmpty));
    });
}

/// Knowing a lease ID must not be enough to list the lease's keys.
#[test]
fn lease_keys_are_shown_only_to_users_who_may_read_them() {
    let mut member = enabled();
    member.grant(4, 60).unwrap();
    for key in ["k", "secret"] {
        let put = api::etcdserverpb::PutRequest { lease: 4, ..put(key, "") };
        member.apply(Op::Put(put)).unwrap();
    }
    let look = |member: &Member, name| {
        let user = member.user(name);
        member.store.read(|store| store.check_lease_time_to_live(Some(&user), LeaseId(4)))
    };
    assert_eq!(look(&member, "u"), Err(Error::PermissionDenied));
    assert_eq!(look(&member, ROOT), Ok(()));
    member.delete("secret");
    assert_eq!(look(&member, "u"), Ok(()));
}

/// GHSA-xg4h-6gfc-h4m8: a grant on one key let its holder watch every key after it.
#[test]
fn ghsa_xg4h_6gfc_h4m8_a_grant_on_one_key_is_for_one_key() {
    let member = enabled();
    let user = member.user("u");
    member.store.read(|store| {
        let auth = store.auth();
        assert_eq!(auth.may_watch(Some(&user), b"k", b""), Ok(()));
        for end in [b"\0".as_slice(), b"l", b"k\0\0", b"z"] {
            let denied = Err(Error::PermissionDenied);
            assert_eq!(auth.may_watch(Some(&user), b"k", end), denied, "{end:?}");
            assert_eq!(auth.check_read(Some(&user), b"k", end), denied, "{end:?}");
            assert_eq!(auth.check_write(Some(&user), b"k", end), denied, "{end:?}");
        }
        assert_eq!(auth.may_watch(Some(&user), b"", b"\0"), Err(Error::PermissionDenied));
    });
}

#[test]
fn a_grant_on_everything_covers_a_watch_of_everything() {
    let mut member = enabled();
    apply_all(&mut member, [grant("r", Type::Read, "\0", "\0")]);
    let user = member.user("u");
    member.store.read(|store| {
        assert_eq!(store.auth().may_watch(Some(&user), b"", b"\0"), Ok(()));
        assert_eq!(store.auth().may_watch(Some(&user), b"k", b"\0"), Ok(()));
    });
}

/// CVE-2021-28235: a password could be read in memory and debug output.
#[test]
fn cve_2021_28235_no_secret_appears_in_debug_or_display_output() {
    let mut member = enabled();
    let revision = member.store.auth_revision();
    apply_all(&mut member, [authenticate("u", revision)]);
    let user = member.store.read(|store| store.auth().user("u").unwrap().clone());
    let id = CommandId { member: MemberId(1), sequence: 1 };
    let command = Command::new(id, Op::Auth(user_add("u")));
    let shown = format!("{user:?} {command:?} {command} {:?} {:?}", command.op(), member.changes);
    assert!(!shown.contains("$2b$") && !shown.contains("abcdefghijklmnop"), "{shown}");
}

#[test]
fn user_can_read_itself_and_its_roles_and_root_can_read_everything() {
    let mut member = enabled();
    apply_all(&mut member, [role_add("other")]);
    let (user, root) = (member.user("u"), member.user(ROOT));
    member.store.read(|store| {
        let auth = store.auth();
        assert_eq!(auth.check_user_get(Some(&user), "u"), Ok(()));
        assert_eq!(auth.check_user_get(Some(&user), ROOT), Err(Error::PermissionDenied));
        assert_eq!(auth.check_user_get(Some(&root), "u"), Ok(()));
        assert_eq!(auth.check_role_get(Some(&user), "r"), Ok(()));
        assert_eq!(auth.check_role_get(Some(&user), "other"), Err(Error::PermissionDenied));
        assert_eq!(auth.check_role_get(Some(&root), "other"), Ok(()));
        assert_eq!(auth.check_user_get(None, "u"), Err(Error::UserEmpty));
        assert_eq!(auth.check_role_get(None, "r"), Err(Error::UserEmpty));
    });
}
