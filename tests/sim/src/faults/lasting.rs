//! One partial fault in a healthy cluster, and what it does to each member.

use std::time::Duration;

use rand::seq::SliceRandom;

use super::{Fault, HARMLESS_SYNC_MAX};
use crate::cluster::Cluster;
use crate::machine::clock::seconds_between;
use crate::machine::disk::Disks;
use crate::machine::network::MachineId;
use crate::setup::{pick, quorum};

/// The longest link delay and CPU period that must not affect any member's health.
const HARMLESS_DELAY_MAX_S: f64 = 0.25;

/// The longest fsync and link delay of the faults that leave a member's health open.
const SEVERE_DELAY_MAX_S: f64 = 8.0;

const LEADER_PROBABILITY: f64 = 0.4;

/// How often the leader of at least three members is well, and lacks a quorum because its followers' disks hang.
const HUNG_FOLLOWERS_PROBABILITY: f64 = 0.08;

/// How often one of three members is isolated, so that the quorum needs both others.
const BARE_QUORUM_PROBABILITY: f64 = 0.1;

pub struct LastingFault {
    pub fault: Fault,
    /// The members that cannot serve, or cannot keep what they acknowledge.
    pub sick: Vec<MachineId>,
    /// One member, or the two ends of one link. One of them may be unable to serve, for all or part of the time.
    pub doubtful: Vec<MachineId>,
}

/// Chooses a fault for members in random order.
type Choice = fn(&[MachineId]) -> LastingFault;

const LOCAL_FAULTS: [Choice; 9] = [
    hung_disk,
    hung_disk,
    hung_disk,
    hung_databases,
    full_disk,
    full_disk,
    slow_disk,
    very_slow_disk,
    little_cpu,
];
const NETWORK_FAULTS: [Choice; 6] =
    [cut_off, one_way_link, slow_link, very_slow_link, dead_connections, firewall];

impl LastingFault {
    pub fn random(cluster: &Cluster) -> Self {
        let mut members = cluster.members();
        members.shuffle(&mut rand::rng());
        if members.len() >= 3 && rand::random_bool(HUNG_FOLLOWERS_PROBABILITY) {
            members.sort_by_key(|id| Some(*id) == cluster.leader());
            return hung_quorum(&members);
        }
        if rand::random_bool(LEADER_PROBABILITY) {
            members.sort_by_key(|id| Some(*id) != cluster.leader());
        }
        if members.len() == 3 && rand::random_bool(BARE_QUORUM_PROBABILITY) {
            let (one, others) = (vec![members[0]], members[1..].to_vec());
            return Self::disabling(Fault::Partition(one.clone(), others), one);
        }
        let mut choices = LOCAL_FAULTS.to_vec();
        if members.len() > 1 {
            choices.extend(NETWORK_FAULTS);
        }
        if members.len() > 2 {
            choices.extend([mtu_black_hole as Choice; 2]);
        }
        pick(&choices)(&members)
    }

    /// A fault that makes the members `sick` unfit to serve.
    pub fn disabling(fault: Fault, sick: Vec<MachineId>) -> Self {
        Self { fault, sick, doubtful: Vec::new() }
    }

    /// A fault during which every member must serve.
    fn tolerable(fault: Fault) -> Self {
        Self { fault, sick: Vec::new(), doubtful: Vec::new() }
    }

    /// A fault during which the members `doubtful` may or may not serve.
    pub fn borderline(fault: Fault, doubtful: &[MachineId]) -> Self {
        Self { fault, sick: Vec::new(), doubtful: doubtful.to_vec() }
    }

    pub fn is_well(&self, id: MachineId) -> bool {
        !self.sick.contains(&id) && !self.doubtful.contains(&id)
    }

    /// Whether a quorum of `voters` is unaffected.
    pub fn spares_quorum(&self, voters: usize) -> bool {
        let affected = self.sick.len() + usize::from(!self.doubtful.is_empty());
        voters - affected >= quorum(voters)
    }

    /// Whether so many raft logs hang that the rest are no quorum, even after the removal of one sick voter.
    pub fn forbids_any_removal(&self, voters: usize) -> bool {
        self.hangs_logs() && voters - self.sick.len() < quorum(voters - 1)
    }

    /// Whether every member is impaired or unable to commit, and can learn that of the others.
    pub fn disables_all(&self, voters: usize) -> bool {
        if self.hangs_logs() {
            return !self.spares_quorum(voters);
        }
        matches!(self.fault, Fault::HungDisk(..)) && self.sick.len() == voters
    }

    /// Whether no packet passes between the sick members and `id`.
    pub fn hides_sick_from(&self, id: MachineId) -> bool {
        let Fault::Partition(isolated, others) = &self.fault else { return false };
        *isolated == self.sick && others.contains(&id)
    }

    fn hangs_logs(&self) -> bool {
        matches!(self.fault, Fault::HungDisk(_, Disks::Log | Disks::Both))
    }

    /// Whether a quorum is well, and would not be after the removal of one well voter.
    pub fn forbids_removal(&self, voters: usize) -> bool {
        let well = voters - self.sick.len();
        !self.sick.is_empty() && well >= quorum(voters) && well - 1 < quorum(voters - 1)
    }
}

fn hung_disk(members: &[MachineId]) -> LastingFault {
    let sick = one_or_two(members);
    LastingFault::disabling(Fault::HungDisk(sick.clone(), any_disks()), sick)
}

/// The raft logs hang on the fewest members without which there is no quorum.
fn hung_quorum(members: &[MachineId]) -> LastingFault {
    let sick = members[..=members.len() - quorum(members.len())].to_vec();
    LastingFault::disabling(Fault::HungDisk(sick.clone(), pick(&[Disks::Log, Disks::Both])), sick)
}

/// All databases hang, as on shared storage. Writes still commit, and no member can send its clients elsewhere.
fn hung_databases(members: &[MachineId]) -> LastingFault {
    LastingFault::disabling(Fault::HungDisk(members.to_vec(), Disks::Database), members.to_vec())
}

fn full_disk(members: &[MachineId]) -> LastingFault {
    let sick = one_or_two(members);
    LastingFault::disabling(Fault::FullDisk(sick.clone(), any_disks()), sick)
}

fn slow_disk(members: &[MachineId]) -> LastingFault {
    let slow = pick(&[one_or_two(members), members.to_vec()]);
    let slowness = seconds_between(0.02, HARMLESS_SYNC_MAX.as_secs_f64());
    LastingFault::tolerable(Fault::SlowDisk(slow, any_disks(), slowness))
}

fn very_slow_disk(members: &[MachineId]) -> LastingFault {
    let slowness = seconds_between(HARMLESS_SYNC_MAX.as_secs_f64(), SEVERE_DELAY_MAX_S);
    LastingFault::borderline(
        Fault::SlowDisk(vec![members[0]], any_disks(), slowness),
        &members[..1],
    )
}

fn little_cpu(members: &[MachineId]) -> LastingFault {
    LastingFault::tolerable(Fault::LittleCpu(members[0], harmless_delay()))
}

/// One member cannot send to its peers, cannot receive from them, or neither.
fn cut_off(members: &[MachineId]) -> LastingFault {
    let (one, others) = (vec![members[0]], members[1..].to_vec());
    let fault = pick(&[
        Fault::OneWayPartition(one.clone(), others.clone()),
        Fault::OneWayPartition(others.clone(), one.clone()),
        Fault::Partition(one.clone(), others),
    ]);
    LastingFault::disabling(fault, one)
}

/// Heartbeats and votes pass, and the first large entry does not.
fn mtu_black_hole(members: &[MachineId]) -> LastingFault {
    LastingFault::disabling(Fault::MtuBlackHole(members[0]), vec![members[0]])
}

fn one_way_link(members: &[MachineId]) -> LastingFault {
    let (from, to) = any_direction(members);
    LastingFault::borderline(Fault::OneWayPartition(vec![from], vec![to]), &[from, to])
}

fn slow_link(members: &[MachineId]) -> LastingFault {
    let (from, to) = any_direction(members);
    LastingFault::tolerable(Fault::SlowLink(from, to, harmless_delay()))
}

fn very_slow_link(members: &[MachineId]) -> LastingFault {
    let (from, to) = any_direction(members);
    let delay = seconds_between(HARMLESS_DELAY_MAX_S, SEVERE_DELAY_MAX_S);
    LastingFault::borderline(Fault::SlowLink(from, to, delay), &[from, to])
}

/// The member is cut off until it has replaced its connections.
fn dead_connections(members: &[MachineId]) -> LastingFault {
    LastingFault::borderline(Fault::DeadConnections(members[0]), &members[..1])
}

/// A quiet connection gets an echo after 1 to 1.5 s. A firewall that is faster than that makes a member lag.
fn firewall(_: &[MachineId]) -> LastingFault {
    LastingFault::tolerable(Fault::ForgetfulFirewall(seconds_between(2.0, 4.0)))
}

fn one_or_two(members: &[MachineId]) -> Vec<MachineId> {
    members.iter().copied().take(pick(&[1, 1, 2])).collect()
}

fn any_disks() -> Disks {
    pick(&[Disks::Log, Disks::Database, Disks::Both])
}

fn any_direction(members: &[MachineId]) -> (MachineId, MachineId) {
    pick(&[(members[0], members[1]), (members[1], members[0])])
}

fn harmless_delay() -> Duration {
    seconds_between(0.05, HARMLESS_DELAY_MAX_S)
}
