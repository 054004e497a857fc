//! Clients fill the disks of some members. The figures are those of docs/reference/storage.md.

use std::time::Duration;

use host::files::Fs;

use super::Simulation;
use crate::clients::fill::{Filled, Keys, LARGE_KEYS, Load, is_no_space};
use crate::cluster::Cluster;
use crate::faults::Fault;
use crate::machine::disk::Disks;
use crate::machine::network::MachineId;
use crate::setup::{pick, quorum};
use crate::space::{
    DiskPlan, FULL_DISK_SERVICE_RULE, FULL_MINORITY_RULE, QUORUM_SPACE_RULE, RESERVE_BYTES, Remedy,
    SPACE_RETURNS_RULE,
};
use crate::{health, trace};

/// The part of the reserve that puts must leave on the data disks of a quorum.
const KEPT_BYTES_MIN: u64 = RESERVE_BYTES / 4;

/// How long the members may take to learn of a full disk.
const REPORT_MAX: Duration = Duration::from_secs(1);

/// How long they may take to notice free space. After a deletion, they must also release the database's free pages.
const NOTICE_MAX: Duration = Duration::from_secs(2);
const RELEASE_MAX: Duration = Duration::from_secs(10);

/// Without puts, a member that keeps up lacks only a few entries, such as those of expired leases.
const LAG_ENTRIES_MAX: u64 = 5;

const RESTART_AFTER: Duration = Duration::from_secs(1);

/// A member with a full disk takes its clients back once no other has served for 3 s.
const SHEDDING_SETTLES: Duration = Duration::from_secs(4);

impl Simulation {
    /// Must be called while the cluster is healthy.
    pub fn fill_disks(&mut self, plan: &DiskPlan) -> Result<(), String> {
        trace::note(format!("{plan:?}"));
        self.shrink_disks(plan);
        self.prepare_to_fill()?;
        // A real disk has its size from the start. The members measure it when they commit those puts.
        self.run_for(
            Duration::from_millis(self.cluster.setup.batch_interval_ms.into()) + REPORT_MAX,
        );
        let load = Load {
            servers: self.cluster.members(),
            writers: plan.writers,
            value_bytes: plan.value_bytes,
            total_bytes: plan.total_bytes,
            keys: Keys::New,
        };
        let mut filled = self.run_load(load, |simulation| check_reserves(&simulation.cluster))?;
        self.note_disks();
        self.check_full_minority(&filled)?;
        self.run_until(SHEDDING_SETTLES, |simulation| simulation.serving_members().is_ok());
        self.check_full_quorum()?;
        if let Some(server) = plan.restarted {
            let storing = storing(&self.cluster);
            self.inject(Fault::PowerCut(vec![server]), RESTART_AFTER);
            self.run_for(RESTART_AFTER);
            self.await_servers(&storing)?;
            self.run_for(SHEDDING_SETTLES);
        }
        self.serving_members()?.into_iter().try_for_each(|server| self.check_deletions(server))?;
        if !full(&self.cluster).is_empty() {
            trace::count(format!("rule {FULL_DISK_SERVICE_RULE}"));
        }
        self.check_sizes_remain(plan)?;
        match plan.remedy {
            Remedy::LargerDisks => self.enlarge_quorum(),
            Remedy::Deletion => {
                self.delete_large_keys(pick(&self.serving_members()?))?;
                filled.acknowledged.clear();
            }
        }
        self.check_put(pick(&self.serving_members()?))?;
        trace::count(format!("rule {SPACE_RETURNS_RULE}"));
        self.cluster.servers.iter().for_each(|server| _ = server.hardware.disk.enlarge());
        self.finish_filling(&filled.acknowledged)
    }

    fn shrink_disks(&self, plan: &DiskPlan) {
        for small in &plan.small_disks {
            let server = &self.cluster.servers[small.server];
            let (disk, root) = (&server.hardware.disk, server.data_dir());
            if small.disks != Disks::Log {
                disk.shrink(&root, RESERVE_BYTES + small.spare_bytes);
            }
            if small.disks != Disks::Database {
                disk.shrink_log_disk(&root, small.spare_bytes);
            }
            if self.cluster.leader() == Some(small.server) {
                trace::count("leader has a small disk");
            }
        }
    }

    fn note_disks(&self) {
        let members = self.cluster.members();
        let free: Vec<u64> = members.iter().map(|id| free_bytes(&self.cluster, *id)).collect();
        trace::note(format!("free bytes: {free:?}; full disks: {:?}", full(&self.cluster)));
        if with_reserve(&self.cluster).len() < members.len() {
            trace::count("clients use up a disk's reserve");
        }
    }

    /// If the members with large disks are a quorum, no put through them has failed.
    fn check_full_minority(&self, filled: &Filled) -> Result<(), String> {
        let large = with_large_disks(&self.cluster);
        if !is_quorum(&self.cluster, large.len()) {
            return Ok(());
        }
        if let Some((server, error)) = filled.failures.iter().find(|(id, _)| large.contains(id)) {
            return Err(format!(
                "a minority has small disks, and a put through server {server} fails: {error:#}"
            ));
        }
        if !full(&self.cluster).is_empty() {
            trace::count(format!("rule {FULL_MINORITY_RULE}"));
        }
        Ok(())
    }

    /// While every quorum needs a full disk, every member refuses puts. A disk can recover when its raft log is purged.
    fn check_full_quorum(&mut self) -> Result<(), String> {
        let mut always_full = full(&self.cluster);
        let mut observe = |simulation: &Self| {
            let now = full(&simulation.cluster);
            always_full.retain(|id| now.contains(id));
        };
        self.run_until(REPORT_MAX, |simulation| {
            observe(simulation);
            false
        });
        let serving = self.serving_members()?;
        let puts: Vec<_> = serving.iter().map(|server| self.clients.put_once(*server)).collect();
        self.run_until(REPORT_MAX, |simulation| {
            observe(simulation);
            puts.iter().all(|put| put.is_finished())
        });
        if is_quorum(&self.cluster, self.cluster.members().len() - always_full.len()) {
            return Ok(());
        }
        for (server, put) in serving.into_iter().zip(puts) {
            let outcome = self.complete(put);
            if !outcome.as_ref().is_err_and(is_no_space) {
                return Err(format!(
                    "the disks of {always_full:?} are full, and a put through server {server} gets {outcome:?}"
                ));
            }
        }
        trace::count(format!("rule {QUORUM_SPACE_RULE}"));
        Ok(())
    }

    /// The members that must serve: those that can still store entries, unless they send their clients to the others.
    fn serving_members(&self) -> Result<Vec<MachineId>, String> {
        let mut members = storing(&self.cluster);
        if !is_quorum(&self.cluster, members.len()) {
            return Err(format!("only the servers {members:?} can still store entries"));
        }
        members.retain(|id| !health::sheds(&self.cluster.servers[*id]));
        if members.is_empty() {
            return Err("every member with disk space sheds its clients".to_owned());
        }
        Ok(members)
    }

    /// The simulator enlarges a disk for which a task blocks, which would make the rules void.
    fn check_sizes_remain(&self, plan: &DiskPlan) -> Result<(), String> {
        let large = with_large_disks(&self.cluster);
        match plan.small_disks.iter().find(|small| large.contains(&small.server)) {
            Some(small) => Err(format!("a task blocks on the disk of server {}", small.server)),
            None => Ok(()),
        }
    }

    /// Enlarges the disks of members that can still store entries, until the large ones are a quorum.
    fn enlarge_quorum(&mut self) {
        for id in storing(&self.cluster) {
            if !is_quorum(&self.cluster, with_large_disks(&self.cluster).len()) {
                self.cluster.servers[id].hardware.disk.enlarge();
            }
        }
        trace::note(format!("large disks: {:?}", with_large_disks(&self.cluster)));
        self.run_for(NOTICE_MAX);
    }

    fn delete_large_keys(&mut self, server: MachineId) -> Result<(), String> {
        self.complete(self.clients.delete_prefix(server, LARGE_KEYS))
            .and_then(|revision| self.complete(self.clients.compact_at(server, revision)))
            .map_err(|error| format!("cannot delete the keys that fill the disks: {error:#}"))?;
        self.run_for(RELEASE_MAX);
        self.note_disks();
        Ok(())
    }
}

fn check_reserves(cluster: &Cluster) -> Result<(), String> {
    let members = with_reserve(cluster);
    if is_quorum(cluster, members.len()) {
        return Ok(());
    }
    Err(format!("puts have left {KEPT_BYTES_MIN} free bytes only on the servers {members:?}"))
}

fn is_quorum(cluster: &Cluster, count: usize) -> bool {
    count >= quorum(cluster.members().len())
}

/// The free space of the data disk.
fn free_bytes(cluster: &Cluster, id: MachineId) -> u64 {
    let server = &cluster.servers[id];
    server.hardware.disk.free_bytes(&server.data_dir())
}

fn with_reserve(cluster: &Cluster) -> Vec<MachineId> {
    cluster.members().into_iter().filter(|id| free_bytes(cluster, *id) >= KEPT_BYTES_MIN).collect()
}

/// The members with large disks, and those with a part of their reserve that have not fallen behind. A member falls behind
/// if its raft log has found no space, and its disk may then be too small for the snapshot that it needs.
fn storing(cluster: &Cluster) -> Vec<MachineId> {
    let applied = |id: MachineId| {
        cluster.servers[id].with_member(|member| member.node.status().applied_index)
    };
    let newest = cluster.members().into_iter().filter_map(applied).max().unwrap_or_default();
    let large = with_large_disks(cluster);
    let keeps_up = |id: &MachineId| {
        let condition = cluster.servers[*id].with_member(|member| member.node.condition());
        condition.is_some_and(|condition| !condition.is_log_stalled)
            && applied(*id).is_some_and(|index| index + LAG_ENTRIES_MAX >= newest)
    };
    with_reserve(cluster).into_iter().filter(|id| large.contains(id) || keeps_up(id)).collect()
}

fn with_large_disks(cluster: &Cluster) -> Vec<MachineId> {
    let is_large = |id: &MachineId| !cluster.servers[*id].hardware.disk.has_size();
    cluster.members().into_iter().filter(is_large).collect()
}

/// The members that report a full disk.
fn full(cluster: &Cluster) -> Vec<MachineId> {
    let is_full = |id: &MachineId| {
        cluster.servers[*id].with_member(|member| member.disk_has_space()) == Some(false)
    };
    cluster.members().into_iter().filter(is_full).collect()
}
