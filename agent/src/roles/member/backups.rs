//! `--backup-to`: keeps `quoratectl backup run` running, as systemd does on hosts.
//!
//! The runner is a process of its own, so that neither its faults nor its memory can end the member. It connects to a
//! private socket, so that no change of passwords or certificates stops the backups.

use std::io;
use std::process::{ExitStatus, Stdio};
use std::sync::Arc;
use std::time::Duration;

use host::memory::Buffer;
use rustix::process::{Pid, Resource, Rlimit, prlimit, setpriority_process};
use tls::AcceptPolicy;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::process::{Child, Command};
use tokio::time::{Instant, sleep};
use transport::listener::{Acceptor, Listener, Port};
use transport::socket::Listening;
use transport::unix_socket::{self, Purpose};

use super::readiness;
use crate::config::BackupConfig;
use crate::member::Member;
use crate::process::quoratectl;
use crate::routes::Routes;

/// The same users may connect as to the admin socket, which lets them do everything too.
const PURPOSE: Purpose =
    Purpose { name: "the backup socket", flag: "--admin-socket", mode: Some(0o600), backlog: 16 };

/// The pause before a restart doubles while the runner keeps exiting, because each attempt may download a snapshot.
const RESTART_PAUSE_MIN: Duration = Duration::from_secs(5);
const RESTART_PAUSE_MAX: Duration = Duration::from_secs(600);

/// The kernel counts the threads' whole stacks as data, although few of their pages are ever used.
const STACK_BYTES: u64 = 16 << 20;

/// As `Nice=` in quorate-backup.service.
const NICE: i32 = 10;

/// A longer line of the runner's output is logged in pieces.
const LINE_BYTES_MAX: u64 = 4096;

/// Runs until the member stops. The runner starts once the member is a voter and its client port is open.
pub(super) async fn run(
    member: Arc<Member>,
    acceptor: Acceptor<Routes>,
    config: BackupConfig,
    is_open: impl Future<Output = bool>,
) {
    if !is_open.await {
        return;
    }
    readiness::promoted(&member.node).await;
    let socket = match unix_socket::listen(&config.socket, PURPOSE).await {
        Ok((listener, file)) => Listening::Unix(listener, file),
        Err(error) => return tracing::error!(%error, "no backups are taken"),
    };
    let listener = Listener { socket, door: AcceptPolicy::plain(), names_users: false };
    tokio::select! {
        () = acceptor.for_user(store::ROOT).run(listener, Port::Grpc) => {}
        () = keep_running(&config) => {}
    }
}

async fn keep_running(config: &BackupConfig) {
    let mut pause = RESTART_PAUSE_MIN;
    loop {
        let began = Instant::now();
        let cause = match run_once(config).await {
            Ok(status) => status.to_string(),
            Err(error) => error.to_string(),
        };
        if began.elapsed() > RESTART_PAUSE_MAX {
            pause = RESTART_PAUSE_MIN;
        }
        tracing::error!(
            cause,
            "quoratectl backup run has ended, and restarts in {pause:?}; check --backup-to, --backup-flags and the \
             memory limit"
        );
        sleep(pause).await;
        pause = RESTART_PAUSE_MAX.min(pause * 2);
    }
}

async fn run_once(config: &BackupConfig) -> io::Result<ExitStatus> {
    let mut command = Command::from(quoratectl::command());
    command.args(["backup", "run", "--until-stdin-closes", "--to", &config.store]);
    command.arg(format!("--endpoints=unix://{}", config.socket.display())).args(&config.flags);
    // The machine's processor count must not decide the number of stacks and heaps.
    command.env("TOKIO_WORKER_THREADS", "1").env("MALLOC_ARENA_MAX", "1");
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut child = command.kill_on_drop(true).spawn()?;
    if let Err(error) = confine(&child) {
        tracing::warn!(%error, "cannot limit the memory and CPU time of backups");
    }
    let mut output = BufReader::new(child.stderr.take().expect("stderr is piped"));
    let mut line = Vec::new();
    while (&mut output).take(LINE_BYTES_MAX).read_until(b'\n', &mut line).await? > 0 {
        let text = String::from_utf8_lossy(&line);
        match text.trim_end().split_once(": ") {
            Some(("warning" | "Error", problem)) => tracing::warn!(problem, "backups"),
            _ => tracing::info!(event = text.trim_end(), "backups"),
        }
        line.clear();
    }
    child.wait().await
}

/// Makes an allocation beyond the runner's share fail. The OOM killer would end all processes of the container.
fn confine(child: &Child) -> io::Result<()> {
    let pid = child.id().and_then(|id| Pid::from_raw(id.cast_signed()));
    let pid = pid.ok_or(io::ErrorKind::NotFound)?;
    let bytes = Some(Buffer::BackupRunner.bytes() as u64 + STACK_BYTES);
    prlimit(Some(pid), Resource::Data, Rlimit { current: bytes, maximum: bytes })?;
    Ok(setpriority_process(Some(pid), NICE)?)
}
