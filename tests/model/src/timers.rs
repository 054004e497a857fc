//! Transient systemd timers that call `juju-exec`, the only way for a machine to run a hook by itself.
//!
//! The model keeps the timers instead of the machine's init, because only the model can start a hook.

use std::time::{Duration, Instant};

use crate::init::parse_time;
use crate::state::State;
use crate::uniter::{Call, Kind};

/// The name of a `juju-exec` run in the journal.
pub const EXEC_HOOK: &str = "juju-exec";

/// systemd's default `AccuracySec`. A timer here is always late by its whole accuracy.
const ACCURACY: Duration = Duration::from_secs(60);

/// The timers of all machines, and the services that they have started.
#[derive(Debug)]
pub(crate) struct Timers {
    /// The start of real time, in which hooks that are processes live. `None` on simulated time.
    real_start: Option<Instant>,
    jobs: Vec<Job>,
}

/// One call of `juju-exec` that is still to come.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Job {
    /// The systemd unit, without `.timer` or `.service`.
    name: String,
    machine: u32,
    unit: String,
    /// The shell command to run in the unit's hook context.
    pub script: String,
    due: Duration,
    /// True once the service has failed and waits for its restart.
    is_restarting: bool,
    restart_delay: Duration,
    restarts_left: u32,
}

impl Timers {
    pub(crate) fn new(is_simulated: bool) -> Self {
        Self { real_start: (!is_simulated).then(Instant::now), jobs: Vec::new() }
    }

    /// Forgets the timers of a machine that reboots.
    pub(crate) fn clear(&mut self, machine: u32) {
        self.jobs.retain(|job| job.machine != machine);
    }
}

fn now(state: &State) -> Duration {
    state.timers.real_start.map_or(state.clock.now(), |start| start.elapsed())
}

/// `systemd-run OPTION... juju-exec UNIT SCRIPT` on the machine of `caller`.
pub(crate) fn systemd_run(state: &mut State, caller: &str, args: &[String]) -> Result<(), String> {
    let (options, command) =
        args.split_at(args.iter().take_while(|arg| arg.starts_with("--")).count());
    let [program, unit, script] = command else {
        return Err("the simulator runs only `juju-exec UNIT SCRIPT`".into());
    };
    if program != state.juju.exec_program() {
        return Err(format!("Failed to find executable {program}: No such file or directory"));
    }
    let mut job = exec_job(state, caller, script)?;
    job.unit.clone_from(unit);
    let (mut accuracy, mut does_restart) = (ACCURACY, false);
    for option in options {
        let (key, value) = option.rsplit_once('=').unwrap_or((option, ""));
        let time = || parse_time(value).ok_or_else(|| format!("Failed to parse {option}"));
        match key {
            "--quiet" | "--collect" | "--description" | "--property=StartLimitIntervalSec" => {}
            "--unit" => job.name = value.into(),
            "--on-active" => job.due += time()?,
            "--timer-property=AccuracySec" => accuracy = time()?,
            "--property=Restart" => does_restart = value == "on-failure",
            "--property=RestartSec" => job.restart_delay = time()?,
            "--property=StartLimitBurst" => job.restarts_left = value.parse().unwrap_or(1) - 1,
            _ => return Err(format!("the simulator does not support {option}")),
        }
    }
    job.due += accuracy;
    if !does_restart {
        job.restarts_left = 0;
    }
    if state.timers.jobs.iter().any(|other| other.machine == job.machine && other.name == job.name)
    {
        return Err(format!("Unit {}.timer was already loaded", job.name));
    }
    state.timers.jobs.push(job);
    Ok(())
}

/// Queues `juju-exec UNIT SCRIPT`, as if a program on the unit's machine had called it.
pub(crate) fn exec(state: &mut State, unit: &str, script: &str) -> Result<(), String> {
    let job = exec_job(state, unit, script)?;
    state.timers.jobs.push(job);
    Ok(())
}

fn exec_job(state: &State, unit: &str, script: &str) -> Result<Job, String> {
    Ok(Job {
        name: String::new(),
        machine: state.unit(unit).map_err(|error| error.to_string())?.machine,
        unit: unit.into(),
        script: script.into(),
        due: now(state),
        is_restarting: false,
        restart_delay: Duration::ZERO,
        restarts_left: 0,
    })
}

/// Applies `systemctl stop PATTERN` on the machine of `caller`. Ignores other commands.
pub(crate) fn systemctl(state: &mut State, caller: &str, args: &[String]) {
    let Some((prefix, suffix)) = stop_pattern(args) else { return };
    let machine = state.units.get(caller).map(|unit| unit.machine);
    let now = now(state);
    state.timers.jobs.retain(|job| {
        // Juju still runs a command that is queued when its caller is stopped.
        let is_queued = job.due <= now;
        let kind = if job.is_restarting { ".service" } else { ".timer" };
        let is_match =
            Some(job.machine) == machine && job.name.starts_with(prefix) && kind.ends_with(suffix);
        is_queued || !is_match
    });
}

/// True for a call of a system tool that only concerns timers.
pub(crate) fn is_timer_call(tool: &str, args: &[String]) -> bool {
    tool == "systemd-run" || (tool == "systemctl" && stop_pattern(args).is_some())
}

/// The text before and after the `*` of `systemctl stop PATTERN`. Only timers are stopped by pattern.
fn stop_pattern(args: &[String]) -> Option<(&str, &str)> {
    match args {
        [verb, pattern] if verb == "stop" => pattern.split_once('*'),
        _ => None,
    }
}

/// The command that is due for `unit`, if any.
pub(crate) fn due(state: &State, unit: &str) -> Option<Call> {
    let now = now(state);
    let job = live_jobs(state).find(|job| job.unit == unit && job.due <= now)?;
    Some(Call { hook: EXEC_HOOK.into(), kind: Kind::Exec(job.clone()) })
}

/// The time until the next command is due.
pub(crate) fn next_in(state: &State) -> Option<Duration> {
    live_jobs(state).map(|job| job.due.saturating_sub(now(state))).min()
}

fn live_jobs(state: &State) -> impl Iterator<Item = &Job> {
    let is_up = |job: &&Job| {
        let unit = state.units.get(&job.unit);
        unit.is_some_and(|unit| unit.machine == job.machine && unit.is_installed)
            && state.machines.get(&job.machine).is_some_and(|machine| machine.is_up)
    };
    state.timers.jobs.iter().filter(is_up)
}

/// Records that the command of `job` starts.
pub(crate) fn begin(state: &mut State, job: &Job) {
    state.timers.jobs.retain(|other| other != job);
}

/// Restarts the service of a command that failed, if its settings say so.
pub(crate) fn fail(state: &mut State, job: &Job) {
    let Some(restarts_left) = job.restarts_left.checked_sub(1) else { return };
    let due = now(state) + job.restart_delay;
    state.timers.jobs.push(Job { due, is_restarting: true, restarts_left, ..job.clone() });
}
