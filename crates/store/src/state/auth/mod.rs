//! The replicated auth state: users, roles and permissions. Password verification and token storage live outside the
//! store, because they need a clock and randomness.

mod apply;
mod check;
mod intervals;
mod rights;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rights::{EffectivePermissions, SharedRole};

use crate::model::auth::{AuthChange, Role, User};

/// The auth revision of a new store (etcd's).
const FIRST_REVISION: u64 = 1;

/// Users and roles.
pub struct Auth {
    enabled: bool,
    revision: u64,
    users: BTreeMap<String, Account>,
    roles: BTreeMap<String, Arc<SharedRole>>,
    /// The role's and the user's name of each grant, so that a change of a role visits only its own users.
    grants: BTreeSet<(String, String)>,
}

/// A user and the permissions of its roles, cached so that a check is one lookup for each role.
struct Account {
    user: User,
    rights: EffectivePermissions,
}

impl Default for Auth {
    fn default() -> Self {
        Self {
            enabled: false,
            revision: FIRST_REVISION,
            users: BTreeMap::new(),
            roles: BTreeMap::new(),
            grants: BTreeSet::new(),
        }
    }
}

impl Auth {
    /// Whether authentication is enabled.
    pub fn is_enabled(&self) -> bool {
        self.enabled
    }

    /// Goes up with every change of users and roles; 1 in a new store.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// A user.
    pub fn user(&self, name: &str) -> Option<&User> {
        self.users.get(name).map(|account| &account.user)
    }

    /// All users, by name.
    pub fn users(&self) -> impl Iterator<Item = &User> {
        self.users.values().map(|account| &account.user)
    }

    /// A role.
    pub fn role(&self, name: &str) -> Option<&Role> {
        self.roles.get(name).map(|shared| &*shared.role)
    }

    /// All roles, by name.
    pub fn roles(&self) -> impl Iterator<Item = &Role> {
        self.roles.values().map(|shared| &*shared.role)
    }

    /// Loads one piece of persisted state. Cached permissions are stale until [`Self::refresh_all`] is called.
    pub(crate) fn load(&mut self, change: AuthChange) {
        match change {
            AuthChange::Enabled(enabled) => self.enabled = enabled,
            AuthChange::Revision(revision) => self.revision = revision,
            AuthChange::User(user) => self.insert_user(user),
            AuthChange::UserRemoved(name) => _ = self.remove_user(&name),
            AuthChange::Role(role) => self.insert_role(role),
            AuthChange::RoleRemoved(name) => {
                self.roles.remove(&name);
            }
            AuthChange::TokenAssigned { .. } | AuthChange::TokensRevoked(_) => {}
        }
    }

    /// The caller refreshes the user.
    fn insert_user(&mut self, user: User) {
        self.remove_user(&user.name);
        self.grants.extend(user.roles.iter().map(|role| (role.clone(), user.name.clone())));
        let account = Account { rights: EffectivePermissions::default(), user };
        self.users.insert(account.user.name.clone(), account);
    }

    /// Returns whether the user existed.
    fn remove_user(&mut self, name: &str) -> bool {
        let Some(account) = self.users.remove(name) else { return false };
        for role in account.user.roles {
            self.grants.remove(&(role, name.to_owned()));
        }
        true
    }

    /// The names of the users who have the role, in order.
    fn users_with(&self, role: &str) -> Vec<String> {
        let from_role = self.grants.range((role.to_owned(), String::new())..);
        from_role.take_while(|(it, _)| it == role).map(|(_, user)| user.clone()).collect()
    }

    /// The caller refreshes the role's users.
    fn insert_role(&mut self, role: Arc<Role>) {
        self.roles.insert(role.name.clone(), Arc::new(SharedRole::new(role)));
    }

    /// Recomputes the merged permissions of every user.
    pub(crate) fn refresh_all(&mut self) {
        let names: Vec<String> = self.users.keys().cloned().collect();
        names.iter().for_each(|name| self.refresh(name));
    }

    /// Recomputes a user's merged permissions after the user or one of its roles changed.
    fn refresh(&mut self, name: &str) {
        let Some(account) = self.users.get_mut(name) else { return };
        account.rights = if account.user.is_root() {
            EffectivePermissions::of_root()
        } else {
            let roles = account.user.roles.iter().filter_map(|role| self.roles.get(role));
            EffectivePermissions::of_roles(roles.cloned().collect())
        };
    }
}
