//! A machine with a service manager that runs one member.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use agent::config::Config;
use agent::member::Member;
use agent::member::lifecycle::{Lifecycle, State};
use agent::roles::boot::Boot;
use agent::roles::member::{self, Restart, Supervisor, settings};
use futures::FutureExt;
use futures::future::LocalBoxFuture;
use raft::{Advice, StartError};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use crate::contents::Contents;
use crate::events::{self, Event};
use crate::machine::clock::{self, TICK};
use crate::machine::image::Image;
use crate::machine::process::{Hardware, Process};
use crate::pod::Pod;
use crate::setup::pick;
use crate::{lineage, trace};

/// How long a process may take to exit after SIGTERM.
const GRACE_PERIOD: Duration = Duration::from_secs(30);

/// The pause before a restart. It doubles while the process exits sooner than the longest pause.
const RESTART_PAUSE_MIN: Duration = Duration::from_secs(1);
const RESTART_PAUSE_MAX: Duration = Duration::from_secs(16);

/// How long a command may work on a stopped member's disk.
const OFFLINE_TICKS_MAX: usize = 60_000;

/// What the operator wants of a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Member,
    /// A member with `--replica`.
    Replica,
    /// Is being scaled in.
    Leaving,
    /// Runs a copy of another member's disk, by mistake.
    Copy,
    /// The server is powered off permanently.
    Retired,
}

pub struct Server {
    /// The name in the timeline; for a copy it differs from the member's name.
    pub label: String,
    pub name: String,
    pub role: Role,
    pub hardware: Hardware,
    /// The number of faults that keep the process from starting.
    pub outages: usize,
    /// The number of faults that keep the process from running, and of those that also stop its clock.
    pub pauses: usize,
    pub suspensions: usize,
    /// The process runs for only one tick in this time; `None` if it gets all the CPU time that it wants.
    pub cpu_period: Option<Duration>,
    /// The process has waited for a CPU in the last tick, so its clock is behind until it runs again.
    pub is_throttled: bool,
    /// The orchestrator's facts, for a pod.
    pub facts: Option<watch::Sender<raft::Platform>>,
    /// The next start has `--force-new-cluster`.
    pub forces_new_cluster: bool,
    /// A plain member starts with `--join-seeds-file`, as one that an operator has replaced.
    pub has_seeds: bool,
    /// The error with which the last process has exited, until another has run for a while.
    pub exit_error: Option<anyhow::Error>,
    /// The number of processes that have started so far.
    pub starts: u64,
    running: Option<Running>,
    variables: BTreeMap<&'static str, String>,
    start_at: Duration,
    restart_pause: Duration,
}

struct Running {
    process: Process,
    lifecycle: Arc<Lifecycle>,
    main: JoinHandle<Exit>,
    started_at: Duration,
    kill_at: Option<Duration>,
}

enum Exit {
    Success,
    Failure(anyhow::Error),
    /// The process executes itself again, with these variables.
    Exec([(&'static str, Option<String>); 2]),
}

impl Server {
    pub fn new(label: String, name: String, role: Role, hardware: Hardware) -> Self {
        Self {
            label,
            name,
            role,
            hardware,
            outages: 0,
            pauses: 0,
            suspensions: 0,
            cpu_period: None,
            is_throttled: false,
            facts: None,
            forces_new_cluster: false,
            has_seeds: false,
            exit_error: None,
            starts: 0,
            running: None,
            variables: BTreeMap::new(),
            start_at: clock::now() + clock::seconds_between(0.0, 2.0),
            restart_pause: RESTART_PAUSE_MIN,
        }
    }

    /// Relative, so that messages do not depend on where the simulation runs.
    pub fn data_dir(&self) -> PathBuf {
        PathBuf::from(&self.label)
    }

    /// `--restore-file`, outside the data directory.
    pub fn restore_file(&self) -> PathBuf {
        self.data_dir().with_extension("restore")
    }

    /// Whether the service manager would start the process now.
    pub fn is_due(&self) -> bool {
        self.running.is_none()
            && self.role != Role::Retired
            && self.outages == 0
            && clock::now() >= self.start_at
    }

    /// Whether no fault stops or pauses the process.
    pub fn is_up(&self) -> bool {
        self.outages == 0 && self.pauses == 0
    }

    /// Starts `quorate`.
    pub fn start(&mut self, config: Config) {
        trace::set_source(&self.label);
        self.starts += 1;
        self.hardware.network.lock().interface(self.hardware.id).is_up = true;
        let process = Process::new(self.hardware.clone(), std::mem::take(&mut self.variables));
        let timers = settings::timers(&config);
        let (lifecycle, life) = process.enter(|| {
            let supervisor = config.is_self_healing().then(|| self.supervisor(&config));
            member::live(config, supervisor)
        });
        let life = record_first_state(lifecycle.clone(), life);
        let main = process.spawn(async move {
            let began = Instant::now();
            match life.await.map_err(anyhow::Error::downcast::<Restart>) {
                Ok(()) => Exit::Success,
                Err(Ok(restart)) => Exit::Exec(restart.variables(began.elapsed(), timers)),
                Err(Err(error)) => Exit::Failure(error),
            }
        });
        self.running =
            Some(Running { process, lifecycle, main, started_at: clock::now(), kill_at: None });
    }

    fn supervisor(&self, config: &Config) -> Arc<dyn Supervisor> {
        let boot = Boot::open(config).expect("the settings name no external source");
        match &self.facts {
            Some(facts) => {
                Arc::new(Pod { name: self.name.clone(), boot, facts: facts.subscribe() })
            }
            None => Arc::new(boot),
        }
    }

    /// Runs a command that needs no network, while the member is stopped. No time passes for the other machines.
    pub fn run_offline<T: 'static>(&self, command: impl Future<Output = T> + 'static) -> T {
        assert!(self.running.is_none(), "{} is not stopped", self.label);
        trace::set_source(&self.label);
        events::set_machine(self.hardware.id);
        let mut process = Process::new(self.hardware.clone(), BTreeMap::new());
        let task = process.spawn(command);
        (0..OFFLINE_TICKS_MAX).take_while(|_| !task.is_finished()).for_each(|_| process.tick());
        let outcome = task.now_or_never().and_then(Result::ok).expect("the command ends");
        self.end_command(process);
        outcome
    }

    /// Ends the process of a command that has run while the member is stopped.
    pub fn end_command(&self, process: Process) {
        process.kill(());
        self.hardware.disk.close_all(false);
        self.image().write_to(&self.data_dir());
    }

    /// Runs the process for one tick, and handles its exit.
    pub fn tick(&mut self) {
        let Some(running) = &mut self.running else { return };
        if running.kill_at.is_some_and(|at| clock::now() >= at) {
            trace::note(format!("{} is killed after its grace period", self.label));
            return self.kill();
        }
        let is_waiting =
            |period: Duration| clock::now().as_millis() % period.as_millis() >= TICK.as_millis();
        self.is_throttled = self.cpu_period.is_some_and(is_waiting);
        if self.pauses > 0 || self.is_throttled {
            if self.suspensions == 0 {
                running.process.skip_tick();
            }
            return;
        }
        trace::set_source(&self.label);
        events::set_machine(self.hardware.id);
        running.process.tick();
        if clock::now() - running.started_at > RESTART_PAUSE_MAX {
            (self.restart_pause, self.exit_error) = (RESTART_PAUSE_MIN, None);
        }
        if running.main.is_finished() {
            let exit = (&mut running.main).now_or_never().and_then(Result::ok);
            self.exited(exit.expect("a panic ends the run"));
        }
    }

    fn exited(&mut self, exit: Exit) {
        self.kill();
        match exit {
            Exit::Exec(variables) => {
                trace::count("process restarts itself");
                self.variables = variables
                    .into_iter()
                    .filter_map(|(name, value)| Some((name, value?)))
                    .collect();
                self.start_at = clock::now();
            }
            Exit::Success => trace::note(format!("{} exits", self.label)),
            Exit::Failure(error) => {
                trace::count("process exits with an error");
                let line = format!("{} exits: {error:#}", self.label);
                trace::note(&line);
                if error.downcast_ref::<StartError>().is_some_and(is_other_members_disk) {
                    events::add(Event::WrongDiskExit(line));
                }
                self.exit_error = Some(error);
                self.restart_pause = (2 * self.restart_pause).min(RESTART_PAUSE_MAX);
            }
        }
    }

    /// Sends SIGTERM, and SIGKILL after the grace period.
    pub fn terminate(&mut self) {
        if let Some(running) = self.running.as_mut().filter(|it| it.kill_at.is_none()) {
            running.process.terminate();
            running.kill_at = Some(clock::now() + GRACE_PERIOD);
        }
    }

    pub fn kill(&mut self) {
        self.end_process(false);
    }

    pub fn skip_restart_pause(&mut self) {
        self.start_at = clock::now();
    }

    /// The machine stays off the network until the process starts again.
    pub fn cut_power(&mut self) {
        self.hardware.network.lock().power_off(self.hardware.id);
        self.end_process(true);
    }

    fn end_process(&mut self, loses_power: bool) {
        self.variables.clear();
        let Some(Running { process, lifecycle, main, .. }) = self.running.take() else { return };
        self.hardware.disk.close_all(loses_power);
        let image = self.image();
        trace::set_source(&self.label);
        process.kill((lifecycle, main));
        image.write_to(&self.data_dir());
        self.start_at = clock::now() + self.restart_pause;
    }

    /// What a snapshot of the volume would hold.
    pub fn image(&self) -> Image {
        Image::of(&self.data_dir())
    }

    /// Kills the process and replaces the content of its disk.
    pub fn replace_disk(&mut self, image: &Image) {
        self.kill();
        image.write_to(&self.data_dir());
    }

    /// Kills the process and empties its disk. With `--wal-dir`, that is either disk or both.
    pub fn wipe_a_disk(&mut self) {
        self.kill();
        if !self.log_link().is_symlink() {
            return self.replace_disk(&Image::default());
        }
        let (lost, image) = match pick(&[0, 1, 2]) {
            0 => ("its data disk", self.image().without_data_disk()),
            1 => ("its log disk", self.image().without_log_disk()),
            _ => ("both disks", Image::default()),
        };
        trace::count(format!("server loses {lost}"));
        trace::note(format!("{} loses {lost}", self.label));
        self.replace_disk(&image);
    }

    fn log_link(&self) -> PathBuf {
        self.data_dir().join("member/wal")
    }

    /// Looks at the process, as `quorate admin status` does.
    pub fn inspect<T>(&self, read: impl FnOnce(&Lifecycle) -> T) -> Option<T> {
        let running = self.running.as_ref()?;
        Some(running.process.enter(|| read(&running.lifecycle)))
    }

    pub fn with_member<T>(&self, read: impl FnOnce(&Member) -> T) -> Option<T> {
        self.inspect(|lifecycle| lifecycle.member().map(|member| read(&member)))?
    }

    /// Whether the process has restarted itself because it has found corrupt data.
    pub fn has_found_corruption(&self) -> bool {
        matches!(self.inspect(|_| member::finding()), Some(Some(raft::RestartCause::Corrupt(_))))
    }

    /// The remedies that the process reports, or has exited with, each with its message.
    pub fn advice(&self) -> Vec<(Advice, String)> {
        if let Some(waits) = self.inspect(|lifecycle| lifecycle.waits().list()) {
            // Status reports a full disk apart from the waits.
            let is_full = self.with_member(|member| member.disk_has_space()) == Some(false);
            let full = is_full.then(|| (Advice::FreeDiskSpace, "the disk is full".to_owned()));
            return waits.into_iter().map(|wait| (wait.advice, wait.message)).chain(full).collect();
        }
        let of_error = |error: &anyhow::Error| {
            Some((error.downcast_ref::<StartError>()?.advice(), format!("{error:#}")))
        };
        self.exit_error.iter().filter_map(of_error).collect()
    }

    pub fn advises(&self, wanted: Advice) -> bool {
        self.advice().iter().any(|(advice, _)| *advice == wanted)
    }

    pub fn revision(&self) -> Option<i64> {
        self.with_member(|member| member.store.current_revision())
    }

    pub fn cluster_id(&self) -> Option<u64> {
        self.with_member(|member| member.node.cluster_id())
    }

    pub fn state(&self) -> Option<State> {
        self.inspect(|lifecycle| lifecycle.stage().state)
    }

    /// Runs an operator's command in the process, as the admin socket does. Returns false if no process runs.
    pub fn command<F: Future<Output = ()> + 'static>(
        &self,
        command: impl FnOnce(Arc<Lifecycle>) -> F,
    ) -> bool {
        self.query(command).is_some()
    }

    /// As [`Self::command`], with a result. `None` if no process runs.
    pub fn query<F: Future<Output: 'static> + 'static>(
        &self,
        query: impl FnOnce(Arc<Lifecycle>) -> F,
    ) -> Option<JoinHandle<F::Output>> {
        self.running.as_ref().map(|it| it.process.spawn(query(it.lifecycle.clone())))
    }
}

/// Runs `life`, and records the state of a new cluster when its member has started. The end of that tick would be too late,
/// because a sole member can commit writes by then. This relies on task order: a late read would fail the inheritance rule.
async fn record_first_state<T>(lifecycle: Arc<Lifecycle>, mut life: LocalBoxFuture<'_, T>) -> T {
    poll_fn(|context| {
        if let Some(member) = lifecycle.member()
            && lineage::origin(member.node.cluster_id()).is_none()
        {
            events::add_first_state(member.node.cluster_id(), || Contents::of(&member.store));
        }
        life.poll_unpin(context)
    })
    .await
}

fn is_other_members_disk(error: &StartError) -> bool {
    error.is_wrong_directory()
        && matches!(error, StartError::OtherMember { .. } | StartError::DataDir(_))
}
