//! Options `etcd-client-all-keys` and `etcd-client-users`: rights that only the operator can give a requirer.
//!
//! Both name applications. Juju vouches for that name, whereas a requirer chooses its own certificate and prefix.

use std::collections::{BTreeMap, BTreeSet};

use juju::Config;

use crate::model::auth::{AuthState, is_reserved};
use crate::model::options::values::{OptionTypeError, shown, text};

const ALL_KEYS: &str = "etcd-client-all-keys";
const USERS: &str = "etcd-client-users";

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Policy {
    /// The applications that may read and write all keys.
    pub(super) all_keys: BTreeSet<String>,
    /// The application that each of these user names is assigned to.
    users: BTreeMap<String, String>,
    /// Set while an option is invalid. No new request is admitted then.
    pub(super) problem: Option<PolicyError>,
}

/// Why one of the two options is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum PolicyError {
    /// The value has the wrong type.
    #[error(transparent)]
    WrongType(#[from] OptionTypeError),
    #[error("option {ALL_KEYS} has `{}`: use application names and commas", shown(entry))]
    InvalidApplication { entry: String },
    #[error("option {USERS} has `{}`: use APPLICATION=USER, separated by commas", shown(entry))]
    InvalidAssignment { entry: String },
    #[error(
        "option {USERS} has `{}`: remove it, because the charm uses that name itself",
        shown(entry)
    )]
    ReservedUser { entry: String },
    #[error("option {USERS} has `{}`: assign each user once", shown(entry))]
    DuplicateUser { entry: String },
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

fn all_keys(config: &Config) -> Result<BTreeSet<String>, PolicyError> {
    let list = text(config, ALL_KEYS, "")?;
    if let Some(bad) = entries(&list).find(|app| !is_application(app)) {
        return Err(PolicyError::InvalidApplication { entry: bad.to_owned() });
    }
    Ok(entries(&list).map(str::to_owned).collect())
}

fn users(config: &Config) -> Result<BTreeMap<String, String>, PolicyError> {
    let mut users = BTreeMap::new();
    for entry in entries(&text(config, USERS, "")?) {
        let (app, user) = entry.split_once('=').unwrap_or_default();
        let (app, user) = (app.trim(), user.trim());
        if !is_application(app) || user.is_empty() {
            return Err(PolicyError::InvalidAssignment { entry: entry.to_owned() });
        }
        if is_reserved(user) {
            return Err(PolicyError::ReservedUser { entry: entry.to_owned() });
        }
        if users.insert(user.to_owned(), app.to_owned()).is_some() {
            return Err(PolicyError::DuplicateUser { entry: entry.to_owned() });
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
