//! One ssh connection, with `relay.sh` at its other end.
//!
//! The remote command line is a constant. The relay and its requests arrive on standard input, so no login shell parses
//! them, and no key appears in a process list or in sudo's log. A lost connection is never reopened: the host's lock
//! was lost with it.

use std::cell::RefCell;
use std::io;
use std::process::Stdio;
use std::rc::{Rc, Weak};
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, ChildStderr, ChildStdin, ChildStdout, Command};
use tokio::sync::Mutex;
use tokio::task::{JoinHandle, spawn_local};
use tokio::time::{sleep, timeout};

use super::command::{Output, last_lines, parse_response};

const RELAY: &str = include_str!("relay.sh");

/// Reads the relay up to its closing NUL, so a script that was cut off never runs.
const REMOTE_COMMAND: &str = r#"bash -c 'r="IFS= read -r -d \"\" s && eval \"\$s\""; [ $UID = 0 ] && exec bash -c "$r"; exec sudo -n bash -c "$r"'"#;

const OPTIONS: [&str; 7] = [
    "BatchMode=yes",
    "ConnectTimeout=10",
    "ServerAliveInterval=10",
    "ServerAliveCountMax=3",
    "RequestTTY=no",
    "RemoteCommand=none",
    "ClearAllForwardings=yes",
];

/// Also bounds a shared connection to a dead host, to which `ConnectTimeout` does not apply.
const LOGIN_MAX: Duration = Duration::from_secs(60);
/// How long the relay keeps the lock for a silent workstation.
const IDLE_MAX: Duration = Duration::from_secs(120);
const HEARTBEAT_EVERY: Duration = Duration::from_secs(20);
/// How long ssh may take to exit and to say why.
const EXIT_MAX: Duration = Duration::from_secs(2);

/// The largest response is a list of backups.
const RESPONSE_BYTES_MAX: u64 = 64 << 20;
const DIAGNOSTICS_BYTES_MAX: usize = 4096;

/// The exit code of ssh's own errors.
const SSH_FAILED: i32 = 255;

/// A running relay. Dropping it terminates ssh.
pub struct Connection {
    /// Random, so that no file or program on the host contains it.
    marker: String,
    /// Locked during a request, which keeps the heartbeat out.
    link: Mutex<Link>,
}

enum Link {
    Open(Box<Process>),
    /// With the cause.
    Closed(String),
}

struct Process {
    child: Child,
    requests: ChildStdin,
    responses: BufReader<ChildStdout>,
    /// The end of ssh's standard error, which `collector` reads.
    diagnostics: Rc<RefCell<Vec<u8>>>,
    collector: JoinHandle<()>,
}

impl Connection {
    /// Logs in to an ssh destination.
    pub async fn open(destination: &str) -> io::Result<Rc<Self>> {
        let mut ssh = Command::new("ssh");
        ssh.args(OPTIONS.iter().flat_map(|option| ["-o", option]));
        ssh.args(["--", destination, REMOTE_COMMAND]);
        Self::start(ssh, destination).await
    }

    /// A relay on this machine, with the rights of the test.
    #[cfg(test)]
    pub async fn local() -> Rc<Self> {
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("echo Welcome; exec {}", REMOTE_COMMAND.replace("$UID", "0"))]);
        Self::start(shell, "local").await.unwrap()
    }

    async fn start(command: Command, destination: &str) -> io::Result<Rc<Self>> {
        let mut process = Process::spawn(command)
            .map_err(|error| io::Error::other(format!("cannot run ssh: {error}")))?;
        let marker = format!("<{:032x}>", rand::random::<u128>());
        let script = format!("{RELAY}serve '{marker}' {}", IDLE_MAX.as_secs());
        // The greeting follows whatever the login shell prints.
        if let Err(error) = process.exchange(&script, &[], LOGIN_MAX).await {
            let (code, cause) = process.close(&error).await;
            let remedy = match code {
                Some(SSH_FAILED) | None => format!("ssh {destination} must work without a prompt"),
                Some(_) => "the host needs bash, and root or sudo without a password".to_owned(),
            };
            return Err(io::Error::other(format!("{cause} ({remedy})")));
        }
        let connection = Rc::new(Self { marker, link: Mutex::new(Link::Open(Box::new(process))) });
        spawn_local(send_heartbeats(Rc::downgrade(&connection)));
        Ok(connection)
    }

    /// Sends a request and the bytes that it announces. Returns the output of each program that has run.
    pub async fn request(
        &self,
        request: &str,
        payload: &[u8],
        time_max: Duration,
    ) -> io::Result<Vec<Output>> {
        if request.contains('\0') {
            return Err(io::Error::other("a setting contains a NUL character"));
        }
        let mut link = self.link.lock().await;
        // If this future is dropped, no later request must read its response.
        let canceled = Link::Closed("an earlier request was canceled".to_owned());
        let cause = match std::mem::replace(&mut *link, canceled) {
            Link::Closed(cause) => cause,
            Link::Open(mut process) => match process.exchange(request, payload, time_max).await {
                Ok(response) => {
                    *link = Link::Open(process);
                    return parse_response(&response, &self.marker)
                        .ok_or_else(|| io::Error::other("the host's response is malformed"));
                }
                Err(error) => process.close(&error).await.1,
            },
        };
        let error = io::Error::other(format!("the ssh connection was lost: {cause}"));
        *link = Link::Closed(cause);
        Err(error)
    }
}

impl Process {
    fn spawn(mut command: Command) -> io::Result<Self> {
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.kill_on_drop(true).spawn()?;
        let requests = child.stdin.take().expect("it is piped");
        let responses = BufReader::new(child.stdout.take().expect("it is piped"));
        let stderr = child.stderr.take().expect("it is piped");
        let diagnostics = Rc::new(RefCell::new(Vec::new()));
        let collector = spawn_local(collect(stderr, Rc::clone(&diagnostics)));
        Ok(Self { child, requests, responses, diagnostics, collector })
    }

    async fn exchange(
        &mut self,
        request: &str,
        payload: &[u8],
        time_max: Duration,
    ) -> io::Result<String> {
        let mut response = Vec::new();
        let exchange = async {
            self.requests.write_all(format!("{request}\0").as_bytes()).await?;
            self.requests.write_all(payload).await?;
            (&mut self.responses).take(RESPONSE_BYTES_MAX).read_until(0, &mut response).await
        };
        let Ok(outcome) = timeout(time_max, exchange).await else {
            return Err(io::Error::other(format!("no response in {} s", time_max.as_secs())));
        };
        outcome?;
        if response.pop() != Some(0) {
            return Err(io::Error::other("the response is incomplete"));
        }
        Ok(String::from_utf8_lossy(&response).into_owned())
    }

    /// Returns ssh's exit code, and its own message if it has exited with one.
    async fn close(&mut self, error: &io::Error) -> (Option<i32>, String) {
        let Ok(Ok(status)) = timeout(EXIT_MAX, self.child.wait()).await else {
            return (None, error.to_string());
        };
        // The master of a shared connection may keep the pipe open.
        let _ = timeout(EXIT_MAX, &mut self.collector).await;
        let message = last_lines(&String::from_utf8_lossy(&self.diagnostics.borrow()));
        (status.code(), if message.is_empty() { error.to_string() } else { message })
    }
}

async fn collect(mut stderr: ChildStderr, diagnostics: Rc<RefCell<Vec<u8>>>) {
    let mut block = [0; 1024];
    while let Ok(count @ 1..) = stderr.read(&mut block).await {
        let mut kept = diagnostics.borrow_mut();
        kept.extend_from_slice(&block[..count]);
        let excess = kept.len().saturating_sub(DIAGNOSTICS_BYTES_MAX);
        kept.drain(..excess);
    }
}

/// Sends empty requests until the connection is dropped or lost.
async fn send_heartbeats(connection: Weak<Connection>) {
    loop {
        sleep(HEARTBEAT_EVERY).await;
        let Some(connection) = connection.upgrade() else { return };
        if connection.request("", &[], IDLE_MAX).await.is_err() {
            return;
        }
    }
}

/// The host name that `~/.ssh/config` gives an alias, unless the alias resolves by itself.
pub async fn host_of_alias(alias: &str) -> Option<String> {
    if tokio::net::lookup_host((alias, 0)).await.is_ok() {
        return None;
    }
    let settings = Command::new("ssh").args(["-G", "--", alias]).output().await.ok()?;
    let settings = String::from_utf8(settings.stdout).ok()?;
    let host = settings.lines().find_map(|line| line.strip_prefix("hostname "))?;
    if host.eq_ignore_ascii_case(alias) { None } else { Some(host.to_owned()) }
}
