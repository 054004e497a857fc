//! The random operator: carries out the plan of a seed, and checks the invariants after every step.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use model::{Fault, Options};
use serde_json::json;
use tempfile::TempDir;

use crate::actions::{confirmed, done, try_confirmed};
use crate::common::{APP, Etcd, Generation, Provider, is_extended, is_simulated};
use crate::safety::catalog::{BACKUP_DIRECTORY, Catalog};
use crate::safety::invariants::{History, Protection, check_hooks};
use crate::safety::plan::{Plan, Step};

/// The variable that selects one seed, or a range such as `0..200`.
const VARIABLE: &str = "QUORATE_RANDOM_SEEDS";
/// The seeds that run with real hooks and members.
pub const REAL_SEEDS: Range<u64> = 0..2;
/// The seeds that run in process: normally, and with `QUORATE_EXTENDED=1`.
const SEEDS: Range<u64> = 0..20;
const SEEDS_EXTENDED: Range<u64> = 0..200;
/// Seeds that have found a fault in the charm. They run in addition to the others.
const REGRESSIONS: [u64; 9] = [102, 123, 196, 221, 240, 325, 1220, 1566, 1805];
/// How long pending hooks may run before the next step. Some wait for minutes for a machine that is off.
const HOOKS_MAX: Duration = Duration::from_secs(15);
/// How long a quorum may be unavailable. Covers a restart that is rolled back.
const OUTAGE_MAX: Duration = Duration::from_secs(150);
/// How long the repaired application may take to become healthy. Covers the restart lock of a member that lost power.
const RECOVERY_MAX: Duration = Duration::from_secs(330);
/// The same limits grow by the time of this many of the slowest hooks.
const HOOKS_IN_A_WAIT: u32 = 40;
/// The longest outage of Juju with real processes.
const REAL_OUTAGE_MAX: Duration = Duration::from_secs(5);
/// Interval between checks while hooks run.
const CHECK_EVERY: Duration = Duration::from_millis(500);
/// Interval between update-status hooks while a wait makes no progress.
const UPDATE_STATUS_EVERY: Duration = Duration::from_secs(3);

/// The seeds to run in process.
pub fn seeds() -> BTreeSet<u64> {
    let Ok(text) = std::env::var(VARIABLE) else {
        return if is_extended() { SEEDS_EXTENDED } else { SEEDS }.chain(REGRESSIONS).collect();
    };
    let number =
        |text: &str| text.parse::<u64>().unwrap_or_else(|_| panic!("{VARIABLE}: use 17 or 0..200"));
    match text.split_once("..") {
        Some((first, end)) => (number(first)..number(end)).collect(),
        None => [number(&text)].into(),
    }
}

/// The name of a seed's test.
pub fn case_name(seed: u64) -> String {
    format!("random_operator_{seed:04}")
}

/// Runs one seed. With real processes, the steps are the same in every run, but the timing of parallel hooks is not.
pub fn run(seed: u64) {
    let mut plan = Plan::new(seed, &Catalog::read(is_simulated()));
    // These would change the order of hooks in which these seeds found their faults.
    if REGRESSIONS.contains(&seed) {
        plan.steps.retain(|(step, _)| {
            !matches!(step, Step::ReplaceRelation | Step::StopAgent(..) | Step::StopController(_))
        });
        plan.hook_time = Options::default().hook_time;
    }
    let (juju, hook_time) = (plan.juju, plan.hook_time.clone());
    let options = Options { seed, juju, hook_time, is_parallel: true, ..Options::default() };
    let etcd = Etcd::deployed_as(options, plan.units, &plan.config, &[]);
    etcd.model.deploy_consumer("app", 1).unwrap();
    etcd.model.relate("app:etcd", "etcd:db").unwrap();
    let mut operator = Operator {
        etcd: &etcd,
        seed,
        plan: &plan,
        stage: "the deployment".into(),
        has_quorum: true,
        history: History::default(),
        protection: Protection::at_deployment(&etcd),
        checked_at: Duration::ZERO,
        stopped_agent: None,
        provider: None,
        relations: BTreeMap::new(),
        backups: tempfile::tempdir().unwrap(),
    };
    operator.becomes_healthy();
    operator.check();
    for (number, (step, hooks)) in plan.steps.iter().enumerate() {
        operator.stage = format!("step {}", number + 1);
        operator.perform(step);
        operator.run_hooks(*hooks);
        if !matches!(step, Step::StopAgent(..)) {
            operator.start_agent();
            operator.check();
        }
    }
    operator.stage = "the repairs".into();
    plan.repairs.iter().for_each(|step| operator.perform(step));
    operator.becomes_healthy();
    operator.check();
    operator.wait(OUTAGE_MAX, |this| this.history.check_everywhere(this.etcd));
}

struct Operator<'a> {
    etcd: &'a Etcd,
    seed: u64,
    plan: &'a Plan,
    stage: String,
    /// True while the machines that run are known to be enough for a quorum. Only a power loss may end that.
    has_quorum: bool,
    history: History,
    protection: Protection,
    checked_at: Duration,
    /// The unit whose agent is stopped, and for how long it stays so after the next step.
    stopped_agent: Option<(String, Duration)>,
    provider: Option<Provider>,
    /// Relation numbers by endpoint.
    relations: BTreeMap<String, u32>,
    backups: TempDir,
}

impl Operator<'_> {
    fn perform(&mut self, step: &Step) {
        let (etcd, model) = (self.etcd, &self.etcd.model);
        match step {
            // A unit that was never installed is removed at once, also while its machine is off.
            Step::PowerOn(unit) | Step::ForceRemoveUnit(unit) if model.machine(unit).is_err() => {
                self.has_quorum |= model.status().units.values().all(|unit| unit.is_up);
            }
            Step::AddUnit => drop(model.add_units(APP, 1, &[]).unwrap()),
            Step::RemoveUnit(unit) => model.remove_unit(unit).unwrap(),
            Step::ForceRemoveUnit(unit) if self.has_quorum => {
                model.force_remove_unit(unit).unwrap()
            }
            // By force, the operator would be the one who destroys the quorum.
            Step::ForceRemoveUnit(unit) => {
                self.perform(&Step::RemoveUnit(unit.clone()));
                self.perform(&Step::PowerOn(unit.clone()));
            }
            Step::PowerOff(unit) => {
                self.has_quorum &= keeps_quorum_without(etcd, unit);
                model.kill_machine(unit).unwrap();
            }
            Step::PowerOn(unit) => {
                model.start_machine(unit).unwrap();
                self.has_quorum |= model.status().units.values().all(|unit| unit.is_up);
            }
            Step::MoveLeader(unit) => model.move_leader(unit).unwrap(),
            // The unit may be gone by now.
            Step::RestartAgent(unit) => drop(model.restart_agent(unit)),
            Step::StopAgent(unit, time) => {
                model.stop_agent(unit).unwrap();
                self.stopped_agent = Some((unit.clone(), *time));
            }
            Step::StopController(time) => {
                model.stop_controller();
                self.sit_out(*time);
                model.start_controller();
            }
            Step::Inject(unit, calls, what) => {
                model.inject(Fault {
                    unit: unit.clone(),
                    hook: None,
                    after_tool_calls: *calls,
                    what: what.clone(),
                });
            }
            Step::BreakGoalState => {
                model.break_tool("goal-state", Some("saas application not found"))
            }
            Step::DropGrants(is_dropping) => model.drop_grants(*is_dropping),
            // A new client may get no credentials that work until a pending change has ended.
            Step::ReplaceRelation if etcd.what_is_wrong().is_some() => {}
            Step::ReplaceRelation => {
                model.force_remove_relation(model.relation("app", APP).unwrap()).unwrap();
                model.relate("app:etcd", "etcd:db").unwrap();
            }
            Step::Set(name, value) => {
                let value = value.replace(BACKUP_DIRECTORY, self.backups.path().to_str().unwrap());
                model.set_config(APP, &[(name, &value)]).unwrap();
            }
            Step::Reset(name) => model.reset_config(APP, name).unwrap(),
            // Juju refuses actions on a unit that is not installed yet, and the charm may refuse any.
            Step::Action(unit, name, params) if name == "renew-certificates" => {
                try_confirmed(etcd, unit, name, params.clone())
            }
            Step::Action(unit, name, params) => drop(model.run_action(unit, name, params)),
            Step::Relate(endpoint) if endpoint == "certificates" => {
                let generation =
                    [Generation::One, Generation::One, Generation::Zero][self.seed as usize % 3];
                self.provider = Some(Provider::related(etcd, generation));
            }
            Step::Relate(endpoint) => {
                let app = format!("{endpoint}-user");
                model.deploy_consumer(&app, 1).unwrap();
                let id =
                    model.relate(&format!("{app}:etcd"), &format!("{APP}:{endpoint}")).unwrap();
                if endpoint == "etcd-client" {
                    crate::auth::requirer::request(etcd, &app, id);
                }
                self.relations.insert(endpoint.clone(), id);
            }
            Step::Unrelate(endpoint) => match self.relations.remove(endpoint) {
                Some(id) if self.is_forced(endpoint, id) => {
                    model.force_remove_relation(id).unwrap()
                }
                Some(id) => model.remove_relation(id).unwrap(),
                None => self.provider.take().unwrap().unrelate(etcd),
            },
            Step::BackupAndRestore(unit) => self.backup_and_restore(unit),
        }
        self.protection.follow_operator(etcd, self.provider.is_some());
    }

    /// Ends the outage of a stopped agent, when its time is over.
    fn start_agent(&mut self) {
        let Some((unit, time)) = self.stopped_agent.take() else { return };
        self.sit_out(time);
        // The unit may be gone by now.
        drop(self.etcd.model.start_agent(&unit));
    }

    /// Lets an outage of Juju last for `time`, in which the agents that can still run their hooks.
    fn sit_out(&mut self, time: Duration) {
        let model = &self.etcd.model;
        let until = model.elapsed() + if is_simulated() { time } else { time.min(REAL_OUTAGE_MAX) };
        while model.elapsed() < until {
            if !self.run_hook() {
                model.wait(UPDATE_STATUS_EVERY);
            }
        }
    }

    /// Every other relation is removed by force. That of a certificate provider would count until all agents restart.
    fn is_forced(&self, endpoint: &str, relation: u32) -> bool {
        let is_drawn = (self.seed / 2 + u64::from(relation)).is_multiple_of(2);
        is_drawn && endpoint != "client-certificates" && !REGRESSIONS.contains(&self.seed)
    }

    /// No write is made from the backup until all units have followed the restore.
    fn backup_and_restore(&mut self, unit: &str) {
        self.perform(&Step::Set("backup-directory".into(), BACKUP_DIRECTORY.into()));
        // Faults that wait for a hook must not hit the actions.
        self.etcd.model.update_status();
        self.becomes_healthy();
        let backup = done(self.etcd, unit, "create-backup", json!({})).results;
        confirmed(self.etcd, unit, "restore", json!({ "backup-id": backup["backup-id"] }));
        self.becomes_healthy();
        self.perform(&Step::Reset("backup-directory".into()));
    }

    fn check(&mut self) {
        if self.has_quorum {
            self.wait(OUTAGE_MAX, |this| this.history.extend(this.etcd));
        } else {
            self.has_quorum = self.history.extend(self.etcd).is_ok();
        }
        self.protection.check(self.etcd);
        check_hooks(self.etcd);
    }

    fn becomes_healthy(&mut self) {
        self.start_agent();
        self.wait(RECOVERY_MAX, |this| {
            // Juju retries a failed hook without end.
            for unit in this.etcd.units() {
                drop(this.etcd.model.resolve(&unit, true));
            }
            if !this.run_hooks(None) {
                return Err("hooks are still running".into());
            }
            this.etcd.what_is_wrong().map_or(Ok(()), Err)
        });
    }

    /// Runs hooks until `attempt` succeeds. Panics with its last error after `limit`.
    fn wait(&mut self, limit: Duration, mut attempt: impl FnMut(&mut Self) -> Result<(), String>) {
        let model = &self.etcd.model;
        let limit = limit + self.slowness() * HOOKS_IN_A_WAIT;
        let (began, mut updated) = (model.elapsed(), model.elapsed());
        while let Err(error) = attempt(self) {
            assert!(model.elapsed() - began < limit, "after {} s: {error}", limit.as_secs());
            let next = model.elapsed() + CHECK_EVERY;
            let mut is_idle = false;
            while model.elapsed() < next && !is_idle {
                is_idle = !self.run_hook();
            }
            // A hook that waits on one machine does not hold back update-status on the others.
            if model.elapsed() - updated
                > if is_idle { UPDATE_STATUS_EVERY } else { HOOKS_MAX + self.slowness() }
            {
                model.update_status();
                updated = model.elapsed();
            }
            model.wait(next.saturating_sub(model.elapsed()));
        }
    }

    /// How much longer than on an idle machine the slowest hook takes. Real hooks are not slowed down.
    fn slowness(&self) -> Duration {
        if !is_simulated() {
            return Duration::ZERO;
        }
        self.plan.hook_time.end().saturating_sub(*Options::default().hook_time.end())
    }

    /// Runs `count` hooks, or all. Returns true if none is left.
    fn run_hooks(&mut self, count: Option<u64>) -> bool {
        let model = &self.etcd.model;
        let (began, last) =
            (model.elapsed(), count.map(|count| model.hook_count() + count as usize));
        while model.elapsed() - began < HOOKS_MAX
            && last.is_none_or(|last| model.hook_count() < last)
        {
            if !self.run_hook() {
                return true;
            }
        }
        false
    }

    /// Lets hooks advance, and checks the protection meanwhile. Returns false if no hook is pending.
    fn run_hook(&mut self) -> bool {
        if self.etcd.model.elapsed() - self.checked_at > CHECK_EVERY {
            self.protection.check(self.etcd);
            self.provider.iter().for_each(|provider| provider.answer(self.etcd));
            self.checked_at = self.etcd.model.elapsed();
        }
        if self.etcd.model.step() {
            return true;
        }
        self.provider.iter().for_each(|provider| provider.answer(self.etcd));
        let is_busy = self.etcd.model.step();
        if !is_busy {
            self.protection.follow_cluster(self.etcd, self.provider.is_some());
        }
        is_busy
    }
}

impl Drop for Operator<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let Self { seed, stage, plan, .. } = self;
            eprintln!("seed {seed} failed at {stage}:\n{plan}");
            if self.etcd.fake.is_some() {
                eprintln!(
                    "replay: {VARIABLE}={seed} cargo xtask test charm_simulated::{}",
                    case_name(*seed)
                );
            }
        }
    }
}

/// Whether a quorum is certain to remain when `lost` loses power, whichever pending joins and removals complete.
fn keeps_quorum_without(etcd: &Etcd, lost: &str) -> bool {
    let mut views = etcd.units().into_iter().filter_map(|unit| etcd.agent(&unit));
    let Some(view) = views.find(|view| view["is_ready"] == true) else { return false };
    let mut units = etcd.model.status().units;
    units.get_mut(lost).unwrap().is_up = false;
    let (mut live, mut dead) = (0, units.values().filter(|unit| !unit.is_up).count());
    for member in view["members"].as_array().unwrap() {
        match units.get(&member["name"].as_str().unwrap().replace('-', "/")) {
            Some(unit) => {
                live += usize::from(unit.is_up && !unit.is_dying && member["is_learner"] == false)
            }
            None => dead += 1,
        }
    }
    live > dead
}
