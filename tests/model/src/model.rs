//! The simulator's public API: the operations on a Juju model.

mod actions;
mod change;
mod exec;
mod faults;
mod grow;
mod inspect;
mod machines;
mod observer;
mod secrets;
mod shrink;
mod time;

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use crate::busy::MachineLocks;
use crate::clock::{Clock, UPDATE_STATUS_EVERY};
use crate::error::{Error, ErrorContext, Result};
use crate::machine::Network;
use crate::random::Random;
use crate::run::Runner;
use crate::server;
use crate::simulation::{Scheduler, Simulation};
use crate::state::{Bag, Counters, State};
use crate::timers::Timers;
use crate::version::Version;

pub use inspect::Setting;
pub use machines::MachineStatus;
pub use observer::Observer;

/// Attempts of a failing hook before the unit waits for [`Model::resolve`].
const RETRIES_MAX: u32 = 8;
/// The default seed. With it, the last unit is the leader and hooks do not run in unit order.
const SEED: u64 = 1;
/// The default hook timeout. Real Juju has none.
const HOOK_LIMIT: Duration = Duration::from_secs(300);
/// How long a hook takes on a machine that is not busy.
const HOOK_TIME: Duration = Duration::from_secs(1);
/// The machine number of a consumer's unit, which has no machine.
pub(crate) const NO_MACHINE: u32 = u32::MAX;

/// Settings of the simulation.
#[derive(Clone, Debug)]
pub struct Options {
    /// Determines every order that Juju leaves unspecified. The same seed gives the same order if the hooks behave the
    /// same.
    pub seed: u64,
    /// The simulated Juju version.
    pub juju: Version,
    /// Whether hooks on different machines run concurrently. Sequential runs are exactly reproducible.
    pub is_parallel: bool,
    /// `update-status-hook-interval` in simulated time. Each unit adds jitter.
    pub update_status_every: Duration,
    /// Whether update-status runs every second while [`Model::settle`] waits. The awaited condition may then hold only
    /// because of those hooks. If false, update-status runs only when [`Model::pass`] advances the clock.
    pub has_fast_update_status: bool,
    /// How long a leader whose machine is down keeps its lease, on the model's clock. In Juju, up to a minute.
    pub dead_leader_lease: Duration,
    /// Attempts of a failing hook before the unit waits for [`Model::resolve`].
    pub retries_max: u32,
    /// A hook that runs longer is killed and counts as failed.
    pub hook_limit: Duration,
    /// How long an ordinary hook takes on simulated time, apart from its waits. Drawn for each hook.
    pub hook_time: RangeInclusive<Duration>,
    /// The directory of this package's executables. Default: next to the running executable.
    pub programs: Option<PathBuf>,
    /// The model's directory. Default: a temporary directory that is removed with the model. Keep the path short: Unix
    /// socket paths below it must fit in 108 bytes.
    pub dir: Option<PathBuf>,
    /// Runs hooks and services in this process, in parallel on simulated time. Every limit and wait then uses that time.
    pub simulation: Option<Arc<dyn Simulation>>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            seed: SEED,
            juju: Version::V3_6,
            is_parallel: false,
            update_status_every: UPDATE_STATUS_EVERY,
            has_fast_update_status: true,
            dead_leader_lease: Duration::ZERO,
            retries_max: RETRIES_MAX,
            hook_limit: HOOK_LIMIT,
            hook_time: HOOK_TIME..=HOOK_TIME,
            programs: None,
            dir: None,
            simulation: None,
        }
    }
}

/// The result of an action.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Outcome {
    /// `completed` or `failed`.
    pub status: String,
    /// What `action-set` wrote, keys as written (`result-map.message`).
    pub results: Bag,
    /// The `action-fail` message, or empty.
    pub message: String,
    /// Lines of `action-log`.
    pub log: Vec<String>,
    /// The action's standard output.
    pub stdout: String,
    /// The action's standard error.
    pub stderr: String,
    /// Exit code; none when it was killed.
    pub return_code: Option<i32>,
}

/// A Juju model with its machines. Dropping it terminates every process that it started.
#[derive(Debug)]
pub struct Model {
    pub(crate) state: Arc<Mutex<State>>,
    network: Mutex<Network>,
    pub(crate) runner: Arc<Runner>,
    busy: Arc<MachineLocks>,
    scheduler: Scheduler,
    created: Instant,
    pub(crate) options: Options,
    pub(crate) programs: PathBuf,
    /// Held while hooks are scheduled and, without `is_parallel`, while a hook or action runs. Separate from the state
    /// lock, which the running hook's tools need.
    turn: Mutex<()>,
    _dir: Option<tempfile::TempDir>,
}

impl Model {
    /// An empty model. Errors when the package's executables cannot be found or no loopback
    /// network is free.
    pub fn new(mut options: Options) -> Result<Self> {
        options.is_parallel |= options.simulation.is_some();
        let (dir, held) = match &options.dir {
            Some(dir) => (dir.clone(), None),
            None => {
                let held =
                    tempfile::Builder::new().prefix("qm").tempdir().at("temporary directory")?;
                (held.path().to_owned(), Some(held))
            }
        };
        for folder in ["tools", "bin", "out"] {
            std::fs::create_dir_all(dir.join(folder)).at(dir.display())?;
        }
        let programs = programs(options.programs.as_deref())?;
        for tool in crate::system::TOOLS {
            link(&programs.join("system-tool"), &dir.join("bin").join(tool))?;
        }
        link(&programs.join("system-tool"), &dir.join("bin").join(options.juju.exec_program()))?;
        let state = Arc::new(Mutex::new(State {
            juju: options.juju,
            random: Random::new(options.seed),
            clock: Clock::new(options.seed, options.update_status_every),
            dead_leader_lease: options.dead_leader_lease,
            timers: Timers::new(options.simulation.is_some()),
            transients: Default::default(),
            commands: Default::default(),
            stopped_agents: Default::default(),
            is_controller_down: false,
            queued_actions: Vec::new(),
            outcomes: BTreeMap::new(),
            model_uuid: format!("00000000-0000-4000-8000-{:012x}", options.seed & 0xffff_ffff_ffff),
            remote_apps: Default::default(),
            apps: BTreeMap::new(),
            units: BTreeMap::new(),
            machines: BTreeMap::new(),
            relations: BTreeMap::new(),
            storages: BTreeMap::new(),
            disks: dir.join("disks"),
            secrets: BTreeMap::new(),
            secret_removals: Vec::new(),
            contexts: BTreeMap::new(),
            journal: Vec::new(),
            log: Vec::new(),
            faults: Vec::new(),
            broken_tools: Bag::new(),
            drops_grants: false,
            proxies: Bag::new(),
            counters: Counters::default(),
            is_closed: false,
        }));
        server::listen(&dir.join("agent.sock"), Arc::clone(&state))?;
        let runner = Arc::new(Runner {
            dir,
            hook_limit: options.hook_limit,
            hook_time: options.hook_time.clone(),
            simulation: options.simulation.clone(),
        });
        Ok(Self {
            state,
            network: Mutex::new(Network::claim()?),
            runner,
            busy: Arc::default(),
            scheduler: Scheduler::default(),
            created: Instant::now(),
            options,
            programs,
            turn: Mutex::new(()),
            _dir: held,
        })
    }
}

impl Drop for Model {
    fn drop(&mut self) {
        self.close();
    }
}

/// Finds the executables. Cargo puts them in `target/<profile>`, and a test binary somewhere below it.
fn programs(given: Option<&Path>) -> Result<PathBuf> {
    let own = std::env::current_exe().at("own executable")?;
    let mut places: Vec<&Path> = given.into_iter().collect();
    places.extend(own.ancestors().skip(1));
    places
        .into_iter()
        .find(|dir| ["hook-tool", "machine-init", "system-tool"].iter().all(|name| dir.join(name).exists()))
        .map(Path::to_owned)
        .ok_or_else(|| Error::new(format!("hook-tool, machine-init and system-tool are not beside {}: run `cargo build -p quorate-model`", own.display())))
}

fn link(program: &Path, name: &Path) -> Result<()> {
    match std::os::unix::fs::symlink(program, name) {
        Err(error) if error.kind() != std::io::ErrorKind::AlreadyExists => {
            Err(error).at(name.display())
        }
        _ => Ok(()),
    }
}
