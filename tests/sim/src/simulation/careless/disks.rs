//! Backups, old disks and copies that are started beside the running cluster.

use std::path::{Path, PathBuf};
use std::time::Duration;

use agent::member::lifecycle::State;

use super::{
    REFUSAL_MAX, Simulation, any_member, ask, has_refused_to_start, leader_and_followers,
    require_refusal, start, stop,
};
use crate::cluster::Cluster;
use crate::damage::LossKind;
use crate::faults::Fault;
use crate::machine::image::Image;
use crate::machine::network::MachineId;
use crate::operator::restore;
use crate::server::{Role, Server};
use crate::setup::pick;
use crate::simulation::AFTERMATH;
use crate::{backup_store, health, trace};

/// How long a member on a wrong disk may take to refuse it, or to rejoin.
const REJOINING_MAX: Duration = Duration::from_secs(90);

/// The content of a server's disks at an earlier time.
pub struct OldDisk {
    server: MachineId,
    image: Image,
}

impl OldDisk {
    pub fn save(cluster: &Cluster) -> Self {
        let server = pick(&cluster.members());
        Self { server, image: cluster.servers[server].image() }
    }

    pub fn start(&self, simulation: &mut Simulation) -> Result<(), String> {
        start_wrong_disk(simulation, self.server, |cluster| {
            cluster.servers[self.server].replace_disk(&self.image);
            Ok(())
        })
    }
}

/// `snapshot restore` into a member's directory, and `--restore-file` on one member or on all.
pub fn restore_over_data(simulation: &mut Simulation) -> Result<(), String> {
    let (id, file) = (any_member(simulation), choose_backup(simulation)?);
    let running = simulation.cluster.servers[id].cluster_id();
    stop(simulation, id);
    let cluster = &simulation.cluster;
    let outcome = restore::restore_from(cluster, id, file.clone(), &cluster.member_list());
    require_refusal("snapshot restore over data", outcome.map_err(|it| format!("{it:#}")))?;
    if !cluster.setup.is_self_healing {
        return Ok(());
    }
    let ids = if rand::random() { vec![id] } else { cluster.members() };
    simulation.inject(Fault::Kill(ids.clone()), Duration::MAX);
    require_unused_file(simulation, &ids, &file, running)
}

pub fn restore_file_on_empty_disk(simulation: &mut Simulation) -> Result<(), String> {
    let (id, file) = (any_member(simulation), choose_backup(simulation)?);
    let running = simulation.cluster.servers[id].cluster_id();
    simulation.inject(Fault::WipeDisk(vec![id]), Duration::MAX);
    simulation.cluster.servers[id].replace_disk(&Image::default());
    require_unused_file(simulation, &[id], &file, running)
}

/// Starts the stopped servers with `--restore-file`. They must return to the cluster `running`, and leave no request pending.
fn require_unused_file(
    simulation: &mut Simulation,
    ids: &[MachineId],
    file: &Path,
    running: Option<u64>,
) -> Result<(), String> {
    ids.iter().for_each(|id| restore::place_file(&simulation.cluster.servers[*id], file));
    simulation.heal()?;
    for server in ids.iter().map(|id| &simulation.cluster.servers[*id]) {
        if server.cluster_id() != running {
            return Err(format!("{} has restored a backup over its cluster", server.label));
        }
        if server.restore_file().exists() {
            return Err(format!("{} has kept its --restore-file for a later start", server.label));
        }
    }
    Ok(())
}

/// `snapshot restore` on only one of the members that it lists.
pub fn start_restored_disk(simulation: &mut Simulation) -> Result<(), String> {
    let (id, file) = (any_member(simulation), choose_backup(simulation)?);
    start_wrong_disk(simulation, id, |cluster| {
        cluster.servers[id].replace_disk(&Image::default());
        let outcome = restore::restore_from(cluster, id, file, &cluster.member_list());
        outcome.map_err(|error| format!("snapshot restore fails: {error:#}"))
    })
}

/// The member must rejoin the running cluster, or else stay out until the operator empties its disk.
fn start_wrong_disk(
    simulation: &mut Simulation,
    id: MachineId,
    replace_disk: impl FnOnce(&mut Cluster) -> Result<(), String>,
) -> Result<(), String> {
    // Beside another fault, a disk that has lost entries could fork the history.
    simulation.run_until(AFTERMATH, |it| it.conditions().is_calm);
    let running = simulation.cluster.servers[id].cluster_id();
    simulation.inject(Fault::RollBackDisk(id), Duration::MAX);
    start(simulation, id);
    replace_disk(&mut simulation.cluster)?;
    let stays_out = |server: &Server| {
        has_refused_to_start(server)
            || server.state() == Some(State::Left)
            || keeps_own_writes(server)
    };
    let has_settled = simulation.run_until(REJOINING_MAX, |it| {
        let server = &it.cluster.servers[id];
        let serves_other_cluster = health::serves(server) && server.cluster_id() != running;
        stays_out(server) || serves_other_cluster || it.is_healthy()
    });
    let server = &mut simulation.cluster.servers[id];
    if !has_settled {
        return Err(format!("{} neither refuses its disk nor rejoins", server.label));
    }
    if stays_out(server) {
        trace::note(format!("operator: empties the disk of {}", server.label));
        server.replace_disk(&Image::default());
        simulation.damage.lose(id, LossKind::Destroyed);
        start(simulation, id);
    } else if server.cluster_id() != running {
        return Err(format!("{} serves another cluster beside its own", server.label));
    }
    Ok(())
}

/// A disk from before a restore may have writes that the restored cluster lacks. Its member then waits for the operator's choice.
fn keeps_own_writes(server: &Server) -> bool {
    let is_conflict = |wait: &raft::OperatorWait| wait.kind == "diverged";
    !health::serves(server)
        && server.inspect(|it| it.waits().list().iter().any(is_conflict)) == Some(true)
}

/// `quorate admin confirm-move` on a copy that has met its original, which may have stopped since.
pub fn confirm_copy(simulation: &mut Simulation) -> Result<(), String> {
    let original = any_member(simulation);
    simulation.inject(Fault::CopyDisk(vec![original]), Duration::MAX);
    let copy = simulation.cluster.with_role(Role::Copy)[0];
    let is_recognized = simulation.run_until(REFUSAL_MAX, |it| {
        !it.damage.has_undetected_disk() && it.cluster.servers[copy].revision().is_some()
    });
    if !is_recognized {
        return Err("a copy does not notice that its original runs".to_owned());
    }
    if rand::random() {
        stop(simulation, original);
    }
    let outcome = ask(simulation, copy, async |it| it.node.confirm_move().await)?;
    require_refusal("confirm-move on a copy", outcome)
}

/// A backup of this cluster or of another.
fn choose_backup(simulation: &Simulation) -> Result<PathBuf, String> {
    if rand::random() {
        trace::note("operator: takes another cluster's backup");
        return backup_store::foreign_file().map_err(|error| format!("{error:#}"));
    }
    if backup_store::newest_intact().is_none() {
        let (leader, _) = leader_and_followers(simulation)?;
        restore::back_up(&simulation.cluster.servers[leader])?;
    }
    Ok(restore::newest().file)
}
