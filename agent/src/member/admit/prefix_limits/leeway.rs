//! Lets the programs of a full prefix empty it. Kubernetes marks an object before it deletes it, and Patroni rewrites its
//! keys in a failover: both first enlarge a value a little.

use std::collections::BTreeMap;

use store::PrefixGrowth;

/// A write that adds no key, and at most this much, may use the leeway.
const GROWTH_BYTES_MAX: u64 = 4 << 10;

/// The leeway is this fraction of the limit, and at least [`LEEWAY_BYTES_MIN`].
const LIMIT_PER_LEEWAY: u64 = 16;
const LEEWAY_BYTES_MIN: u64 = 1 << 20;

/// For each prefix that such a write has found full, the lowest usage since. The leeway begins there, because an
/// operator may have set the limit below the usage.
#[derive(Debug, Default)]
pub(super) struct Leeway {
    lowest_bytes: BTreeMap<Vec<u8>, u64>,
    /// The store's `limits_version`. A change of the limits begins every leeway again, which also bounds the map.
    version: u64,
}

impl Leeway {
    /// Raises the limit in `growth` if the write fits into the leeway.
    pub(super) fn extend(&mut self, growth: &mut PrefixGrowth, limits_version: u64) {
        let (Some(limit), used) = (growth.limit.bytes, growth.usage.bytes) else { return };
        let is_small = growth.added.keys == 0 && growth.added.bytes <= GROWTH_BYTES_MAX;
        if !is_small || used + growth.added.bytes <= limit {
            return;
        }
        if std::mem::replace(&mut self.version, limits_version) != limits_version {
            self.lowest_bytes.clear();
        }
        let lowest = self.lowest_bytes.entry(growth.prefix.clone()).or_insert(used);
        *lowest = used.min(*lowest);
        let ceiling =
            limit.max(*lowest).saturating_add(LEEWAY_BYTES_MIN.max(limit / LIMIT_PER_LEEWAY));
        if used + growth.added.bytes <= ceiling {
            growth.limit.bytes = Some(ceiling);
        }
    }
}

#[cfg(test)]
mod tests {
    use api::limits::LimitValues;
    use store::PrefixUsage;

    use super::*;

    fn fits(leeway: &mut Leeway, limit: u64, used: u64, added: PrefixUsage) -> bool {
        let limit = LimitValues { bytes: Some(limit), ..LimitValues::default() };
        let usage = PrefixUsage { keys: 1, bytes: used };
        let mut growth = PrefixGrowth { prefix: b"a".to_vec(), limit, usage, added };
        leeway.extend(&mut growth, limit.bytes.expect("set above"));
        Some(growth.usage.bytes + added.bytes) <= growth.limit.bytes
    }

    #[test]
    fn full_prefix_admits_small_updates_up_to_a_bound_and_nothing_else() {
        let (leeway, update) = (&mut Leeway::default(), PrefixUsage { keys: 0, bytes: 100 });
        for used in [5, 9 << 20] {
            let limit = used / 2;
            assert!(fits(leeway, limit, used, update));
            assert!(fits(leeway, limit, used + LEEWAY_BYTES_MIN - 100, update));
            assert!(!fits(leeway, limit, used + LEEWAY_BYTES_MIN, update));
            assert!(!fits(leeway, limit, used, PrefixUsage { keys: 1, ..update }));
            assert!(!fits(
                leeway,
                limit,
                used,
                PrefixUsage { keys: 0, bytes: GROWTH_BYTES_MAX + 1 }
            ));
        }
    }
}
