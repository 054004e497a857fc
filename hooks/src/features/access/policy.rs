//! Options `etcd-client-all-keys` and `etcd-client-users`: rights that only the operator can give a requirer.
//!
//! Both name applications. Juju vouches for that name, whereas a requirer chooses its own certificate and prefix.

use std::collections::{BTreeMap, BTreeSet};

use juju::Config;

use crate::model::auth::{AuthState, is_reserved};
use crate::model::options::values::{shown, text};

const ALL_KEYS: &str = "etcd-client-all-keys";
const USERS: &str = "etcd-client-users";

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Policy {
    /// The applications that may read and write all keys.
    pub(super) all_keys: BTreeSet<String>,
    /// The application that each of these user names is assigned to.
    users: BTreeMap<String, String>,
    /// The status message while an option is invalid. No new request is admitted then.
    pub(super) problem: Option<String>,
}

impl Policy {
    /// An invalid option neither grants nor revokes anything.
    pub(super) fn read(config: &Config, state: &AuthState) -> Self {
        let (all_keys, users) = (all_keys(config), users(config));
        let problem = all_keys.as_ref().err().or(users.as_ref().err()).cloned();
        let granted = state.grants.iter().filter(|grant| grant.has_all_keys());
        let all_keys =
            all_keys.unwrap_or_else(|_| granted.map(|grant| grant.app.clone()).collect());
        Self { all_keys, users: users.unwrap_or_default(), problem }
    }

    /// The application that the operator has assigned `user` to.
    pub(super) fn owner_of(&self, user: &str) -> Option<&str> {
        self.users.get(user).map(String::as_str)
    }
}

fn all_keys(config: &Config) -> Result<BTreeSet<String>, String> {
    let list = text(config, ALL_KEYS, "")?;
    if let Some(bad) = entries(&list).find(|app| !is_application(app)) {
        return Err(format!(
            "option {ALL_KEYS} has `{}`: use application names and commas",
            shown(bad)
        ));
    }
    Ok(entries(&list).map(str::to_owned).collect())
}

fn users(config: &Config) -> Result<BTreeMap<String, String>, String> {
    let mut users = BTreeMap::new();
    for entry in entries(&text(config, USERS, "")?) {
        let invalid = |remedy: &str| format!("option {USERS} has `{}`: {remedy}", shown(entry));
        let (app, user) = entry.split_once('=').unwrap_or_default();
        let (app, user) = (app.trim(), user.trim());
        if !is_application(app) || user.is_empty() {
            return Err(invalid("use APPLICATION=USER, separated by commas"));
        }
        if is_reserved(user) {
            return Err(invalid("remove it, because the charm uses that name itself"));
        }
        if users.insert(user.to_owned(), app.to_owned()).is_some() {
            return Err(invalid("assign each user once"));
        }
    }
    Ok(users)
}

/// A common name may contain spaces.
fn entries(list: &str) -> impl Iterator<Item = &str> {
    list.split([',', '\n', '\r']).map(str::trim).filter(|entry| !entry.is_empty())
}

fn is_application(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_lowercase())
        && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-')
}
