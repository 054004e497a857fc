//! Users and roles as observed on etcd 3.5, and permission checks at apply time. permissions.rs tests which requests
//! each permission allows.

use crate::common::member::{Member, delete, put};
use api::Error;
use api::authpb::Permission;
use api::authpb::permission::Type;
use api::etcdserverpb::alarm_request::AlarmAction;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{
    AlarmRequest, AlarmType, CompactionRequest, LeaseGrantRequest, RangeRequest, RequestOp,
    TxnRequest,
};
use quorate_store::{
    AuthChange, AuthInfo, AuthOp, Change, Command, CommandId, LeaseId, MemberId, Op, PasswordHash,
    ROOT, Reply, Token, v2,
};

fn user_add(name: &str) -> AuthOp {
    let hashed_password = PasswordHash("$2b$04$hash".into());
    AuthOp::UserAdd { name: name.to_owned(), hashed_password, no_password: false }
}

fn user_delete(name: &str) -> AuthOp {
    AuthOp::UserDelete { name: name.to_owned() }
}

fn role_add(name: &str) -> AuthOp {
    AuthOp::RoleAdd { name: name.to_owned() }
}

fn role_delete(name: &str) -> AuthOp {
    AuthOp::RoleDelete { name: name.to_owned() }
}

fn grant_role(user: &str, role: &str) -> AuthOp {
    AuthOp::UserGrantRole { user: user.to_owned(), role: role.to_owned() }
}

fn revoke_role(user: &str, role: &str) -> AuthOp {
    AuthOp::UserRevokeRole { user: user.to_owned(), role: role.to_owned() }
}

fn permission(perm_type: Type, key: &str, range_end: &str) -> Permission {
    let (key, range_end) = (key.to_owned().into(), range_end.to_owned().into());
    Permission { perm_type: perm_type as i32, key, range_end }
}

fn grant(role: &str, perm_type: Type, key: &str, range_end: &str) -> AuthOp {
    let permission = Some(permission(perm_type, key, range_end));
    AuthOp::RoleGrantPermission { role: role.to_owned(), permission }
}

fn revoke(role: &str, key: &str, range_end: &str) -> AuthOp {
    let (key, range_end) = (key.to_owned().into(), range_end.to_owned().into());
    AuthOp::RoleRevokePermission { role: role.to_owned(), key, range_end }
}

fn authenticate(name: &str, checked_revision: u64) -> AuthOp {
    let simple_token = Token("abcdefghijklmnop.7".to_owned());
    AuthOp::Authenticate { name: name.to_owned(), simple_token, checked_revision }
}

fn apply_all(member: &mut Member, ops: impl IntoIterator<Item = AuthOp>) {
    for op in ops {
        member.auth(op.clone()).unwrap_or_else(|error| panic!("{op:?}: {error}"));
    }
}

/// A member with auth enabled, root, and one user whose role can read and write `k`.
fn enabled() -> Member {
    let mut member = Member::new(u64::MAX);
    apply_all(
        &mut member,
        [
            user_add(ROOT),
            grant_role(ROOT, ROOT),
            user_add("u"),
            role_add("r"),
            grant("r", Type::Readwrite, "k", ""),
            grant_role("u", "r"),
            AuthOp::Enable,
        ],
    );
    member
}

fn roles_of(member: &Member, user: &str) -> Vec<String> {
    member.store.read(|store| store.auth().user(user).unwrap().roles.clone())
}

fn permissions_of(member: &Member, role: &str) -> Vec<Permission> {
    member.store.read(|store| store.auth().role(role).unwrap().permissions.to_vec())
}

fn auth_changes(member: &Member) -> Vec<&AuthChange> {
    let auth = member.changes.iter().filter_map(|change| match change {
        Change::Auth(change) => Some(change),
        _ => None,
    });
    auth.collect()
}

/// The expected response and auth revision after each step were recorded from etcd 3.5.
#[test]
fn every_operation_responds_and_advances_the_auth_revision_as_in_etcd() {
    let mut member = Member::new(u64::MAX);
    let no_password = AuthOp::UserAdd {
        name: "np".to_owned(),
        hashed_password: PasswordHash::default(),
        no_password: true,
    };
    let change_password = |name: &str| AuthOp::UserChangePassword {
        name: name.to_owned(),
        hashed_password: PasswordHash("y".into()),
    };
    let nothing =
        |role: &str| AuthOp::RoleGrantPermission { role: role.to_owned(), permission: None };
    let script = [
        (AuthOp::Enable, Err(Error::RootUserNotExist), 1),
        (AuthOp::Disable, Ok(()), 1),
        (user_add(""), Err(Error::UserEmpty), 1),
        (user_add(ROOT), Ok(()), 2),
        (user_add(ROOT), Err(Error::UserAlreadyExist), 2),
        (no_password, Ok(()), 3),
        (user_add("empty"), Ok(()), 4),
        (AuthOp::Enable, Err(Error::RootRoleNotExist), 4),
        (role_add(""), Err(Error::RoleEmpty), 4),
        (role_add("r"), Ok(()), 5),
        (role_add("r"), Err(Error::RoleAlreadyExist), 5),
        (grant_role("nobody", "r"), Err(Error::UserNotFound), 5),
        (grant_role(ROOT, "none"), Err(Error::RoleNotFound), 5),
        (grant_role("nobody", "none"), Err(Error::UserNotFound), 5),
        (grant_role(ROOT, ROOT), Ok(()), 6),
        (grant_role(ROOT, ROOT), Ok(()), 6),
        (change_password("np"), Ok(()), 7),
        (change_password("nobody"), Err(Error::UserNotFound), 7),
        (role_delete(ROOT), Err(Error::RoleNotFound), 7),
        (role_add(ROOT), Ok(()), 8),
        (grant(ROOT, Type::Read, "z", ""), Ok(()), 9),
        (nothing("r"), Err(Error::PermissionNotGiven), 9),
        (nothing("none"), Err(Error::PermissionNotGiven), 9),
        (grant("r", Type::Read, "a", ""), Ok(()), 10),
        (grant("r", Type::Read, "a", ""), Ok(()), 11),
        (grant("r", Type::Write, "a", ""), Ok(()), 12),
        (grant("none", Type::Write, "a", ""), Err(Error::RoleNotFound), 12),
        (grant("r", Type::Read, "b", "\0"), Ok(()), 13),
        (revoke("r", "a", ""), Ok(()), 14),
        (revoke("r", "a", ""), Err(Error::PermissionNotGranted), 14),
        (revoke("none", "a", ""), Err(Error::RoleNotFound), 14),
        (grant_role("np", "r"), Ok(()), 15),
        (revoke_role("np", "zz"), Err(Error::RoleNotGranted), 15),
        (revoke_role("nobody", "zz"), Err(Error::UserNotFound), 15),
        (authenticate(ROOT, 15), Err(Error::AuthNotEnabled), 15),
        (AuthOp::Enable, Ok(()), 15),
        (AuthOp::Enable, Ok(()), 15),
        (authenticate(ROOT, 15), Ok(()), 15),
        (authenticate(ROOT, 14), Err(Error::AuthOldRevision), 15),
        (authenticate("np", 15), Err(Error::AuthFailed), 15),
        (authenticate("nobody", 15), Err(Error::AuthFailed), 15),
        (user_delete(ROOT), Err(Error::InvalidAuthMgmt), 15),
        (role_delete(ROOT), Err(Error::InvalidAuthMgmt), 15),
        (revoke_role(ROOT, ROOT), Err(Error::InvalidAuthMgmt), 15),
        (user_delete("nobody"), Err(Error::UserNotFound), 15),
        (role_delete("nope"), Err(Error::RoleNotFound), 15),
        (role_delete("r"), Ok(()), 16),
        (AuthOp::Disable, Ok(()), 17),
        (AuthOp::Disable, Ok(()), 17),
        (revoke_role(ROOT, ROOT), Ok(()), 18),
        (user_delete(ROOT), Ok(()), 19),
        (role_delete(ROOT), Ok(()), 20),
    ];
    for (step, (op, expected, revision)) in script.into_iter().enumerate() {
        let changes_before = member.changes.len();
        let outcome = member.auth(op.clone());
        assert_eq!(
            (&outcome, member.store.auth_revision()),
            (&expected, revision),
            "{step} {op:?}"
        );
        let silent = member.changes.len() == changes_before;
        assert!(outcome.is_ok() || silent, "{op:?} was refused and changed something");
    }
    assert_eq!(roles_of(&member, "np"), Vec::<String>::new());
    assert_eq!(
        member.store.current_revision(),
        1,
        "auth operations do not change the key revision"
    );
}

/// Newer etcd releases reject a permission that covers no key; 3.5 accepted it.
#[test]
fn a_permission_names_at_least_one_key() {
    let mut member = enabled();
    for (key, end) in [("b", "a"), ("b", "b"), ("", ""), ("", "\0"), ("", "b"), ("b\0", "b")] {
        let outcome = member.auth(grant("r", Type::Read, key, end));
        assert_eq!(outcome, Err(Error::InvalidAuthMgmt), "{key:?} {end:?}");
    }
    for (key, end) in [("b", "\0"), ("\0", "\0"), ("b", "b\0"), ("\u{10ffff}", "\0")] {
        assert_eq!(member.auth(grant("r", Type::Read, key, end)), Ok(()), "{key:?} {end:?}");
    }
}

#[test]
fn permissions_are_kept_by_key_and_the_same_range_is_replaced() {
    let mut member = enabled();
    let ranges = [("k", "l"), ("a", "c"), ("z", ""), ("a", ""), ("a", "b")];
    apply_all(&mut member, ranges.map(|(key, end)| grant("r", Type::Read, key, end)));
    apply_all(&mut member, [grant("r", Type::Write, "a", "b")]);
    let expected = [
        permission(Type::Read, "a", ""),
        permission(Type::Write, "a", "b"),
        permission(Type::Read, "a", "c"),
        permission(Type::Readwrite, "k", ""),
        permission(Type::Read, "k", "l"),
        permission(Type::Read, "z", ""),
    ];
    assert_eq!(permissions_of(&member, "r"), expected);
}

#[test]
fn users_roles_and_the_roles_of_a_user_are_listed_by_name() {
    let mut member = enabled();
    apply_all(&mut member, ["z", "b"].map(user_add));
    apply_all(&mut member, ["z", "b"].map(role_add));
    apply_all(&mut member, ["z", "b", ROOT].map(|role| grant_role("u", role)));
    member.store.read(|store| {
        let users: Vec<_> = store.auth().users().map(|user| user.name.as_str()).collect();
        let roles: Vec<_> = store.auth().roles().map(|role| role.name.as_str()).collect();
        assert_eq!((users, roles), (vec!["b", "root", "u", "z"], vec!["b", "r", "z"]));
    });
    assert_eq!(roles_of(&member, "u"), ["b", "r", ROOT, "z"]);
}

#[test]
fn deleted_role_is_revoked_from_all_users_and_not_restored_when_recreated() {
    let mut member = enabled();
    apply_all(&mut member, [role_delete("r"), role_add("r")]);
    apply_all(&mut member, [grant("r", Type::Readwrite, "k", "")]);
    assert_eq!(roles_of(&member, "u"), Vec::<String>::new());
    let user = member.user("u");
    let outcome = member.apply_as(Some(&user), Op::Put(put("k", "v")));
    assert_eq!(outcome, Err(Error::PermissionDenied));
}

#[test]
fn change_of_a_role_reaches_exactly_its_present_users_also_after_a_restart() {
    let mut member = enabled();
    for name in ["other", "revoked", "replaced", "deleted"] {
        apply_all(&mut member, [user_add(name), grant_role(name, "r")]);
    }
    apply_all(&mut member, [role_add("r2"), grant_role("other", "r2"), grant_role("u", "r2")]);
    apply_all(&mut member, [revoke_role("other", "r2"), revoke_role("revoked", "r")]);
    apply_all(&mut member, [user_delete("replaced"), user_add("replaced"), user_delete("deleted")]);
    for mut member in [member.restarted(), member] {
        apply_all(&mut member, [revoke("r", "k", ""), grant("r", Type::Write, "l", "")]);
        for (name, has_role) in
            [("u", true), ("other", true), ("revoked", false), ("replaced", false)]
        {
            let user = member.user(name);
            let mut may_put = |key| member.apply_as(Some(&user), Op::Put(put(key, "v"))).is_ok();
            assert_eq!((may_put("k"), may_put("l")), (false, has_role), "{name}");
        }
        apply_all(&mut member, [role_delete("r")]);
        assert_eq!(roles_of(&member, "u"), ["r2"]);
    }
}

#[test]
fn a_user_without_password_never_gets_a_hash() {
    let mut member = enabled();
    let hashed_password = PasswordHash("smuggled".into());
    let name = "np".to_owned();
    apply_all(
        &mut member,
        [
            AuthOp::UserAdd { name: name.clone(), hashed_password, no_password: true },
            AuthOp::UserChangePassword { name, hashed_password: PasswordHash("too".into()) },
        ],
    );
    let password = member.store.read(|store| store.auth().user("np").unwrap().password.clone());
    assert_eq!(password, PasswordHash::default());
}

#[test]
fn tokens_are_revoked_on_user_deletion_password_change_and_auth_disable() {
    let mut member = enabled();
    let revision = member.store.auth_revision();
    apply_all(&mut member, [authenticate("u", revision)]);
    let name = || "u".to_owned();
    let assigned =
        AuthChange::TokenAssigned { user: name(), token: Token("abcdefghijklmnop.7".to_owned()) };
    assert_eq!(auth_changes(&member).last(), Some(&&assigned));
    let hashed_password = PasswordHash("new".into());
    apply_all(
        &mut member,
        [
            AuthOp::UserChangePassword { name: name(), hashed_password },
            user_delete("u"),
            AuthOp::Disable,
        ],
    );
    let revoked: Vec<_> = auth_changes(&member)
        .into_iter()
        .filter_map(|change| match change {
            AuthChange::TokensRevoked(user) => Some(user.as_deref()),
            _ => None,
        })
        .collect();
    assert_eq!(revoked, [Some("u"), Some("u"), None]);
}

/// Signed tokens are self-contained, so members need not record them.
#[test]
fn empty_token_is_not_emitted_as_a_change() {
    let mut member = enabled();
    let checked_revision = member.store.auth_revision();
    let before = member.changes.len();
    let simple_token = Token::default();
    let op = AuthOp::Authenticate { name: "u".to_owned(), simple_token, checked_revision };
    apply_all(&mut member, [op]);
    assert_eq!(member.changes.len(), before);
}

/// The password may change between the comparison and the issuing of the token.
#[test]
fn authentication_overtaken_by_an_auth_change_must_be_retried() {
    let mut member = enabled();
    let checked = member.store.auth_revision();
    let name = "u".to_owned();
    let hashed_password = PasswordHash("new".into());
    apply_all(&mut member, [AuthOp::UserChangePassword { name, hashed_password }]);
    assert_eq!(member.auth(authenticate("u", checked)), Err(Error::AuthOldRevision));
}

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

#[test]
fn alarms_do_not_block_auth_administration() {
    for alarm in [AlarmType::Nospace, AlarmType::Corrupt] {
        let mut member = enabled();
        let activate = AlarmRequest {
            action: AlarmAction::Activate as i32,
            member_id: 1,
            alarm: alarm as i32,
        };
        member.apply(Op::Alarm(activate)).unwrap();
        let root = member.user(ROOT);
        for op in [user_add("x"), AuthOp::Disable] {
            assert!(member.apply_as(Some(&root), Op::Auth(op)).is_ok());
        }
    }
}

#[test]
fn auth_state_survives_a_restart() {
    let mut member = enabled();
    member.put("k", "v");
    apply_all(&mut member, [role_add("gone"), role_delete("gone"), user_add("x")]);
    apply_all(&mut member, [user_delete("x")]);
    let mut restarted = member.restarted();
    assert!(restarted.store.auth_is_enabled());
    assert_eq!(restarted.store.auth_revision(), member.store.auth_revision());
    let look = |member: &Member| {
        member.store.read(|store| {
            let users: Vec<_> = store.auth().users().cloned().collect();
            let roles: Vec<_> = store.auth().roles().cloned().collect();
            (users, roles)
        })
    };
    assert_eq!(look(&restarted), look(&member));
    let user = restarted.user("u");
    assert!(restarted.apply_as(Some(&user), Op::Put(put("k", "2"))).is_ok());
    let denied = restarted.apply_as(Some(&user), Op::Put(put("l", "2")));
    assert_eq!(denied, Err(Error::PermissionDenied));
}

#[test]
fn lock_free_auth_state_is_updated_by_a_snapshot() {
    let member = enabled();
    let other = Member::new(u64::MAX);
    assert!(!other.store.auth_is_enabled() && other.store.auth_revision() == 1);
    let state = auth_changes(&member);
    let mut loader = quorate_store::Store::loader(quorate_store::Options::default());
    state.into_iter().for_each(|change| loader.auth(change.clone()));
    other.store.replace(loader.finish());
    assert!(other.store.auth_is_enabled());
    assert_eq!(other.store.auth_revision(), member.store.auth_revision());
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
