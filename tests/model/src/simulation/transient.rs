//! Transient services, which `systemd-run` starts. A machine's init runs them as processes. On simulated time the model
//! runs each in a thread of its [`Scheduler`](crate::simulation::Scheduler), because it may wait for `juju-exec`.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::init::parse_time;
use crate::server::{failure, lock};
use crate::simulation::{Killed, Pause, Simulation};
use crate::state::State;
use crate::uniter::exec;
use crate::wire::Answer;

/// systemd's exit code for a program that cannot be run.
const EXIT_EXEC: u8 = 203;
/// The interval at which a simulated service looks for the result of its `juju-exec`.
const EXEC_POLL: Duration = Duration::from_millis(250);
/// While more time than this is passing in one step, in which no hook starts, a service oversleeps.
const LONG_STEP: Duration = Duration::from_secs(60);
/// It then sleeps for at least this fraction of the rest of the step.
const LONG_STEP_DIVISOR: u32 = 8;

/// The arguments of `systemd-run` for a service.
#[derive(Clone, Debug, Default)]
pub(crate) struct Transient {
    pub name: String,
    command: Vec<String>,
    properties: BTreeMap<String, String>,
}

impl Transient {
    pub(crate) fn parse(args: &[String]) -> Result<Self, String> {
        let (options, command) =
            args.split_at(args.iter().take_while(|arg| arg.starts_with("--")).count());
        let mut service = Self { command: command.to_vec(), ..Self::default() };
        for option in options {
            match option.split_once('=').unwrap_or((option, "")) {
                ("--quiet" | "--collect" | "--description", _) => {}
                ("--unit", name) => service.name = name.into(),
                ("--property", text) if let Some((key, value)) = text.split_once('=') => {
                    service.properties.insert(key.into(), value.into());
                }
                _ => return Err(format!("the simulator does not support {option}")),
            }
        }
        if command.is_empty() || !service.name.ends_with(".service") {
            return Err("the simulator needs a command and --unit=NAME.service".into());
        }
        Ok(service)
    }

    /// The unit file. The service finds `juju-exec` in the directory `bin` beside the model's `socket`.
    pub(crate) fn unit_file(&self, socket: &Path) -> String {
        let mut text = format!(
            "[Service]\nExecStart={}\nEnvironment=PATH={} JUJU_AGENT_SOCKET_ADDRESS={}\n",
            self.command.join(" "),
            socket.with_file_name("bin").display(),
            socket.display()
        );
        for (key, value) in &self.properties {
            let _ = writeln!(text, "{key}={value}");
        }
        text
    }

    /// The pause before the service restarts after this exit code; `None` if it stays stopped.
    fn restart_delay(&self, code: u8) -> Option<Duration> {
        let property = |key: &str| self.properties.get(key).map_or("", String::as_str);
        let is_prevented =
            property("RestartPreventExitStatus").split(' ').any(|one| one.parse() == Ok(code));
        if property("Restart") != "always" || is_prevented {
            return None;
        }
        parse_time(property("RestartSec"))
    }
}

/// The transient services of all machines on simulated time.
#[derive(Debug, Default)]
pub(crate) struct Transients {
    /// True once a hook has started one, also as a process.
    pub is_used: bool,
    /// The end of the step by which the clock is advancing.
    pub step_end: Duration,
    last_id: u64,
    /// The ID of the current start, by machine and name.
    active: BTreeMap<(u32, String), u64>,
    /// The services that have no thread yet.
    unstarted: Vec<(u32, u64, Transient)>,
}

impl Transients {
    /// `systemd-run`.
    pub(crate) fn start(&mut self, machine: u32, args: &[String]) -> Result<(), String> {
        let service = Transient::parse(args)?;
        let key = (machine, service.name.clone());
        if self.active.contains_key(&key) {
            return Err(format!("Unit {} was already loaded", service.name));
        }
        self.last_id += 1;
        self.active.insert(key, self.last_id);
        self.unstarted.push((machine, self.last_id, service));
        Ok(())
    }

    /// Answers `systemctl`, if it is about an active transient service.
    pub(crate) fn systemctl(&mut self, machine: u32, args: &[String]) -> Option<Answer> {
        let key = (machine, args.last()?.clone());
        if !self.active.contains_key(&key) {
            return None;
        }
        Some(match args[0].as_str() {
            "is-active" => Answer::printing("active\n".into()),
            "stop" => {
                self.active.remove(&key);
                Answer::default()
            }
            verb => failure(&format!("the simulator cannot {verb} a transient service")),
        })
    }

    /// Forgets the services of a machine that loses power.
    pub(crate) fn clear(&mut self, machine: u32) {
        self.active.retain(|(other, _), _| *other != machine);
    }

    pub(crate) fn take_unstarted(&mut self) -> Vec<(u32, u64, Transient)> {
        std::mem::take(&mut self.unstarted)
    }
}

/// A simulated service's access to the model. A call from a service that was stopped unwinds instead of returning.
#[derive(Debug)]
pub struct SimulatedService {
    /// The program and its arguments.
    pub command: Vec<String>,
    /// The root directory of its machine.
    pub root: PathBuf,
    key: (u32, String),
    id: u64,
    state: Arc<Mutex<State>>,
    pause: Pause,
}

impl SimulatedService {
    /// Runs and restarts the service until it ends or is stopped.
    pub(crate) fn run(
        simulation: &dyn Simulation,
        state: Arc<Mutex<State>>,
        (machine, id, transient): (u32, u64, Transient),
        pause: Pause,
    ) {
        let root = lock(&state).machines[&machine].root.clone();
        let (command, key) = (transient.command.clone(), (machine, transient.name.clone()));
        let service = Arc::new(Self { command, root, key, id, state, pause });
        let ended = catch_unwind(AssertUnwindSafe(|| {
            let mut delay = Some(Duration::ZERO);
            while let Some(time) = delay {
                service.sleep(time);
                let has_program = Path::new(&service.command[0]).exists();
                let code =
                    if has_program { simulation.run_service(service.clone()) } else { EXIT_EXEC };
                delay = transient.restart_delay(code);
            }
            lock(&service.state).transients.active.remove(&service.key);
        }));
        if let Err(payload) = ended
            && !payload.is::<Killed>()
        {
            resume_unwind(payload);
        }
    }

    /// The model's clock.
    pub fn now(&self) -> Duration {
        lock(&self.state).clock.now()
    }

    /// Lets at least `time` pass.
    pub fn sleep(&self, mut time: Duration) {
        let now = self.now();
        let rest = lock(&self.state).transients.step_end.saturating_sub(now);
        if rest > LONG_STEP {
            time = time.max(rest / LONG_STEP_DIVISOR);
        }
        if !self.pause.until(now + time) || !self.is_active() {
            resume_unwind(Box::new(Killed));
        }
    }

    /// Runs `program` if it is this Juju's `juju-exec`, and waits for its command.
    pub fn call(&self, program: &str, args: &[String]) -> Option<Answer> {
        let [unit, script] = args else { return None };
        if program != lock(&self.state).juju.exec_program() {
            return None;
        }
        let id = exec::submit(&mut lock(&self.state), unit, script);
        loop {
            if let Some(result) = lock(&self.state).commands.take_result(id) {
                return Some(result);
            }
            self.sleep(EXEC_POLL);
        }
    }

    fn is_active(&self) -> bool {
        let state = lock(&self.state);
        let is_up = state.machines.get(&self.key.0).is_some_and(|machine| machine.is_up);
        is_up && state.transients.active.get(&self.key) == Some(&self.id)
    }
}
