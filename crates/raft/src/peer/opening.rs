//! Opening a connection to a peer, from whichever end it can be opened.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{Either, select};
use tokio::io::AsyncWriteExt;

use super::connection::Connection;
use super::frame::{self, Frame, Kind, PREFACE};
use super::handshake::PeerTrust;
use super::message::{HandshakeRejection, Hello};
use super::path::Path;
use super::pool::LocalMember;
use super::socket::Stream;
use crate::model::codec::Wire;
use crate::model::participation::Action;
use crate::model::url::PeerAddress;

/// How long opening a connection may take, hand-shake included.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// How long this member dials before it also requests a call-back. Longer than a handshake on a local network; with
/// distant peers the call-back is sometimes unnecessary.
const HEAD_START: Duration = Duration::from_millis(100);

/// A connection that has completed the handshake.
pub(crate) struct OpenedConnection {
    pub(crate) stream: Stream,
    /// The number by which the requesting side identifies this connection to its peer.
    pub(crate) number: u64,
    /// The peer opened this connection as a call-back.
    pub(crate) is_called_back: bool,
}

/// Opens connections to one peer. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Opener {
    local: Arc<LocalMember>,
    target: u64,
    path: Arc<Path>,
}

impl Opener {
    pub(crate) fn new(local: Arc<LocalMember>, target: u64) -> Self {
        let path = local.path(target);
        Self { local, target, path }
    }

    /// The payload of an echo request.
    pub(crate) fn marks(&self) -> bytes::Bytes {
        self.local.recent_log_summary().to_bytes()
    }

    pub(crate) fn local(&self) -> &LocalMember {
        &self.local
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Opens a connection on which this member asks and the peer answers.
    pub(crate) async fn open(self) -> io::Result<OpenedConnection> {
        let dialled = self.dial();
        if !self.path.can_call() {
            return dialled.await;
        }
        let called_back = async {
            tokio::time::sleep(HEAD_START).await;
            self.path.call().await
        };
        match select(dialled.boxed(), called_back.boxed()).await {
            Either::Left((Ok(opened), _)) | Either::Right((Ok(opened), _)) => Ok(opened),
            // A new leader must send heartbeats sooner than a call-back times out.
            Either::Left((Err(error), _)) if self.fallback_after(&error).is_some() => Err(error),
            Either::Left((Err(_), other)) | Either::Right((Err(_), other)) => other.await,
        }
    }

    /// The open connection to use instead of one that could not be opened, if a certificate has expired. Any other
    /// failure has no fallback: a peer with a revoked certificate must not gain from an older connection.
    pub(super) fn fallback_after(&self, error: &io::Error) -> Option<Arc<Connection>> {
        if self.local.dialer.is_due_to_expiry(error) { self.path.fallback() } else { None }
    }

    /// Dials a connection for this member's requests. Each attempt has its own number, because the peer may still
    /// accept one that has timed out here, and counts proposals by that number.
    pub(crate) async fn dial(&self) -> io::Result<OpenedConnection> {
        let outcome = self.try_addresses(Kind::Hello, || self.path.next_number()).await;
        self.path.record_dial(&outcome);
        outcome
    }

    /// Dials the call-back that the peer has requested under `number`.
    pub(crate) async fn call_back(&self, number: u64) -> io::Result<OpenedConnection> {
        self.try_addresses(Kind::CalledBack, || number).await
    }

    /// Tries the peer's addresses in the order of its URLs.
    async fn try_addresses(
        &self,
        first: Kind,
        number: impl Fn() -> u64,
    ) -> io::Result<OpenedConnection> {
        self.local.check(Action::Connect)?;
        let mut last = io::Error::new(io::ErrorKind::NotFound, "the peer has no known address");
        for address in self.local.addresses(self.target) {
            let attempt = self.open_at(&address, first, number());
            let attempt = tokio::time::timeout(CONNECT_TIMEOUT, attempt).await;
            match attempt.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
                Ok(opened) => return Ok(opened),
                Err(error) => last = error,
            }
        }
        Err(last)
    }

    async fn open_at(
        &self,
        at: &PeerAddress,
        first: Kind,
        number: u64,
    ) -> io::Result<OpenedConnection> {
        let mut stream = self.local.dialer.connect(at).await?;
        let hello = self.local.hello(self.target);
        stream.write_all(PREFACE).await?;
        frame::write(&mut stream, &Frame::new(first, number, hello)).await?;
        let answer = frame::read(&mut stream)
            .await?
            .ok_or_else(|| io::Error::from(io::ErrorKind::ConnectionReset))?;
        self.check_answer(answer)?;
        Ok(OpenedConnection { stream, number, is_called_back: false })
    }

    fn check_answer(&self, answer: Frame) -> io::Result<()> {
        let mut payload = answer.payload;
        match answer.kind {
            Kind::Welcome => {
                let hello = Hello::parse(&mut payload).map_err(io::Error::other)?;
                self.local.check_handshake(&hello, payload, PeerTrust::Trusted).map_err(|refusal| {
                    io::Error::new(io::ErrorKind::ConnectionRefused, refusal.text)
                })
            }
            Kind::Refused => {
                let refusal = HandshakeRejection::parse(&mut payload).map_err(io::Error::other)?;
                self.local.refused_by(self.target, &refusal);
                Err(io::Error::new(io::ErrorKind::ConnectionRefused, refusal.text))
            }
            _ => Err(io::Error::new(
                io::ErrorKind::InvalidData,
                "unexpected frame instead of a handshake response",
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncReadExt;
    use tokio::net::TcpListener;

    use super::*;
    use crate::harness::cluster;

    /// The peer may still accept an abandoned attempt, and it counts proposals by the connection's number.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn each_address_is_dialled_with_a_new_number() {
        let (_, members) = cluster(1, 100_000, 100_000).await;
        // The running member's own end forgets the hint for a non-member whenever its role changes.
        let (running, peer) = (&members[0].node.shared().local, 7);
        let local = Arc::new(LocalMember::new(
            running.cluster,
            running.member,
            running.incarnation,
            running.machine.clone(),
            running.data_dir.clone(),
            running.hooks.clone(),
            running.dialer.clone(),
        ));
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let url = format!("http://{}", listener.local_addr().expect("it is bound"));
        local.hint(peer, &[url.clone(), url]);
        let hang_up = async || {
            let (mut stream, _) = listener.accept().await.expect("a connection");
            stream.read_exact(&mut [0; PREFACE.len()]).await.expect("the preface");
            frame::read(&mut stream).await.expect("a frame").expect("a handshake").number
        };
        let opener = Opener::new(local, peer);
        let (opened, numbers) =
            tokio::join!(opener.dial(), async { [hang_up().await, hang_up().await] });
        assert!(opened.is_err());
        assert_ne!(numbers[0], numbers[1]);
    }
}
