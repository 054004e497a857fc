//! Runs hooks inside the model's process, on simulated time.
//!
//! Each hook has a thread, but only one thread runs at a time: a hook runs until it sleeps, and the model resumes the
//! sleeping hooks in the order of their wake-up times. The seed alone therefore decides how hooks interleave.

pub(crate) mod transient;

use std::ffi::OsString;
use std::fmt::Debug;
use std::net::Ipv4Addr;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

use crate::server::{self, SYSTEM_TOOL, lock};
use crate::state::State;
use crate::wire::{Answer, Request};
use crate::{system, timers};
pub use transient::SimulatedService;

/// One call of a program takes this fraction of a hook's time. An ordinary hook makes about half as many calls.
const CALL_DIVISOR: u32 = 80;
/// Juju's commit, which follows the hook's process, takes this fraction of the hook's time.
const COMMIT_DIVISOR: u32 = 2;
/// A hook lets other hooks, faults and the operator act after this much of its own work.
const SLICE: Duration = Duration::from_millis(300);

/// A charm's code and the services of its machines, in this process. Machines are named by their root directory.
pub trait Simulation: Debug + Send + Sync {
    /// Runs a hook or action. An error is its standard error, with exit code 1.
    fn run_hook(&self, hook: Arc<SimulatedHook>) -> Result<(), String>;

    /// Runs the program of a transient service, and returns its exit code.
    fn run_service(&self, service: Arc<SimulatedService>) -> u8;

    /// Runs `systemctl` on a machine.
    fn systemctl(&self, root: &Path, args: &[String]) -> Answer;

    /// Reports that a machine has booted, lost power or changed its address.
    fn set_machine(&self, root: &Path, address: Ipv4Addr, is_up: bool);

    /// Whether a service has a file open below `directory`.
    fn is_in_use(&self, directory: &Path) -> bool;

    /// Lets the services run until the model's clock reads `now`.
    fn advance(&self, now: Duration);
}

/// A running hook's access to the model. A call from a hook that was killed unwinds instead of returning.
#[derive(Debug)]
pub struct SimulatedHook {
    /// The hook's environment variables.
    pub variables: Vec<(OsString, OsString)>,
    /// The root directory of its machine.
    pub root: PathBuf,
    machine: u32,
    context: String,
    state: Arc<Mutex<State>>,
    simulation: Arc<dyn Simulation>,
    pause: Pause,
    /// The time that calls have taken since the last sleep.
    worked: Mutex<Duration>,
    call_time: Duration,
    deadline: Duration,
}

/// The payload with which a killed hook or service unwinds.
pub(crate) struct Killed;

impl SimulatedHook {
    /// Runs the hook with the environment of `command`. Returns its exit code, unless it was killed, and its standard
    /// error. An ordinary hook takes `hook_time`.
    pub(crate) fn run(
        simulation: &Arc<dyn Simulation>,
        state: &Arc<Mutex<State>>,
        command: &Command,
        pause: Pause,
        hook_time: Duration,
        time_max: Duration,
    ) -> (Option<i32>, String) {
        let mut variables: Vec<(OsString, OsString)> = command
            .get_envs()
            .filter_map(|(name, value)| Some((name.into(), value?.into())))
            .collect();
        // Of a shell command, only the assignments count: `JUJU_DISPATCH_PATH` names the hook.
        let script = command.get_args().last().unwrap_or_default().to_string_lossy();
        let assignments = script.split(' ').filter_map(|word| word.split_once('='));
        variables.extend(assignments.map(|(name, value)| (name.into(), value.into())));
        let variable = |name: &str| {
            variables.iter().find(|one| one.0 == name).map(|one| one.1.clone()).unwrap_or_default()
        };
        let hook = Arc::new(Self {
            root: variable("QUORATE_CHARM_ROOT").into(),
            machine: variable("JUJU_MACHINE_ID").to_string_lossy().parse().expect("a number"),
            context: variable("JUJU_CONTEXT_ID").to_string_lossy().into_owned(),
            variables,
            state: state.clone(),
            simulation: simulation.clone(),
            pause,
            worked: Mutex::default(),
            call_time: hook_time / CALL_DIVISOR,
            deadline: lock(state).clock.now() + time_max,
        });
        let ended = catch_unwind(AssertUnwindSafe(|| {
            let result = simulation.run_hook(hook.clone());
            // Anything can happen between the hook's last call and its commit.
            hook.sleep(hook_time / COMMIT_DIVISOR);
            result
        }));
        match ended {
            Ok(Ok(())) => (Some(0), String::new()),
            Ok(Err(line)) => (Some(1), line),
            Err(payload) if payload.is::<Killed>() => (None, String::new()),
            Err(_) => (Some(101), "the hook panicked".to_owned()),
        }
    }

    /// The model's clock.
    pub fn now(&self) -> Duration {
        lock(&self.state).clock.now()
    }

    /// Lets `time` pass, in which other hooks run.
    pub fn sleep(&self, time: Duration) {
        let until = self.now() + time + std::mem::take(&mut *locked(&self.worked));
        let is_resumed = self.pause.until(until);
        let mut state = lock(&self.state);
        let context =
            state.contexts.get_mut(&self.context).expect("a hook has a context until it ends");
        if until > self.deadline {
            context.killed = Some("killed: it ran for longer than the limit".into());
        }
        if !is_resumed || context.killed.is_some() {
            drop(state);
            resume_unwind(Box::new(Killed));
        }
    }

    /// Begins the call of a program, and runs it if it is a hook tool or one of the model's system tools.
    pub fn call(&self, program: &str, args: &[String], stdin: Option<String>) -> Option<Answer> {
        *locked(&self.worked) += self.call_time;
        if *locked(&self.worked) >= SLICE {
            self.sleep(Duration::ZERO);
        }
        let is_system = system::TOOLS.contains(&program);
        if !is_system && !lock(&self.state).juju.has_tool(program) {
            return None;
        }
        let request = Request {
            context: self.context.clone(),
            dir: String::new(),
            tool: if is_system { format!("{SYSTEM_TOOL}{program}") } else { program.into() },
            args: args.to_vec(),
            stdin: Some(stdin.unwrap_or_default()),
        };
        let answer = server::answer(&mut lock(&self.state), &request);
        let answer = answer.unwrap_or_else(|| resume_unwind(Box::new(Killed)));
        Some(match program {
            _ if timers::is_timer_call(program, args) => answer,
            "systemd-run" => match lock(&self.state).transients.start(self.machine, args) {
                Ok(()) => Answer::default(),
                Err(error) => server::failure(&error),
            },
            "systemctl" => {
                let transient = lock(&self.state).transients.systemctl(self.machine, args);
                transient.unwrap_or_else(|| self.simulation.systemctl(&self.root, args))
            }
            _ if is_system => match system::apply_files(&self.root, program, args) {
                Ok(()) => Answer::default(),
                Err(error) => server::failure(&error.to_string()),
            },
            _ => answer,
        })
    }
}

/// A hook's end of its connection to the [`Scheduler`].
#[derive(Debug)]
pub(crate) struct Pause {
    wake_at: Sender<Duration>,
    resumed: Mutex<Receiver<()>>,
}

impl Pause {
    /// Blocks until the clock reads `time`. Returns false if the model was closed.
    pub(crate) fn until(&self, time: Duration) -> bool {
        self.wake_at.send(time).is_ok() && locked(&self.resumed).recv().is_ok()
    }
}

/// The hooks and services that sleep.
#[derive(Debug, Default)]
pub(crate) struct Scheduler(Mutex<Vec<(Duration, Sleeper)>>);

#[derive(Debug)]
struct Sleeper {
    wake_at: Receiver<Duration>,
    resume: Sender<()>,
    thread: JoinHandle<()>,
}

impl Scheduler {
    /// Runs `hook` until it first sleeps.
    pub(crate) fn start(&self, hook: impl FnOnce(Pause) + Send + 'static) {
        let ((wake_at, times), (resume, resumed)) = (channel(), channel());
        let thread =
            std::thread::spawn(move || hook(Pause { wake_at, resumed: Mutex::new(resumed) }));
        self.wait_for(Sleeper { wake_at: times, resume, thread });
    }

    /// The earliest wake-up time.
    pub(crate) fn next(&self) -> Option<Duration> {
        locked(&self.0).first().map(|(time, _)| *time)
    }

    /// Runs the hook that is next until it sleeps again. Returns true if it has ended instead.
    pub(crate) fn resume(&self) -> bool {
        let (_, sleeper) = locked(&self.0).remove(0);
        sleeper.resume.send(()).expect("a sleeping hook waits for its turn");
        self.wait_for(sleeper)
    }

    fn wait_for(&self, sleeper: Sleeper) -> bool {
        let Ok(time) = sleeper.wake_at.recv() else {
            return sleeper
                .thread
                .join()
                .map(|()| true)
                .unwrap_or_else(|payload| resume_unwind(payload));
        };
        let mut sleepers = locked(&self.0);
        let place = sleepers.partition_point(|(other, _)| *other <= time);
        sleepers.insert(place, (time, sleeper));
        false
    }

    /// Ends all hooks and services.
    pub(crate) fn close(&self) {
        for (_, Sleeper { resume, thread, .. }) in std::mem::take(&mut *locked(&self.0)) {
            drop(resume);
            // A panic has already been printed, and the model may be closing because of it.
            drop(thread.join());
        }
    }
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
