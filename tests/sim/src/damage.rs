//! Keeps count of what the faults have destroyed, and so decides which promises must hold in this run.
//!
//! The counts start again whenever the cluster is healthy. Lost writes and a fork stay excused; the need for an operator does not.

use std::collections::{BTreeMap, BTreeSet};

use store::MemberId;

use crate::cluster::Cluster;
use crate::machine::network::MachineId;
use crate::server::{Role, Server};
use crate::setup::quorum;
use crate::{health, trace};

/// The name under which the summary counts the runs that excuse a lost write, a fork or a cluster that has not healed.
pub const EXCUSED_RUN: &str = "run with an excuse";

#[derive(Default)]
pub struct Damage {
    recent: Recent,
    /// Damage that no member had noticed when the cluster became healthy. A flipped bit may be harmless, or be noticed much later.
    latent: BTreeMap<MachineId, Loss>,
    /// Every member that has run so far.
    known_ids: BTreeSet<MemberId>,
    /// The servers that have ever lost their copy.
    ever_destroyed: BTreeSet<MachineId>,
    /// The copies that have not recognized themselves yet, each with the server of its original.
    new_copies: Vec<(MachineId, MachineId)>,
    pub was_healthy: bool,
    /// An operator has begun a new cluster from a snapshot.
    pub is_restored: bool,
    /// A member has run on another member's disk and taken it for its own.
    pub has_renamed_disk: bool,
    /// Acknowledged writes may be lost. A recovery then continues under a new cluster ID.
    pub may_lose_writes: bool,
    /// Two histories may exist under one cluster ID.
    pub may_fork: bool,
    /// The cluster need not heal by itself.
    pub may_need_operator: bool,
}

/// What has happened since the cluster was last healthy.
#[derive(Default)]
struct Recent {
    /// The servers that have lost their member, until a new one serves there.
    losses: BTreeMap<MachineId, Loss>,
    /// A member runs on a disk that has silently lost entries.
    has_lying_disk: bool,
    has_moved: bool,
    /// The fewest voters that a leader has had, and the fewest members that were wanted.
    voters_min: Option<usize>,
    wanted_min: Option<usize>,
}

struct Loss {
    kind: LossKind,
    /// The members that had run before, and so are not the replacement.
    earlier_ids: BTreeSet<MemberId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LossKind {
    /// The member was removed, and the others have its data.
    Removed,
    /// The data is gone, or damaged in a way that the member must notice.
    Destroyed,
    /// The raft log lacks entries and may look valid. Raft assumes that this never happens, so only the other members
    /// can notice it, and only if they are all there.
    Silent,
}

/// The faults that are or were lately in effect.
#[derive(Clone, Copy)]
pub struct Conditions {
    /// There is none but rolled-back, damaged and copied disks.
    pub is_calm: bool,
    /// There is no delay, and DNS works.
    pub is_network_prompt: bool,
}

impl Damage {
    /// Whether one more server can lose its copy with a quorum left.
    pub fn can_spare(&self, cluster: &Cluster, id: MachineId) -> bool {
        self.can_spare_all(cluster, &[id])
    }

    pub fn can_spare_all(&self, cluster: &Cluster, ids: &[MachineId]) -> bool {
        let (wanted, losses) = (self.wanted(cluster), &self.recent.losses);
        let more = ids.iter().filter(|id| !losses.contains_key(*id)).count();
        losses.len() + more <= wanted - quorum(wanted)
    }

    /// Whether an outdated disk or a copy may still pass for a valid one. Any further fault may then fork the history.
    pub fn has_undetected_disk(&self) -> bool {
        self.recent.has_lying_disk
            || self.recent.losses.values().any(|loss| loss.kind == LossKind::Silent)
            || !self.new_copies.is_empty()
    }

    /// Whether the cluster has formed, and has replaced every member that was lost since.
    pub fn is_whole(&self) -> bool {
        self.was_healthy && self.recent.losses.is_empty()
    }

    /// Whether no write is excused, and no member may have damage that it has not noticed.
    pub fn is_sound(&self) -> bool {
        self.is_whole() && self.latent.is_empty() && !self.may_lose_writes
    }

    /// Whether the server has lost its member, and no new one serves there yet.
    pub fn has_lost(&self, id: MachineId) -> bool {
        self.recent.losses.contains_key(&id)
    }

    /// Whether a member has moved since the cluster was last healthy, and a lost member is not replaced yet.
    pub fn has_move_and_loss(&self) -> bool {
        self.recent.has_moved && !self.recent.losses.is_empty()
    }

    pub fn lose(&mut self, id: MachineId, kind: LossKind) {
        let kind = self.recent.losses.get(&id).map_or(kind, |earlier| earlier.kind.max(kind));
        self.recent.losses.insert(id, Loss { kind, earlier_ids: self.known_ids.clone() });
        self.ever_destroyed.extend((kind >= LossKind::Destroyed).then_some(id));
    }

    /// For servers with new peer URLs. If nothing answers at an old address, the others must confirm the move.
    pub fn moved(&mut self) {
        self.recent.has_moved = true;
    }

    pub fn restored(&mut self) {
        self.is_restored = true;
        lift(&mut self.may_lose_writes, "a snapshot is restored: later writes are lost");
    }

    pub fn copied(&mut self, copy: MachineId, original: MachineId) {
        self.new_copies.push((copy, original));
    }

    pub fn observe(&mut self, cluster: &Cluster, conditions: Conditions, is_healthy: bool) {
        let leads = |server: &Server| {
            server.with_member(|it| it.node.status().is_leader.then(|| it.node.voters()))?
        };
        self.recent.voters_min =
            cluster.servers.iter().filter_map(leads).chain(self.recent.voters_min).min();
        self.recent.wanted_min = Some(self.wanted(cluster));
        let (noticed, latent): (BTreeMap<_, _>, _) = std::mem::take(&mut self.latent)
            .into_iter()
            .partition(|(id, _)| cluster.servers[*id].has_found_corruption());
        self.latent = latent;
        for (id, loss) in noticed {
            self.recent.losses.entry(id).or_insert(Loss { kind: LossKind::Destroyed, ..loss });
        }
        self.judge_losses(cluster, conditions);
        self.judge_copies(cluster, conditions);
        self.known_ids.extend(cluster.servers.iter().filter_map(member_id));
        self.recent.losses.retain(|id, loss| {
            let server = &cluster.servers[*id];
            !health::serves(server)
                || member_id(server).is_none_or(|id| loss.earlier_ids.contains(&id))
        });
        if is_healthy {
            self.latent.append(&mut self.recent.losses);
            self.may_need_operator &= self.may_fork || !self.latent.is_empty();
            // Recorded now, because a scale-out may begin before the next observation.
            let wanted_min = Some(cluster.members().len());
            (self.recent, self.was_healthy) = (Recent { wanted_min, ..Recent::default() }, true);
        }
    }

    fn judge_losses(&mut self, cluster: &Cluster, conditions: Conditions) {
        let (wanted, recent) = (self.wanted(cluster), &mut self.recent);
        recent.has_lying_disk |= recent.losses.iter().any(|(id, loss)| {
            loss.kind == LossKind::Silent
                && member_id(&cluster.servers[*id]).is_some_and(|id| loss.earlier_ids.contains(&id))
        });
        let lost = recent.losses.len();
        let destroyed =
            recent.losses.values().filter(|loss| loss.kind >= LossKind::Destroyed).count();
        if destroyed >= quorum(recent.voters_min.unwrap_or(wanted)) {
            lift(
                &mut self.may_lose_writes,
                "the copies of a quorum are destroyed: writes may be lost",
            );
        }
        if lost > wanted - quorum(wanted) {
            self.allow_operator("too few members are left for a quorum");
        }
        if cluster.setup.has_witness && !self.was_healthy && lost > 0 {
            self.allow_operator("a disk is lost while a bare majority may be all the members");
        }
        let are_all_lost = (0..cluster.setup.size).all(|id| self.ever_destroyed.contains(&id));
        if are_all_lost && self.may_lose_writes && !cluster.setup.has_witness && !self.is_restored {
            self.allow_fork("without a witness, the loss of all disks looks like a first start");
        }
        let is_alone = wanted == 1 || self.recent.voters_min == Some(1);
        if self.recent.has_lying_disk && (!conditions.is_calm || lost > 1 || is_alone) {
            self.allow_fork("a disk has silently lost entries during another fault");
        }
    }

    /// A disk that has not heard of a later member takes that member's name for a new name of its own.
    pub fn judge_swap(&mut self, cluster: &Cluster, swapped: [MachineId; 2]) {
        let is_renamed =
            |id: MachineId| id >= cluster.setup.size && member_id(&cluster.servers[id]).is_some();
        if swapped.into_iter().any(is_renamed) {
            self.has_renamed_disk = true;
            self.allow_operator("a later member has started on another member's disk");
        }
    }

    /// A copy is recognized because its original answers at the listed address.
    fn judge_copies(&mut self, cluster: &Cluster, conditions: Conditions) {
        let is_marked = |server: &Server| server.data_dir().join("member/copy").exists();
        self.new_copies.retain(|(copy, _)| {
            cluster.servers[*copy].role == Role::Copy && !is_marked(&cluster.servers[*copy])
        });
        let answers = |server: &Server| {
            server.pauses == 0 && server.with_member(|it| it.node.voters() > 1) == Some(true)
        };
        let is_unanswered = |(_, original): &(_, MachineId)| {
            !answers(&cluster.servers[*original])
                || !conditions.is_network_prompt
                || self.recent.has_moved
                || !self.is_whole()
        };
        if self.new_copies.iter().any(is_unanswered) {
            self.allow_fork("a copy has started while its original did not answer");
        }
    }

    fn wanted(&self, cluster: &Cluster) -> usize {
        self.recent.wanted_min.unwrap_or(usize::MAX).min(cluster.members().len())
    }

    pub fn allow_operator(&mut self, reason: &str) {
        lift(&mut self.may_need_operator, &format!("{reason}: an operator may be needed"));
    }

    fn allow_fork(&mut self, reason: &str) {
        if !self.may_fork {
            trace::count(format!("may fork: {reason}"));
        }
        lift(&mut self.may_fork, &format!("{reason}: the history may fork"));
        (self.may_lose_writes, self.may_need_operator) = (true, true);
    }
}

fn member_id(server: &Server) -> Option<MemberId> {
    server.with_member(|member| member.node.member_id())
}

fn lift(promise: &mut bool, note: &str) {
    if !std::mem::replace(promise, true) {
        trace::note(note);
    }
}
