//! Notifications to systemd. They do nothing if the process does not run under systemd.

use std::ffi::OsStr;
use std::future::Future;
use std::io;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

use tokio::sync::watch;

use crate::member::lifecycle::Stage;

/// How often a slow start asks systemd to extend its timeout.
const EXTEND_EVERY: Duration = Duration::from_secs(10);

/// The length of each extension, which allows for several late notifications on a busy machine.
const EXTEND_BY: Duration = Duration::from_secs(60);

/// Reports readiness: the member serves, or has got as far as it will.
pub fn ready() {
    send("READY=1", "is ready");
}

/// Reports that a graceful shutdown has begun.
pub fn stopping() {
    send("STOPPING=1", "stops");
}

/// Publishes the process state to `systemctl status` until `work` completes.
pub async fn with_status_updates<T>(
    stages: watch::Receiver<Stage>,
    work: impl Future<Output = T>,
) -> T {
    follow(stages, work, status).await
}

async fn follow<T>(
    mut stages: watch::Receiver<Stage>,
    work: impl Future<Output = T>,
    mut show: impl FnMut(&Stage),
) -> T {
    let mut work = std::pin::pin!(work);
    let done = loop {
        tokio::select! {
            done = &mut work => break done,
            Ok(()) = stages.changed() => show(&stages.borrow_and_update()),
        }
    };
    // Publish the final state too: the process may exit right after this.
    if stages.has_changed().unwrap_or(false) {
        show(&stages.borrow());
    }
    done
}

fn status(stage: &Stage) {
    send(&format!("STATUS={}", line(stage)), "has changed its state");
}

/// Runs `work` and keeps extending systemd's start timeout meanwhile. `work` must not block its thread.
pub async fn while_starting<T>(work: impl Future<Output = T>) -> T {
    let mut work = std::pin::pin!(work);
    let mut ticks = tokio::time::interval(EXTEND_EVERY);
    loop {
        tokio::select! {
            done = &mut work => return done,
            _ = ticks.tick() => extend(),
        }
    }
}

fn extend() {
    send(&format!("EXTEND_TIMEOUT_USEC={}", EXTEND_BY.as_micros()), "is still starting");
}

/// One line, whatever the reason contains.
fn line(stage: &Stage) -> String {
    let reason = stage.reason.replace(['\n', '\r'], " ");
    if reason.is_empty() {
        stage.state.as_str().to_owned()
    } else {
        format!("{}: {reason}", stage.state.as_str())
    }
}

fn send(assignment: &str, what: &str) {
    let socket = std::env::var_os("NOTIFY_SOCKET").filter(|socket| !socket.is_empty());
    let Some(socket) = socket else { return };
    if let Err(error) = send_to(&socket, assignment) {
        tracing::warn!(%error, "cannot notify the service manager that the member {what}");
    }
}

/// Sends one datagram as sd_notify(3) does: a leading `@` names a socket in the abstract namespace.
fn send_to(socket: &OsStr, assignment: &str) -> io::Result<()> {
    let address = match socket.as_bytes().strip_prefix(b"@") {
        Some(name) => SocketAddr::from_abstract_name(name)?,
        None => SocketAddr::from_pathname(socket)?,
    };
    UnixDatagram::unbound()?.send_to_addr(format!("{assignment}\n").as_bytes(), &address)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::member::lifecycle::State;

    #[test]
    fn notifications_reach_file_sockets_and_abstract_sockets() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("notify").display().to_string();
        for (variable, address) in [
            (path.clone(), SocketAddr::from_pathname(&path)),
            (format!("@{path}"), SocketAddr::from_abstract_name(&path)),
        ] {
            let manager = UnixDatagram::bind_addr(&address.unwrap()).unwrap();
            manager.set_nonblocking(true).unwrap();
            send_to(OsStr::new(&variable), "READY=1").unwrap();
            let mut buffer = [0; 64];
            let bytes = manager.recv(&mut buffer).unwrap();
            assert_eq!(&buffer[..bytes], b"READY=1\n", "{variable}");
        }
    }

    #[test]
    fn a_status_is_one_line() {
        let stage = |reason: &str| Stage { state: State::Joining, reason: reason.to_owned() };
        assert_eq!(line(&stage("")), "joining");
        assert_eq!(line(&stage("no seed\nanswers")), "joining: no seed answers");
    }

    /// The reason for a refused start is known only just before the process exits.
    #[tokio::test]
    async fn final_state_is_reported_without_a_further_change() {
        let stage = |state| Stage { state, reason: String::new() };
        let (stages, followed) = watch::channel(stage(State::Starting));
        let mut shown = Vec::new();
        let work = async {
            stages.send_replace(stage(State::Joining));
            tokio::task::yield_now().await;
            stages.send_replace(stage(State::Refused));
        };
        follow(followed, work, |stage| shown.push(stage.state)).await;
        assert_eq!(shown.last(), Some(&State::Refused));
    }
}
