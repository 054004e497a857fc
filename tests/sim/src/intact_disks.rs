//! Checks that no member finds fault with a disk that no fault has damaged.
//!
//! Self-healing would replace such a member, and so hide a fault of the raft log or the database from every client.

use std::collections::BTreeSet;
use std::ops::Range;

use raft::{StartError, StartFault};

use crate::cluster::Cluster;
use crate::faults::Fault;
use crate::machine::network::MachineId;
use crate::server::Server;
use crate::trace;

#[derive(Default)]
pub struct IntactDisks {
    /// The servers whose disk a fault has changed. They are exempt for the rest of the run.
    damaged: BTreeSet<MachineId>,
    /// The servers whose disk may have failed a write, or be missing.
    failing: BTreeSet<MachineId>,
}

impl IntactDisks {
    /// `added` are the servers that the fault has created.
    pub fn note_fault(&mut self, fault: &Fault, added: Range<MachineId>) {
        let exempt_before = self.damaged.len();
        match fault {
            Fault::RollBackDisk(id) | Fault::FlipBit(id) => self.damaged.extend([id]),
            Fault::CopyDisk(_) => self.damaged.extend(added.clone()),
            Fault::FullDisk(ids, _) | Fault::WipeDisk(ids) => self.failing.extend(ids),
            Fault::FailingDisk(id) => self.failing.extend([id]),
            _ => {}
        }
        follow_disks(&mut self.damaged, fault, added.clone());
        follow_disks(&mut self.failing, fault, added);
        for _ in exempt_before..self.damaged.len() {
            trace::count("disk exempt from the corruption rule after a fault");
        }
    }

    /// While the history `may_fork`, a member may rightly find that its data is not the cluster's.
    pub fn check(&mut self, cluster: &Cluster, may_fork: bool) -> Result<(), String> {
        for server in &cluster.servers {
            if self.damaged.contains(&server.hardware.id) {
                continue;
            }
            let Some(complaint) = self.complaint(server) else { continue };
            if !may_fork {
                let label = &server.label;
                return Err(format!("{label} {complaint}, although no fault has damaged its disk"));
            }
            self.damaged.insert(server.hardware.id);
            trace::count("disk exempt from the corruption rule after a fork");
        }
        Ok(())
    }

    fn complaint(&self, server: &Server) -> Option<String> {
        if server.has_found_corruption() {
            return Some("has found corrupt data".to_owned());
        }
        if server.revision().is_none() && server.data_dir().join("member/rolled-back").exists() {
            return Some("has lost acknowledged entries".to_owned());
        }
        let error = server.exit_error.as_ref()?;
        let fault = error.downcast_ref::<StartError>()?.fault()?;
        let may_fail =
            self.failing.contains(&server.hardware.id) || server.hardware.disk.has_size();
        let is_wrong = fault == StartFault::Corrupt || fault == StartFault::Io && !may_fail;
        is_wrong.then(|| format!("exits with \"{error:#}\""))
    }
}

/// Adds the servers to which `fault` moves or copies the disk of one of `servers`. The fault has created `added`.
pub fn follow_disks(servers: &mut BTreeSet<MachineId>, fault: &Fault, added: Range<MachineId>) {
    let moves = match fault {
        Fault::SwapDisks(one, other) => vec![(*one, *other), (*other, *one)],
        Fault::CopyDisk(originals) => originals.iter().copied().zip(added).collect(),
        _ => Vec::new(),
    };
    for (from, to) in moves {
        if servers.contains(&from) {
            servers.insert(to);
        }
    }
}
