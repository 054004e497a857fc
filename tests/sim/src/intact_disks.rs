//! Checks that no member finds fault with a disk that no fault has damaged.
//!
//! Self-healing would replace such a member, and so hide a fault of the raft log or the database from every client.

use raft::{StartError, StartFault};

use crate::cluster::Cluster;
use crate::faults::Fault;
use crate::server::Server;

#[derive(Default)]
pub struct IntactDisks {
    /// A fault has changed the content of some disk. Its effects can reach other members.
    may_be_damaged: bool,
    /// Some disk may have failed a write, or be missing.
    may_fail: bool,
}

impl IntactDisks {
    pub fn note_fault(&mut self, fault: &Fault) {
        use Fault::*;
        self.may_be_damaged |= matches!(fault, RollBackDisk(_) | FlipBit(_) | CopyDisk(_));
        self.may_fail |= matches!(fault, FullDisk(..) | FailingDisk(_) | WipeDisk(_));
    }

    pub fn check(&self, cluster: &Cluster) -> Result<(), String> {
        let complaint = |server: &Server| {
            let complaint = self.complaint(server)?;
            Some(format!("{} {complaint}, although no fault has damaged a disk", server.label))
        };
        cluster
            .servers
            .iter()
            .filter(|_| !self.may_be_damaged)
            .find_map(complaint)
            .map_or(Ok(()), Err)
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
        let may_fail = self.may_fail || server.hardware.disk.has_size();
        let is_wrong = fault == StartFault::Corrupt || fault == StartFault::Io && !may_fail;
        is_wrong.then(|| format!("exits with \"{error:#}\""))
    }
}
