//! Chooses faults at random. Each run uses only a few kinds, so that rare combinations of them occur often.

use std::collections::BTreeMap;
use std::time::Duration;

use rand::seq::{IndexedRandom, SliceRandom};

use super::Fault;
use crate::cluster::Cluster;
use crate::damage::Damage;
use crate::machine::clock::seconds_between;
use crate::machine::disk::Disks;
use crate::machine::network::MachineId;
use crate::machine::steps::Delay;
use crate::server::Role;
use crate::setup::{Platform, Setup, pick, quorum};
use crate::trace;

/// The most members of a cluster, and the most machines of a run.
const MEMBERS_MAX: usize = 7;
const MACHINES_MAX: usize = 16;

/// Some faults end before any timeout notices them. A disk that is rolled back so little loses only its last entries.
const BRIEF_PROBABILITY: f64 = 0.15;
const BRIEF_MAX_S: f64 = 0.5;

/// Some faults that the cluster must tolerate last until all faults end, so that every later fault meets them. These
/// are the harmless ones, such as a slow disk, and the outage of one member.
const LASTING_PROBABILITY: f64 = 0.3;

/// Some runs test consensus instead of self-healing. They destroy no data, so every promise holds. Their faults mostly
/// hit the leader, and last about as long as an election or a request's timeout.
const CONSENSUS_PROBABILITY: f64 = 0.3;
const CONSENSUS_DURATIONS_S: [(f64, f64); 4] = [(0.0, 2.0), (1.5, 5.0), (1.5, 5.0), (6.0, 14.0)];

/// The faults of such runs. An isolated member keeps its clients, but does not learn in time that it was deposed or that
/// its proposals were committed.
const ISOLATIONS: [&str; 4] = ["Partition", "OneWayPartition", "Pause", "Suspend"];
const INTERRUPTIONS: [&str; 7] =
    ["Kill", "PowerCut", "MoveLeader", "ResetConnections", "Delay", "DeadConnections", "HungDisk"];

/// Some of those runs transfer leadership every few seconds over slow links, so that messages outlive their term.
const CHURN_PROBABILITY: f64 = 0.2;
const CHURN_KINDS: [&str; 4] = ["MoveLeader", "MoveLeader", "MoveLeader", "SlowLink"];
const CHURN_PAUSE_MAX_S: f64 = 2.0;

/// Runs with sites test consensus too. They have these faults, and some of the above.
const SITE_KINDS: [&str; 3] = ["Partition", "BlackHoleBetween", "Distance"];

const DISKS: [Disks; 4] = [Disks::Log, Disks::Database, Disks::Both, Disks::Both];

/// The faults that may need an excuse.
const DISK_LOSSES: [&str; 4] = ["WipeDisk", "RollBackDisk", "FlipBit", "CopyDisk"];

/// The steps in the members' code, each with its longest delay in milliseconds. No rule knows of these delays, so those
/// on the path of a write, an election or a lease's expiry must add up to well below an election timeout.
pub const STEPS: &[(&str, u64)] = &[
    ("log batch buffered", 10),
    ("log synced", 10),
    ("log truncation queued", 0),
    ("log purge queued", 0),
    ("vote saved", 0),
    ("leader caught up", 100),
    ("proposal sent", 0),
    ("entries committed", 100),
    ("full batch applied", 20),
    ("write completed", 100),
    ("database committed", 100),
    ("read index obtained", 50),
    ("read index applied", 50),
    ("leadership confirmed", 100),
    ("lease renewed", 0),
    ("leases expired", 100),
    ("watch rows taken", 400),
    ("watch catch-up planned", 200),
    ("watch history read", 200),
    ("snapshot built", 100),
    ("snapshot opened", 100),
    ("snapshot chunk sent", 0),
    ("snapshot received", 100),
    ("store replaced", 0),
    ("snapshot installed", 0),
    ("compaction step done", 50),
];

/// The state of the cluster from which a fault takes its targets.
pub struct Targets<'a> {
    cluster: &'a Cluster,
    damage: &'a Damage,
    /// The members in random order, except that the first is often the leader or has just acted.
    members: Vec<MachineId>,
    may_destroy_quorum: bool,
}

/// A kind of fault: its name, the setups in which it can occur, and how its targets are chosen.
type Kind = (&'static str, fn(&Setup) -> bool, fn(&Targets<'_>) -> Option<Fault>);

fn always(_: &Setup) -> bool {
    true
}

fn heals(setup: &Setup) -> bool {
    setup.is_self_healing
}

fn scales(setup: &Setup) -> bool {
    setup.is_self_healing && setup.platform != Platform::FixedSize
}

pub const KINDS: &[Kind] = &[
    ("Partition", always, |it| it.halves().map(|(one, other)| Fault::Partition(one, other))),
    ("OneWayPartition", always, |it| {
        it.halves().map(|(one, other)| {
            pick(&[
                Fault::OneWayPartition(one.clone(), other.clone()),
                Fault::OneWayPartition(other, one),
            ])
        })
    }),
    ("BlackHoleBetween", Setup::has_sites, |it| {
        it.halves().map(|(one, other)| Fault::BlackHoleBetween(one, other))
    }),
    ("Distance", Setup::has_sites, |it| {
        it.halves().map(|(one, other)| Fault::Distance(one, other, seconds_between(0.02, 1.0)))
    }),
    ("Delay", always, |it| Some(Fault::Delay(it.one(), seconds_between(0.05, 1.5)))),
    ("ResetConnections", always, |it| Some(Fault::ResetConnections(it.one()))),
    ("SlowLink", always, |it| {
        let (one, other) = it.two()?;
        let (from, to) = pick(&[(one, other), (other, one)]);
        Some(Fault::SlowLink(from, to, seconds_between(0.05, 3.0)))
    }),
    ("DeadConnections", always, |it| Some(Fault::DeadConnections(it.one()))),
    ("ForgetfulFirewall", always, |_| Some(Fault::ForgetfulFirewall(seconds_between(1.0, 8.0)))),
    ("DnsDown", |setup| setup.uses_names, |_| Some(Fault::DnsDown)),
    ("WitnessDown", |setup| setup.has_witness, |_| Some(Fault::WitnessDown)),
    (
        "OrchestratorDown",
        |setup| setup.platform == Platform::Pods,
        |_| Some(Fault::OrchestratorDown),
    ),
    ("BackupStoreDown", |setup| setup.has_backup_store, |_| Some(Fault::BackupStoreDown)),
    ("DamageBackup", |setup| setup.has_backup_store, |_| Some(Fault::DamageBackup)),
    ("Kill", always, |it| Some(Fault::Kill(it.some()))),
    ("Stop", always, |it| Some(Fault::Stop(it.some()))),
    ("PowerCut", always, |it| Some(Fault::PowerCut(it.some()))),
    ("Pause", always, |it| Some(Fault::Pause(it.one()))),
    ("Suspend", always, |it| Some(Fault::Suspend(it.one()))),
    ("LittleCpu", always, |it| Some(Fault::LittleCpu(it.one(), seconds_between(0.05, 1.0)))),
    ("ClockJump", always, |it| {
        Some(Fault::ClockJump(it.one(), pick(&[-86_400, -3600, -20, 20, 3600, 86_400])))
    }),
    ("SlowDisk", always, |it| {
        Some(Fault::SlowDisk(it.some(), pick(&DISKS), seconds_between(0.05, 1.2)))
    }),
    ("HungDisk", always, |it| Some(Fault::HungDisk(it.some(), pick(&DISKS)))),
    ("FullDisk", always, |it| Some(Fault::FullDisk(it.some(), pick(&DISKS)))),
    ("FailingDisk", always, |it| Some(Fault::FailingDisk(it.one()))),
    ("WipeDisk", heals, |it| {
        if it.may_destroy_quorum {
            Some(Fault::WipeDisk(pick(&[it.some(), it.just_too_many()])))
        } else {
            it.spare().map(|id| Fault::WipeDisk(vec![id]))
        }
    }),
    ("RollBackDisk", always, |it| {
        // A plain member cannot come back from an empty disk.
        it.spare()
            .filter(|_| heals(&it.cluster.setup) || it.damage.was_healthy)
            .map(Fault::RollBackDisk)
    }),
    ("FlipBit", heals, |it| it.spare().map(Fault::FlipBit)),
    ("CopyDisk", heals, |it| {
        let ids = it.some();
        (it.is_settled() && it.cluster.servers.len() + ids.len() <= MACHINES_MAX)
            .then_some(Fault::CopyDisk(ids))
    }),
    ("SwapDisks", heals, |it| {
        // On the empty disk of a new server the other member would join again, and so leave two disks in its name.
        let has_joined =
            |id: MachineId| it.cluster.servers[id].data_dir().join("member/identity").exists();
        let (one, other) = it
            .two()
            .filter(|(one, other)| it.is_settled() && has_joined(*one) && has_joined(*other))?;
        Some(Fault::SwapDisks(one, other))
    }),
    ("NewAddress", heals, |it| it.damage.was_healthy.then(|| Fault::NewAddress(it.some()))),
    ("SwapAddresses", heals, |it| {
        it.two()
            .filter(|_| it.damage.was_healthy)
            .map(|(one, other)| Fault::SwapAddresses(one, other))
    }),
    ("ScaleOut", scales, |it| {
        let present = it.members.len() + it.cluster.with_role(Role::Leaving).len();
        let count =
            pick(&[1, 2]).min(MEMBERS_MAX - present).min(MACHINES_MAX - it.cluster.servers.len());
        (count > 0 && it.damage.was_healthy).then_some(Fault::ScaleOut(count))
    }),
    ("ScaleIn", scales, |it| {
        let members = it.cluster.members();
        let kept = rand::random_range(1..=members.len())
            .max(members.len().saturating_sub(pick(&[1, 2, 4])));
        (kept < members.len() && it.is_settled()).then(|| Fault::ScaleIn(members[kept..].to_vec()))
    }),
    ("MoveLeader", always, |it| it.members.last().copied().map(Fault::MoveLeader)),
    ("RemoveMember", heals, |it| {
        // Without a platform, only one of several initial members knows that it is still wanted.
        let size = it.cluster.setup.size;
        let whom = it.spare().filter(|id| *id < size && size > 1)?;
        Some(Fault::RemoveMember { whom, at: pick(&[whom, pick(&it.members)]) })
    }),
];

/// The faults of one run.
pub struct Schedule {
    kinds: Vec<&'static Kind>,
    /// The run may destroy more copies than the cluster can spare.
    may_destroy_quorum: bool,
    pause_max_s: f64,
    /// Unused if the run tests consensus.
    duration_max_s: f64,
    /// The steps at which faults are aimed.
    aims: Vec<&'static str>,
    /// See [`CONSENSUS_PROBABILITY`].
    pub tests_consensus: bool,
}

impl Schedule {
    /// With `is_harsh`, the faults include the loss or rollback of disks, also of a quorum's.
    pub fn random(setup: &Setup, is_harsh: bool) -> Self {
        if setup.has_sites() {
            let mut schedule = Self::for_consensus();
            schedule.kinds.extend(KINDS.iter().filter(|(name, ..)| SITE_KINDS.contains(name)));
            return schedule;
        }
        if setup.size > 1 && !is_harsh && rand::random_bool(CONSENSUS_PROBABILITY) {
            return Self::for_consensus();
        }
        let possible: Vec<&Kind> = KINDS.iter().filter(|(_, applies, _)| applies(setup)).collect();
        let count = pick(&[1, 2, 3, 4, 6, 10]);
        let mut kinds: Vec<&Kind> = possible.sample(&mut rand::rng(), count).copied().collect();
        // Most decisions of self-healing follow a lost disk.
        kinds.extend(
            possible
                .iter()
                .find(|(name, ..)| *name == "WipeDisk")
                .filter(|_| rand::random_bool(0.3)),
        );
        // A slow disk has the most unsynced data to lose.
        if kinds.iter().any(|(name, ..)| *name == "PowerCut") {
            kinds.extend(possible.iter().find(|(name, ..)| *name == "SlowDisk"));
        }
        let harsh = pick(&DISK_LOSSES);
        kinds.extend(possible.iter().find(|(name, ..)| is_harsh && *name == harsh));
        Self {
            kinds,
            may_destroy_quorum: is_harsh || rand::random_bool(0.25),
            pause_max_s: pick(&[4.0, 12.0, 30.0]),
            duration_max_s: pick(&[5.0, 20.0, 50.0]),
            aims: random_steps(pick(&[0, 0, 2, 4])),
            tests_consensus: false,
        }
    }

    fn for_consensus() -> Self {
        if rand::random_bool(CHURN_PROBABILITY) {
            return Self::for_churn();
        }
        let mut names: Vec<&str> =
            ISOLATIONS.sample(&mut rand::rng(), pick(&[1, 2, 4])).copied().collect();
        names.extend(INTERRUPTIONS.sample(&mut rand::rng(), pick(&[0, 1, 2])).copied());
        Self {
            kinds: KINDS.iter().filter(|(name, ..)| names.contains(name)).collect(),
            may_destroy_quorum: false,
            pause_max_s: pick(&[8.0, 16.0]),
            duration_max_s: 0.0,
            aims: random_steps(pick(&[0, 2, 4, 8])),
            tests_consensus: true,
        }
    }

    fn for_churn() -> Self {
        let kind_named = |wanted: &str| KINDS.iter().find(|(name, ..)| *name == wanted);
        Self {
            kinds: CHURN_KINDS.into_iter().filter_map(kind_named).collect(),
            may_destroy_quorum: false,
            pause_max_s: CHURN_PAUSE_MAX_S,
            duration_max_s: 0.0,
            aims: Vec::new(),
            tests_consensus: true,
        }
    }

    /// The step at which the next fault is aimed, if any.
    pub fn aim(&self) -> Option<&'static str> {
        self.aims.choose(&mut rand::rng()).copied()
    }

    /// The time until the next fault.
    pub fn pause(&self) -> Duration {
        seconds_between(0.0, self.pause_max_s)
    }

    /// A fault and its duration; `None` if the chosen kind has no target now.
    pub fn next(
        &self,
        cluster: &Cluster,
        damage: &Damage,
        first: Option<MachineId>,
    ) -> Option<(Fault, Duration)> {
        let mut members = cluster.members_and_replicas();
        members.shuffle(&mut rand::rng());
        let leader_share = if self.tests_consensus { 0.7 } else { 0.4 };
        let first = first.or_else(|| cluster.leader().filter(|_| rand::random_bool(leader_share)));
        members.sort_by_key(|id| Some(*id) != first);
        let can_spare_one = members.len() > quorum(members.len())
            && members.iter().all(|id| cluster.servers[*id].is_up());
        let (_, _, choose) = pick(&self.kinds);
        let fault = choose(&Targets {
            cluster,
            damage,
            members,
            may_destroy_quorum: self.may_destroy_quorum,
        })?;
        if self.tests_consensus {
            let (from_s, to_s) = pick(&CONSENSUS_DURATIONS_S);
            return Some((fault, seconds_between(from_s, to_s)));
        }
        let is_tolerable = fault.is_harmless() || can_spare_one && fault.is_single_outage();
        if is_tolerable && rand::random_bool(LASTING_PROBABILITY) {
            return Some((fault, Duration::MAX));
        }
        let is_brief = rand::random_bool(BRIEF_PROBABILITY);
        Some((
            fault,
            seconds_between(0.0, if is_brief { BRIEF_MAX_S } else { self.duration_max_s }),
        ))
    }
}

fn random_steps(count: usize) -> Vec<&'static str> {
    STEPS.sample(&mut rand::rng(), count).map(|(name, _)| *name).collect()
}

/// Chooses delays for a `share` of the steps, and lists them in the timeline.
pub fn random_delays(share: f64) -> BTreeMap<&'static str, Delay> {
    let mut delays = BTreeMap::new();
    for &(name, ms_max) in STEPS {
        if ms_max > 0 && rand::random_bool(share) {
            let probability = pick(&[0.05, 0.3, 1.0]);
            trace::note(format!("delay: {name}, up to {ms_max} ms, probability {probability}"));
            delays.insert(name, Delay { probability, ms_max });
        }
    }
    delays
}

impl std::fmt::Display for Schedule {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let names: Vec<&str> = self.kinds.iter().map(|(name, ..)| *name).collect();
        f.write_str(&names.join(", "))?;
        self.aims.iter().try_for_each(|step| write!(f, "; at {step}"))
    }
}

impl Targets<'_> {
    fn one(&self) -> MachineId {
        self.members[0]
    }

    fn two(&self) -> Option<(MachineId, MachineId)> {
        Some((self.one(), *self.members.get(1)?))
    }

    /// Usually one member, sometimes several or all.
    fn some(&self) -> Vec<MachineId> {
        let all = self.members.len();
        self.members[..pick(&[1, 1, 1, rand::random_range(1..=all), all])].to_vec()
    }

    /// The fewest members without which there is no quorum. That leaves the most survivors for a recovery.
    fn just_too_many(&self) -> Vec<MachineId> {
        self.members[..=self.members.len() - quorum(self.members.len())].to_vec()
    }

    /// Two groups of members, often a zone and the rest. Members that are in neither reach both.
    fn halves(&self) -> Option<(Vec<MachineId>, Vec<MachineId>)> {
        self.two()?;
        let zone_of = |id: &MachineId| self.cluster.setup.sites.zone_of(*id);
        let (zone, rest): (Vec<_>, Vec<_>) =
            self.members.iter().partition(|id| zone_of(id) == zone_of(&self.one()));
        if !rest.is_empty() && rand::random_bool(0.6) {
            return Some((zone, rest));
        }
        let (one, other) =
            self.members.split_at(pick(&[1, rand::random_range(1..self.members.len())]));
        Some((one.to_vec(), other[..pick(&[other.len(), other.len(), 1])].to_vec()))
    }

    /// A member whose copy may be destroyed.
    fn spare(&self) -> Option<MachineId> {
        Some(self.one())
            .filter(|id| self.may_destroy_quorum || self.damage.can_spare(self.cluster, *id))
    }

    /// Whether every member has its data, and no scale-in is in progress.
    fn is_settled(&self) -> bool {
        self.damage.is_whole() && self.cluster.with_role(Role::Leaving).is_empty()
    }
}
