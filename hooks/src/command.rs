//! Runs external programs with a timeout.

use std::io::Read;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::{Duration, Instant};

/// Bytes kept of each output stream; the rest is read and discarded. The longest output is the list of backups.
const OUTPUT_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// How often to check whether the program has exited.
const POLL: Duration = Duration::from_millis(5);

/// How long to wait for output after the program has exited. One of its children may hold the pipe open.
const OUTPUT_DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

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

/// An external program failed.
#[derive(Debug, thiserror::Error)]
pub enum CommandError {
    /// The program could not be started or waited for.
    #[error("cannot run {program}: {source}")]
    NotRun {
        /// The program.
        program: String,
        /// The operating system's error.
        source: std::io::Error,
    },
    /// The program timed out and was killed.
    #[error("{program} did not exit within {} s and was killed", time_max.as_secs())]
    TimedOut {
        /// The program.
        program: String,
        /// The timeout that was exceeded.
        time_max: Duration,
    },
    /// The program exited with a failure.
    #[error("{program} failed: {reason}")]
    Failed {
        /// The program and its arguments.
        program: String,
        /// The last line it wrote to standard error.
        reason: String,
    },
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

/// Runs `command` to completion, and kills it after `time_max`.
///
/// # Errors
///
/// When the command cannot be started or times out. A non-zero exit code is not an error.
pub fn run(mut command: Command, time_max: Duration) -> Result<CommandOutput, CommandError> {
    let program = command.get_program().to_string_lossy().into_owned();
    let not_run = |source| CommandError::NotRun { program: program.clone(), source };
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().map_err(not_run)?;
    let stdout = reader(child.stdout.take());
    let stderr = reader(child.stderr.take());
    let deadline = Instant::now() + time_max;
    let status = loop {
        if let Some(status) = child.try_wait().map_err(not_run)? {
            break status;
        }
        if Instant::now() >= deadline {
            end(child);
            return Err(CommandError::TimedOut { program, time_max });
        }
        thread::sleep(POLL);
    };
    let text = |output: Receiver<Vec<u8>>| {
        let bytes = output.recv_timeout(OUTPUT_DRAIN_TIMEOUT).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    };
    Ok(CommandOutput { code: status.code(), stdout: text(stdout), stderr: text(stderr) })
}

/// Runs `command` and treats any failure as an error.
///
/// # Errors
///
/// As [`run`], and when the exit code is not 0.
pub fn run_checked(command: Command, time_max: Duration) -> Result<CommandOutput, CommandError> {
    let program = described(&command);
    let finished = run(command, time_max)?;
    match finished.is_success() {
        true => Ok(finished),
        false => Err(CommandError::Failed { program, reason: finished.reason() }),
    }
}

fn described(command: &Command) -> String {
    let mut words = vec![command.get_program().to_string_lossy().into_owned()];
    words.extend(command.get_args().map(|word| word.to_string_lossy().into_owned()));
    words.join(" ")
}

fn end(mut child: Child) {
    // The child may have just exited. Then the kill fails, but the child must still be reaped.
    drop(child.kill());
    drop(child.wait());
}

/// Reads a pipe on its own thread, so that a full pipe cannot block the child.
fn reader(pipe: Option<impl Read + Send + 'static>) -> Receiver<Vec<u8>> {
    let (sender, output) = channel();
    thread::spawn(move || {
        let Some(mut pipe) = pipe else { return };
        let mut bytes = Vec::new();
        // What was read before a failing read is still worth showing.
        drop(pipe.by_ref().take(OUTPUT_BYTES_MAX).read_to_end(&mut bytes));
        drop(std::io::copy(&mut pipe, &mut std::io::sink()));
        drop(sender.send(bytes));
    });
    output
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(script: &str) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        command
    }

    #[test]
    fn code_and_both_outputs_are_kept() {
        let finished =
            run(shell("echo out; echo no >&2; exit 3"), Duration::from_secs(10)).unwrap();
        assert_eq!((finished.code, finished.stdout.as_str()), (Some(3), "out\n"));
        assert_eq!(finished.reason(), "no");
        let failed = run_checked(shell("exit 4"), Duration::from_secs(10)).unwrap_err().to_string();
        assert!(failed.contains("exit code 4"), "{failed}");
    }

    #[test]
    fn program_that_does_not_exit_is_killed() {
        let error = run(shell("exec sleep 60"), Duration::from_millis(50)).unwrap_err();
        assert!(matches!(error, CommandError::TimedOut { .. }), "{error}");
    }

    #[test]
    fn a_missing_program_is_named() {
        let error = run(Command::new("/nowhere/quorate"), Duration::from_secs(1)).unwrap_err();
        assert!(error.to_string().contains("/nowhere/quorate"), "{error}");
    }
}
