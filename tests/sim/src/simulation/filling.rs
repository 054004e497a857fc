//! The steps that a full quota and full disks have in common.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Simulation;
use crate::clients::fill::{Filled, Load};
use crate::clients::is_unprocessed;
use crate::machine::network::MachineId;
use crate::{health, trace};

/// How long the usual clients take to complete their writes.
const LAST_WRITES_MAX: Duration = Duration::from_secs(1);

/// How long a load may take.
const LOAD_MAX: Duration = Duration::from_secs(60);

/// How long members may take to start, to elect a leader or to catch up.
pub(super) const RETURN_MAX: Duration = Duration::from_secs(60);

impl Simulation {
    /// The usual clients only read from now on, because their compactions would free space.
    pub(super) fn prepare_to_fill(&mut self) -> Result<(), String> {
        self.clients.set_read_only(true);
        self.run_for(LAST_WRITES_MAX);
        for server in self.cluster.members() {
            self.complete(self.clients.put_key_to_delete(server))
                .map_err(|error| format!("a put through server {server} fails: {error:#}"))?;
        }
        Ok(())
    }

    /// Runs `load` to its end, and `check` after every tick.
    pub(super) fn run_load(
        &mut self,
        load: Load,
        mut check: impl FnMut(&Self) -> Result<(), String>,
    ) -> Result<Filled, String> {
        let (filling, mut verdict) = (self.clients.fill(load), Ok(()));
        self.run_until(LOAD_MAX, |simulation| {
            verdict = check(simulation);
            verdict.is_err() || filling.is_finished()
        });
        verdict?;
        let filled = self.complete(filling).map_err(|error| format!("the load: {error:#}"))?;
        let (bytes, failures) = (filled.bytes, filled.failures.len());
        trace::note(format!("the load has written {bytes} bytes, and {failures} puts have failed"));
        Ok(filled)
    }

    pub(super) fn check_deletions(&mut self, server: MachineId) -> Result<(), String> {
        let Err(error) = self.complete(self.clients.read_delete_and_compact(server)) else {
            return Ok(());
        };
        // After a restart, these calls may be the first to reveal the full disk. A client then uses another member.
        if is_unprocessed(&error) && health::sheds(&self.cluster.servers[server]) {
            return Ok(());
        }
        Err(format!("while space is short, server {server} fails a {error:#}"))
    }

    pub(super) fn check_put(&mut self, server: MachineId) -> Result<(), String> {
        self.complete(self.clients.put_once(server)).map_err(|error| {
            format!("space has returned, and a put through server {server} fails: {error:#}")
        })
    }

    /// Runs until all `servers` serve and follow one leader.
    pub(super) fn await_servers(&mut self, servers: &[MachineId]) -> Result<(), String> {
        let are_back = |simulation: &Self| {
            let cluster = &simulation.cluster;
            let leader_of = |id: &MachineId| {
                cluster.servers[*id].with_member(|member| member.node.status().leader)
            };
            let Some(leader) = health::serving_leader(cluster) else { return false };
            servers.iter().all(|id| {
                health::serves(&cluster.servers[*id]) && leader_of(id) == leader_of(&leader)
            })
        };
        if self.run_until(RETURN_MAX, are_back) {
            return Ok(());
        }
        Err(format!("the servers {servers:?} do not all serve within {RETURN_MAX:?}"))
    }

    /// Lets the cluster heal and the usual clients write again. Every member must have the large keys in `kept`.
    pub(super) fn finish_filling(&mut self, kept: &BTreeMap<String, i64>) -> Result<(), String> {
        self.end_faults();
        self.clients.set_read_only(false);
        self.healthy_since = None;
        if !self.run_until(RETURN_MAX, Self::is_healthy) {
            let cause = health::check(&self.cluster);
            return Err(format!("not healthy {RETURN_MAX:?} after space has returned: {cause:?}"));
        }
        self.await_service()?;
        for server in self.cluster.members() {
            self.check_put(server)?;
            let found = self
                .complete(self.clients.list_large_keys(server))
                .map_err(|error| format!("cannot list the keys on server {server}: {error:#}"))?;
            let is_lost = |(key, revision): &(&String, &i64)| found.get(*key) != Some(*revision);
            if let Some((key, revision)) = kept.iter().find(is_lost) {
                return Err(format!(
                    "server {server} has lost the write of {key} at revision {revision}"
                ));
            }
        }
        Ok(())
    }
}
