//! One [`History`] for each cluster ID. A new cluster continues from the part of its parent's that it has inherited.

use std::collections::BTreeMap;
use std::time::Duration;

use super::KEYS;
use super::history::{History, State};
use crate::lineage;
use crate::machine::clock;

pub struct Histories {
    by_cluster: BTreeMap<u64, History>,
    /// No response is older.
    pub since: Duration,
    /// The highest index of the cluster that has responded last.
    pub recent_index: u64,
}

impl Default for Histories {
    fn default() -> Self {
        Self { by_cluster: BTreeMap::new(), since: clock::now(), recent_index: 0 }
    }
}

impl Histories {
    /// By cluster ID: the highest index in any response.
    pub fn floors(&self) -> BTreeMap<u64, u64> {
        self.by_cluster.iter().map(|(cluster, history)| (*cluster, history.index_max)).collect()
    }

    /// # Errors
    /// If the cluster is new, and its first state contradicts the responses of its parent.
    pub fn of(&mut self, cluster: u64) -> Result<&mut History, String> {
        if !self.by_cluster.contains_key(&cluster) {
            let inherited = self.inherited_by(cluster);
            add_first_state(self.by_cluster.entry(cluster).or_insert(inherited), cluster)?;
        }
        Ok(self.by_cluster.entry(cluster).or_default())
    }

    fn inherited_by(&self, cluster: u64) -> History {
        let inherited = self.by_cluster.iter().filter_map(|(earlier, history)| {
            Some(history.up_to(lineage::kept(*earlier, cluster)?.v2_index))
        });
        inherited.max_by_key(|history| history.index_max).unwrap_or_default()
    }
}

fn add_first_state(history: &mut History, cluster: u64) -> Result<(), String> {
    let Some(origin) = lineage::origin(cluster).filter(|it| it.contents.v2_index > 0) else {
        return Ok(());
    };
    let source = format!("the first state of cluster {cluster:x}");
    for key in KEYS {
        let present = origin.contents.v2_nodes.get(key).and_then(|node| {
            Some(State::Present { value: node.value()?.to_string(), modified: node.modified.0 })
        });
        history.state(key, origin.contents.v2_index, present.unwrap_or(State::Absent), &source)?;
    }
    Ok(())
}
