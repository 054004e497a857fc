//! The steps and assertions from which scenarios are written.

use std::ops::{Deref, DerefMut};
use std::time::Duration;

use futures::FutureExt;
use prost::Message;
use store::MemberId;

use crate::faults::Fault;
use crate::health;
use crate::machine::clock;
use crate::machine::network::MachineId;
use crate::setup::Setup;
use crate::simulation::Simulation;

/// How long a cluster may take to form.
const BOOTSTRAP_MAX_S: u64 = 30;

/// Marks the failure of a script whose seed has not produced the situation that it tests.
pub const NOT_REACHED: &str = "this seed does not lead to the script's situation";

pub struct Script(&'static mut Simulation);

impl Script {
    /// Starts the servers.
    pub fn starting(setup: Setup) -> Self {
        Self(Simulation::start(setup))
    }

    /// Returns once the cluster is healthy and has some data.
    pub fn running(setup: Setup) -> Self {
        let mut script = Self::starting(setup);
        script.expect_healthy(BOOTSTRAP_MAX_S);
        script.wait(5);
        script.clients.record().gap_max = Duration::ZERO;
        script
    }

    /// Starts a fault that lasts until `end_faults`.
    pub fn begin(&mut self, fault: Fault) {
        self.inject(fault, Duration::MAX);
    }

    /// Starts a fault, and returns when it has ended.
    pub fn suffer(&mut self, fault: Fault, seconds: u64) {
        self.inject(fault, Duration::from_secs(seconds));
        self.wait(seconds.max(1));
    }

    pub fn wait(&mut self, seconds: u64) {
        self.run_for(Duration::from_secs(seconds));
    }

    /// Sends one request to `server`, and returns when it has ended.
    pub fn call<R: Message + Default + 'static>(
        &mut self,
        server: MachineId,
        method: &'static str,
        request: impl Message + 'static,
    ) -> anyhow::Result<R> {
        let calling = self.clients.call(server, method, request);
        self.expect(10, "the request ends", |_| calling.is_finished());
        calling.now_or_never().expect("it has ended")?
    }

    #[track_caller]
    pub fn expect(&mut self, seconds: u64, what: &str, holds: impl Fn(&Simulation) -> bool) {
        assert!(
            self.run_until(Duration::from_secs(seconds), holds),
            "not within {seconds} s: {what}"
        );
    }

    /// As [`Self::expect`], for a condition that depends on the timing and that no member promises.
    #[track_caller]
    pub fn assume(&mut self, seconds: u64, what: &str, holds: impl Fn(&Simulation) -> bool) {
        assert!(self.run_until(Duration::from_secs(seconds), holds), "{NOT_REACHED}: {what}");
    }

    #[track_caller]
    pub fn expect_healthy(&mut self, seconds: u64) {
        let is_healthy = self.run_until(Duration::from_secs(seconds), Simulation::is_healthy);
        assert!(is_healthy, "not healthy within {seconds} s: {:?}", health::check(&self.cluster));
    }

    /// A write that begins from now on is acknowledged. Clients wait 4 s for a member that does not respond.
    #[track_caller]
    pub fn expect_writes(&mut self) {
        let after = clock::now() + Duration::from_secs(1);
        self.expect(20, "a write succeeds", |it| it.clients.record().last_acknowledged_at > after);
    }

    #[track_caller]
    pub fn expect_no_writes(&mut self, seconds: u64) {
        self.wait(1);
        let before = self.clients.record().last_acknowledged_at;
        self.wait(seconds);
        assert_eq!(self.clients.record().last_acknowledged_at, before, "a write has succeeded");
    }

    #[track_caller]
    pub fn expect_new_leader(&mut self, seconds: u64, old: MachineId) {
        self.expect(seconds, "another member leads", |it| {
            it.cluster.leader().is_some_and(|id| id != old)
        });
    }

    #[track_caller]
    pub fn expect_voters(&mut self, seconds: u64, count: usize) {
        self.expect(seconds, &format!("{count} members, all voters"), |it| {
            let members = listed(it);
            members.len() == count && members.iter().all(|member| member.votes)
        });
    }

    #[track_caller]
    pub fn expect_wait(&mut self, seconds: u64, text: &str) {
        let is_reported = |it: &Simulation| {
            health::waits(&it.cluster).iter().any(|(_, line)| line.contains(text))
        };
        self.expect(seconds, &format!("a member reports {text:?}"), is_reported);
    }

    #[track_caller]
    pub fn leader(&self) -> MachineId {
        self.cluster.leader().expect("there is a leader")
    }

    pub fn followers(&self) -> Vec<MachineId> {
        let leader = self.leader();
        self.cluster.members().into_iter().filter(|id| *id != leader).collect()
    }

    /// The raft term of each server; `None` where no member runs.
    pub fn terms(&self) -> Vec<Option<u64>> {
        self.cluster.servers.iter().map(|it| it.with_member(|it| it.node.status().term)).collect()
    }

    /// The IDs in the leader's membership.
    pub fn member_ids(&self) -> Vec<MemberId> {
        listed(self).into_iter().map(|member| member.id).collect()
    }

    /// How many of the IDs `before` are no longer members.
    pub fn replaced_since(&self, before: &[MemberId]) -> usize {
        let now = self.member_ids();
        before.iter().filter(|id| !now.contains(id)).count()
    }

    /// Ends the faults, and expects the members `before` to be healthy again.
    #[track_caller]
    pub fn expect_same_members(mut self, seconds: u64, before: &[MemberId]) -> Self {
        self.end_faults();
        self.expect_healthy(seconds);
        assert_eq!(self.member_ids(), before, "the membership has changed");
        self
    }
}

/// The leader's membership; empty without a leader.
pub fn listed(simulation: &Simulation) -> Vec<raft::MemberInfo> {
    let leader = simulation.cluster.leader().map(|id| &simulation.cluster.servers[id]);
    leader.and_then(|it| it.with_member(|member| member.node.members())).unwrap_or_default()
}

impl Deref for Script {
    type Target = Simulation;

    fn deref(&self) -> &Simulation {
        self.0
    }
}

impl DerefMut for Script {
    fn deref_mut(&mut self) -> &mut Simulation {
        self.0
    }
}
