//! The limits in force: those of the table, and those that are stored as roles, as in a snapshot file or an old database.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use api::limits::{LIMITS_MAX, Limit, LimitTarget, LimitValues};

/// The limits in force. The order of the changes does not matter, so a restart gives the same table.
#[derive(Debug, Default)]
pub struct LimitTable {
    /// No entry is empty.
    sources: BTreeMap<LimitTarget, Sources>,
    /// The first [`LIMITS_MAX`] targets of `sources`.
    in_force: BTreeMap<LimitTarget, LimitValues>,
    /// Local to this process.
    changes: u64,
}

/// Where the limit of one target is stored.
#[derive(Debug, Default)]
struct Sources {
    row: Option<LimitValues>,
    /// Generation and name. A limit command deletes all these roles, so one that exists is newer than the row.
    roles: BTreeSet<(u64, String)>,
}

impl Sources {
    fn values(&self) -> Option<LimitValues> {
        let Some((_, name)) = self.roles.last() else { return self.row };
        Limit::from_role_name(name).ok().map(|(limit, _)| limit.values)
    }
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
        self.sources.get(target).into_iter().flat_map(|it| &it.roles).cloned().collect()
    }

    /// Whether any limit is stored as a role.
    pub fn has_roles(&self) -> bool {
        self.sources.values().any(|sources| !sources.roles.is_empty())
    }

    /// Each limit that is stored as a role, with the names of all roles of its target.
    pub(super) fn stored_as_roles(&self) -> Vec<(Limit, Vec<String>)> {
        let with_roles = self.sources.iter().filter(|(_, sources)| !sources.roles.is_empty());
        let limits = with_roles.filter_map(|(target, sources)| {
            let roles = sources.roles.iter().map(|(_, name)| name.clone()).collect();
            Some((Limit { target: target.clone(), values: sources.values()? }, roles))
        });
        limits.collect()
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
    pub(super) fn update_role(&mut self, name: &str, exists: bool) -> Vec<LimitTarget> {
        let Ok((Limit { target, .. }, generation)) = Limit::from_role_name(name) else {
            return Vec::new();
        };
        let role = (generation, name.to_owned());
        let roles = &mut self.sources.entry(target.clone()).or_default().roles;
        if exists {
            roles.insert(role);
        } else {
            roles.remove(&role);
        }
        self.refresh(target)
    }

    /// As [`Self::update_role`], for a row that was written or removed.
    pub(crate) fn store(&mut self, limit: &Limit) -> Vec<LimitTarget> {
        let row = if limit.is_removal() { None } else { Some(limit.values) };
        self.sources.entry(limit.target.clone()).or_default().row = row;
        self.refresh(limit.target.clone())
    }

    fn refresh(&mut self, target: LimitTarget) -> Vec<LimitTarget> {
        self.changes += 1;
        if let Some(values) = self.sources.get(&target).and_then(Sources::values) {
            self.in_force.insert(target.clone(), values);
        } else {
            self.sources.remove(&target);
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
        let (next, sources) = self
            .sources
            .range::<LimitTarget, _>((Bound::Excluded(last), Bound::Unbounded))
            .next()?;
        self.in_force.insert(next.clone(), sources.values()?);
        Some(next.clone())
    }
}
