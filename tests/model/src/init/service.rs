//! One service: its processes and systemd's state machine.

use std::os::unix::net::UnixDatagram;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ExitStatus};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process, kill_process_group};

use super::conditions::{self, Kind};
use super::environment::{specifiers, variables};
use super::mounts::Mounts;
use super::process::{EXIT_EXEC, EXIT_NAMESPACE, Owner};
use super::unit_file::UnitFile;

/// The factor by which restart delays and the start limit interval are shortened.
const TIME_SCALE: u32 = 10;
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(90);
const DEFAULT_RESTART: Duration = Duration::from_millis(100);
const DEFAULT_LIMIT_INTERVAL: Duration = Duration::from_secs(10);
const DEFAULT_LIMIT_BURST: usize = 5;
/// How long a mount unit waits for its disk.
const DISK_TIMEOUT: Duration = Duration::from_secs(90);

/// The machine state that services see.
#[derive(Debug)]
pub(super) struct Host {
    /// The machine's only address.
    pub address: String,
    /// The machine's mounts.
    pub mounts: Mounts,
}

/// A service's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    Inactive,
    /// A start waits for mounts.
    Waiting,
    Condition,
    StartPre,
    Start,
    Active,
    Stopping,
    AutoRestart,
    Failed,
}

impl Phase {
    /// ActiveState and SubState as `systemctl show` prints them.
    pub(crate) fn words(self) -> (&'static str, &'static str) {
        match self {
            Self::Inactive | Self::Waiting => ("inactive", "dead"),
            Self::Condition => ("activating", "condition"),
            Self::StartPre => ("activating", "start-pre"),
            Self::Start => ("activating", "start"),
            Self::Active => ("active", "running"),
            Self::Stopping => ("deactivating", "stop-sigterm"),
            Self::AutoRestart => ("activating", "auto-restart"),
            Self::Failed => ("failed", "failed"),
        }
    }
}

/// Why a start was abandoned before the service's main process ran.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AbandonReason {
    /// A condition is not met: no failure, and no restart.
    Skipped,
    /// A required mount did not appear.
    Dependency,
    /// An assertion does not hold.
    Assertion,
}

/// One service of a machine.
#[derive(Debug)]
pub(crate) struct Service {
    pub name: String,
    pub unit: UnitFile,
    pub phase: Phase,
    pub result: String,
    pub restarts: u32,
    pub status_text: String,
    /// Why the last start was abandoned, if it was.
    pub unstarted: Option<AbandonReason>,
    /// The state to return to if a start is abandoned: inactive or failed.
    rest: Phase,
    root: PathBuf,
    child: Option<Child>,
    notify: Option<UnixDatagram>,
    /// The remaining start commands, in reverse order.
    steps: Vec<(Phase, String)>,
    may_fail: bool,
    deadline: Option<Instant>,
    restart_at: Option<Instant>,
    starts: Vec<Instant>,
    wants_start: bool,
}

impl Service {
    pub(crate) fn new(name: &str, root: &Path, unit: UnitFile) -> Self {
        Self {
            name: name.into(),
            unit,
            phase: Phase::Inactive,
            result: "success".into(),
            restarts: 0,
            status_text: String::new(),
            unstarted: None,
            rest: Phase::Inactive,
            root: root.into(),
            child: None,
            notify: None,
            steps: Vec::new(),
            may_fail: false,
            deadline: None,
            restart_at: None,
            starts: Vec::new(),
            wants_start: false,
        }
    }

    pub(crate) fn main_pid(&self) -> u32 {
        let is_main = matches!(self.phase, Phase::Start | Phase::Active | Phase::Stopping);
        self.child.as_ref().filter(|_| is_main).map_or(0, Child::id)
    }

    /// Whether a start or stop is under way.
    pub(crate) fn is_busy(&self) -> bool {
        let is_resting = matches!(
            self.phase,
            Phase::Inactive | Phase::Active | Phase::AutoRestart | Phase::Failed
        );
        !is_resting || self.wants_start
    }

    /// Starts the service, unless it is already running.
    pub(crate) fn start(&mut self, host: &Host) {
        match self.phase {
            Phase::Inactive | Phase::Failed => self.request(host),
            // The service is already activating, so its conditions are not checked again.
            Phase::AutoRestart => self.begin(host),
            Phase::Stopping => self.wants_start = true,
            _ => {}
        }
    }

    /// Runs a start job: waits for required mounts, checks conditions, then starts the processes.
    fn request(&mut self, host: &Host) {
        self.unstarted = None;
        if self.phase != Phase::Waiting {
            self.rest = self.phase;
        }
        if self.mounts().iter().any(|path| host.mounts.is_awaited_for(path)) {
            if self.phase != Phase::Waiting {
                self.phase = Phase::Waiting;
                self.deadline = Some(Instant::now() + DISK_TIMEOUT / TIME_SCALE);
            }
            return;
        }
        let unmet = |kind| conditions::unmet(&self.unit, kind, &self.name, &host.mounts);
        if let Some(condition) = unmet(Kind::Condition) {
            self.give_up(AbandonReason::Skipped, &condition);
        } else if let Some(assertion) = unmet(Kind::Assert) {
            self.give_up(AbandonReason::Assertion, &assertion);
        } else {
            self.begin(host);
        }
    }

    /// The paths whose mounts the service requires.
    fn mounts(&self) -> Vec<PathBuf> {
        let named = self.unit.all("Unit", "RequiresMountsFor");
        let named = named.into_iter().flat_map(str::split_whitespace);
        let own = self.unit.last("WorkingDirectory").filter(|path| path.starts_with('/'));
        named.chain(own).map(|path| specifiers(path, &self.name).into()).collect()
    }

    fn give_up(&mut self, why: AbandonReason, what: &str) {
        eprintln!("{}: not started, {why:?}: {what}", self.name);
        (self.phase, self.deadline, self.unstarted) = (self.rest, None, Some(why));
    }

    /// Stops the service, if it is running.
    pub(crate) fn stop(&mut self) {
        self.wants_start = false;
        self.restart_at = None;
        match self.phase {
            Phase::Condition | Phase::StartPre | Phase::Start | Phase::Active => {
                self.terminate("success")
            }
            Phase::Waiting => (self.phase, self.deadline) = (self.rest, None),
            Phase::AutoRestart => self.phase = Phase::Inactive,
            Phase::Inactive | Phase::Failed | Phase::Stopping => {}
        }
    }

    pub(crate) fn restart(&mut self, host: &Host) {
        self.stop();
        self.start(host);
    }

    /// Forgets the failure and the count of starts.
    pub(crate) fn reset_failed(&mut self) {
        self.starts.clear();
        if self.phase == Phase::Failed {
            (self.phase, self.result) = (Phase::Inactive, "success".into());
        }
    }

    /// Runs `ExecReload=`.
    pub(crate) fn reload(&self, host: &Host) -> Result<(), String> {
        if self.phase != Phase::Active {
            return Err("is not active, cannot reload".into());
        }
        let mut all = variables(&self.unit)?;
        all.insert("MAINPID".into(), self.main_pid().to_string());
        let lines = self.unit.all("Service", "ExecReload");
        if lines.is_empty() {
            return Err("Job type reload is not applicable for this unit".into());
        }
        for line in lines {
            let status =
                self.owner(host).prepare(line, &all)?.0.status().map_err(|e| e.to_string())?;
            if !status.success() {
                return Err(format!("reload failed: {status}"));
            }
        }
        Ok(())
    }

    fn owner<'a>(&'a self, host: &'a Host) -> Owner<'a> {
        Owner { name: &self.name, unit: &self.unit, root: &self.root, address: &host.address }
    }

    fn begin(&mut self, host: &Host) {
        let now = Instant::now();
        let interval = self.limit_time() / TIME_SCALE;
        self.starts.retain(|start| now.duration_since(*start) < interval);
        let burst = self
            .unit
            .all("Unit", "StartLimitBurst")
            .last()
            .and_then(|text| text.parse().ok())
            .unwrap_or(DEFAULT_LIMIT_BURST);
        if !interval.is_zero() && self.starts.len() >= burst {
            return self.fail("start-limit-hit");
        }
        self.starts.push(now);
        self.unstarted = None;
        (self.restart_at, self.wants_start, self.result) = (None, false, "success".into());
        self.deadline = Some(
            now + self.unit.time("TimeoutStartSec", self.unit.time("TimeoutSec", DEFAULT_TIMEOUT)),
        );
        self.steps = self
            .unit
            .last("ExecStart")
            .map(|line| (Phase::Start, line.into()))
            .into_iter()
            .collect();
        for (phase, key) in [(Phase::StartPre, "ExecStartPre"), (Phase::Condition, "ExecCondition")]
        {
            let lines = self.unit.all("Service", key).into_iter().rev();
            self.steps.extend(lines.map(|line| (phase, line.to_owned())));
        }
        self.owner(host).make_directories();
        self.next_process(host);
    }

    fn limit_time(&self) -> Duration {
        let text = self.unit.all("Unit", "StartLimitIntervalSec").last().copied();
        text.and_then(super::unit_file::parse_time).unwrap_or(DEFAULT_LIMIT_INTERVAL)
    }

    /// The next `ExecCondition=` or `ExecStartPre=`, or the main process.
    fn next_process(&mut self, host: &Host) {
        let Some((phase, line)) = self.steps.pop() else { return self.fail("resources") };
        self.phase = phase;
        match self.spawn(&line, host) {
            Ok(Ok(child)) => {
                self.child = Some(child);
                if phase == Phase::Start && !self.is_notify() {
                    (self.phase, self.deadline) = (Phase::Active, None);
                }
            }
            // Treat this as the process's exit code. For `ExecCondition=`, it is an ordinary unmet condition.
            Ok(Err(code)) => self.ended(ExitStatus::from_raw(code << 8), host),
            Err(error) => {
                eprintln!("{}: {error}", self.name);
                self.fail("resources");
                self.plan_restart();
            }
        }
    }

    /// Returns the child, or systemd's exit code if the process failed before exec.
    fn spawn(&mut self, line: &str, host: &Host) -> Result<Result<Child, i32>, String> {
        let mut all = variables(&self.unit)?;
        if self.phase == Phase::Start && self.is_notify() {
            let (socket, path) = self.notify_socket()?;
            all.insert("NOTIFY_SOCKET".into(), path.display().to_string());
            self.notify = Some(socket);
        }
        if let Some(dir) = self.unit.last("RuntimeDirectory") {
            let dir = self.root.join("run").join(dir);
            all.insert("RUNTIME_DIRECTORY".into(), dir.display().to_string());
        }
        let (mut command, may_fail) = self.owner(host).prepare(line, &all)?;
        self.may_fail = may_fail;
        if let Some(path) = self.owner(host).missing_path(line) {
            eprintln!("{}: namespacing: {}: no such path", self.name, path.display());
            return Ok(Err(EXIT_NAMESPACE));
        }
        Ok(command.spawn().map_err(|error| {
            eprintln!("{}: {line}: {error}", self.name);
            EXIT_EXEC
        }))
    }

    fn is_notify(&self) -> bool {
        self.unit.last("Type").is_some_and(|kind| kind.starts_with("notify"))
    }

    fn notify_socket(&self) -> Result<(UnixDatagram, PathBuf), String> {
        let path = self.root.join("run").join(format!("{}.ready", self.name));
        let _ = std::fs::remove_file(&path);
        let socket =
            UnixDatagram::bind(&path).map_err(|error| format!("{}: {error}", path.display()))?;
        socket.set_nonblocking(true).map_err(|error| error.to_string())?;
        Ok((socket, path))
    }

    /// Advances the state machine by one step.
    pub(crate) fn tick(&mut self, host: &Host) {
        self.receive_notifications();
        let ended = self.child.as_mut().and_then(|child| child.try_wait().ok().flatten());
        if let Some(status) = ended {
            self.ended(status, host);
        }
        if self.phase == Phase::Waiting {
            self.request(host);
        }
        let now = Instant::now();
        if self.deadline.is_some_and(|deadline| now > deadline) {
            self.overdue();
        }
        if self.phase == Phase::AutoRestart && self.restart_at.is_some_and(|at| now > at) {
            self.restarts += 1;
            self.begin(host);
        }
    }

    /// Receives sd_notify(3) messages.
    fn receive_notifications(&mut self) {
        let mut buffer = [0; 4096];
        while let Some(Ok(count)) = self.notify.as_ref().map(|socket| socket.recv(&mut buffer)) {
            let text = String::from_utf8_lossy(&buffer[..count]).into_owned();
            for line in text.lines() {
                match line.split_once('=') {
                    Some(("READY", "1")) if self.phase == Phase::Start => {
                        (self.phase, self.deadline) = (Phase::Active, None)
                    }
                    Some(("STATUS", status)) => self.status_text = status.into(),
                    Some(("EXTEND_TIMEOUT_USEC", time)) if self.deadline.is_some() => {
                        let time = time.parse().map(Duration::from_micros).unwrap_or_default();
                        self.deadline = self.deadline.max(Some(Instant::now() + time));
                    }
                    _ => {}
                }
            }
        }
    }

    fn ended(&mut self, status: ExitStatus, host: &Host) {
        let group = self.child.take().map(|child| child.id());
        let is_good = status.success() || self.may_fail;
        match self.phase {
            Phase::Condition | Phase::StartPre if is_good => self.next_process(host),
            Phase::Condition if matches!(status.code(), Some(1..=254)) => {
                self.cleaned();
                (self.result, self.rest) = ("exec-condition".into(), Phase::Inactive);
                self.give_up(AbandonReason::Skipped, "ExecCondition=");
            }
            Phase::Stopping => {
                kill_group(group);
                self.cleaned();
                self.phase = if self.result == "success" { Phase::Inactive } else { Phase::Failed };
                if self.wants_start {
                    self.wants_start = false;
                    self.request(host);
                } else if self.result != "success" {
                    self.plan_restart();
                }
            }
            _ => {
                kill_group(group);
                eprintln!("{}: main process exited: {status}", self.name);
                let is_early = self.phase == Phase::Start;
                let result = if status.success() && !is_early {
                    "success"
                } else if status.code().is_some() {
                    "exit-code"
                } else {
                    "signal"
                };
                self.cleaned();
                self.result = result.into();
                self.phase = if result == "success" { Phase::Inactive } else { Phase::Failed };
                let mut final_codes = self
                    .unit
                    .last("RestartPreventExitStatus")
                    .unwrap_or_default()
                    .split_whitespace();
                if !final_codes
                    .any(|code| code.parse().ok().is_some_and(|code| status.code() == Some(code)))
                {
                    self.plan_restart();
                }
            }
        }
    }

    /// Applies `Restart=` after an unrequested exit.
    fn plan_restart(&mut self) {
        let is_clean = self.result == "success";
        let restarts = match self.unit.last("Restart") {
            Some("always") => true,
            Some("on-failure" | "on-abnormal") => !is_clean,
            Some("on-success") => is_clean,
            _ => false,
        };
        if restarts && self.result != "start-limit-hit" {
            self.phase = Phase::AutoRestart;
            self.restart_at =
                Some(Instant::now() + self.unit.time("RestartSec", DEFAULT_RESTART) / TIME_SCALE);
        }
    }

    fn overdue(&mut self) {
        match self.phase {
            Phase::Stopping => {
                self.signal(Signal::KILL);
                self.deadline = None;
            }
            Phase::Waiting => self.give_up(AbandonReason::Dependency, "RequiresMountsFor="),
            _ => {
                eprintln!("{}: start operation timed out", self.name);
                self.terminate("timeout");
            }
        }
    }

    fn terminate(&mut self, result: &str) {
        self.result = result.into();
        self.phase = Phase::Stopping;
        self.deadline = Some(
            Instant::now()
                + self.unit.time("TimeoutStopSec", self.unit.time("TimeoutSec", DEFAULT_TIMEOUT)),
        );
        let signal = match self.unit.last("KillSignal") {
            Some("SIGINT") => Signal::INT,
            Some("SIGKILL") => Signal::KILL,
            Some("SIGQUIT") => Signal::QUIT,
            _ => Signal::TERM,
        };
        self.signal(signal);
    }

    /// SIGHUP to the main process.
    pub(crate) fn hang_up(&self) {
        self.signal(Signal::HUP);
    }

    fn signal(&self, signal: Signal) {
        if let Some(pid) = self.child.as_ref().and_then(|child| pid(child.id())) {
            // The process may have just exited.
            let _ = kill_process(pid, signal);
        }
    }

    fn fail(&mut self, result: &str) {
        self.cleaned();
        (self.phase, self.result, self.wants_start) = (Phase::Failed, result.into(), false);
    }

    fn cleaned(&mut self) {
        (self.notify, self.deadline) = (None, None);
        if self.unit.last("RuntimeDirectoryPreserve").is_none_or(|preserve| preserve == "no") {
            for name in self.unit.last("RuntimeDirectory").unwrap_or_default().split_whitespace() {
                let _ = std::fs::remove_dir_all(self.root.join("run").join(name));
            }
        }
    }

    /// Simulates power loss: sends SIGKILL to all of the service's processes.
    pub(crate) fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            kill_group(Some(child.id()));
            let _ = child.wait();
        }
    }
}

fn pid(number: u32) -> Option<Pid> {
    Pid::from_raw(i32::try_from(number).ok()?)
}

/// Kills what remains of the main process's process group.
fn kill_group(group: Option<u32>) {
    if let Some(pid) = group.and_then(pid) {
        // The group may be empty.
        let _ = kill_process_group(pid, Signal::KILL);
    }
}
