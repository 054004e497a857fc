//! Writes at a steady rate through etcd's Go client. `writer.go` makes the calls; this side paces and times them.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{ChildStdin, ChildStdout, Command, Stdio};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};

use super::host::{self, Host, Process};

/// Puts start at this rate, whether or not earlier puts have ended.
pub const PUTS_PER_S: u32 = 20;

/// The timeout of one put, which is also etcdctl's default.
const PUT_TIMEOUT: &str = "5s";

/// Where Debian and Ubuntu install the sources of Go libraries.
const GOPATH: &str = "/usr/share/gocode";

/// The end of one put.
#[derive(Clone, Debug)]
pub struct PutResult {
    /// When the client library returned.
    pub ended_at: Instant,
    /// The library's error, or `None` if the put was acknowledged.
    pub error: Option<String>,
}

/// Compiles `writer.go` in `directory`, and returns the program's path.
///
/// # Errors
/// When Go or etcd's client library is not installed.
pub fn build(directory: &Path) -> Result<PathBuf> {
    fs::write(directory.join("writer.go"), include_str!("writer.go"))?;
    let mut go = Command::new("go");
    go.args(["build", "writer.go"]).current_dir(directory);
    go.env("GO111MODULE", "off").env("GOPATH", GOPATH).env("CGO_ENABLED", "0");
    host::run(&mut go)
        .context("cannot build the etcd client: apt install golang-go golang-etcd-server-dev")?;
    Ok(directory.join("writer"))
}

/// A running client.
pub struct Writer {
    keys: ChildStdin,
    started: usize,
    results: JoinHandle<Vec<PutResult>>,
    _process: Process,
}

impl Writer {
    /// Starts `program` on `host`. The library's warnings go to `log`.
    ///
    /// # Errors
    /// When the program cannot be started.
    pub fn start(host: &Host, program: &Path, endpoints: &[String], log: File) -> Result<Self> {
        let mut command = host.command(program);
        command.arg(PUT_TIMEOUT).args(endpoints);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(log).spawn()?;
        let keys = child.stdin.take().expect("stdin is piped");
        let output = child.stdout.take().expect("stdout is piped");
        let results = thread::spawn(move || read_results(output));
        Ok(Self { keys, started: 0, results, _process: Process(child) })
    }

    /// Starts puts of new keys for `length`.
    ///
    /// # Errors
    /// When the client has exited.
    pub fn write_for(&mut self, length: Duration) -> Result<()> {
        let mut due_at = Instant::now();
        let end = due_at + length;
        while due_at < end {
            let line = format!("key-{}\n", self.started);
            self.keys.write_all(line.as_bytes()).context("the etcd client has exited")?;
            self.started += 1;
            due_at += Duration::from_secs(1) / PUTS_PER_S;
            thread::sleep(due_at.saturating_duration_since(Instant::now()));
        }
        Ok(())
    }

    /// Waits for the puts in flight, and returns all results in the order in which they arrived.
    ///
    /// # Errors
    /// When the client exited without reporting every put.
    pub fn finish(self) -> Result<Vec<PutResult>> {
        drop(self.keys);
        let results = self.results.join().expect("the thread does not panic");
        let (reported, started) = (results.len(), self.started);
        ensure!(reported == started, "the etcd client reported {reported} of {started} puts");
        Ok(results)
    }
}

fn read_results(output: ChildStdout) -> Vec<PutResult> {
    let lines = BufReader::new(output).lines().map_while(Result::ok);
    let parse = |line: String| PutResult {
        ended_at: Instant::now(),
        error: line.split_once(' ').map(|(_key, error)| error.to_owned()),
    };
    lines.map(parse).collect()
}
