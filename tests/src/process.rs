//! A child process that writes to a log file and does not outlive its test.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};

use crate::wait::{eventually, eventually_every, eventually_within};

const SETPRIV: &str = "/usr/bin/setpriv";
/// How many of the last log bytes a failure prints.
const LOG_TAIL_BYTES: usize = 6_000;
/// Short, because some tests run dozens of brief commands in a row.
const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A running program. Dropping it sends SIGKILL, and prints the end of the log if the test is failing. Drop it before
/// the directory that holds the log.
#[derive(Debug)]
pub struct Process {
    child: Child,
    command_line: String,
    log: PathBuf,
}

impl Process {
    /// A command without stdin and without the developer's `ETCD_*` variables. If `setpriv` is installed, the process
    /// is killed when the starting thread exits. Otherwise a killed test relies on the test runner's process group.
    pub fn command(program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new(&program);
        if Path::new(SETPRIV).is_file() {
            command = Command::new(SETPRIV);
            command.args(["--pdeathsig", "KILL", "--"]).arg(program);
        }
        for (name, _) in std::env::vars_os() {
            if name.to_string_lossy().starts_with("ETCD_") {
                command.env_remove(name);
            }
        }
        if cfg!(target_arch = "aarch64") {
            // Older releases of etcd refuse to start without it.
            command.env("ETCD_UNSUPPORTED_ARCH", "arm64");
        }
        command.stdin(Stdio::null());
        command
    }

    /// Starts `command` with stdout and stderr in the file `log`, which is truncated first.
    pub fn start(command: &mut Command, log: &Path) -> Self {
        File::create(log).expect("a log");
        Self::start_appending(command, log)
    }

    /// As [`Process::start`], but discards stdout, for tests that expect a message on stderr.
    pub fn start_without_stdout(command: &mut Command, log: &Path) -> Self {
        Self::spawn(command.stdout(Stdio::null()).stderr(File::create(log).expect("a log")), log)
    }

    pub(crate) fn start_appending(command: &mut Command, log: &Path) -> Self {
        let open = || File::options().create(true).append(true).open(log).expect("a log");
        Self::spawn(command.stdout(open()).stderr(open()), log)
    }

    /// The process ID. Another process may reuse the ID once an exit has been observed.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// The output so far.
    pub fn log(&self) -> String {
        read_log(&self.log)
    }

    /// Sends a signal. Do not call it after an exit has been observed: see [`Process::pid`].
    pub fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).expect("a child can be signalled");
    }

    /// Sends SIGKILL and reaps the process.
    pub fn kill(&mut self) {
        // An error means that the process has already exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }

    /// The exit status, if the process has exited.
    pub fn exited(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().expect("a child can be waited for")
    }

    /// Panics if the process has exited.
    pub fn assert_running(&mut self) {
        if let Some(status) = self.exited() {
            panic!("unexpected {status}: {}", self.command_line);
        }
    }

    /// Waits until the process exits by itself.
    pub async fn exits_within(&mut self, within: Duration) -> ExitStatus {
        let what = format!("the exit of {}", self.command_line);
        eventually_every(EXIT_POLL_INTERVAL, within, &what, async || self.exited()).await
    }

    /// As [`eventually`], but panics at once if the process exits.
    pub async fn wait_until<T>(&mut self, what: &str, mut check: impl AsyncFnMut() -> Option<T>) {
        eventually(what, async || {
            self.assert_running();
            check().await
        })
        .await;
    }

    /// Waits until the log contains `text`. Panics at once if the process exits without printing it.
    pub async fn wait_for_log(&mut self, within: Duration, text: &str) {
        eventually_within(within, text, async || {
            // Check for the exit first, so that the log of an exited process is complete when it is read.
            let has_exited = self.exited().is_some();
            let is_logged = self.log().contains(text);
            assert!(is_logged || !has_exited, "exited without {text:?}: {}", self.command_line);
            is_logged.then_some(())
        })
        .await;
    }

    fn spawn(command: &mut Command, log: &Path) -> Self {
        let command_line = format!("{command:?}");
        let child = command.spawn().unwrap_or_else(|error| panic!("{command_line}: {error}"));
        Self { child, command_line, log: log.to_owned() }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
        print_log_if_panicking(&self.log);
    }
}

pub(crate) fn read_log(path: &Path) -> String {
    String::from_utf8_lossy(&fs::read(path).unwrap_or_default()).into_owned()
}

pub(crate) fn print_log_if_panicking(path: &Path) {
    if std::thread::panicking() {
        let log = fs::read(path).unwrap_or_default();
        let tail = String::from_utf8_lossy(&log[log.len().saturating_sub(LOG_TAIL_BYTES)..]);
        eprintln!("---- end of {}\n{tail}----", path.display());
    }
}

/// The reason to skip a test that needs strace; `None` if strace is installed.
pub fn lacks_strace() -> Option<String> {
    let found = Command::new("strace").arg("--version").output();
    found.is_err().then(|| "strace is not installed".to_owned())
}
