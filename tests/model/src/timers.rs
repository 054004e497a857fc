//! Transient systemd timers that call `juju-exec`, as the charm of release 0.6 sets them.
//!
//! The model keeps the timers instead of the machine's init, because only the model can start a hook.

use std::time::{Duration, Instant};

use crate::init::parse_time;
use crate::state::State;
use crate::uniter::exec;

/// systemd's default `AccuracySec`. A timer here is always late by its whole accuracy.
const ACCURACY: Duration = Duration::from_secs(60);

/// The timers of all machines, and the services that they have started.
#[derive(Debug)]
pub(crate) struct Timers {
    /// The start of real time, in which hooks that are processes live. `None` on simulated time.
    real_start: Option<Instant>,
    jobs: Vec<Job>,
}

/// A timer, or the service that it has started.
#[derive(Debug, Default)]
struct Job {
    /// The systemd unit, without `.timer` or `.service`.
    name: String,
    machine: u32,
    unit: String,
    script: String,
    due: Duration,
    has_elapsed: bool,
    /// The ID of the command that the service waits for.
    command: Option<u64>,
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
    let mut job = Job {
        machine: state.unit(caller).map_err(|error| error.to_string())?.machine,
        unit: unit.clone(),
        script: script.clone(),
        due: now(state),
        ..Job::default()
    };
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

/// Applies `systemctl stop PATTERN` on the machine of `caller`. Ignores other commands.
pub(crate) fn systemctl(state: &mut State, caller: &str, args: &[String]) {
    let Some((prefix, suffix)) = stop_pattern(args) else { return };
    let machine = state.units.get(caller).map(|unit| unit.machine);
    state.timers.jobs.retain(|job| {
        let kind = if job.has_elapsed { ".service" } else { ".timer" };
        let is_match =
            Some(job.machine) == machine && job.name.starts_with(prefix) && kind.ends_with(suffix);
        !is_match
    });
}

/// True for a call of a system tool that only concerns timers.
pub(crate) fn is_timer_call(tool: &str, args: &[String]) -> bool {
    match tool {
        "systemd-run" => args.iter().any(|arg| arg.starts_with("--timer-property")),
        "systemctl" => stop_pattern(args).is_some(),
        _ => false,
    }
}

/// The text before and after the `*` of `systemctl stop PATTERN`. Only timers are stopped by pattern.
fn stop_pattern(args: &[String]) -> Option<(&str, &str)> {
    match args {
        [verb, pattern] if verb == "stop" => pattern.split_once('*'),
        _ => None,
    }
}

/// The time until the next timer elapses or its service restarts.
pub(crate) fn next_in(state: &State) -> Option<Duration> {
    let pending = state.timers.jobs.iter().filter(|job| job.command.is_none());
    pending.map(|job| job.due.saturating_sub(now(state))).min()
}

/// Calls `juju-exec` for the jobs that are due, and restarts those that have failed.
pub(crate) fn advance(state: &mut State) {
    let now = now(state);
    for mut job in std::mem::take(&mut state.timers.jobs) {
        if job.command.is_none() && job.due <= now {
            job.command = Some(exec::submit(state, &job.unit, &job.script));
            job.has_elapsed = true;
        }
        if let Some(result) = job.command.and_then(|id| state.commands.take_result(id)) {
            if result.code == 0 || job.restarts_left == 0 {
                continue;
            }
            job.restarts_left -= 1;
            (job.command, job.due) = (None, now + job.restart_delay);
        }
        state.timers.jobs.push(job);
    }
}
