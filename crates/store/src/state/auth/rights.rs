//! What a user may do to keys: the permissions of all its roles, merged.

use api::authpb::Permission;
use api::authpb::permission::Type;

use super::intervals::{Intervals, KeyInterval};
use crate::model::key_range::KeyRange;

/// The type of access to a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AccessType {
    Read,
    Write,
}

/// What a user may do to keys.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct EffectivePermissions {
    /// The user has the root role, which allows all keys and all administrative operations.
    root: bool,
    read: Intervals,
    write: Intervals,
}

impl EffectivePermissions {
    /// The permissions of a user with the root role.
    pub fn of_root() -> Self {
        Self { root: true, ..Self::default() }
    }

    /// Merges permissions.
    pub fn merge<'a>(permissions: impl Iterator<Item = &'a Permission> + Clone) -> Self {
        let of = |act| {
            let granted = permissions.clone().filter(move |permission| allows(permission, act));
            Intervals::union(granted.map(|it| KeyInterval::from_wire(&it.key, &it.range_end)))
        };
        Self { root: false, read: of(AccessType::Read), write: of(AccessType::Write) }
    }

    pub fn is_root(&self) -> bool {
        self.root
    }

    /// The parts of `range` that may be read, in ascending order.
    pub fn readable(&self, range: &KeyRange) -> Vec<KeyRange> {
        if self.root {
            return vec![range.clone()];
        }
        self.read.ranges().filter_map(|granted| granted.intersection(range)).collect()
    }

    /// Whether all keys of the range may be read or written.
    pub fn allow(&self, act: AccessType, key: &[u8], range_end: &[u8]) -> bool {
        self.root
            || match act {
                AccessType::Read => self.read.cover(key, range_end),
                AccessType::Write => self.write.cover(key, range_end),
            }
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
