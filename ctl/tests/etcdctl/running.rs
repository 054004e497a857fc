//! A long-running `quoratectl` process.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

/// A child process that always terminates: a timeout kills it, which also closes its output.
pub struct Running {
    child: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
}

impl Running {
    /// Spawns the command.
    pub fn start(command: &mut Command) -> Self {
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let (input, output) = (child.stdin.take().unwrap(), child.stdout.take().unwrap());
        Self { child, input, output: BufReader::new(output) }
    }

    /// Writes a line to stdin.
    pub fn types(&mut self, line: &str) {
        writeln!(self.input, "{line}").unwrap();
    }

    /// Waits for this many lines of output and returns them.
    pub fn prints(&mut self, lines: usize) -> String {
        let mut text = String::new();
        for _ in 0..lines {
            self.output.read_line(&mut text).unwrap();
        }
        text
    }

    /// Sends a signal and returns the exit code.
    pub fn stop_with(mut self, signal: &str) -> Option<i32> {
        self.signal(signal);
        self.child.wait().unwrap().code()
    }

    fn signal(&self, signal: &str) {
        let pid = self.child.id().to_string();
        // Fails if the process has already exited, which is fine.
        let _ = Command::new("kill").args([signal, &pid]).stderr(Stdio::null()).status();
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // The process runs under `timeout`, which forwards only catchable signals.
        self.signal("-TERM");
        let _ = self.child.wait();
    }
}
