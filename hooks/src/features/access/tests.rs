//! Decisions about users, against a model of the store that rejects what the real one rejects.

use std::collections::BTreeSet;

use tls::make::{Authority, Usage, Validity};

use super::admission::{Admission, admit_administrators};
use super::etcd_client::requests::{Certificate, Request, Requirer};
use super::options::{RootPassword, checked};
use super::policy::Policy;
use super::users::{
    ALL_KEYS_ROLE, Change, Marker, StoreAuth, StoreUser, converge, grant_all_keys, withdraw,
};
use crate::model::auth::{AuthState, Grant, Passwords};
use crate::model::credentials::RedactedString;

const NOW: i64 = 1_800_000_000;

fn apply(store: &mut StoreAuth, changes: &[Change]) {
    for change in changes {
        let is_accepted = match change.clone() {
            Change::Enable => {
                store.enabled = true;
                store.users["root"].roles.contains("root")
            }
            Change::Disable => std::mem::take(&mut store.enabled),
            Change::AddUser { user, password } => {
                let new = StoreUser { no_password: password.is_none(), ..StoreUser::default() };
                store.users.insert(user, new).is_none()
            }
            Change::DeleteUser { user } => {
                store.users.remove(&user).is_some() && !(store.enabled && user == "root")
            }
            Change::SetPassword { user, .. } => !store.users[&user].no_password,
            Change::AddRole { role } => store.roles.insert(role, BTreeSet::new()).is_none(),
            Change::DeleteRole { role } => {
                store.users.values_mut().for_each(|user| user.roles.retain(|one| *one != role));
                store.roles.remove(&role).is_some()
            }
            Change::GrantRole { user, role } => {
                (role == "root" || store.roles.contains_key(&role))
                    && store.users.get_mut(&user).unwrap().roles.insert(role)
            }
            Change::RevokeRole { user, role } => {
                store.users.get_mut(&user).unwrap().roles.remove(&role)
            }
            Change::GrantPrefix { role, prefix } => {
                store.roles.get_mut(&role).unwrap().insert(prefix)
            }
            Change::RevokePrefix { role, prefix } => {
                store.roles.get_mut(&role).unwrap().remove(&prefix)
            }
        };
        assert!(is_accepted, "{change:?}");
    }
}

fn passwords() -> Passwords {
    Passwords { root: Some(RedactedString("r".into())), backup: RedactedString("b".into()) }
}

fn state(administrators: &[&str], grants: &[(&str, &str)]) -> AuthState {
    let grant = |(user, prefix): &(&str, &str)| Grant {
        user: (*user).into(),
        prefix: (*prefix).into(),
        ..Grant::default()
    };
    AuthState {
        administrators: administrators.iter().map(|name| (*name).to_owned()).collect(),
        grants: grants.iter().map(grant).collect(),
        ..AuthState::default()
    }
}

fn converged(mut store: StoreAuth, token: &str, state: &AuthState) -> StoreAuth {
    let passwords = passwords().for_store(&RootPassword::Unset, &store);
    let changes = converge(&store, &Marker::new(token), state, &passwords);
    apply(&mut store, &changes);
    store
}

fn withdrawn(mut store: StoreAuth, token: &str) -> StoreAuth {
    let changes = withdraw(&store, &Marker::new(token));
    apply(&mut store, &changes);
    store
}

fn by_hand() -> StoreAuth {
    let json = r#"{"enabled":true,"roles":{"readers":[]},"v2_users":["old"],
        "users":{"root":{"roles":["root"]},"flannel":{"roles":["readers"]}}}"#;
    serde_json::from_str(json).unwrap()
}

#[test]
fn users_exist_before_authentication_is_enabled() {
    let changes =
        converge(&StoreAuth::default(), &Marker::new("A"), &state(&["flannel"], &[]), &passwords());
    assert_eq!(changes.last(), Some(&Change::Enable));
    let store = converged(StoreAuth::default(), "A", &state(&["flannel"], &[]));
    assert!(
        ["root", "juju-backup", "flannel"]
            .iter()
            .all(|name| store.users[*name].roles.contains("root"))
    );
}

#[test]
fn a_hook_killed_after_any_change_is_continued_by_the_next() {
    let first = state(&["flannel", "both"], &[("a", "/a/"), ("both", "/b/")]);
    let second = state(&["calico"], &[("both", "/c/"), ("both", "/d/")]);
    let mut before = StoreAuth::default();
    for state in [first, second] {
        let after = converged(before.clone(), "A", &state);
        let changes = converge(&before, &Marker::new("A"), &state, &passwords());
        for count in 0..=changes.len() {
            let mut store = before.clone();
            apply(&mut store, &changes[..count]);
            assert_eq!(converged(store, "A", &state), after, "after {count} changes");
        }
        before = after;
    }
    assert_eq!(before.users.keys().collect::<Vec<_>>(), ["both", "calico", "juju-backup", "root"]);
    assert!(!before.users["both"].roles.contains("root") && !before.roles.contains_key("a"));
    assert_eq!(before.roles["both"], ["/c/".to_owned(), "/d/".to_owned()].into());
    let off = withdrawn(before, "A");
    assert!(!off.enabled && off.roles.is_empty() && off.users.len() == 1, "{off:?}");
}

#[test]
fn authentication_that_an_operator_enabled_is_left_as_it_was() {
    assert_eq!(withdraw(&by_hand(), &Marker::new("A")), []);
    assert_eq!(passwords().for_store(&RootPassword::Unset, &by_hand()).root, None);
    let managed = converged(
        by_hand(),
        "A",
        &state(&["flannel", "calico"], &[("a", "/a/"), ("readers", "/r/")]),
    );
    assert_eq!(managed.users["flannel"], by_hand().users["flannel"]);
    assert!(managed.users.contains_key("calico") && !managed.users.contains_key("readers"));
    assert_eq!(withdrawn(managed, "A"), by_hand());
}

#[test]
fn backup_of_another_application_stays_closed_until_the_option_takes_it_over() {
    let restored = converged(StoreAuth::default(), "A", &state(&["flannel", "gone"], &[]));
    assert_eq!(withdraw(&restored, &Marker::new("B")), []);
    let wanted = state(&["flannel"], &[]);
    assert_eq!(converged(restored, "B", &wanted), converged(StoreAuth::default(), "B", &wanted));
}

#[test]
fn unreadable_secret_keeps_the_password_but_never_leaves_the_store_open() {
    let invalid = RootPassword::Invalid(String::new());
    let enabled = converged(StoreAuth::default(), "A", &AuthState::default());
    assert_eq!(passwords().for_store(&invalid, &enabled).root, None);
    assert_eq!(passwords().for_store(&invalid, &StoreAuth::default()), passwords());
}

#[test]
fn password_from_a_file_is_cleaned_and_a_bad_one_is_refused() {
    assert_eq!(checked("\u{feff}a b\r\n"), Ok(RedactedString("a b".into())));
    for bad in ["", "\n", "a\nb", &"x".repeat(73)] {
        assert!(checked(bad).is_err(), "{bad:?}");
    }
}

fn authority() -> Authority {
    Authority::new("theirs", Validity::days(NOW - 200_000, 33)).unwrap()
}

fn issued(authority: &Authority, name: &str, usage: Usage, validity: Validity) -> String {
    let request =
        tls::make::Request { common_name: name.to_owned(), sans: Vec::new(), usage, validity };
    authority.issue(&request).unwrap().cert_pem
}

fn leaf(name: &str) -> String {
    issued(&authority(), name, Usage::Client, Validity::days(NOW, 10))
}

fn requirer(number: u32, app: &str, prefix: &str, pem: &str) -> Requirer {
    let certificate = Certificate::Pem(pem.to_owned());
    Requirer {
        relation: format!("etcd-client:{number}").parse().unwrap(),
        app: app.to_owned(),
        is_v1: false,
        is_remote: false,
        key: None,
        requests: vec![Request {
            id: String::new(),
            salt: String::new(),
            prefix: prefix.to_owned(),
            certificate,
        }],
        error: None,
    }
}

/// Returns the reasons for refusals.
fn admit(state: &mut AuthState, requirers: &[Requirer]) -> String {
    let admission = Admission {
        store: &by_hand(),
        policy: &Policy::default(),
        authorities: "",
        has_other_clients: true,
        now_s: NOW,
    };
    admission.admit(state, requirers).into_iter().map(|refusal| refusal.reason).collect()
}

#[test]
fn request_for_the_rights_of_somebody_else_is_refused() {
    let holder = requirer(9, "first", "/first/", &leaf("first"));
    let mut before = AuthState::default();
    admit_administrators(&mut before, None, &[("calico".to_owned(), Some(leaf("calico")))]);
    assert_eq!(admit(&mut before, std::slice::from_ref(&holder)), "");
    let names = [
        "root",
        "operator",
        "juju-backup",
        "cos-agent",
        "etcd.member",
        "juju:1:user",
        "first",
        "calico",
        "flannel",
        "readers",
        "old",
    ];
    let prefixes = ["/first/", "/first/a", "/f", "/", "/registry/secrets"];
    let ca = authority();
    let cases = names.map(|name| ("/x/", leaf(name), "belongs to another user")).into_iter();
    let cases = cases.chain(prefixes.map(|prefix| (prefix, leaf("x"), "overlaps"))).chain([
        ("", leaf("x"), "etcd-client-all-keys"),
        ("\0", leaf("x"), "control character"),
        ("/x/", leaf(""), "needs a common name"),
        ("/x/", ca.cert_pem().to_owned() + &leaf("x"), "CA certificate"),
        ("/x/", issued(&ca, "x", Usage::Server, Validity::days(NOW, 1)), "not valid for clients"),
        ("/x/", issued(&ca, "x", Usage::Client, Validity::days(NOW - 200_000, 1)), "expired"),
        ("/x/", "text".to_owned(), "not a PEM certificate"),
    ]);
    for (prefix, pem, reason) in cases {
        let mut state = before.clone();
        let refusal = admit(&mut state, &[requirer(1, "second", prefix, &pem), holder.clone()]);
        assert!(refusal.contains(reason), "{prefix:?} {reason}: {refusal}");
        assert_eq!(state, before);
    }
}

#[test]
fn only_the_first_certificate_is_trusted_and_a_refused_renewal_keeps_it() {
    let (mut state, pem) = (AuthState::default(), leaf("app"));
    let chain = format!("\u{feff}{pem}{}", authority().cert_pem()).replace('\n', "\r\n");
    assert_eq!(admit(&mut state, &[requirer(1, "app", "/a/", &chain)]), "");
    assert_eq!(state.certificates(), std::slice::from_ref(&pem));
    assert_ne!(admit(&mut state, &[requirer(1, "app", "/a/", &leaf("root"))]), "");
    assert_eq!(state.certificates(), [pem]);
    let renewed = leaf("renamed");
    assert_eq!(admit(&mut state, &[requirer(1, "app", "/a/", &renewed)]), "");
    assert_eq!((state.certificates(), state.grants[0].user.as_str()), (vec![renewed], "renamed"));
}

/// An open connection keeps its common name after its certificate is no longer trusted.
#[test]
fn name_passes_to_another_application_only_after_all_members_have_restarted() {
    let mut state = AuthState::default();
    admit(&mut state, &[requirer(1, "first", "/a/", &leaf("name"))]);
    let second = [requirer(2, "second", "/b/", &leaf("name"))];
    assert!(admit(&mut state, &second).contains("another user"));
    let on_db = [("name".to_owned(), Some(leaf("name")))];
    assert!(
        admit_administrators(&mut state, None, &on_db).is_some() && state.administrators.is_empty()
    );
    assert_eq!(admit(&mut state.clone(), &[requirer(3, "first", "/a/", &leaf("name"))]), "");
    state.release_names(100, 50);
    assert!(admit(&mut state, &second).contains("another user"));
    state.release_names(200, 101);
    assert_eq!(admit(&mut state, &second), "");
}

#[test]
fn name_of_a_former_db_client_is_reserved_while_its_certificate_is_valid() {
    let mut state = AuthState::default();
    admit_administrators(&mut state, None, &[("calico".to_owned(), Some(leaf("calico")))]);
    admit_administrators(&mut state, None, &[]);
    let now_s = NOW.unsigned_abs();
    state.release_names(now_s, 0);
    state.release_names(now_s + 2, now_s + 1);
    assert!(state.administrators.is_empty() && state.names.contains_key("calico"));
    state.release_names(now_s + 1_000_000, now_s + 1_000_000);
    assert!(state.names.is_empty());
}

#[test]
fn grant_ends_when_kubernetes_is_related_later() {
    let (mut state, store) = (AuthState::default(), by_hand());
    let requirers = [requirer(1, "a", "/reg", &leaf("a")), requirer(2, "b", "/b/", &leaf("b"))];
    let alone = Admission {
        store: &store,
        policy: &Policy::default(),
        authorities: "",
        has_other_clients: false,
        now_s: NOW,
    };
    assert_eq!(alone.admit(&mut state, &requirers), []);
    assert!(admit(&mut state, &requirers).contains("`/reg` overlaps"));
    assert_eq!(state.grants.iter().map(|grant| &grant.app).collect::<Vec<_>>(), ["b"]);
}

#[test]
fn prefix_stays_reserved_until_its_relation_ends() {
    let owner = requirer(2, "b", "/b/", &leaf("b"));
    let rival = requirer(1, "a", "/b/", &leaf("a"));
    let (mut upgraded, mut absent) = (owner.clone(), owner.clone());
    upgraded.requests[0].id = "v1".to_owned();
    absent.requests[0].certificate = Certificate::Absent;
    let mut state = AuthState::default();
    assert_eq!(admit(&mut state, std::slice::from_ref(&owner)), "");
    for (changed, grants) in [(upgraded, 1), (absent, 0), (owner, 1)] {
        state = serde_json::from_str(&state.text()).unwrap();
        assert!(admit(&mut state, &[rival.clone(), changed]).contains("overlaps"));
        assert_eq!(state.grants.len(), grants);
        assert!(state.grants.iter().all(|grant| grant.app == "b"));
    }
    assert_eq!(admit(&mut state, &[rival]), "");
}

#[test]
fn relation_reserves_a_limited_number_of_prefixes() {
    let (mut state, pem) = (AuthState::default(), leaf("a"));
    let mut ask =
        |number: u32| admit(&mut state, &[requirer(1, "a", &format!("/{number}/"), &pem)]);
    (0..32).for_each(|number| assert_eq!(ask(number), ""));
    assert!(ask(32).contains("has used 32 prefixes"));
    assert_eq!(ask(0), "");
}

#[test]
fn disabling_waits_for_new_confirmations_only_after_a_requirer_was_trusted() {
    let mut state = AuthState::default();
    admit_administrators(&mut state, None, &[("calico".to_owned(), Some(leaf("calico")))]);
    assert!(!state.revoke_grants());
    admit(&mut state, &[requirer(1, "a", "/a/", &leaf("a"))]);
    let confirmed = state.trust_id();
    assert!(state.revoke_grants());
    assert!(state.certificates().is_empty() && state.trust_id() != confirmed);
    assert!(state.revoke_grants(), "the next hook must wait too");
}

fn policy(all_keys: &str, users: &str) -> Result<Policy, String> {
    let policy = policy_in(&AuthState::default(), all_keys, users);
    policy.problem.clone().map_or(Ok(policy), |error| Err(error.to_string()))
}

fn policy_in(state: &AuthState, all_keys: &str, users: &str) -> Policy {
    let options =
        serde_json::json!({ "etcd-client-all-keys": all_keys, "etcd-client-users": users });
    Policy::read(&juju::Config::from_config(serde_json::from_value(options).unwrap()), state)
}

/// One round of the Juju leader. Returns the reasons for refusals.
fn round(
    store: &mut StoreAuth,
    state: &mut AuthState,
    policy: &Policy,
    requirers: &[Requirer],
) -> String {
    let admission =
        Admission { store, policy, authorities: "", has_other_clients: false, now_s: NOW };
    let refusals = admission.admit(state, requirers);
    let (adoptions, adopted) = admission.adopt(state);
    apply(store, &adoptions);
    assert_eq!(*store, adopted);
    *store = converged(adopted.clone(), "A", state);
    apply(store, &grant_all_keys(&adopted, state));
    refusals.into_iter().map(|refusal| refusal.reason).collect()
}

#[test]
fn policy_is_read_from_a_file_and_a_bad_one_is_refused() {
    assert_eq!(
        policy("\u{feff}a\r\nb\r\n", "a = x y\r\nb=z,").unwrap(),
        policy("a,b", "a=x y,b=z").unwrap()
    );
    for (all_keys, users) in
        [("*", ""), ("a b", ""), ("", "a"), ("", "a="), ("", "a=root"), ("", "a=x,b=x")]
    {
        assert!(policy(all_keys, users).is_err(), "{all_keys} {users}");
    }
}

#[test]
fn existing_user_passes_only_to_the_application_that_the_operator_names() {
    let json = r#"{"enabled":true,"v2_users":["v2"],
        "roles":{"shop":["/shop/","/old/"],"human":[],"admin":[],"shared":[],"v2":[]},
        "users":{"root":{"roles":["root"]},"human":{"roles":["human"]},"guest":{"roles":["shared"]},
        "shop":{"roles":["shop"],"no_password":true},"v2":{"roles":["v2"],"no_password":true},
        "admin":{"roles":["admin","root"],"no_password":true},
        "shared":{"roles":["shared"],"no_password":true}}}"#;
    let mut state = AuthState::default();
    let before = converged(serde_json::from_str(json).unwrap(), "A", &state);
    let mut store = before.clone();
    for (users, app, name, prefix, reason) in [
        ("", "shop", "shop", "/shop/", "assign it in option etcd-client-users"),
        ("shop=shop", "a", "shop", "/shop/", "another user"),
        ("shop=absent", "a", "absent", "/a/", "another user"),
        ("", "a", "a", "/shop/cards/", "overlaps an existing user"),
        ("a=human", "a", "human", "/a/", "another user"),
        ("a=admin", "a", "admin", "/a/", "another user"),
        ("a=shared", "a", "shared", "/a/", "another user"),
        ("a=v2", "a", "v2", "/a/", "another user"),
    ] {
        let requirers = [requirer(1, app, prefix, &leaf(name))];
        let refusal = round(&mut store, &mut state, &policy("", users).unwrap(), &requirers);
        assert!(refusal.contains(reason), "{users} {name}: {refusal}");
        assert!(store == before && state.grants.is_empty(), "{users} {name}");
    }
    let shop = [requirer(1, "web", "/shop/", &leaf("shop"))];
    for users in ["web=shop", ""] {
        assert_eq!(round(&mut store, &mut state, &policy("", users).unwrap(), &shop), "");
        assert_eq!(store.roles["shop"], ["/shop/".to_owned()].into());
    }
    round(&mut store, &mut state, &Policy::default(), &[]);
    assert!(!store.users.contains_key("shop"));
}

#[test]
fn access_to_all_keys_follows_the_option() {
    let (mut store, mut state) = (StoreAuth::default(), AuthState::default());
    let requirers = [
        requirer(1, "k8s", "/", &leaf("k8s")),
        requirer(2, "a", "/a/", &leaf("a")),
        requirer(3, "b", "/registry/secrets/", &leaf("b")),
    ];
    let holders = |store: &StoreAuth| -> Vec<String> {
        let users = store.users.iter().filter(|(_, user)| user.roles.contains(ALL_KEYS_ROLE));
        users.map(|(name, _)| name.clone()).collect()
    };
    for (apps, expected) in [("k8s,a", &["a", "k8s"][..]), ("k8s", &["k8s"][..])] {
        let policy = policy(apps, "").unwrap();
        assert!(
            round(&mut store, &mut state, &policy, &requirers).starts_with("prefix `/registry/")
        );
        assert_eq!(holders(&store), expected);
        assert_eq!(policy_in(&state, "typo!", "").all_keys, policy.all_keys);
        assert!(policy_in(&state, "", "typo!").all_keys.is_empty());
    }
    assert_eq!(store.roles["a"], ["/a/".to_owned()].into());
    assert!(withdrawn(store.clone(), "A").roles.is_empty());
    assert!(round(&mut store, &mut state, &Policy::default(), &requirers).contains("`/` overlaps"));
    assert!(!store.users.contains_key("k8s") && !store.roles.contains_key(ALL_KEYS_ROLE));
}

#[test]
fn own_keys_of_an_application_with_all_keys_stay_closed_to_others() {
    for (held, of_listed, later, reason) in [
        ("/", "/", "x/", "could read the keys in `/registry/`"),
        ("/registry/secrets/", "/", "x/", "could read the keys in `/registry/`"),
        ("/a/", "/a/b/", "x/", "could read the keys in `/a/b/`"),
        ("/a/b/", "/a/", "/a/c/", "`/a/c/` overlaps"),
    ] {
        let (mut store, mut state) = (StoreAuth::default(), AuthState::default());
        let requirers = [
            requirer(1, "first", held, &leaf("first")),
            requirer(2, "listed", of_listed, &leaf("listed")),
            requirer(3, "later", later, &leaf("later")),
        ];
        assert_eq!(round(&mut store, &mut state, &Policy::default(), &requirers[..1]), "");
        let invalid = policy_in(&state, "typo!", "");
        assert!(round(&mut store, &mut state, &invalid, &requirers).contains("is invalid"));
        assert_eq!(state.grants.len(), 1);
        let policy = policy("listed", "").unwrap();
        let refusal = round(&mut store, &mut state, &policy, &requirers);
        assert!(refusal.contains(reason) && state.grants.len() == 2, "{held}: {refusal}");
        assert_eq!(round(&mut store, &mut state, &policy, &requirers), refusal);
    }
}
