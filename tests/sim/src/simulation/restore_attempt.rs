//! Follows a restore from the loss of all disks to the first member, and checks each decision and its result.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::time::Duration;

use agent::member::Member;
use serde_json::Value;
use storage::BootRecord;

use super::{RestoreMethod, Simulation};
use crate::backup_store::Backup;
use crate::cluster::{Cluster, WITNESS_VOLUME};
use crate::faults::Fault;
use crate::machine::network::MachineId;
use crate::operator::restore;
use crate::rules::{self, Predecessor};
use crate::server::Server;
use crate::setup::quorum;
use crate::{events, lineage, trace};

/// How long the decision, and then the first member, are waited for.
const STAGE_MAX: Duration = Duration::from_secs(45);

/// How often, and for how long, the peers fail while a member fetches the data.
const PEER_OUTAGE_PROBABILITY: f64 = 0.7;
const PEER_OUTAGE: Duration = Duration::from_secs(4);

pub struct RestoreAttempt {
    method: RestoreMethod,
    backup: Backup,
    /// The cluster that the witness records.
    witnessed: Option<Predecessor>,
    /// [`Server::starts`] of each wanted member when its disk was lost.
    starts: BTreeMap<MachineId, u64>,
}

impl RestoreAttempt {
    /// No process may have started since the disks were lost.
    pub fn new(cluster: &Cluster, method: RestoreMethod) -> Self {
        events::clear_last_actions();
        let starts = cluster.members().into_iter().map(|id| (id, cluster.servers[id].starts));
        let witnessed = if method == RestoreMethod::Offline { None } else { read_witness() };
        Self { method, backup: restore::newest(), witnessed, starts: starts.collect() }
    }

    /// Returns true in the tick in which the first member appears, and false if none appears in time.
    pub fn follow(&self, simulation: &mut Simulation) -> Result<bool, String> {
        if self.method != RestoreMethod::Offline {
            self.follow_decision(simulation)?;
        }
        simulation.run_until(STAGE_MAX, |it| first_member(&it.cluster).is_some());
        let Some(server) = first_member(&simulation.cluster) else { return Ok(false) };
        trace::count(format!("rule {}", rules::RESTORED_STATE));
        let outcome = server.with_member(|member| self.check_first_member(member));
        outcome
            .unwrap_or(Ok(()))
            .map_err(|violation| format!("on {}, {violation}", server.label))?;
        Ok(true)
    }

    /// A recreation needs a response from every member. A restore needs the witness's record, or else a quorum's responses.
    fn follow_decision(&self, simulation: &mut Simulation) -> Result<(), String> {
        let size = self.starts.len();
        let (action, needed) = if self.method == RestoreMethod::Automatic {
            ("Recreate", size)
        } else if self.witnessed.is_none() {
            ("Restore", quorum(size))
        } else {
            return Ok(());
        };
        simulation.run_until(STAGE_MAX, |it| {
            events::machine_deciding(action).is_some() || first_member(&it.cluster).is_some()
        });
        let Some(decider) = events::machine_deciding(action) else { return Ok(()) };
        trace::count(format!("rule {}", rules::RESTORE_DECISION));
        let servers = &simulation.cluster.servers;
        let started = self.starts.iter().filter(|(id, starts)| servers[**id].starts > **starts);
        let (label, started) = (servers[decider].label.clone(), started.count());
        if started < needed {
            return Err(format!(
                "{label} decides to {action} when {started} of {size} members have started; it needs {needed}"
            ));
        }
        if needed == 1 || !rand::random_bool(PEER_OUTAGE_PROBABILITY) {
            return Ok(());
        }
        // No message arrives within a tick, so the peers cannot have responded since the decision.
        let peers = self.starts.keys().copied().filter(|id| *id != decider).collect();
        simulation.inject(Fault::Kill(peers), PEER_OUTAGE);
        if simulation.run_until(PEER_OUTAGE, |it| first_member(&it.cluster).is_some()) {
            return Err(format!(
                "{label} begins a cluster, although no peer has run since it decided to {action}"
            ));
        }
        Ok(())
    }

    fn check_first_member(&self, member: &Member) -> Result<(), String> {
        Predecessor { cluster: None, revision: self.backup.revision }.check(member)?;
        if let Some(witnessed) = self.witnessed {
            witnessed.check(member)?;
        }
        let origin = lineage::origin(member.node.cluster_id()).expect("the member has run");
        origin.contents.check_same(&self.backup.contents).map_err(|cause| {
            format!("the restored cluster differs from the newest backup: {cause}")
        })?;
        // A sole member needs no quarantine.
        let size = self.starts.len();
        if size == 1 {
            return Ok(());
        }
        if self.method == RestoreMethod::Offline || member.node.voters() > 1 {
            return Ok(());
        }
        let record = member.node.data_dir().boot_record(BootRecord::Quarantine);
        let voters_needed = record.map_err(|error| error.to_string())?;
        if voters_needed != Some(quorum(size).to_string()) {
            return Err(format!(
                "the restored cluster of {size} is quarantined until it has {voters_needed:?} voters"
            ));
        }
        Ok(())
    }
}

/// A joining member knows of no voter until it has received the data.
fn first_member(cluster: &Cluster) -> Option<&Server> {
    let has_data = |server: &&Server| server.with_member(|member| member.node.voters()) > Some(0);
    cluster.servers.iter().find(has_data)
}

fn read_witness() -> Option<Predecessor> {
    let text = fs::read_to_string(Path::new(WITNESS_VOLUME).join("cluster")).ok()?;
    let marker: Value = serde_json::from_str(&text).expect("a marker is JSON");
    let cluster = marker["cluster"].as_str().expect("a marker has a cluster ID");
    Some(Predecessor {
        cluster: Some(u64::from_str_radix(cluster, 16).expect("the ID is hexadecimal")),
        revision: marker["revision"].as_i64().expect("a marker has a revision"),
    })
}
