//! Users: a password and the names of roles.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{ROOT, Refusal};

/// A v2 user, in the JSON form used both by clients and for storage.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub struct User {
    /// The name.
    pub user: String,
    /// Plaintext in requests, a hash in storage, and never in a response.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub password: String,
    /// Role names, sorted. `None` means not specified.
    pub roles: Option<Vec<String>>,
    /// Roles to be added.
    #[serde(skip_serializing)]
    pub grant: Vec<String>,
    /// Roles to be taken away.
    #[serde(skip_serializing)]
    pub revoke: Vec<String>,
}

impl User {
    /// The record for a new user with password hash `hash`. The root user gets the root role.
    pub fn created(&self, hash: String) -> Self {
        let roles: BTreeSet<String> = self.names().map(str::to_owned).collect();
        let roles = Some(roles.into_iter().collect()).filter(|roles: &Vec<_>| !roles.is_empty());
        Self { user: self.user.clone(), password: hash, roles, ..Self::default() }.with_root_role()
    }

    /// Adds the root role if this is the root user, who cannot lose it (etcd's rule). Also applied
    /// to stored users, because old data may lack the role.
    pub fn with_root_role(mut self) -> Self {
        if self.user == ROOT && !self.names().any(|role| role == ROOT) {
            let roles = self.roles.get_or_insert_default();
            roles.push(ROOT.to_owned());
            roles.sort();
        }
        self
    }

    /// Returns this user with `change` applied; `hash` is the hash of a new password.
    ///
    /// # Errors
    /// When a role is granted twice, or nothing changes.
    pub fn changed(&self, change: &Self, hash: Option<String>) -> Result<Self, Refusal> {
        let mut roles: BTreeSet<&str> = self.names().collect();
        for role in &change.grant {
            if !roles.insert(role) {
                let text = format!("Granting duplicate role {role} for user {}", self.user);
                return Err(Refusal::new(409, text));
            }
        }
        roles.retain(|role| !change.revoke.iter().any(|revoked| revoked == role));
        let is_same = hash.is_none() && roles.iter().copied().eq(self.names());
        let changed = Self {
            user: self.user.clone(),
            password: hash.unwrap_or_else(|| self.password.clone()),
            roles: Some(roles.into_iter().map(str::to_owned).collect()),
            ..Self::default()
        };
        if is_same {
            let text = "User not updated. Use grant/revoke/password to update the user.";
            return Err(Refusal::new(400, text.to_owned()));
        }
        Ok(changed.with_root_role())
    }

    /// The names of the user's roles.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.roles.iter().flatten().map(String::as_str)
    }

    /// The user as returned to clients, without the password.
    pub fn shown(mut self) -> Self {
        self.password.clear();
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn user(json: &str) -> User {
        serde_json::from_str(json).expect("a user")
    }

    #[test]
    fn root_keeps_the_root_role() {
        let stored = user(r#"{"user":"root","password":"hash","roles":["w"]}"#).with_root_role();
        assert_eq!(stored.names().collect::<Vec<_>>(), ["root", "w"]);
        let revoke = user(r#"{"user":"root","revoke":["root","w"]}"#);
        let changed = stored.changed(&revoke, None).expect("it is accepted");
        assert_eq!(changed.names().collect::<Vec<_>>(), ["root"]);
        assert_eq!(user(r#"{"user":"a"}"#).with_root_role().roles, None);
    }

    /// The expected results match the responses of etcd 3.4.
    #[test]
    fn users_are_created_and_updated() {
        let root = user(r#"{"user":"root","password":"r"}"#).created("hash".to_owned());
        let json = serde_json::to_string(&root.shown()).expect("JSON");
        assert_eq!(json, r#"{"user":"root","roles":["root"]}"#);
        let old = user(r#"{"user":"a","password":"hash","roles":["w"]}"#);
        let grant = user(r#"{"user":"a","grant":["w"]}"#);
        let twice = old.changed(&grant, None).unwrap_err();
        let text = "auth: Granting duplicate role w for user a";
        assert_eq!((twice.status, &*twice.text), (409, text));
        let both = user(r#"{"user":"a","grant":["b"],"revoke":["w","x"]}"#);
        assert_eq!(
            old.changed(&both, None).expect("a valid change").roles,
            Some(vec!["b".to_owned()])
        );
        assert_eq!(old.changed(&user("{}"), None).unwrap_err().status, 400);
        assert_eq!(
            old.changed(&user("{}"), Some("h2".to_owned())).expect("a valid change").password,
            "h2"
        );
    }
}
