//! Compares the store's users and roles with the wanted ones, and changes them.
//!
//! Two roles without permissions record what the charm did: `juju:ID:user` is granted to every user that it added, and
//! `juju:ID:enabled` exists if it enabled authentication. Unlike a databag, they survive a failed hook and travel with
//! a backup. `ID` identifies the application, so a backup of another application is never opened by option `auth`
//! being off.

use std::collections::{BTreeMap, BTreeSet};

pub(super) use json_types::auth::{Change, StoreAuth, StoreUser};

use crate::model::auth::{AuthState, BACKUP_USER, MARKER_PREFIX, Passwords, ROOT};
use crate::model::credentials::RedactedString;
use crate::model::pem::fingerprint;

/// How the names of marker roles end.
const USER_SUFFIX: &str = ":user";
const ENABLED_SUFFIX: &str = ":enabled";

/// The role of requirers that may read and write all keys. Unlike `root`, it gives no control of users or members.
pub(super) const ALL_KEYS_ROLE: &str = "juju:all-keys";

/// The names of this application's marker roles.
#[derive(Debug, Clone)]
pub(super) struct Marker {
    user: String,
    enabled: String,
}

impl Marker {
    pub(super) fn new(cluster_token: &str) -> Self {
        let name = format!("{MARKER_PREFIX}{}", &fingerprint(cluster_token)[..8]);
        Self { user: format!("{name}{USER_SUFFIX}"), enabled: format!("{name}{ENABLED_SUFFIX}") }
    }
}

fn is_marker(role: &str, suffix: &str) -> bool {
    role.starts_with(MARKER_PREFIX) && role.ends_with(suffix)
}

/// True if the charm added the user, in this application or in the one that a backup came from.
fn is_managed(user: &StoreUser) -> bool {
    user.roles.iter().any(|role| is_marker(role, USER_SUFFIX))
}

/// A hook that is killed after adding a user leaves it without any role.
fn is_blank(user: &StoreUser) -> bool {
    user.no_password && user.roles.is_empty()
}

/// Tells the users and roles that the charm may change from those of an operator.
pub(super) trait UserOwnership {
    fn is_enabled_by_hand(&self) -> bool;

    /// True unless an operator's user has the name.
    fn is_user_available(&self, name: &str) -> bool;

    /// True unless an operator's user or role has the name. A certificate also identifies a v2 user.
    fn is_available(&self, name: &str) -> bool;

    /// True for a user as charmed-etcd creates it for a requirer: no password, and only a role of its own name that nobody
    /// shares. Replacing such a user takes nothing from any other.
    fn is_adoptable(&self, name: &str) -> bool;

    /// Makes an adoptable user available. Its role is deleted, because it may have permissions that are not listed here.
    fn adopt(&mut self, name: &str) -> Change;
}

impl UserOwnership for StoreAuth {
    fn is_enabled_by_hand(&self) -> bool {
        self.enabled && !self.roles.keys().any(|role| is_marker(role, ENABLED_SUFFIX))
    }

    fn is_user_available(&self, name: &str) -> bool {
        self.users.get(name).is_none_or(|user| is_managed(user) || is_blank(user))
    }

    fn is_available(&self, name: &str) -> bool {
        let is_ours = self.users.get(name).is_some_and(is_managed);
        self.is_user_available(name)
            && (is_ours || !self.roles.contains_key(name))
            && !self.v2_users.contains(name)
    }

    fn is_adoptable(&self, name: &str) -> bool {
        let Some(user) = self.users.get(name) else { return false };
        let holders = self.users.values().filter(|user| user.roles.contains(name)).count();
        user.no_password
            && user.roles.iter().eq([name])
            && holders == 1
            && !self.v2_users.contains(name)
    }

    fn adopt(&mut self, name: &str) -> Change {
        self.roles.remove(name);
        self.users.entry(name.to_owned()).and_modify(|user| user.roles.clear());
        Change::DeleteRole { role: name.to_owned() }
    }
}

/// The changes that give the store the users of `state` and enable authentication. Rights are revoked first, and any
/// prefix of the list leaves a state from which the next call continues.
pub(super) fn converge(
    store: &StoreAuth,
    marker: &Marker,
    state: &AuthState,
    passwords: &Passwords,
) -> Vec<Change> {
    let mut wanted: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    for name in state.administrators.iter().filter(|name| store.is_user_available(name)) {
        wanted.entry(name).or_default();
    }
    for grant in state.grants.iter().filter(|grant| store.is_available(&grant.user)) {
        let prefixes = wanted.entry(&grant.user).or_default();
        if !grant.has_all_keys() {
            prefixes.insert(grant.prefix.clone());
        }
    }
    let with_all_keys = users_with_all_keys(store, state);
    let mut plan = Plan { store, changes: Vec::new() };
    for (name, user) in &store.users {
        if is_managed(user) && name != BACKUP_USER && !wanted.contains_key(name.as_str()) {
            plan.delete_user(name);
        } else if user.roles.contains(ALL_KEYS_ROLE) && !with_all_keys.contains(name) {
            plan.changes
                .push(Change::RevokeRole { user: name.clone(), role: ALL_KEYS_ROLE.to_owned() });
        }
    }
    plan.add_role(&marker.user);
    if with_all_keys.is_empty() {
        plan.delete_role(ALL_KEYS_ROLE);
    } else {
        plan.add_role(ALL_KEYS_ROLE);
    }
    for (name, prefixes) in &wanted {
        plan.certificate_user(name, marker, state.administrators.contains(*name), prefixes);
    }
    plan.password_user(BACKUP_USER, &passwords.backup, &[&marker.user, ROOT]);
    if let Some(password) = &passwords.root {
        plan.password_user(ROOT, password, &[ROOT]);
    }
    if !store.is_enabled_by_hand() {
        plan.add_role(&marker.enabled);
    }
    if !store.enabled {
        plan.changes.push(Change::Enable);
    }
    for role in store.roles.keys().filter(|role| ![&marker.user, &marker.enabled].contains(role)) {
        if is_marker(role, USER_SUFFIX) || is_marker(role, ENABLED_SUFFIX) {
            plan.delete_role(role);
        }
    }
    plan.changes
}

/// The changes that follow [`converge`] once [`ALL_KEYS_ROLE`] has its permission. The member does not list that
/// permission, so a user that lacks the role is the sign that it may be missing.
pub(super) fn grant_all_keys(store: &StoreAuth, state: &AuthState) -> Vec<Change> {
    let mut plan = Plan { store, changes: Vec::new() };
    for name in users_with_all_keys(store, state) {
        plan.grant(name, store.users.get(name), ALL_KEYS_ROLE);
    }
    plan.changes
}

fn users_with_all_keys<'a>(store: &StoreAuth, state: &'a AuthState) -> BTreeSet<&'a String> {
    let grants = state.grants.iter().filter(|grant| grant.has_all_keys());
    grants.map(|grant| &grant.user).filter(|user| store.is_available(user)).collect()
}

/// The changes that undo what this application did. The user `root` stays.
pub(super) fn withdraw(store: &StoreAuth, marker: &Marker) -> Vec<Change> {
    let mut plan = Plan { store, changes: Vec::new() };
    if store.enabled && store.roles.contains_key(&marker.enabled) {
        plan.changes.push(Change::Disable);
    }
    plan.delete_role(&marker.enabled);
    for (name, _) in store.users.iter().filter(|(_, user)| user.roles.contains(&marker.user)) {
        plan.delete_user(name);
    }
    if store.roles.contains_key(&marker.user) {
        plan.delete_role(ALL_KEYS_ROLE);
    }
    plan.delete_role(&marker.user);
    plan.changes
}

/// Collects the changes that `store` lacks.
struct Plan<'a> {
    store: &'a StoreAuth,
    changes: Vec<Change>,
}

impl Plan<'_> {
    fn certificate_user(
        &mut self,
        name: &str,
        marker: &Marker,
        is_root: bool,
        prefixes: &BTreeSet<String>,
    ) {
        let found = self.store.users.get(name);
        if found.is_none() {
            self.changes.push(Change::AddUser { user: name.to_owned(), password: None });
        }
        self.grant(name, found, &marker.user);
        let has = |role: &str| found.is_some_and(|user| user.roles.contains(role));
        if is_root {
            self.grant(name, found, ROOT);
        } else if has(ROOT) {
            self.changes.push(Change::RevokeRole { user: name.to_owned(), role: ROOT.to_owned() });
        }
        if prefixes.is_empty() && !has(name) {
            return;
        }
        self.add_role(name);
        self.grant(name, found, name);
        let granted = self.store.roles.get(name).cloned().unwrap_or_default();
        for prefix in granted.difference(prefixes).cloned() {
            self.changes.push(Change::RevokePrefix { role: name.to_owned(), prefix });
        }
        for prefix in prefixes.difference(&granted).cloned() {
            self.changes.push(Change::GrantPrefix { role: name.to_owned(), prefix });
        }
    }

    fn password_user(&mut self, name: &str, password: &RedactedString, roles: &[&str]) {
        let mut found = self.store.users.get(name);
        let (user, password) = (name.to_owned(), password.clone());
        // A user for certificates cannot get a password. Root cannot be deleted while authentication is enabled, so
        // that case is left to fail with the member's message.
        if found.take_if(|user| user.no_password && !(name == ROOT && self.store.enabled)).is_some()
        {
            self.changes.push(Change::DeleteUser { user: user.clone() });
        }
        self.changes.push(match found {
            Some(_) => Change::SetPassword { user, password },
            None => Change::AddUser { user, password: Some(password) },
        });
        roles.iter().for_each(|role| self.grant(name, found, role));
    }

    fn grant(&mut self, name: &str, found: Option<&StoreUser>, role: &str) {
        if found.is_none_or(|user| !user.roles.contains(role)) {
            self.changes.push(Change::GrantRole { user: name.to_owned(), role: role.to_owned() });
        }
    }

    fn delete_user(&mut self, name: &str) {
        if name == ROOT {
            return;
        }
        if self.store.users[name].roles.contains(name) {
            self.delete_role(name);
        }
        self.changes.push(Change::DeleteUser { user: name.to_owned() });
    }

    fn add_role(&mut self, role: &str) {
        if !self.store.roles.contains_key(role) {
            self.changes.push(Change::AddRole { role: role.to_owned() });
        }
    }

    fn delete_role(&mut self, role: &str) {
        if self.store.roles.contains_key(role) {
            self.changes.push(Change::DeleteRole { role: role.to_owned() });
        }
    }
}
