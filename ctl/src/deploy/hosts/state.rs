//! `tls/cluster-state.json`: what a survey cannot tell. The hosts' records have copies; this one serves when they are
//! empty or dead.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};

use json_types::status::Status;
use lineage::Ancestry;
use rustix::fs::{FlockOperation, flock};
use serde::{Deserialize, Serialize};

use super::file::Host;
use crate::deploy::tls::files::{self, PRIVATE};
use crate::model::failure::Failure;

/// The file's name in the certificate directory.
pub const NAME: &str = "cluster-state.json";

/// Two whole clusters.
const ABANDONED_MAX: usize = 14;

/// As many as a cluster has ancestors.
const FORMER_IDS_MAX: usize = 64;

/// What earlier runs have done.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct State {
    /// The generation of the hosts' record that this directory has last read or written; 0 before the first.
    pub generation: u64,
    /// The checksum of what was applied in that generation. Edits in this directory are based on it.
    pub applied: Option<String>,
    /// Once it is set, no run bootstraps an empty cluster.
    pub cluster_id: Option<String>,
    /// The identity and ancestors of that cluster.
    pub lineage: Option<Ancestry>,
    /// The IDs that the cluster had before its recoveries and restores, newest last.
    pub former_cluster_ids: Vec<String>,
    /// The hosts that may hold certificates. A host is recorded before it gets any, and forgotten after their revocation.
    pub hosts: Vec<Host>,
    /// Each host's server, peer and backup certificate, by address. Any copy of the directory can then revoke those of
    /// a dead host.
    pub host_certificates: BTreeMap<String, [String; 3]>,
    /// Hosts that a recovery or restore has left behind without reaching them. If they return, they may form a quorum of
    /// the old cluster, and serve until they reach a member of the new one.
    pub abandoned: Vec<Host>,
    /// An abandoned host would accept the clients' present certificates.
    pub needs_ca_for_clients: bool,
    /// `certificate-names` has been used, so it alone decides the further SANs.
    pub has_certificate_names: bool,
    /// The backup store that has been accepted as this cluster's.
    pub own_store: Option<String>,
    /// Another cluster's store, from which this one was restored. While the file names it, backups stay on the hosts.
    pub read_only_store: Option<String>,
    /// The hosts on which an unfinished takeover has stopped etcd.
    pub stopped_etcd: Vec<Host>,
    /// `cluster destroy` has saved the last backup, and has begun to erase the hosts.
    pub is_destroying: bool,
    /// An unfinished restore.
    pub restore: Option<PendingRestore>,
    /// An unfinished rotation of the CAs.
    pub rotation: Option<Rotation>,
}

/// A restore that the operator has confirmed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PendingRestore {
    /// The host that has the snapshot.
    pub source: Host,
    /// That host has the data of the new cluster.
    pub is_cleared: bool,
}

/// The phase of a rotation.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Rotation {
    /// The members get the new CAs' certificates. The old CAs sign.
    Trusting,
    /// The new CAs sign, and the members trust both.
    Switched,
}

impl State {
    /// Reads the state; without a file, nothing has been done.
    ///
    /// # Errors
    /// When the file is unreadable or damaged.
    pub fn read(tls: &Path) -> Result<Self, Failure> {
        let Some(text) = files::read_if_present(&path(tls))? else { return Ok(Self::default()) };
        serde_json::from_str(&text)
            .map_err(|error| Failure::Other(format!("{}: {error}", path(tls).display())))
    }

    /// Records the cluster of a serving member as this directory's.
    pub fn note_cluster(&mut self, status: &Status) {
        let former = std::mem::replace(&mut self.cluster_id, status.cluster_id.clone());
        self.lineage.clone_from(&status.lineage);
        for id in former.into_iter().chain(status.recovered_from.iter().cloned()) {
            if self.cluster_id.as_ref() != Some(&id) && !self.former_cluster_ids.contains(&id) {
                self.former_cluster_ids.push(id);
            }
        }
        self.former_cluster_ids
            .drain(..self.former_cluster_ids.len().saturating_sub(FORMER_IDS_MAX));
    }

    /// Adds a host to `abandoned`.
    pub fn note_abandoned(&mut self, host: &Host) {
        self.abandoned.retain(|known| known != host);
        self.abandoned.insert(0, host.clone());
        self.abandoned.truncate(ABANDONED_MAX);
        self.needs_ca_for_clients = true;
    }

    /// Writes the state, if it has changed.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn write(&self, tls: &Path) -> Result<(), Failure> {
        if Self::read(tls)? == *self {
            return Ok(());
        }
        let text = serde_json::to_string_pretty(self).expect("the state is plain JSON");
        files::replace(&path(tls), &(text + "\n"), PRIVATE)
    }
}

/// Keeps other runs out of `directory` while the result lives.
///
/// # Errors
/// When the directory is missing, or another run holds the lock.
pub fn lock(directory: &Path) -> Result<File, Failure> {
    let file = File::open(directory).map_err(|error| files::failed("open", directory, &error))?;
    match flock(&file, FlockOperation::NonBlockingLockExclusive) {
        Err(rustix::io::Errno::WOULDBLOCK) => Err(Failure::Other(format!(
            "another quoratectl cluster command is running in {}; wait for it",
            directory.display()
        ))),
        // Some network file systems cannot lock a directory.
        _ => Ok(file),
    }
}

fn path(tls: &Path) -> PathBuf {
    tls.join(NAME)
}
