//! A simulated host: a network and a mount namespace, and the processes in them.
//!
//! Nothing here outlives `compare`, even after SIGKILL. The namespaces have no names, so their links, firewall rules and
//! mounts vanish with their last process. The kernel kills those processes when the thread that started them exits.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::os::fd::AsFd as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use anyhow::{Context as _, Result, ensure};
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

/// The namespaces, kept alive by a shell.
pub struct Host {
    holder: Guard,
}

impl Host {
    /// Creates the namespaces, with only a loopback interface.
    ///
    /// # Errors
    /// When this process may not create namespaces.
    pub fn create() -> Result<Self> {
        let mut shell = Command::new("unshare");
        shell.args(["--net", "--mount", "sh"]);
        Ok(Self { holder: Guard::start(shell, "ip link set lo up", "true")? })
    }

    /// A process in the namespaces, by which `ip` and `nsenter` find them.
    pub fn pid(&self) -> u32 {
        self.holder.shell.id()
    }

    /// A command that runs on this host until the calling thread exits. The child process is `program` itself.
    pub fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = self.enter();
        command.args(["setpriv", "--pdeathsig=KILL"]).arg(program);
        command
    }

    /// Runs a shell script on this host, up to the first command that fails.
    ///
    /// # Errors
    /// When the script fails.
    pub fn script(&self, script: &str) -> Result<()> {
        run(self.command("sh").args(["-ec", script]))
    }

    /// Runs the script `apply` in `directory` now, and `undo` when the guard is dropped or `compare` exits.
    ///
    /// # Errors
    /// When `apply` fails.
    pub fn guard(&self, directory: &Path, apply: &str, undo: &str) -> Result<Guard> {
        let mut shell = self.enter();
        shell.args(["env", "--chdir"]).arg(directory).arg("sh");
        Guard::start(shell, apply, undo)
    }

    /// The path under which this process sees the host's absolute `path`.
    pub fn outside_path(&self, path: &Path) -> PathBuf {
        format!("/proc/{}/root{}", self.pid(), path.display()).into()
    }

    /// Moves the calling thread into the host's network for the rest of the thread's life.
    ///
    /// # Errors
    /// When the kernel refuses.
    pub fn join_network(&self) -> Result<()> {
        let namespace = File::open(format!("/proc/{}/ns/net", self.pid()))?;
        Ok(move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network))?)
    }

    /// The environment is cleared, so that no proxy setting or `ETCD_` variable applies.
    fn enter(&self) -> Command {
        let mut command = Command::new("nsenter");
        command.args(["--net", "--mount", "--wd=.", &format!("--target={}", self.pid())]);
        command.env_clear().envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
        command
    }
}

/// A shell that has changed something, and undoes the change when its input closes.
pub struct Guard {
    shell: Child,
}

impl Guard {
    fn start(mut shell: Command, apply: &str, undo: &str) -> Result<Self> {
        let script =
            format!("trap '' HUP INT PIPE TERM; {apply} || exit; echo applied; read _; {undo}");
        // In its own process group, the shell survives a SIGKILL of the benchmark's group.
        shell.args(["-c", &script]).process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped());
        let child = shell.spawn().with_context(|| format!("cannot start {shell:?}"))?;
        let mut guard = Self { shell: child };
        let mut line = String::new();
        BufReader::new(guard.shell.stdout.take().expect("stdout is piped")).read_line(&mut line)?;
        ensure!(line == "applied\n", "{shell:?} failed");
        Ok(guard)
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        let _ = self.shell.wait(); // closes the shell's input first
    }
}

/// A child process that is killed when dropped.
///
/// It is not in `Processes`, whose signal handler waits for each process: one that writes to a frozen disk cannot exit
/// before the disk's [`Guard`] has seen `compare` exit.
pub struct Process(pub Child);

/// Resumes a stopped process when dropped.
pub struct Stopped<'a>(&'a Process);

impl Process {
    /// Sends SIGSTOP, and waits until all threads of the process have stopped.
    ///
    /// # Errors
    /// When the process has been reaped.
    pub fn stop(&self) -> Result<Stopped<'_>> {
        let pid = Pid::from_child(&self.0);
        kill_process(pid, Signal::STOP)?;
        let stopped = WaitIdOptions::STOPPED | WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
        waitid(WaitId::Pid(pid), stopped)?;
        Ok(Stopped(self))
    }
}

impl Drop for Stopped<'_> {
    fn drop(&mut self) {
        let Self(Process(child)) = self;
        let _ = kill_process(Pid::from_child(child), Signal::CONT); // cannot fail for an unreaped child
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Runs a command to its end.
///
/// # Errors
/// When the command fails; the message includes its error output.
pub fn run(command: &mut Command) -> Result<()> {
    let output = command.output().with_context(|| format!("cannot run {command:?}"))?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{command:?} failed: {}", errors.trim());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell_in(directory: &Path) -> Command {
        let mut shell = Command::new("sh");
        shell.current_dir(directory);
        shell
    }

    #[test]
    fn a_guard_undoes_its_change_when_dropped() {
        let directory = tempfile::tempdir().unwrap();
        let guard = Guard::start(shell_in(directory.path()), "touch frozen", "rm frozen").unwrap();
        assert!(directory.path().join("frozen").exists());
        drop(guard);
        assert!(!directory.path().join("frozen").exists());
    }

    #[test]
    fn a_change_that_failed_is_an_error_and_is_not_undone() {
        let directory = tempfile::tempdir().unwrap();
        assert!(Guard::start(shell_in(directory.path()), "false", "touch undone").is_err());
        assert!(!directory.path().join("undone").exists());
    }
}
