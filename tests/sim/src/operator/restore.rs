//! Saves a snapshot file, and begins a new cluster from it.

use std::fs;
use std::io::Cursor;
use std::path::Path;

use anyhow::{Context, Result, anyhow};
use backup::{InitialCluster, Restore};
use raft::REVISIONS_SKIPPED;
use sha2::{Digest, Sha256};

use crate::cluster::Cluster;
use crate::damage::{Damage, LossKind};
use crate::machine::image::{Image, log_disk};
use crate::machine::network::MachineId;
use crate::server::{Role, Server};
use crate::trace;

/// On the operator's machine, which no fault reaches.
const SNAPSHOT_FILE: &str = "snapshot.db";

/// Writes the file of `snapshot save`. The gRPC handler does the same on threads that cannot be simulated.
pub fn save_snapshot(server: &Server) -> Result<()> {
    trace::set_source(&server.label);
    let written = server.with_member(|member| -> Result<Vec<u8>> {
        let frozen = member.node.freeze()?;
        let file = backup::write(&frozen, Cursor::new(Vec::<u8>::new()));
        Ok(file.map_err(|error| anyhow!("{error}"))?.sink.into_inner())
    });
    let mut bytes = written.context("no member runs")??;
    let checksum = Sha256::digest(&bytes);
    bytes.extend_from_slice(&checksum);
    trace::note(format!("operator: saves a snapshot of {}", server.label));
    Ok(fs::write(SNAPSHOT_FILE, bytes)?)
}

pub fn has_snapshot() -> bool {
    Path::new(SNAPSHOT_FILE).exists()
}

/// Stops all servers and empties their disks. The wanted members become the initial members of the next cluster.
pub fn discard_cluster(cluster: &mut Cluster, damage: &mut Damage) {
    damage.restored();
    cluster.with_role(Role::Leaving).into_iter().for_each(|id| cluster.retire(id));
    for id in cluster.members() {
        damage.lose(id, LossKind::Destroyed);
        cluster.servers[id].replace_disk(&Image::default());
        cluster.servers[id].exit_error = None;
    }
    cluster.list_initial_members();
}

/// Puts the snapshot at the server's `--restore-file`.
pub fn place_restore_file(server: &Server) {
    trace::count("operator restore-file");
    trace::note(format!("operator: puts the snapshot at the --restore-file of {}", server.label));
    fs::copy(SNAPSHOT_FILE, server.restore_file()).expect("a snapshot was saved");
}

/// `quorate snapshot restore` for one member of the cluster.
pub fn restore_offline(cluster: &Cluster, id: MachineId) -> Result<()> {
    let (server, url) = (&cluster.servers[id], cluster.peer_url(id));
    let restore = Restore {
        file: SNAPSHOT_FILE.into(),
        data_dir: server.data_dir(),
        wal_dir: cluster.has_log_disks.then(|| log_disk(&server.data_dir())),
        initial_members: InitialCluster::parse(
            &server.name,
            cluster.initial_cluster(),
            "restored",
            &url,
        )?,
        skip_hash_check: false,
        bump_revision: Some(REVISIONS_SKIPPED.unsigned_abs()),
    };
    restore.run()?;
    trace::count("operator snapshot-restore");
    Ok(())
}
