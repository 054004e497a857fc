//! The limits that role names encode, and the usage of limited prefixes. Both are derived from stored state, and
//! neither decides whether a command is applied: the member checks limits before it proposes.

mod growth;
mod table;

use api::limits::{LimitTarget, ROLE_PREFIX};
pub use growth::PrefixGrowth;
pub use table::LimitTable;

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

    /// Builds the table and the counters once all roles and keys are loaded.
    pub(super) fn load_limits(&mut self) {
        let roles = self.auth.roles().filter(|role| role.name.starts_with(ROLE_PREFIX));
        let names: Vec<String> = roles.map(|role| role.name.clone()).collect();
        for name in &names {
            self.refresh_limit(name);
        }
    }

    /// Call after adding or deleting a role. Ignores a name that encodes no limit.
    pub(crate) fn refresh_limit(&mut self, role: &str) {
        let exists = self.auth.role(role).is_some();
        for target in self.limits.update(role, exists) {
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
