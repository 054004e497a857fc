//! Accepts and serves connections on the admin socket for the life of the process.

use std::convert::Infallible;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use host::task::SpawnBoxed;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::{Semaphore, watch};
use tokio::task::{JoinHandle, JoinSet};

use super::routes;
use crate::member::lifecycle::Lifecycle;
use transport::unix_socket::{self, Purpose, SocketFile};

const PURPOSE: Purpose =
    Purpose { name: "the admin socket", flag: "--admin-socket", mode: Some(0o600), backlog: 16 };

/// Maximum concurrent connections, enough for a few hooks and operators. Others wait in the listen backlog.
const CONNECTIONS_MAX: usize = 16;

/// How long a client may take to send its headers; also how long an idle connection is kept.
const HEADERS_TIMEOUT: Duration = Duration::from_secs(10);

/// Bytes of a request's head.
const HEAD_BYTES_MAX: usize = 16 << 10;

/// A pause after a failed accept, so that running out of descriptors does not become a busy loop.
const ACCEPT_RETRY: Duration = Duration::from_millis(100);

/// How long requests in progress may take to finish at shutdown.
const DRAIN_MAX: Duration = Duration::from_secs(1);

/// The admin server. Dropping it removes the socket file.
pub struct Server {
    stop: watch::Sender<bool>,
    serving: JoinHandle<()>,
    file: SocketFile,
}

impl Server {
    /// Opens the socket at `path` and serves the admin API for `lifecycle`.
    ///
    /// # Errors
    /// One line that names the path, what is wrong, and what to do.
    pub async fn open(path: &Path, lifecycle: Arc<Lifecycle>) -> anyhow::Result<Self> {
        let (listener, file) = listen(path).await?;
        tracing::info!(path = %path.display(), "listening on the admin socket");
        let (stop, stopping) = watch::channel(false);
        let serving = host::task::spawn(serve(listener, lifecycle, stopping));
        Ok(Self { stop, serving, file })
    }

    /// Stops accepting connections, removes the socket file, and lets requests in progress finish.
    pub async fn close(mut self) {
        drop(self.file);
        self.stop.send_replace(true);
        if tokio::time::timeout(DRAIN_MAX, &mut self.serving).await.is_err() {
            self.serving.abort();
        }
    }
}

async fn serve(
    listener: UnixListener,
    lifecycle: Arc<Lifecycle>,
    mut stopping: watch::Receiver<bool>,
) {
    let places = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    let mut connections = JoinSet::new();
    loop {
        let accept = async {
            // The semaphore is never closed.
            let place = places.clone().acquire_owned().await.ok();
            (listener.accept().await, place)
        };
        let (accepted, place) = tokio::select! {
            accepted = accept => accepted,
            _ = stopping.wait_for(|stop| *stop) => break,
            // Results of connections that have ended are not kept.
            Some(_) = connections.join_next() => continue,
        };
        match accepted {
            Ok((stream, _)) => {
                let Some(uid) = authorized_user(&stream) else { continue };
                let (lifecycle, stopping) = (lifecycle.clone(), stopping.clone());
                connections.spawn_boxed(async move {
                    connection(stream, uid, lifecycle, stopping).await;
                    drop(place);
                });
            }
            Err(error) => {
                tracing::warn!(%error, "could not accept a connection on the admin socket");
                tokio::time::sleep(ACCEPT_RETRY).await;
            }
        }
    }
    drop(listener);
    while connections.join_next().await.is_some() {}
}

/// Allows only root and this process's user. The file mode does the same, but could have been changed.
fn authorized_user(stream: &UnixStream) -> Option<u32> {
    let own = rustix::process::geteuid().as_raw();
    match stream.peer_cred() {
        Ok(peer) if peer.uid() == 0 || peer.uid() == own => Some(peer.uid()),
        Ok(peer) => {
            tracing::warn!(
                uid = peer.uid(),
                "rejected an admin socket connection from another user"
            );
            None
        }
        Err(error) => {
            tracing::warn!(%error, "cannot read the peer credentials of an admin socket connection");
            None
        }
    }
}

async fn connection(
    stream: UnixStream,
    uid: u32,
    lifecycle: Arc<Lifecycle>,
    mut stopping: watch::Receiver<bool>,
) {
    let service = service_fn(|request| {
        let lifecycle = lifecycle.clone();
        async move { Ok::<_, Infallible>(routes::answer(&lifecycle, uid, request).await) }
    });
    let mut builder = http1::Builder::new();
    builder
        .timer(TokioTimer::new())
        .header_read_timeout(HEADERS_TIMEOUT)
        .max_buf_size(HEAD_BYTES_MAX);
    let connection = builder.serve_connection(TokioIo::new(stream), service);
    let mut connection = std::pin::pin!(connection);
    // Connection errors are the client's problem and are not logged.
    tokio::select! {
        _ = connection.as_mut() => return,
        _ = stopping.wait_for(|stop| *stop) => connection.as_mut().graceful_shutdown(),
    }
    let _ = connection.await;
}

/// Listens at a path. Only root and the process's own user may connect.
///
/// # Errors
/// One line that names the path and what to do.
pub async fn listen(path: &Path) -> std::io::Result<(UnixListener, SocketFile)> {
    unix_socket::listen(path, PURPOSE).await
}
