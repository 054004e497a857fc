//! Faults of the product that are known and not fixed yet.
//!
//! A known fault excuses no failed check. The run recognizes the fault by its signature, records it, applies an
//! operator's workaround, and must then keep every promise. A split cluster has no workaround, so that run ends.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use agent::member::lifecycle::State;
use raft::{Advice, RecoverError, StartError, StartFault};
use serde::{Deserialize, Serialize};

use crate::cluster::Cluster;
use crate::damage::Damage;
use crate::machine::clock;
use crate::machine::image::Image;
use crate::{health, trace};

thread_local! {
    static FOUND: RefCell<BTreeMap<KnownFault, String>> = RefCell::default();
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum KnownFault {
    /// An automatic recovery lacks disk space, and the survivor exits with the advice to replace it.
    AutoRecoveryDoesNotFit,
    /// A member that has lost its `--wal-dir` disk exits at every start.
    LostWalDisk,
    /// A moved member waits for a lost member to confirm its move, although a quorum has the data.
    MovedMemberAndLostDisk,
    /// Members that find the same snapshot at `--restore-file` each begin a cluster.
    RestoreOnEveryMember,
    /// A restored cluster acknowledges writes before a majority of its desired size votes.
    RestoredMemberServesAlone,
    /// A follower lacks the disk space for a snapshot, and reports no wait.
    SnapshotDoesNotFit,
}

impl KnownFault {
    pub fn name(self) -> &'static str {
        match self {
            Self::AutoRecoveryDoesNotFit => "auto-recovery-does-not-fit",
            Self::LostWalDisk => "lost-wal-disk",
            Self::MovedMemberAndLostDisk => "moved-member-and-lost-disk",
            Self::RestoreOnEveryMember => "restore-on-every-member",
            Self::RestoredMemberServesAlone => "restored-member-serves-alone",
            Self::SnapshotDoesNotFit => "snapshot-does-not-fit",
        }
    }

    /// Records that this run shows the fault. The first evidence is kept.
    pub fn record(self, evidence: &str) {
        trace::note(format!("known fault {}: {evidence}", self.name()));
        let evidence = format!("at {:.2?}, {evidence}", clock::now());
        FOUND.with_borrow_mut(|found| {
            found.entry(self).or_insert(evidence);
        });
    }
}

/// The known faults of this run, each with its evidence.
pub fn found() -> BTreeMap<KnownFault, String> {
    FOUND.with_borrow(Clone::clone)
}

/// Recognizes the known faults that make a process exit, and works around them.
pub fn work_around_exits(cluster: &mut Cluster) {
    for server in &mut cluster.servers {
        let Some(error) = &server.exit_error else { continue };
        let Some(cause) = error.downcast_ref::<StartError>() else { continue };
        let evidence = || format!("{} exits: {error:#}", server.label);
        if is_recovery_without_space(cause) {
            KnownFault::AutoRecoveryDoesNotFit.record(&evidence());
            server.hardware.disk.enlarge();
            server.exit_error = None;
        } else if matches!(cause, StartError::DataDir(_))
            && cause.fault() == Some(StartFault::Io)
            && server.exit_count > 1
            && server.has_lost_log_disk()
        {
            KnownFault::LostWalDisk.record(&evidence());
            server.exit_error = None;
            server.replace_disk(&Image::default());
        }
    }
}

/// Recognizes [`KnownFault::SnapshotDoesNotFit`] in a cluster that has had time to heal, and works around it.
pub fn work_around_rejected_snapshots(cluster: &Cluster) {
    for server in cluster.members().into_iter().map(|id| &cluster.servers[id]) {
        let disk = &server.hardware.disk;
        let is_silent = server.revision().is_some() && server.advice().is_empty();
        if is_silent && disk.has_rejected_database() && disk.enlarge() {
            let evidence = format!("{} cannot store a snapshot, and reports nothing", server.label);
            KnownFault::SnapshotDoesNotFit.record(&evidence);
        }
    }
}

/// The signature of [`KnownFault::MovedMemberAndLostDisk`], if it lasts: the message of the member that waits.
pub fn move_blocked_by_loss(cluster: &Cluster, damage: &Damage) -> Option<String> {
    if !damage.has_move_and_loss() {
        return None;
    }
    cluster.members().into_iter().map(|id| &cluster.servers[id]).find_map(|server| {
        let (_, message) =
            server.advice().into_iter().find(|(advice, _)| *advice == Advice::ConfirmMove)?;
        Some(format!("{}: {message}", server.label))
    })
}

/// The signature of [`KnownFault::RestoreOnEveryMember`]. A member that starts late finds another's cluster, and refuses.
pub fn split_by_restore(cluster: &Cluster) -> Option<String> {
    let servers = || cluster.members().into_iter().map(|id| &cluster.servers[id]);
    let serving = servers().filter(|server| health::serves(server));
    let clusters: BTreeSet<u64> =
        serving.filter_map(|server| server.with_member(|it| it.node.cluster_id())).collect();
    if clusters.len() > 1 {
        return Some(format!("the clusters {clusters:x?} all serve"));
    }
    let refused = servers().find(|server| server.state() == Some(State::Refused))?;
    Some(format!("{} refuses to start next to the cluster {:x}", refused.label, clusters.first()?))
}

fn is_recovery_without_space(error: &StartError) -> bool {
    let StartError::Stored(error) = error else { return false };
    let cause = error.get_ref().and_then(|it| it.downcast_ref::<RecoverError>());
    matches!(cause, Some(RecoverError::NoDiskSpace { .. }))
}
