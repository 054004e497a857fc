//! Hook scheduling and simulated time.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{Model, NO_MACHINE};
use crate::error::{Error, Result};
use crate::random::Random;
use crate::server::lock;
use crate::simulation::transient::SimulatedService;
use crate::state::{Lifecycle, State};
use crate::tools::secret::run_removals;
use crate::uniter::exec;
use crate::uniter::{Call, Kind, tidy};
use crate::{server, timers, uniter};

/// The number of hooks after which [`Model::drain`] reports that the model does not settle.
const DRAIN_HOOKS_MAX: u32 = 5_000;
/// [`Model::drain`] waits this long for a timer or a transient service to call `juju-exec`.
const DRAIN_WAIT_MAX: Duration = Duration::from_secs(8);
/// Poll interval for a condition while no hook is pending.
const IDLE: Duration = Duration::from_millis(50);
/// The longest time that [`Model::step`] lets simulated hooks run, and its equivalent of [`IDLE`].
pub(super) const SIMULATED_STEP: Duration = Duration::from_secs(2);
/// Interval of the controller's job that removes secrets.
const REMOVALS_EVERY_S: u64 = 60;
/// Interval between update-status rounds while [`Model::settle`] waits, if the options enable them.
const UPDATE_STATUS_EVERY: Duration = Duration::from_millis(1_000);

impl Model {
    /// Advances the simulated clock. A started unit whose update-status interval (about five minutes) has elapsed runs
    /// that hook once it is idle.
    pub fn pass(&self, time: Duration) {
        let until = lock(&self.state).clock.now() + time;
        while self.run_until(until) {}
        run_removals(&mut lock(&self.state));
    }

    /// The time since the model was created, as its hooks experience it.
    pub fn elapsed(&self) -> Duration {
        match self.options.simulation {
            Some(_) => lock(&self.state).clock.now(),
            None => self.created.elapsed(),
        }
    }

    /// Waits while services and running hooks continue. No hook starts.
    pub fn wait(&self, time: Duration) {
        let until = self.elapsed() + time;
        match self.options.simulation {
            Some(_) => while self.run_until(until) {},
            None => std::thread::sleep(time),
        }
    }

    /// Advances the clock to `until`, and resumes simulated hooks on the way. Stops early and returns true when one ends.
    pub(super) fn run_until(&self, until: Duration) -> bool {
        lock(&self.state).transients.step_end = until;
        self.start_services();
        while let Some(time) = self.scheduler.next().filter(|time| *time <= until) {
            self.set_clock(time);
            if self.scheduler.resume() {
                return true;
            }
            self.start_services();
        }
        self.set_clock(until);
        false
    }

    /// Gives a thread to each transient service that a simulated hook has started.
    fn start_services(&self) {
        let Some(simulation) = &self.options.simulation else { return };
        let unstarted = lock(&self.state).transients.take_unstarted();
        for service in unstarted {
            let (simulation, state) = (simulation.clone(), self.state.clone());
            self.scheduler
                .start(move |pause| SimulatedService::run(&*simulation, state, service, pause));
        }
    }

    fn set_clock(&self, now: Duration) {
        let mut state = lock(&self.state);
        let before = state.clock.now();
        if now.as_secs() / REMOVALS_EVERY_S > before.as_secs() / REMOVALS_EVERY_S {
            run_removals(&mut state);
        }
        let State { clock, units, .. } = &mut *state;
        clock.pass(now - before);
        for unit in units.values_mut().filter(|unit| unit.update_status_at <= now) {
            unit.update_status_at = clock.next_update_status();
            unit.must_update_status |= unit.is_started && unit.life == Lifecycle::Alive;
        }
        timers::advance(&mut state);
        self.options.simulation.iter().for_each(|simulation| simulation.advance(now));
    }

    /// Makes every started unit run update-status once it is idle.
    pub fn update_status(&self) {
        let mut state = lock(&self.state);
        run_removals(&mut state);
        for unit in
            state.units.values_mut().filter(|unit| unit.is_started && unit.life == Lifecycle::Alive)
        {
            unit.must_update_status = true;
        }
    }

    /// Terminates all of the model's processes, as dropping it does. No hook can run afterwards.
    pub fn close(&self) {
        self.scheduler.close();
        server::close(&self.runner.dir.join("agent.sock"), &self.state);
    }

    /// Runs one hook. In parallel mode, starts a pending hook on each idle machine and waits for any one to finish, so
    /// that a hook that waits for another unit blocks only its own machine. Returns false if no hook is pending or
    /// running.
    pub fn step(&self) -> bool {
        self.step_for(SIMULATED_STEP)
    }

    /// As [`Model::step`], but returns after `time_max` of simulated time if no hook has finished by then.
    pub fn step_for(&self, time_max: Duration) -> bool {
        let _turn = self.turn();
        // Read this before choosing: a hook that finishes meanwhile may make other hooks pending.
        let running = self.busy.running();
        let chosen = self.choose();
        if self.options.is_parallel {
            return self.begin(chosen, running, time_max);
        }
        for (unit, call) in &chosen {
            self.runner.run_next(&self.state, unit, call, None);
        }
        !chosen.is_empty()
    }

    /// Starts the `chosen` hooks, then waits until one of them or a hook already running on `machines` finishes.
    fn begin(
        &self,
        chosen: Vec<(String, Call)>,
        mut machines: BTreeSet<u32>,
        time_max: Duration,
    ) -> bool {
        let has_begun = !chosen.is_empty();
        for (unit, call) in chosen {
            let machine = lock(&self.state).units.get(&unit).map_or(NO_MACHINE, |one| one.machine);
            let running = self.busy.begin(machine);
            machines.insert(machine);
            let (state, runner) = (self.state.clone(), self.runner.clone());
            let hook = move |pause| {
                runner.run_next(&state, &unit, &call, pause);
                drop(running);
            };
            match self.options.simulation {
                Some(_) => self.scheduler.start(|pause| hook(Some(pause))),
                None => drop(std::thread::spawn(|| hook(None))),
            }
        }
        if self.options.simulation.is_some() {
            if !machines.is_empty() && machines == self.busy.running() {
                self.run_until(self.elapsed() + time_max);
            }
            return !machines.is_empty();
        }
        // Wait only briefly: the caller's condition may become true while a hook is still running.
        self.busy.wait(&machines, IDLE) || has_begun
    }

    pub(crate) fn turn(&self) -> std::sync::MutexGuard<'_, ()> {
        self.turn.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
    }

    pub(super) fn choose(&self) -> Vec<(String, Call)> {
        let mut state = lock(&self.state);
        tidy(&mut state);
        crate::storage::settle(&mut state);
        exec::fail_without_agent(&mut state);
        timers::advance(&mut state);
        let mut random = std::mem::replace(&mut state.random, Random::new(0));
        let mut due: Vec<(String, Call)> = Vec::new();
        for (name, unit) in &state.units {
            let is_waiting =
                unit.error.as_ref().is_some_and(|failure| failure.tries > self.options.retries_max);
            if state.has_agent(name)
                && let Some(call) = uniter::next(&state, &mut random, name)
                && (!is_waiting || matches!(call.kind, Kind::Exec(_) | Kind::Action(_)))
            {
                due.push((name.clone(), call));
            }
        }
        let mut chosen = Vec::new();
        let mut machines = self.busy.taken();
        while let Some((unit, call)) = random.pick(&due).cloned() {
            due.retain(|(other, _)| *other != unit);
            if machines.insert(state.units[&unit].machine) {
                chosen.push((unit, call));
            }
            if !self.options.is_parallel {
                break;
            }
        }
        state.random = random;
        chosen
    }

    /// `juju-exec UNIT SCRIPT` on the unit's machine. Does not wait for the script, and fails if the unit's agent does
    /// not listen.
    pub fn exec_on_machine(&self, unit: &str, script: &str) -> Result<()> {
        let mut state = lock(&self.state);
        let id = exec::submit(&mut state, unit, script);
        match state.commands.take_result(id) {
            Some(refusal) => Err(Error::new(refusal.stderr)),
            None => Ok(()),
        }
    }

    /// Runs hooks until none is pending and no machine is about to run one. Fails if hooks keep triggering each other.
    pub fn drain(&self) -> Result<()> {
        for _ in 0..DRAIN_HOOKS_MAX {
            if !self.step() && !self.await_command() {
                return Ok(());
            }
        }
        Err(Error::new(format!(
            "the model did not settle after {DRAIN_HOOKS_MAX} hooks\n{}",
            self.journal_text(40)
        )))
    }

    /// Waits briefly for a call of `juju-exec`, if anything could make one. Returns true if a command may be queued.
    fn await_command(&self) -> bool {
        let next_timer_in = timers::next_in(&lock(&self.state));
        if let Some(time) = next_timer_in.filter(|time| *time <= DRAIN_WAIT_MAX) {
            self.wait(time);
            return true;
        }
        let until = self.elapsed() + DRAIN_WAIT_MAX;
        while lock(&self.state).transients.is_used && self.elapsed() < until {
            self.wait(IDLE);
            if !lock(&self.state).commands.is_empty() {
                return true;
            }
        }
        false
    }

    /// Runs hooks until none is pending and the condition holds. update-status does not run meanwhile, unless
    /// `Options::has_fast_update_status` is set. After `limit`, fails with the status, the journal and the unmet condition.
    pub fn settle(
        &self,
        limit: Duration,
        what: &str,
        mut holds: impl FnMut(&Self) -> bool,
    ) -> Result<()> {
        let until = self.elapsed() + limit;
        let mut next_update = self.elapsed() + UPDATE_STATUS_EVERY;
        loop {
            let is_idle = !self.step();
            if is_idle && holds(self) {
                return Ok(());
            }
            let now = self.elapsed();
            if now > until {
                let seed = self.options.seed;
                let text = format!(
                    "seed {seed}: timed out after {} s: {what}\n{}\n{}",
                    limit.as_secs(),
                    self.status().to_text(),
                    self.journal_text(60)
                );
                return Err(Error::new(text));
            }
            if is_idle && self.options.has_fast_update_status && now >= next_update {
                self.update_status();
                next_update = now + UPDATE_STATUS_EVERY;
            } else if is_idle {
                self.wait(if self.options.simulation.is_some() { SIMULATED_STEP } else { IDLE });
            }
        }
    }
}
