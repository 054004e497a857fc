//! Roles: patterns of keys that may be read and written.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{ROOT, Refusal};

/// A v2 role, in the JSON form used both by clients and for storage.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub struct Role {
    /// The role's name.
    pub role: String,
    /// The role's permissions.
    pub permissions: Rules,
    /// Permissions to add in an update.
    #[serde(skip_serializing)]
    pub grant: Option<Rules>,
    /// Permissions to remove in an update.
    #[serde(skip_serializing)]
    pub revoke: Option<Rules>,
}

/// Permissions by resource type; keys are the only type.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub struct Rules {
    /// Keys.
    pub kv: ReadWritePatterns,
}

/// Read and write patterns: an exact key, or a prefix followed by `*`. `None` means not specified.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub struct ReadWritePatterns {
    /// Key patterns that the role may read.
    pub read: Option<Vec<String>>,
    /// Key patterns that the role may write.
    pub write: Option<Vec<String>>,
}

impl ReadWritePatterns {
    /// Whether there is no pattern at all.
    pub fn is_empty(&self) -> bool {
        [&self.read, &self.write].iter().all(|side| side.as_ref().is_none_or(Vec::is_empty))
    }
}

impl Role {
    /// A role with access to all keys.
    pub fn with_everything(name: &str) -> Self {
        let all = || Some(vec!["/*".to_owned()]);
        let permissions = Rules { kv: ReadWritePatterns { read: all(), write: all() } };
        Self { role: name.to_owned(), permissions, ..Self::default() }
    }

    /// A role without access to any key.
    pub fn with_nothing(name: &str) -> Self {
        let permissions =
            Rules { kv: ReadWritePatterns { read: Some(Vec::new()), write: Some(Vec::new()) } };
        Self { role: name.to_owned(), permissions, ..Self::default() }
    }

    /// Whether this value updates an existing role rather than creating one.
    pub fn is_change(&self) -> bool {
        [&self.grant, &self.revoke].into_iter().flatten().any(|rules| !rules.kv.is_empty())
    }

    /// Returns this role with `change` applied.
    ///
    /// # Errors
    /// When something is granted twice, or nothing changes.
    pub fn changed(&self, change: &Self) -> Result<Self, Refusal> {
        let mut read = patterns(&self.permissions.kv.read);
        let mut write = patterns(&self.permissions.kv.write);
        let (granted, revoked) = (rules(&change.grant), rules(&change.revoke));
        add(&mut read, patterns(&granted.read), "read")?;
        add(&mut write, patterns(&granted.write), "write")?;
        read.retain(|pattern| !patterns(&revoked.read).contains(pattern));
        write.retain(|pattern| !patterns(&revoked.write).contains(pattern));
        let is_same = read == patterns(&self.permissions.kv.read)
            && write == patterns(&self.permissions.kv.write);
        // etcd's procedure revokes the guest's default permissions, which the guest does not have here.
        let closes_guest = self.role == super::GUEST && read.is_empty() && write.is_empty();
        if is_same && !closes_guest {
            let text = "Role not updated. Use grant/revoke to update the role.";
            return Err(Refusal::new(400, text.to_owned()));
        }
        let listed = |patterns: BTreeSet<&str>| {
            Some(patterns.into_iter().map(str::to_owned).collect::<Vec<_>>())
        };
        let kv = ReadWritePatterns { read: listed(read), write: listed(write) };
        Ok(Self { role: self.role.clone(), permissions: Rules { kv }, ..Self::default() })
    }

    /// Whether the role permits access to `key` and, with `recursive`, to everything below it.
    pub fn may_touch(&self, key: &str, writes: bool, recursive: bool) -> bool {
        let ReadWritePatterns { read, write } = &self.permissions.kv;
        let patterns = if writes { write } else { read };
        self.role == ROOT
            || patterns.iter().flatten().any(|pattern| match pattern.strip_suffix('*') {
                Some(beginning) => key.starts_with(beginning),
                None => !recursive && key == pattern,
            })
    }
}

fn rules(rules: &Option<Rules>) -> ReadWritePatterns {
    rules.as_ref().map(|rules| rules.kv.clone()).unwrap_or_default()
}

fn patterns(side: &Option<Vec<String>>) -> BTreeSet<&str> {
    side.iter().flatten().map(String::as_str).collect()
}

fn add<'a>(
    patterns: &mut BTreeSet<&'a str>,
    granted: BTreeSet<&'a str>,
    side: &str,
) -> Result<(), Refusal> {
    for pattern in granted {
        if !patterns.insert(pattern) {
            let text = format!("Granting duplicate {side} permission {pattern}");
            return Err(Refusal::new(409, text));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn role(json: &str) -> Role {
        serde_json::from_str(json).expect("a role")
    }

    #[test]
    fn patterns_match_prefixes_or_exact_keys() {
        let role = role(r#"{"role":"w","permissions":{"kv":{"read":["/a/*","/b"],"write":[]}}}"#);
        for (key, recursive, expected) in [
            ("/a/b", false, true),
            ("/a/b", true, true),
            ("/a", false, false),
            ("/b", false, true),
            ("/b", true, false),
            ("/bc", false, false),
        ] {
            assert_eq!(role.may_touch(key, false, recursive), expected, "{key} {recursive}");
            assert!(!role.may_touch(key, true, recursive), "the role is read-only");
        }
        assert!(Role { role: ROOT.to_owned(), ..Role::default() }.may_touch("/x", true, true));
    }

    /// The expected results match the responses of etcd 3.4.
    #[test]
    fn duplicate_permission_change_is_rejected() {
        let old = role(r#"{"role":"w","permissions":{"kv":{"read":["/a/*"],"write":null}}}"#);
        let grant = role(r#"{"role":"w","grant":{"kv":{"read":["/b"],"write":[]}}}"#);
        let new = old.changed(&grant).expect("a new permission");
        let json = serde_json::to_string(&new).expect("JSON");
        assert_eq!(json, r#"{"role":"w","permissions":{"kv":{"read":["/a/*","/b"],"write":[]}}}"#);
        let twice = new.changed(&grant).unwrap_err();
        assert_eq!(
            (twice.status, &*twice.text),
            (409, "auth: Granting duplicate read permission /b")
        );
        let nothing = role(r#"{"role":"w","revoke":{"kv":{"read":["/c"]}}}"#);
        assert_eq!(new.changed(&nothing).unwrap_err().status, 400);
        assert!(grant.is_change() && !old.is_change());
    }
}
