//! Users and roles as observed on etcd 3.5. permissions.rs tests which requests each permission allows.

mod checks;

use crate::common::member::{Member, put};
use api::Error;
use api::authpb::Permission;
use api::authpb::permission::Type;
use api::etcdserverpb::alarm_request::AlarmAction;
use api::etcdserverpb::{AlarmRequest, AlarmType};
use quorate_store::{AuthChange, AuthOp, Change, Op, PasswordHash, ROOT, Token};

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
