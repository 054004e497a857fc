//! Which acknowledged writes the faults may have lost.

use std::collections::BTreeMap;

use crate::cluster::Cluster;
use crate::machine::network::MachineId;

/// Lasts from the fault until the cluster is healthy again.
#[derive(Clone, Copy, Debug)]
pub struct Excuse {
    /// Two histories may exist under one cluster ID. Otherwise writes are lost only together with their cluster ID.
    pub may_fork: bool,
    /// No write up to this revision is excused: every copy from which the cluster may continue has it.
    pub kept_revision: i64,
}

impl Excuse {
    /// Whether a response of `cluster` at `revision` may be void, now that the cluster `surviving` serves.
    pub fn covers(self, cluster: u64, revision: i64, surviving: Option<u64>) -> bool {
        revision > self.kept_revision && (self.may_fork || Some(cluster) != surviving)
    }
}

/// The revision that each disk is certain to hold.
#[derive(Default)]
pub struct DurableRevisions {
    by_server: BTreeMap<MachineId, i64>,
    /// What all members had applied at the last sample. A leader may apply an entry before its own fsync.
    applied: Option<i64>,
}

impl DurableRevisions {
    /// For a healthy cluster. The time between two samples must suffice for two fsyncs.
    pub fn sample(&mut self, cluster: &Cluster) {
        let members = cluster.members();
        if let Some(applied) = self.applied {
            self.by_server = members.iter().map(|id| (*id, applied)).collect();
        }
        self.applied = members.iter().filter_map(|id| cluster.servers[*id].revision()).min();
    }

    /// The cluster is not healthy, so the last sample may never become durable.
    pub fn interrupt(&mut self) {
        self.applied = None;
    }

    pub fn of(&self, id: MachineId) -> i64 {
        self.by_server.get(&id).copied().unwrap_or_default()
    }

    /// `None` for a disk from which no cluster can continue.
    pub fn set(&mut self, id: MachineId, revision: Option<i64>) {
        self.interrupt();
        self.by_server.remove(&id);
        self.by_server.extend(revision.map(|revision| (id, revision)));
    }

    pub fn oldest(&self) -> Option<i64> {
        self.by_server.values().copied().min()
    }
}
