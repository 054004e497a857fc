//! Clients fill a quota, first with history and then with live keys. The figures are those of docs/reference/storage.md.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Simulation;
use super::filling::RETURN_MAX;
use crate::clients::fill::{Filled, HALF_OF_LARGE_KEYS, Keys, Load, is_no_space};
use crate::cluster::Cluster;
use crate::faults::Fault;
use crate::machine::network::MachineId;
use crate::setup::{pick, quorum};
use crate::space::{
    AlarmOwner, CURED_ALARM_RULE, FLOOR_RULE, HISTORY_RULE, KIB, QUOTA_RULE, QuotaPlan,
};
use crate::trace;

/// The clients write this many times the quota in each phase, unless they are refused.
const WRITTEN_QUOTAS: u64 = 3;

/// Quota compaction keeps this much history, less one revision.
const FLOOR_PERCENT: u64 = 5;

/// NOSPACE means that live keys take at least this much: the rest is history near the floor, and the refused put.
const LIVE_PERCENT_MIN: u64 = 90;

/// The size of the usual clients' largest row, and what a row takes beyond its value.
const USUAL_ROW_BYTES_MAX: u64 = 10 * KIB;
const ROW_OVERHEAD_BYTES_MAX: u64 = KIB;

/// How long the members may take to compact and to clear the alarm after a deletion.
const CURE_MAX: Duration = Duration::from_secs(5);

const RESTART_AFTER: Duration = Duration::from_secs(1);

/// Checks that no member's history falls below the floor once it has been above it.
struct HistoryFloor {
    floor_bytes: u64,
    revision_bytes_max: u64,
    reached_by: BTreeSet<MachineId>,
}

impl Simulation {
    /// Must be called before the members start.
    pub fn fill_quota(&mut self, plan: &QuotaPlan) -> Result<(), String> {
        trace::note(format!("{plan:?}"));
        self.cluster.quotas = plan.limited.iter().map(|id| (*id, plan.quota_bytes)).collect();
        if !self.run_until(RETURN_MAX, Self::is_healthy) {
            return Err(format!("the cluster has not formed within {RETURN_MAX:?}"));
        }
        self.prepare_to_fill()?;
        let mut floor = HistoryFloor::new(plan);
        self.fill_with_history(plan, &mut floor)?;
        let mut filled = self.fill_with_live_keys(plan, &mut floor)?;
        trace::count(format!("rule {FLOOR_RULE}"));
        self.check_full_quota()?;
        let running = self.disturb_alarm_owners(plan)?;
        self.cure_alarm(&running)?;
        filled.acknowledged.retain(|key, _| !key.starts_with(HALF_OF_LARGE_KEYS));
        self.finish_filling(&filled.acknowledged)
    }

    fn fill_with_history(
        &mut self,
        plan: &QuotaPlan,
        floor: &mut HistoryFloor,
    ) -> Result<(), String> {
        let load = load(plan, self.cluster.members(), Keys::Rewritten);
        let filled = self.run_load(load, |simulation| floor.check(&simulation.cluster))?;
        if let Some((server, error)) = filled.failures.first() {
            return Err(format!("history alone fails a put through server {server}: {error:#}"));
        }
        if !alarmed(&self.cluster).is_empty() {
            return Err("history alone has raised NOSPACE".to_owned());
        }
        trace::count(format!("rule {HISTORY_RULE}"));
        Ok(())
    }

    /// A member checks only its own quota, so the puts go through the members with the small one.
    fn fill_with_live_keys(
        &mut self,
        plan: &QuotaPlan,
        floor: &mut HistoryFloor,
    ) -> Result<Filled, String> {
        let load = load(plan, plan.limited.clone(), Keys::New);
        let filled = self.run_load(load, |simulation| floor.check(&simulation.cluster))?;
        if let Some((server, error)) = filled.failures.iter().find(|(_, it)| !is_no_space(it)) {
            return Err(format!("near the quota, a put through server {server} fails: {error:#}"));
        }
        let (in_use_bytes, history_bytes) =
            usage(&self.cluster, plan.limited[0]).ok_or("a member has exited")?;
        let (live_bytes, quota_bytes) = (in_use_bytes - history_bytes, plan.quota_bytes);
        if live_bytes < quota_bytes * LIVE_PERCENT_MIN / 100 {
            return Err(format!("puts are refused at {live_bytes} live bytes of {quota_bytes}"));
        }
        // A member may not have applied the put in flight and the previous put of each writer.
        let unseen_bytes = 2 * plan.writers as u64 * (plan.value_bytes + ROW_OVERHEAD_BYTES_MAX);
        if in_use_bytes > quota_bytes + unseen_bytes {
            return Err(format!("{in_use_bytes} bytes are in use, with a quota of {quota_bytes}"));
        }
        Ok(filled)
    }

    /// Every member refuses puts, and serves reads, deletions and compactions.
    fn check_full_quota(&mut self) -> Result<(), String> {
        for server in self.cluster.members() {
            let outcome = self.complete(self.clients.put_once(server));
            if !outcome.as_ref().is_err_and(is_no_space) {
                return Err(format!(
                    "at the quota, a put through server {server} gets {outcome:?}"
                ));
            }
        }
        self.cluster.members().into_iter().try_for_each(|server| self.check_deletions(server))?;
        trace::count(format!("rule {QUOTA_RULE}"));
        Ok(())
    }

    /// Returns the members that run afterwards.
    fn disturb_alarm_owners(&mut self, plan: &QuotaPlan) -> Result<Vec<MachineId>, String> {
        let (mut running, owners) = (self.cluster.members(), alarm_owners(&self.cluster));
        let Some(&owner) = owners.first() else { return Ok(running) };
        let can_stay_down = plan.limited.len() > 1 && running.len() > quorum(running.len());
        match plan.alarm_owner {
            AlarmOwner::Runs => return Ok(running),
            AlarmOwner::StaysDown if can_stay_down => {
                self.inject(Fault::Kill(vec![owner]), Duration::MAX);
                running.retain(|id| *id != owner);
            }
            AlarmOwner::StaysDown | AlarmOwner::Restarts => {
                self.inject(Fault::PowerCut(vec![owner]), RESTART_AFTER);
            }
        }
        self.run_for(RESTART_AFTER);
        self.await_servers(&running)?;
        Ok(running)
    }

    /// A deletion is enough: no client compacts or disarms the alarm.
    fn cure_alarm(&mut self, running: &[MachineId]) -> Result<(), String> {
        let was_raised = !alarmed(&self.cluster).is_empty();
        self.complete(self.clients.delete_prefix(pick(running), HALF_OF_LARGE_KEYS))
            .map_err(|error| format!("at the quota, a deletion fails: {error:#}"))?;
        if !self.run_until(CURE_MAX, |simulation| alarmed(&simulation.cluster).is_empty()) {
            return Err(format!("NOSPACE is on {CURE_MAX:?} after half of the keys were deleted"));
        }
        running.iter().try_for_each(|server| self.check_put(*server))?;
        if was_raised {
            trace::count(format!("rule {CURED_ALARM_RULE}"));
        }
        Ok(())
    }
}

impl HistoryFloor {
    fn new(plan: &QuotaPlan) -> Self {
        let row_bytes = plan.value_bytes + ROW_OVERHEAD_BYTES_MAX;
        Self {
            floor_bytes: plan.quota_bytes * FLOOR_PERCENT / 100,
            revision_bytes_max: row_bytes.max(USUAL_ROW_BYTES_MAX),
            reached_by: BTreeSet::new(),
        }
    }

    fn check(&mut self, cluster: &Cluster) -> Result<(), String> {
        for server in cluster.members() {
            let Some((_, history_bytes)) = usage(cluster, server) else { continue };
            if history_bytes >= self.floor_bytes {
                self.reached_by.insert(server);
            }
            let is_below = history_bytes + self.revision_bytes_max < self.floor_bytes;
            if is_below && self.reached_by.contains(&server) {
                return Err(format!(
                    "server {server} has {history_bytes} bytes of history, and the floor is {}",
                    self.floor_bytes
                ));
            }
        }
        Ok(())
    }
}

fn load(plan: &QuotaPlan, servers: Vec<MachineId>, keys: Keys) -> Load {
    let total_bytes = WRITTEN_QUOTAS * plan.quota_bytes;
    Load { servers, writers: plan.writers, value_bytes: plan.value_bytes, total_bytes, keys }
}

/// The bytes in use on `server`, and the part of them that is history.
fn usage(cluster: &Cluster, server: MachineId) -> Option<(u64, u64)> {
    cluster.servers[server].with_member(|member| {
        member.store.read(|store| (store.bytes_in_use(), store.history_bytes()))
    })
}

/// The running members that know of a NOSPACE alarm.
fn alarmed(cluster: &Cluster) -> Vec<MachineId> {
    let knows = |id: &MachineId| {
        cluster.servers[*id].with_member(|member| member.applied.is_out_of_space()) == Some(true)
    };
    cluster.members().into_iter().filter(knows).collect()
}

/// The running members that have raised an alarm.
fn alarm_owners(cluster: &Cluster) -> Vec<MachineId> {
    let owns = |id: &MachineId| {
        cluster.servers[*id].with_member(|member| {
            let alarms = member.store.read(|store| store.alarms());
            alarms.iter().any(|alarm| alarm.member_id == member.id())
        }) == Some(true)
    };
    cluster.members().into_iter().filter(owns).collect()
}
