//! A process: a tokio runtime with a paused clock, threads, and the view of its machine.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::Path;
use std::process::{Command, Output};
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use host::files::Fs;
use host::net::{SimulatedListener, SimulatedStream};
use host::simulation::{self, EventId, Host, Pending};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::Notify;
use tokio::task::{JoinHandle, LocalSet};
use tokio::time::Instant;

use super::clock::{self, TICK};
use super::disk::Disk;
use super::network::{MachineId, Network};
use super::threads::{self, Threads};
use super::{limits, steps};

/// The wall clock at the start of every simulation, in seconds since 1970.
const START_S: i64 = 1_800_000_000;

/// SQLite writes its files itself, so a hung disk holds up a transaction at this step.
const DATABASE_WRITE_STEP: &str = "database committed";

/// The parts of a machine that outlive its processes.
#[derive(Clone)]
pub struct Hardware {
    pub id: MachineId,
    pub network: Network,
    pub disk: Disk,
    /// By how many seconds the wall clock is ahead.
    pub clock_error_s: Rc<Cell<i64>>,
    /// Stands in for the programs that are installed.
    pub run_program: fn(&Command) -> io::Result<Output>,
}

impl Hardware {
    pub fn new(id: MachineId, network: Network) -> Self {
        let run_program = |_: &Command| Err(io::ErrorKind::NotFound.into());
        Self { id, network, disk: Disk::default(), clock_error_s: Rc::default(), run_program }
    }
}

/// A running process. It must be ended with [`Self::kill`].
pub struct Process {
    tasks: LocalSet,
    runtime: Runtime,
    host: Rc<ProcessHost>,
    /// The start of the next tick on the process's own clock.
    next_tick: Instant,
}

impl Process {
    pub fn new(hardware: Hardware, variables: BTreeMap<&'static str, String>) -> Self {
        let runtime = Builder::new_current_thread().enable_time().start_paused(true).build();
        let runtime = runtime.expect("a runtime without I/O needs no resources");
        let next_tick = runtime.block_on(async { Instant::now() });
        let (threads, terminate) = Default::default();
        let host = Rc::new(ProcessHost { hardware, variables, threads, terminate });
        Self { tasks: LocalSet::new(), runtime, host, next_tick }
    }

    /// Calls `work` as code of this process.
    pub fn enter<T>(&self, work: impl FnOnce() -> T) -> T {
        let _runtime = self.runtime.enter();
        simulation::enter(self.host.clone(), work)
    }

    pub fn spawn<T: 'static>(&self, task: impl Future<Output = T> + 'static) -> JoinHandle<T> {
        self.enter(|| self.tasks.spawn_local(task))
    }

    /// Runs the process for one tick.
    pub fn tick(&mut self) {
        let start = self.next_tick;
        self.next_tick += TICK;
        let running = async {
            let missed = start.saturating_duration_since(Instant::now());
            if !missed.is_zero() {
                tokio::time::advance(missed).await;
            }
            self.tasks.run_until(self.host.threads.run_until(self.next_tick)).await;
        };
        simulation::enter(self.host.clone(), || self.runtime.block_on(running));
    }

    /// Lets a tick pass without running the process, as SIGSTOP does. Its timers fire when it runs again.
    pub fn skip_tick(&mut self) {
        self.next_tick += TICK;
    }

    /// Sends SIGTERM.
    pub fn terminate(&self) {
        self.host.terminate.notify_one();
    }

    /// Ends the process, and drops `owned` as part of it. The destructors of its tasks do run and close its
    /// sockets, so the caller must save the disk first.
    pub fn kill<T>(self, owned: T) {
        let Self { tasks, runtime, host, .. } = self;
        host.threads.kill();
        simulation::enter(host.clone(), || {
            let entered = runtime.enter();
            drop((owned, tasks));
            drop(entered);
            drop(runtime);
        });
        host.hardware.network.lock().close_all(host.hardware.id);
    }
}

struct ProcessHost {
    hardware: Hardware,
    variables: BTreeMap<&'static str, String>,
    threads: Threads,
    terminate: Arc<Notify>,
}

impl Host for ProcessHost {
    fn wall_clock(&self) -> SystemTime {
        let start_s = START_S + self.hardware.clock_error_s.get();
        UNIX_EPOCH + Duration::from_secs(start_s.unsigned_abs()) + clock::now()
    }

    fn uptime(&self) -> Duration {
        clock::now()
    }

    fn variable(&self, name: &str) -> Option<String> {
        self.variables.get(name).cloned()
    }

    fn files(&self) -> Arc<dyn Fs> {
        Arc::new(self.hardware.disk.clone())
    }

    fn check_fits(&self, file: &Path, end: u64) -> io::Result<()> {
        self.hardware.disk.check_fits(file, end)
    }

    fn run_program(&self, command: &Command) -> io::Result<Output> {
        (self.hardware.run_program)(command)
    }

    fn listen(&self, address: SocketAddr) -> io::Result<Box<dyn SimulatedListener>> {
        self.hardware.network.listen(self.hardware.id, address)
    }

    fn connect(&self, remote: SocketAddr) -> Pending<io::Result<Box<dyn SimulatedStream>>> {
        Box::pin(self.hardware.network.clone().connect(self.hardware.id, remote))
    }

    fn look_up(&self, name: &str, port: u16) -> Pending<io::Result<Vec<SocketAddr>>> {
        Box::pin(self.hardware.network.clone().look_up(name.to_owned(), port))
    }

    fn terminated(&self) -> Pending<()> {
        let terminate = self.terminate.clone();
        Box::pin(async move { terminate.notified().await })
    }

    fn spawn_thread(&self, work: Box<dyn FnOnce() + Send>) {
        self.threads.spawn(work);
    }

    /// No time can pass while a task blocks, so a full or hung disk that it waits for recovers at once.
    fn wait(&self, event: EventId, deadline: Option<Instant>) {
        self.threads.wait(event, deadline, || self.hardware.disk.unblock());
    }

    fn notify(&self, event: EventId) {
        self.threads.notify(event);
    }

    fn limit(&self, name: &'static str, safe: RangeInclusive<u32>) -> Option<u32> {
        limits::value(name, safe)
    }

    fn step(&self, name: &'static str) -> Option<Pending<()>> {
        if name == DATABASE_WRITE_STEP {
            self.hardware.disk.wait_for_database();
        }
        let delay = steps::reach(self.hardware.id, name)?;
        if threads::delay(delay) {
            return None;
        }
        Some(Box::pin(tokio::time::sleep(delay)))
    }
}
