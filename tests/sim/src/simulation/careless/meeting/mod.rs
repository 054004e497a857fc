//! The operator begins a second cluster although the members are intact, and the two meet. The seed chooses how it begins,
//! who writes, who is killed or returns, and which side is kept. [`crate::split`] judges the writes.

mod beginning;
mod reunion;

use std::time::Duration;

pub use self::beginning::Beginning;
use self::reunion::Reunion;
use super::{Simulation, WRITE_MAX, leader_and_followers};
use crate::cluster::Cluster;
use crate::faults::Fault;
use crate::machine::clock::{self, seconds_between};
use crate::machine::network::MachineId;
use crate::operator::restore;
use crate::setup::pick;
use crate::{health, lineage, trace};

/// How long the clients take to finish their writes once they only read.
const LAST_WRITES_FOR: Duration = Duration::from_secs(8);

/// Long enough for a leader to commit the first entry of its term.
const FIRST_COMMIT_AFTER: Duration = Duration::from_secs(1);

const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// How often a server is killed or loses power at each stage, and for how many seconds at most.
const OUTAGE_PROBABILITY: f64 = 0.25;
const OUTAGE_S_MAX: f64 = 10.0;

/// How often the partition of one old member lasts longer than that of the others, and by how many seconds at most.
const LATE_RETURN_PROBABILITY: f64 = 0.3;
const LATE_RETURN_S_MAX: f64 = 25.0;

/// What happens in one meeting.
#[derive(Clone, Copy, Debug)]
pub struct Meeting {
    pub beginning: Beginning,
    /// The operator works on the leader, whose log may end with entries that are never committed.
    pub is_on_leader: bool,
    /// The run's clients go on writing to every server. Otherwise the writes below are the only ones.
    pub is_busy: bool,
    /// The writes that the operator's member receives once it is cut off, and cannot commit.
    pub failed_writes: usize,
    /// The writes that each side acknowledges, and the other lacks.
    pub old_writes: usize,
    pub new_writes: usize,
    /// One of [`Beginning::steps`], at which the operator's member is killed.
    pub killed_at: Option<&'static str>,
    /// Servers are killed, lose power or return late, at random.
    pub has_outages: bool,
    /// The operator leaves a conflict open for a while, instead of choosing as soon as it is reported.
    pub is_patient: bool,
    /// The operator's choice, if one is needed and possible.
    pub keeps_old: bool,
}

impl Meeting {
    /// Each side acknowledges one write, and the operator keeps the new one.
    pub fn undisturbed(beginning: Beginning) -> Self {
        Self {
            beginning,
            is_on_leader: false,
            is_busy: false,
            failed_writes: 0,
            old_writes: 1,
            new_writes: 1,
            killed_at: None,
            has_outages: false,
            is_patient: true,
            keeps_old: false,
        }
    }

    pub fn random(cluster: &Cluster) -> Self {
        let beginning = Beginning::random(cluster);
        let is_killed = !beginning.steps().is_empty() && rand::random_bool(0.6);
        Self {
            beginning,
            is_on_leader: rand::random(),
            is_busy: rand::random(),
            failed_writes: pick(&[0, 3]),
            old_writes: pick(&[0, 1, 1, 4]),
            new_writes: pick(&[0, 1]),
            killed_at: is_killed.then(|| pick(beginning.steps())),
            has_outages: rand::random_bool(0.75),
            is_patient: rand::random(),
            keeps_old: rand::random(),
        }
    }

    /// Needs a healthy cluster, and leaves one.
    pub fn play(self, simulation: &mut Simulation) -> Result<(), String> {
        trace::count(format!("meeting {:?}", self.beginning));
        trace::note(format!("{self:?}"));
        if !self.is_busy {
            simulation.clients.set_read_only(true);
            simulation.run_for(LAST_WRITES_FOR);
        }
        let (new, old) = self.prepare(simulation)?;
        let was_forced =
            simulation.cluster.servers[new].with_member(|it| it.node.history().was_forced());
        let new_cluster = self.begin(simulation, new, &old)?;
        // A cluster from `--restore-file` may wait for a majority of its desired size.
        if self.beginning != Beginning::RestoreFile {
            write(simulation, new, self.new_writes)?;
        }
        simulation.end_faults();
        self.disturb(simulation, &simulation.cluster.members());
        for id in old {
            if self.has_outages && rand::random_bool(LATE_RETURN_PROBABILITY) {
                let partition = Fault::Partition(vec![new], vec![id]);
                simulation.inject(partition, seconds_between(0.0, LATE_RETURN_S_MAX));
            }
        }
        let has_chosen = Reunion::new(self, new_cluster).run(simulation)?;
        trace::count(if has_chosen { "meeting with a choice" } else { "meeting without a choice" });
        // A restore of a cluster that was ever forced gives up no write that was still on its way into a log.
        if has_chosen && self.beginning == Beginning::Restore && was_forced != Some(true) {
            return Err("a restore that has stopped the old quorum ends in a conflict".to_owned());
        }
        self.check_outcome(simulation, new_cluster, has_chosen)?;
        simulation.clients.set_read_only(false);
        Ok(())
    }

    /// Lets the old side get ahead of the new cluster's source. Returns the operator's member and the others.
    fn prepare(self, simulation: &mut Simulation) -> Result<(MachineId, Vec<MachineId>), String> {
        let (leader, followers) = leader_and_followers(simulation)?;
        let mut old = [vec![leader], followers].concat();
        let servers = &simulation.cluster.servers;
        let old_cluster = servers[leader].cluster_id().ok_or("the leader has stopped")?;
        let kept_revision = if self.beginning.is_restore() {
            restore::back_up(&servers[leader])?;
            restore::newest().revision
        } else {
            old.iter().filter_map(|id| servers[*id].revision()).min().unwrap_or_default()
        };
        let new = if self.is_on_leader { old.remove(0) } else { old.remove(old.len() - 1) };
        simulation.begin_split(old_cluster, kept_revision)?;
        if self.beginning.is_restore() {
            simulation.run_for(seconds_between(0.0, 3.0));
        }
        if self.beginning == Beginning::Restore {
            write(simulation, new, self.old_writes)?;
            if self.has_outages && old.len() >= 2 && rand::random() {
                simulation.inject(Fault::PowerCut(vec![pick(&old)]), Duration::MAX);
            }
            return Ok((new, old));
        }
        simulation.inject(Fault::Partition(vec![new], old.clone()), Duration::MAX);
        (0..self.failed_writes).for_each(|_| drop(simulation.clients.write_new_key(new)));
        // Only an entry of a later leader shows which entries of the operator's member are never committed.
        let has_leader =
            |it: &Simulation| health::serving_leader(&it.cluster).is_some_and(|id| id != new);
        if !simulation.run_until(WRITE_MAX, has_leader) {
            return Err("the members that have a quorum elect no leader".to_owned());
        }
        simulation.run_for(FIRST_COMMIT_AFTER + seconds_between(0.0, 2.0));
        write(simulation, old[0], self.old_writes)?;
        self.disturb(simulation, &old);
        Ok((new, old))
    }

    /// The side that serves is the operator's, and has every write that the operator has not given up.
    fn check_outcome(
        self,
        simulation: &mut Simulation,
        new_cluster: u64,
        has_chosen: bool,
    ) -> Result<(), String> {
        let old_cluster = simulation.split().old_cluster;
        let (surviving, _) = simulation.surviving().ok_or("no cluster is healthy")?;
        simulation.end_split()?;
        let is_expected = if has_chosen && self.chooses_old() {
            lineage::kept(old_cluster, surviving).is_some() && surviving != new_cluster
        } else {
            surviving == new_cluster
        };
        if !is_expected {
            return Err(format!("cluster {surviving:x} serves, which the operator has not chosen"));
        }
        Ok(())
    }

    /// After `--force-new-cluster`, both sides have one ID, which names the forced side.
    fn chooses_old(self) -> bool {
        self.keeps_old && self.beginning != Beginning::Force
    }

    /// Kills some of `servers` or cuts their power.
    fn disturb(self, simulation: &mut Simulation, servers: &[MachineId]) {
        for id in servers {
            if self.has_outages && rand::random_bool(OUTAGE_PROBABILITY) {
                interrupt(simulation, *id);
            }
        }
    }
}

fn interrupt(simulation: &mut Simulation, id: MachineId) {
    let outage = if rand::random() { Fault::Kill(vec![id]) } else { Fault::PowerCut(vec![id]) };
    simulation.inject(outage, seconds_between(0.0, OUTAGE_S_MAX));
}

/// Writes new keys until `server` has acknowledged `count` of them.
fn write(simulation: &mut Simulation, server: MachineId, count: usize) -> Result<(), String> {
    for _ in 0..count {
        let deadline = clock::now() + WRITE_MAX;
        while let Err(error) = simulation.complete(simulation.clients.write_new_key(server)) {
            if clock::now() >= deadline {
                return Err(format!("server {server} accepts no write: {error:#}"));
            }
            simulation.run_for(RETRY_PAUSE);
        }
    }
    Ok(())
}
