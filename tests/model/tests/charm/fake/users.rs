//! Users and roles, with etcd's preconditions for each change.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde_json::Value;

const ROOT: &str = "root";

/// Serializes as the response of `quorate admin auth`.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Users {
    enabled: bool,
    users: BTreeMap<String, User>,
    roles: BTreeMap<String, BTreeSet<String>>,
}

#[derive(Clone, Debug, Serialize)]
struct User {
    roles: BTreeSet<String>,
    no_password: bool,
    #[serde(skip)]
    password: String,
}

impl Users {
    /// Whether a client with this common name or `name:password` may do everything.
    pub(super) fn permits(&self, common_name: Option<&str>, login: &str) -> bool {
        let user = match login.split_once(':') {
            Some((name, password)) => self.users.get(name).filter(|user| user.password == password),
            None => common_name.and_then(|name| self.users.get(name)),
        };
        !self.enabled || user.is_some_and(|user| user.roles.contains(ROOT))
    }

    /// Returns false if a member would reject the change.
    pub(super) fn apply(&mut self, change: &Value) -> bool {
        let [op, name, role, prefix, password] = ["op", "user", "role", "prefix", "password"]
            .map(|key| change[key].as_str().unwrap_or_default().to_owned());
        let has_role = role == ROOT || self.roles.contains_key(&role);
        let has_root = self.users.get(ROOT).is_some_and(|root| root.roles.contains(ROOT));
        let user = self.users.get_mut(&name);
        match (op.as_str(), user) {
            ("enable", _) if has_root => self.enabled = true,
            ("disable", _) => self.enabled = false,
            ("add-user", None) => {
                self.users.insert(
                    name,
                    User { roles: BTreeSet::new(), no_password: password.is_empty(), password },
                );
            }
            ("delete-user", Some(_)) if name != ROOT || !self.enabled => {
                drop(self.users.remove(&name))
            }
            ("set-password", Some(user)) if !user.no_password => user.password = password,
            ("grant-role", Some(user)) if has_role => user.roles.extend([role]),
            ("revoke-role", Some(user)) => return user.roles.remove(&role),
            ("add-role", _) if !has_role => drop(self.roles.insert(role, BTreeSet::new())),
            ("delete-role", _) if has_role => {
                self.users.values_mut().for_each(|user| user.roles.retain(|other| *other != role));
                self.roles.remove(&role);
            }
            ("grant-prefix", _) => {
                return self.roles.get_mut(&role).map(|prefixes| prefixes.insert(prefix)).is_some();
            }
            ("revoke-prefix", _) => {
                return self.roles.get_mut(&role).is_some_and(|prefixes| prefixes.remove(&prefix));
            }
            _ => return false,
        }
        true
    }
}
