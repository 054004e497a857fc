//! The limits in force, as a function of the set of role names.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use api::limits::{LIMITS_MAX, Limit, LimitTarget, LimitValues};

/// The limits in force. The order in which roles were added does not matter, so a restart gives the same table.
#[derive(Debug, Default)]
pub struct LimitTable {
    /// Generation and name of every role that encodes a limit. No set is empty.
    roles: BTreeMap<LimitTarget, BTreeSet<(u64, String)>>,
    /// The first [`LIMITS_MAX`] targets of `roles`, each with the values of its last role.
    in_force: BTreeMap<LimitTarget, LimitValues>,
    /// Local to this process.
    changes: u64,
}

impl LimitTable {
    /// The number of limits in force; at most [`LIMITS_MAX`].
    pub fn len(&self) -> usize {
        self.in_force.len()
    }

    /// Whether no limit is in force.
    pub fn is_empty(&self) -> bool {
        self.in_force.is_empty()
    }

    /// The values in force for exactly this target.
    pub fn get(&self, target: &LimitTarget) -> Option<LimitValues> {
        self.in_force.get(target).copied()
    }

    /// The limits in force, sorted: prefixes, then users, then addresses.
    pub fn iter(&self) -> impl Iterator<Item = (&LimitTarget, LimitValues)> {
        self.in_force.iter().map(|(target, values)| (target, *values))
    }

    /// Generation and name of every role that stores a limit for `target`, oldest first.
    pub fn roles(&self, target: &LimitTarget) -> Vec<(u64, String)> {
        self.roles.get(target).into_iter().flatten().cloned().collect()
    }

    /// See [`crate::SharedStore::limits_version`].
    pub(crate) fn version(&self) -> u64 {
        if self.is_empty() { 0 } else { self.changes }
    }

    /// Keeps a snapshot's table from repeating a version of the table that it replaces.
    pub(crate) fn continue_versions_of(&mut self, replaced: &Self) {
        self.changes = replaced.changes + 1;
    }

    /// Records that the role `name` was added or deleted. Returns the targets whose limit may have changed.
    pub(super) fn update(&mut self, name: &str, exists: bool) -> Vec<LimitTarget> {
        let Ok((Limit { target, .. }, generation)) = Limit::from_role_name(name) else {
            return Vec::new();
        };
        self.changes += 1;
        let role = (generation, name.to_owned());
        let roles = self.roles.entry(target.clone()).or_default();
        if exists {
            roles.insert(role);
        } else {
            roles.remove(&role);
        }
        if let Some(values) = newest_values(roles) {
            self.in_force.insert(target.clone(), values);
        } else {
            self.roles.remove(&target);
            self.in_force.remove(&target);
        }
        self.restore_bound().into_iter().chain([target]).collect()
    }

    /// After one target has changed, drops the excess limit or fills the free slot. Returns the target affected.
    fn restore_bound(&mut self) -> Option<LimitTarget> {
        if self.len() > LIMITS_MAX {
            return self.in_force.pop_last().map(|(target, _)| target);
        }
        if self.len() == LIMITS_MAX {
            return None;
        }
        let (last, _) = self.in_force.last_key_value()?;
        let (next, roles) =
            self.roles.range::<LimitTarget, _>((Bound::Excluded(last), Bound::Unbounded)).next()?;
        self.in_force.insert(next.clone(), newest_values(roles)?);
        Some(next.clone())
    }
}

fn newest_values(roles: &BTreeSet<(u64, String)>) -> Option<LimitValues> {
    let (_, name) = roles.last()?;
    Limit::from_role_name(name).ok().map(|(limit, _)| limit.values)
}
