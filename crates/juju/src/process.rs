//! Runs programs with a timeout and an output size limit.

use std::fmt::Debug;
use std::io::{self, Read, Write};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

/// Runs programs. The hook tools, systemd and the member's admin socket are all reached through programs, so a test
/// that implements this trait can run a hook inside its own process.
pub trait Programs: Debug + Send + Sync {
    /// Runs `command` to completion. A non-zero exit code is not an error.
    fn run(
        &self,
        command: Command,
        stdin: Option<Vec<u8>>,
        limits: Limits,
    ) -> Result<Finished, Failure>;
}

/// Runs each program as a child process.
#[derive(Debug, Clone, Copy)]
pub struct Processes;

impl Programs for Processes {
    fn run(
        &self,
        command: Command,
        stdin: Option<Vec<u8>>,
        limits: Limits,
    ) -> Result<Finished, Failure> {
        run(command, stdin, limits)
    }
}

/// Time and output limits for a program.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// Timeout from spawn to exit.
    pub time_max: Duration,
    /// Maximum size of standard output; exceeding it is a failure.
    pub stdout_bytes_max: usize,
    /// Bytes of standard error to keep; the rest is discarded.
    pub stderr_bytes_max: usize,
}

/// The exit code and output of a program that exited by itself.
#[derive(Debug, Default)]
pub struct Finished {
    /// `None` if a signal killed the program.
    pub code: Option<i32>,
    /// Standard output.
    pub stdout: Vec<u8>,
    /// Standard error, up to its limit.
    pub stderr: Vec<u8>,
}

/// Why a run produced no result. In every case the process is no longer running.
#[derive(Debug)]
pub enum Failure {
    /// The program could not be started or waited for.
    NotRun(io::Error),
    /// The program exceeded [`Limits::stdout_bytes_max`].
    TooMuchOutput,
    /// The program exceeded [`Limits::time_max`].
    TimedOut,
}

/// Poll interval for the exit of a process that has closed stdout and stderr. Most have already exited by then.
const EXIT_POLL: Duration = Duration::from_millis(1);

enum Stream {
    Stdout(io::Result<Vec<u8>>),
    Stderr(io::Result<Vec<u8>>),
}

/// Runs `command` to completion. Each stream has its own thread, because a tool may fill one pipe while we wait on
/// another. The threads are never joined, because a grandchild that inherited a stream could hold it open forever.
fn run(mut command: Command, stdin: Option<Vec<u8>>, limits: Limits) -> Result<Finished, Failure> {
    let deadline = Instant::now() + limits.time_max;
    let input = if stdin.is_some() { Stdio::piped() } else { Stdio::null() };
    command.stdin(input).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut running = Running(command.spawn().map_err(Failure::NotRun)?);
    let streams = running.attach(stdin, limits).map_err(Failure::NotRun)?;
    let (stdout, stderr) = collect(&streams, deadline, limits.stdout_bytes_max)?;
    let code = running.wait(deadline)?.code();
    Ok(Finished { code, stdout, stderr })
}

/// Waits for stdout and stderr. Returns early if stdout exceeds its limit: the reader stops there, and the process may
/// never notice.
fn collect(
    streams: &Receiver<Stream>,
    deadline: Instant,
    stdout_bytes_max: usize,
) -> Result<(Vec<u8>, Vec<u8>), Failure> {
    let (mut stdout, mut stderr) = (None, None);
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        match streams.recv_timeout(left).map_err(|_| Failure::TimedOut)? {
            Stream::Stdout(bytes) => stdout = Some(bytes.map_err(Failure::NotRun)?),
            Stream::Stderr(bytes) => stderr = Some(bytes.map_err(Failure::NotRun)?),
        }
        if stdout.as_ref().is_some_and(|bytes| bytes.len() > stdout_bytes_max) {
            return Err(Failure::TooMuchOutput);
        }
        if stdout.is_some() && stderr.is_some() {
            return Ok((stdout.unwrap_or_default(), stderr.unwrap_or_default()));
        }
    }
}

/// A child process that is killed on drop.
struct Running(Child);

impl Running {
    fn attach(&mut self, stdin: Option<Vec<u8>>, limits: Limits) -> io::Result<Receiver<Stream>> {
        let (sender, streams) = channel();
        if let (Some(bytes), Some(mut pipe)) = (stdin, self.0.stdin.take()) {
            // A tool may exit without reading its input. Its exit code says whether that is an error.
            spawn("program-stdin", move || drop(pipe.write_all(&bytes)))?;
        }
        if let Some(pipe) = self.0.stdout.take() {
            let bytes_max = limits.stdout_bytes_max;
            let sender: Sender<Stream> = sender.clone();
            spawn("program-stdout", move || {
                let bytes = read_up_to_limit(pipe, bytes_max);
                drop(sender.send(Stream::Stdout(bytes)));
            })?;
        }
        if let Some(pipe) = self.0.stderr.take() {
            let bytes_max = limits.stderr_bytes_max;
            spawn("program-stderr", move || {
                let bytes = read_prefix_and_drain(pipe, bytes_max);
                drop(sender.send(Stream::Stderr(bytes)));
            })?;
        }
        Ok(streams)
    }

    fn wait(&mut self, deadline: Instant) -> Result<ExitStatus, Failure> {
        loop {
            if let Some(status) = self.0.try_wait().map_err(Failure::NotRun)? {
                return Ok(status);
            }
            if Instant::now() >= deadline {
                return Err(Failure::TimedOut);
            }
            thread::sleep(EXIT_POLL);
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // `kill` and `wait` are no-ops for a child that has already been reaped.
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

fn spawn(name: &str, work: impl FnOnce() + Send + 'static) -> io::Result<()> {
    thread::Builder::new().name(name.to_owned()).spawn(work).map(drop)
}

/// Reads to the end, but at most `bytes_max + 1` bytes, so that the caller can detect an overflow.
fn read_up_to_limit(pipe: impl Read, bytes_max: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    pipe.take(bytes_max as u64 + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Keeps the first `bytes_max` bytes and drains the rest, so that the writer does not block.
fn read_prefix_and_drain(mut pipe: impl Read, bytes_max: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    pipe.by_ref().take(bytes_max as u64).read_to_end(&mut bytes)?;
    io::copy(&mut pipe, &mut io::sink())?;
    Ok(bytes)
}
