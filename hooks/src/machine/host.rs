//! What a hook uses of its machine besides files: programs, the clock and ports.

use std::fs::File;
use std::io::{self, Read};
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;
use std::time::{Duration, Instant, SystemTime};

use juju::process::{self, Failure, Finished, Processes, Programs};

use crate::model::error::{CommandError, FileError};

/// The machine that a hook runs on. Tests implement this trait to run hooks in process, on simulated time.
pub trait Host: Programs {
    /// The time since the Unix epoch.
    fn now(&self) -> Duration;
    /// The time since an arbitrary moment. Never goes backwards.
    fn elapsed(&self) -> Duration;
    /// Blocks for `time`.
    fn sleep(&self, time: Duration);
    /// True if a program listens at this local address.
    fn is_port_taken(&self, host: &str, port: u16) -> bool;
}

impl Host for Processes {
    fn now(&self) -> Duration {
        SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default()
    }

    fn elapsed(&self) -> Duration {
        static START: LazyLock<Instant> = LazyLock::new(Instant::now);
        START.elapsed()
    }

    fn sleep(&self, time: Duration) {
        std::thread::sleep(time);
    }

    fn is_port_taken(&self, host: &str, port: u16) -> bool {
        matches!(TcpListener::bind((host, port)), Err(error) if error.kind() == io::ErrorKind::AddrInUse)
    }
}

/// Limit on each output of a program. The longest is the list of backups.
const OUTPUT_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Exit code and output of a finished program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommandOutput {
    /// Exit code; `None` if killed by a signal.
    pub code: Option<i32>,
    /// Captured standard output.
    pub stdout: String,
    /// Captured standard error.
    pub stderr: String,
}

impl CommandOutput {
    /// True for exit code 0.
    pub fn is_success(&self) -> bool {
        self.code == Some(0)
    }

    /// The reason for a failure: the last non-empty line of standard error.
    pub fn reason(&self) -> String {
        let mut lines = self.stderr.lines().map(str::trim).filter(|line| !line.is_empty());
        let code = || match self.code {
            Some(code) => format!("exit code {code}, no reason given"),
            None => "killed by a signal".to_owned(),
        };
        lines.next_back().map_or_else(code, str::to_owned)
    }
}

impl dyn Host {
    /// Runs `command` to completion, and kills it after `time_max`. A non-zero exit code is not an error.
    pub(crate) fn output(
        &self,
        command: Command,
        time_max: Duration,
    ) -> Result<CommandOutput, CommandError> {
        let program = command.get_program().to_string_lossy().into_owned();
        let limits = process::Limits {
            time_max,
            stdout_bytes_max: OUTPUT_BYTES_MAX,
            stderr_bytes_max: OUTPUT_BYTES_MAX,
        };
        let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
        match self.run(command, None, limits) {
            Ok(Finished { code, stdout, stderr }) => {
                Ok(CommandOutput { code, stdout: text(stdout), stderr: text(stderr) })
            }
            Err(Failure::NotRun(source)) => Err(CommandError::NotRun { program, source }),
            Err(Failure::TimedOut) => Err(CommandError::TimedOut { program, time_max }),
            Err(Failure::TooMuchOutput) => Err(CommandError::Failed {
                program,
                reason: format!("it wrote more than {OUTPUT_BYTES_MAX} bytes"),
            }),
        }
    }

    /// Like [`Self::output`], but a non-zero exit code is an error.
    pub(crate) fn checked(
        &self,
        command: Command,
        time_max: Duration,
    ) -> Result<CommandOutput, CommandError> {
        let words = std::iter::once(command.get_program()).chain(command.get_args());
        let program = words.map(|word| word.to_string_lossy()).collect::<Vec<_>>().join(" ");
        match self.output(command, time_max)? {
            finished if finished.is_success() => Ok(finished),
            finished => Err(CommandError::Failed { program, reason: finished.reason() }),
        }
    }
}

/// Bytes from the kernel's random number generator.
pub(crate) fn random_bytes<const N: usize>() -> Result<[u8; N], FileError> {
    let (path, mut bytes) = (Path::new("/dev/urandom"), [0; N]);
    let read = |mut file: File| file.read_exact(&mut bytes);
    File::open(path).and_then(read).map_err(FileError::of("read", path))?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_names_the_program_and_its_last_line() {
        let host: &dyn Host = &Processes;
        let failure = |program: &str, script: &str| {
            let mut command = Command::new(program);
            command.args(["-c", script]);
            host.checked(command, Duration::from_secs(30)).unwrap_err().to_string()
        };
        assert!(failure("sh", "echo a >&2; echo b >&2; exit 3").ends_with("exit 3 failed: b"));
        assert!(failure("sh", "exit 4").contains("exit code 4"));
        assert!(failure("/nowhere/quorate", "").starts_with("cannot run /nowhere/quorate"));
    }

    #[test]
    fn a_port_is_taken_while_a_program_listens() {
        let held = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = held.local_addr().unwrap().port();
        assert!(Processes.is_port_taken("127.0.0.1", port));
        assert!(!Processes.is_port_taken("127.0.0.2", port));
    }
}
