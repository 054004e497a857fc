//! One process of etcd's Go client. `client.go` makes the calls; this side starts and times them.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{ChildStdin, ChildStdout, Command, Stdio};
use std::thread::{self, JoinHandle};
use std::time::Instant;

use anyhow::{Context as _, Result, bail, ensure};

use super::host::{self, Host, Process};

/// The timeout of one call, which is also etcdctl's default.
const CALL_TIMEOUT: &str = "5s";

/// Where Debian and Ubuntu install the sources of Go libraries.
const GOPATH: &str = "/usr/share/gocode";

/// What an [`Event`] reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EventKind {
    /// A put has ended.
    Put,
    /// A linearizable get has ended.
    Get,
    /// A lease was granted or, with an error, lost.
    Lease,
}

/// One line of the client's output.
#[derive(Clone, Debug)]
pub struct Event {
    /// The call or the lease.
    pub kind: EventKind,
    /// When the client library returned.
    pub at: Instant,
    /// The library's error, or `None` on success.
    pub error: Option<String>,
}

/// Compiles `client.go` in `directory`, and returns the program's path.
///
/// # Errors
/// When Go or etcd's client library is not installed.
pub fn build(directory: &Path) -> Result<PathBuf> {
    fs::write(directory.join("client.go"), include_str!("client.go"))?;
    let mut go = Command::new("go");
    go.args(["build", "client.go"]).current_dir(directory);
    go.env("GO111MODULE", "off").env("GOPATH", GOPATH).env("CGO_ENABLED", "0");
    host::run(&mut go)
        .context("cannot build the etcd client: apt install golang-go golang-etcd-server-dev")?;
    Ok(directory.join("client"))
}

/// A running client. Its methods fail when the process has exited.
pub struct GoClient {
    input: ChildStdin,
    calls_started: usize,
    events: JoinHandle<Result<Vec<Event>>>,
    _process: Process,
}

impl GoClient {
    /// Starts `program` on `host`. The library's warnings go to `log`.
    pub fn start(
        host: &Host,
        program: &Path,
        value_bytes: usize,
        endpoints: &[String],
        log: File,
    ) -> Result<Self> {
        let mut command = host.command(program);
        command.arg(CALL_TIMEOUT).arg(value_bytes.to_string()).args(endpoints);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(log).spawn()?;
        let input = child.stdin.take().expect("stdin is piped");
        let output = child.stdout.take().expect("stdout is piped");
        let events = thread::spawn(move || read_events(output));
        Ok(Self { input, calls_started: 0, events, _process: Process(child) })
    }

    /// Starts a put, and does not wait for it.
    pub fn put(&mut self, key: &str) -> Result<()> {
        self.calls_started += 1;
        self.send(&format!("put {key}\n"))
    }

    /// Starts a linearizable get, and does not wait for it.
    pub fn get(&mut self, key: &str) -> Result<()> {
        self.calls_started += 1;
        self.send(&format!("get {key}\n"))
    }

    /// From now on, the client keeps a lease alive and replaces a lease that it loses.
    pub fn hold_lease(&mut self) -> Result<()> {
        self.send("lease\n")
    }

    /// Waits for the calls in flight, and returns all events in the order in which they arrived.
    pub fn finish(self) -> Result<Vec<Event>> {
        drop(self.input);
        let events = self.events.join().expect("the thread does not panic")?;
        let reported = events.iter().filter(|event| event.kind != EventKind::Lease).count();
        let started = self.calls_started;
        ensure!(reported == started, "the etcd client reported {reported} of {started} calls");
        Ok(events)
    }

    fn send(&mut self, line: &str) -> Result<()> {
        self.input.write_all(line.as_bytes()).context("the etcd client has exited")
    }
}

fn read_events(output: ChildStdout) -> Result<Vec<Event>> {
    BufReader::new(output).lines().map(|line| parse(&line?, Instant::now())).collect()
}

fn parse(line: &str, at: Instant) -> Result<Event> {
    let (kind, error) = match line.split_once(' ') {
        Some((kind, error)) => (kind, Some(error.to_owned())),
        None => (line, None),
    };
    let kind = match kind {
        "put" => EventKind::Put,
        "get" => EventKind::Get,
        "lease" => EventKind::Lease,
        _ => bail!("the etcd client printed an unknown line: {line}"),
    };
    Ok(Event { kind, at, error })
}
