//! What a user may do to keys: the permissions of all its roles.

use std::sync::{Arc, OnceLock};

use api::authpb::Permission;
use api::authpb::permission::Type;

use super::intervals::{End, Intervals, KeyInterval, covers};
use crate::model::auth::Role;
use crate::model::key_range::KeyRange;

/// The type of access to a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AccessType {
    Read,
    Write,
}

/// A role and its merged permissions. Its users share it, so memory does not grow with users times permissions.
#[derive(Debug)]
pub(crate) struct SharedRole {
    pub role: Arc<Role>,
    /// Merged at the first check, not after each of many grants.
    read: OnceLock<Intervals>,
    write: OnceLock<Intervals>,
}

impl SharedRole {
    pub fn new(role: Arc<Role>) -> Self {
        Self { role, read: OnceLock::new(), write: OnceLock::new() }
    }

    fn of(&self, act: AccessType) -> &Intervals {
        let merged = match act {
            AccessType::Read => &self.read,
            AccessType::Write => &self.write,
        };
        merged.get_or_init(|| {
            let granted = self.role.permissions.iter().filter(|permission| allows(permission, act));
            Intervals::union(granted.map(|it| KeyInterval::from_wire(&it.key, &it.range_end)))
        })
    }
}

/// What a user may do to keys.
#[derive(Clone, Debug, Default)]
pub(crate) struct EffectivePermissions {
    /// The user has the root role, which allows all keys and all administrative operations.
    root: bool,
    roles: Vec<Arc<SharedRole>>,
}

impl EffectivePermissions {
    /// The permissions of a user with the root role.
    pub fn of_root() -> Self {
        Self { root: true, roles: Vec::new() }
    }

    /// The permissions of any other user.
    pub fn of_roles(roles: Vec<Arc<SharedRole>>) -> Self {
        Self { root: false, roles }
    }

    /// Adds a role without looking up the user's other roles again.
    pub fn add(&mut self, role: Arc<SharedRole>) {
        self.roles.push(role);
    }

    pub fn is_root(&self) -> bool {
        self.root
    }

    /// The parts of `range` that may be read, in ascending order.
    pub fn readable(&self, range: &KeyRange) -> Vec<KeyRange> {
        if self.root {
            return vec![range.clone()];
        }
        let granted = self.roles.iter().flat_map(|role| role.of(AccessType::Read).iter().cloned());
        let all = Intervals::union(granted);
        all.ranges().filter_map(|granted| granted.intersection(range)).collect()
    }

    /// Whether all keys of the range may be read or written.
    pub fn allow(&self, act: AccessType, key: &[u8], range_end: &[u8]) -> bool {
        covers(|key| self.end_after(act, key), key, range_end)
    }

    /// An end up to which all keys from `key` on are allowed; `None` if `key` is not.
    pub fn end_after(&self, act: AccessType, key: &[u8]) -> Option<&End> {
        static OPEN: End = End::Open;
        if self.root {
            return Some(&OPEN);
        }
        self.roles.iter().filter_map(|role| role.of(act).end_after(key)).max()
    }
}

/// A type this release does not know allows nothing.
fn allows(permission: &Permission, act: AccessType) -> bool {
    match Type::try_from(permission.perm_type) {
        Ok(Type::Readwrite) => true,
        Ok(Type::Read) => act == AccessType::Read,
        Ok(Type::Write) => act == AccessType::Write,
        Err(_) => false,
    }
}
