//! The limits, and the usage of limited prefixes. Neither decides whether a command is applied: the member checks
//! limits before it proposes.

mod growth;
mod table;

use api::limits::{Limit, LimitTarget, ROLE_PREFIX};
pub use growth::PrefixGrowth;
pub use table::LimitTable;

use crate::model::change::Change;
use crate::model::key_range::KeyRange;
use crate::state::prefix_counters::PrefixUsage;
use crate::state::store::Store;

impl Store {
    /// The limits in force.
    pub fn limits(&self) -> &LimitTable {
        &self.limits
    }

    /// The v3 and v2 keys under `prefix`, without a scan; `None` unless exactly this prefix has a limit.
    pub fn prefix_usage(&self, prefix: &[u8]) -> Option<PrefixUsage> {
        Some(self.prefixes.get(prefix)? + self.v2.prefixes.get(prefix)?)
    }

    /// Completes the table and builds the counters once all roles and keys are loaded.
    pub(super) fn load_limits(&mut self) {
        for role in self.auth.roles().filter(|role| role.name.starts_with(ROLE_PREFIX)) {
            self.limits.update_role(&role.name, true);
        }
        self.refresh_counters(self.limits.iter().map(|(target, _)| target.clone()).collect());
    }

    /// Call after adding or deleting a role. Ignores a name that encodes no limit.
    pub(crate) fn refresh_limit(&mut self, role: &str) {
        let changed = self.limits.update_role(role, self.auth.role(role).is_some());
        self.refresh_counters(changed);
    }

    /// Sets or removes a limit. First moves the limits that are stored as roles into the table.
    pub(crate) fn apply_limit(&mut self, limit: &Limit, changes: &mut Vec<Change>) {
        let mut deletions = Vec::new();
        for (moved, roles) in self.limits.stored_as_roles() {
            self.store_limit(&moved, changes);
            for role in roles {
                self.auth.drop_limit_role(&role, &mut deletions);
                self.refresh_limit(&role);
            }
        }
        changes.extend(deletions.into_iter().map(Change::Auth));
        self.store_limit(limit, changes);
    }

    fn store_limit(&mut self, limit: &Limit, changes: &mut Vec<Change>) {
        let changed = self.limits.store(limit);
        self.refresh_counters(changed);
        changes.push(Change::Limit(Box::new(limit.clone())));
    }

    fn refresh_counters(&mut self, changed: Vec<LimitTarget>) {
        for target in changed {
            let LimitTarget::Prefix(prefix) = &target else { continue };
            if self.limits.get(&target).is_none() {
                self.prefixes.remove(prefix);
                self.v2.prefixes.remove(prefix);
            } else if self.prefixes.get(prefix).is_none() {
                let v3_usage = self.range_usage(&KeyRange::with_prefix(prefix));
                let v2_usage = self.v2.count_prefix(prefix);
                self.prefixes.insert(prefix, v3_usage);
                self.v2.prefixes.insert(prefix, v2_usage);
            }
        }
    }

    /// The v3 keys in `range`. Takes logarithmic time.
    fn range_usage(&self, range: &KeyRange) -> PrefixUsage {
        let (keys, bytes) = self.index.live_totals(range);
        PrefixUsage { keys, bytes }
    }
}
