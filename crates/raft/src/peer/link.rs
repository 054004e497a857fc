//! A link to a peer: a connection that is opened on demand and reopened after a failure.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use bytes::{BufMut, Bytes, BytesMut};
use futures::FutureExt;
use futures::future::BoxFuture;
use store::Command;
use tokio::sync::{Mutex, oneshot};
use tokio::time::Instant;
use tokio::time::{timeout, timeout_at};

use super::connection::{Connection, LinkError, Notices, reply};
use super::frame::Kind;
use super::opening::{OpenedConnection, Opener};
use super::pool::LocalMember;
use super::traffic::Traffic;
use crate::model::codec::Wire;

/// An unfinished connection attempt older than this is restarted, because the peer has closed it by then.
const OPENING_KEPT: Duration = Duration::from_secs(5);

/// After a failure no new attempt is made for this long: a dead peer costs no CPU.
const RETRY_AFTER: Duration = Duration::from_millis(50);

/// The time between probes of a connection that awaits the reply to a long request.
const PROBE_INTERVAL: Duration = Duration::from_secs(5);

/// A connection to a peer for one kind of traffic. Each kind has its own, so that bulk traffic never delays a
/// heartbeat. While an expired certificate prevents new connections, links share the one that carries echoes.
pub(crate) struct Link {
    opener: Opener,
    notices: Notices,
    traffic: Arc<Traffic>,
    slot: Mutex<Slot>,
}

#[derive(Default)]
struct Slot {
    connection: Option<Arc<Connection>>,
    failed_at: Option<Instant>,
    /// A connection attempt in progress and its start time. A request may time out sooner than a handshake takes,
    /// so the next request resumes the attempt.
    opening: Option<(Instant, BoxFuture<'static, io::Result<OpenedConnection>>)>,
    /// The previous connection, kept until it is known which of its proposals arrived.
    lost: Option<Arc<Connection>>,
}

/// An open connection to the leader.
pub(crate) struct LeaderConnection {
    connection: Arc<Connection>,
    traffic: Arc<Traffic>,
}

impl LeaderConnection {
    /// Sends a command; false when it certainly did not go out. The leader takes it only while it leads in `term`.
    pub(crate) async fn propose(&self, command: &Command, term: u64) -> bool {
        let (sequence, encoded) = (command.id().sequence, command.encoded());
        let mut payload = BytesMut::with_capacity(size_of::<u64>() + encoded.len());
        term.put(&mut payload);
        payload.put_slice(encoded);
        let sent = self.connection.notify(Kind::Propose, sequence, payload.freeze()).await;
        if sent.is_err() {
            self.traffic.send_failed();
        }
        sent.is_ok()
    }
}

impl Link {
    pub(super) fn new(local: Arc<LocalMember>, target: u64, notices: Notices) -> Self {
        let traffic = local.traffic(target);
        let opener = Opener::new(local, target);
        Self { opener, notices, traffic, slot: Mutex::default() }
    }

    /// Opens the connection if necessary. Afterwards both ends know each other's incarnation.
    pub(crate) async fn connect(&self) -> Result<(), LinkError> {
        self.connection().await.map(|_| ())
    }

    /// Returns `None` unless the peer responds to an echo, within `patience` or else on a new connection. The payload
    /// is empty if the only evidence is a new connection.
    ///
    /// If the new connection works and the first response is still missing a little later, the first connection is
    /// dead. All connections to the peer are then abandoned, because they share its route. On a CPU-starved machine
    /// both responses are late, and nothing is abandoned.
    pub(crate) async fn echo(&self, patience: Duration) -> Option<Bytes> {
        let mut connection = self.connection().await.ok()?;
        if connection.is_shared.load(Relaxed)
            && let Ok(opened) = self.opener.dial().await
        {
            connection = self.stop_sharing(&connection, opened).await;
        }
        self.opener.path().set_fallback(&connection);
        let began = Instant::now();
        let asking = async {
            let answer = connection.send(Kind::Echo, self.opener.marks()).await.ok()?;
            answer.await.ok().map(Result::unwrap_or_default)
        };
        tokio::pin!(asking);
        if let Ok(answer) = timeout(patience, &mut asking).await {
            if answer.is_some() {
                self.check_other_way(connection.is_called_back).await;
            }
            return answer;
        }
        let opened = tokio::select! {
            biased;
            answer = &mut asking => return answer,
            opened = self.opener.clone().open() => opened,
        };
        let opened = opened.ok()?;
        let last_chance = (began + 2 * patience).max(Instant::now() + patience / 4);
        if let Ok(answer) = timeout_at(last_chance, &mut asking).await {
            return Some(answer.unwrap_or_default());
        }
        self.opener.path().give_up();
        let connection = self.start(opened);
        // Send an echo immediately: the peer may be waiting for a connection over which to request call-backs.
        let asked = connection.send(Kind::Echo, Bytes::new()).await;
        *self.slot.lock().await = Slot { connection: Some(connection), ..Slot::default() };
        asked.is_ok().then(Bytes::new)
    }

    /// Replaces the shared connection once certificates are valid again. The other links reconnect as after any lost
    /// connection: moving one while its requests are in flight would reorder them.
    async fn stop_sharing(&self, shared: &Connection, opened: OpenedConnection) -> Arc<Connection> {
        let mut slot = self.slot.lock().await;
        self.opener.path().give_up_one(shared);
        let connection = self.start(opened);
        *slot = Slot { connection: Some(connection.clone()), ..Slot::default() };
        connection
    }

    /// The peer's applied index. `None` if the peer cannot be reached. The caller bounds the wait.
    pub(crate) async fn applied_index(&self) -> Option<u64> {
        let connection = self.connection().await.ok()?;
        let response = connection.send(Kind::Echo, Bytes::new()).await.ok()?;
        u64::parse(&mut response.await.ok()?.ok()?).ok()
    }

    /// A response on a connection that one end opened says nothing about connections that the other end opened. If
    /// there are any, and no new one can be opened in that direction, they are abandoned.
    async fn check_other_way(&self, called_back: bool) {
        let path = self.opener.path();
        if !path.uses(!called_back) {
            return;
        }
        let began = Instant::now();
        let opened = if called_back { self.opener.dial().await } else { path.call().await };
        if opened.is_err() {
            path.give_up_way(!called_back, began);
        }
    }

    /// Reconnects if the last connection was lost with proposals that may not have arrived. Their clients are
    /// waiting and may be the link's only users, so nothing else would reconnect.
    pub(crate) async fn recover(&self) {
        let needs_another = {
            let slot = self.slot.lock().await;
            let last = slot.connection.as_ref().filter(|last| last.is_closed());
            slot.lost.is_some() || last.is_some_and(|last| last.can_be_recalled())
        };
        if needs_another {
            // On failure, the next liveness check retries.
            drop(self.connect().await);
        }
    }

    /// Abandons the connection unless it has received data since `then`.
    pub(crate) async fn give_up_if_silent(&self, then: Instant) {
        if let Some(connection) = &self.slot.lock().await.connection {
            self.opener.path().give_up_if_silent(connection, then);
        }
    }

    /// Sends a request and waits for its reply.
    pub(crate) async fn request(
        &self,
        kind: Kind,
        payload: Bytes,
        limit: Duration,
    ) -> Result<Bytes, LinkError> {
        let receiver = self.send(kind, payload).await?;
        reply(receiver, limit).await
    }

    /// As [`Self::request`], for one that may take minutes. Keeps writing to the connection, so that a peer that has lost
    /// power resets it once it is back.
    pub(super) async fn long_request(
        &self,
        kind: Kind,
        payload: Bytes,
        limit: Duration,
    ) -> Result<Bytes, LinkError> {
        let answer = reply(self.send(kind, payload).await?, limit);
        tokio::pin!(answer);
        loop {
            if let Ok(outcome) = timeout(PROBE_INTERVAL, &mut answer).await {
                return outcome;
            }
            if let Some(connection) = &self.slot.lock().await.connection {
                connection.probe();
            }
        }
    }

    /// Sends a request; its reply is awaited by the caller.
    pub(super) async fn send(
        &self,
        kind: Kind,
        payload: Bytes,
    ) -> Result<oneshot::Receiver<Result<Bytes, LinkError>>, LinkError> {
        let connection = self.connection().await?;
        // After connecting, because the handshake may be what restricts this member.
        self.opener.local().check(kind.action()).map_err(LinkError::NotSent)?;
        self.counted(connection.send(kind, payload).await)
    }

    /// Waits for the reply to one of several large requests, on a link that carries no proposals. Without a reply the
    /// connection is closed: on a slow network, the next attempt would time out behind the requests still queued.
    /// A shared connection stays open, because it cannot be replaced.
    pub(super) async fn bulk_reply(
        &self,
        receiver: oneshot::Receiver<Result<Bytes, LinkError>>,
        limit: Duration,
    ) -> Result<Bytes, LinkError> {
        let outcome = reply(receiver, limit).await;
        // The slot is locked only while a closed connection is being replaced.
        if matches!(outcome, Err(LinkError::Unknown(_)))
            && let Ok(slot) = self.slot.try_lock()
            && let Some(connection) = &slot.connection
            && !connection.is_shared.load(Relaxed)
        {
            connection.abort();
        }
        outcome
    }

    /// The open connection, for a proposal.
    pub(crate) async fn for_proposal(&self) -> Result<LeaderConnection, LinkError> {
        let (connection, traffic) = (self.connection().await?, self.traffic.clone());
        Ok(LeaderConnection { connection, traffic })
    }

    /// Counters of the peer.
    pub(super) fn traffic(&self) -> &Arc<Traffic> {
        &self.traffic
    }

    fn counted<T>(&self, sent: Result<T, LinkError>) -> Result<T, LinkError> {
        if sent.is_err() {
            self.traffic.send_failed();
        }
        sent
    }

    async fn connection(&self) -> Result<Arc<Connection>, LinkError> {
        let connection = self.open_connection().await;
        self.counted(connection)
    }

    async fn open_connection(&self) -> Result<Arc<Connection>, LinkError> {
        let mut slot = self.slot.lock().await;
        if let Some(connection) = slot.connection.as_ref().filter(|open| !open.is_closed()) {
            return Ok(connection.clone());
        }
        // Boxed, because otherwise every proposal's future would be 2.7 kB larger and be copied three times.
        Box::pin(self.reconnect(&mut slot)).await
    }

    async fn reconnect(&self, slot: &mut Slot) -> Result<Arc<Connection>, LinkError> {
        let lost = slot.connection.take().filter(|lost| lost.can_be_recalled());
        slot.lost = lost.or_else(|| slot.lost.take());
        if slot.failed_at.is_some_and(|at| at.elapsed() < RETRY_AFTER) {
            return Err(LinkError::NotSent(io::ErrorKind::NotConnected.into()));
        }
        slot.opening.take_if(|(since, _)| since.elapsed() > OPENING_KEPT);
        let begin = || (Instant::now(), self.opener.clone().open().boxed());
        let (_, opening) = slot.opening.get_or_insert_with(begin);
        let opened = opening.await.map(|opened| self.start(opened));
        match opened.or_else(|error| self.share_fallback(error)) {
            Ok(connection) => {
                if let Some(lost) = slot.lost.take() {
                    let over = connection.clone();
                    host::task::spawn(async move { over.recall(&lost).await });
                }
                *slot = Slot { connection: Some(connection.clone()), ..Slot::default() };
                Ok(connection)
            }
            Err(error) => {
                let (failed_at, lost) = (Some(Instant::now()), slot.lost.take());
                *slot = Slot { failed_at, lost, ..Slot::default() };
                Err(LinkError::NotSent(error))
            }
        }
    }

    fn share_fallback(&self, error: io::Error) -> io::Result<Arc<Connection>> {
        let connection = self.opener.fallback_after(&error).ok_or(error)?;
        connection.is_shared.store(true, Relaxed);
        Ok(connection)
    }

    fn start(&self, opened: OpenedConnection) -> Arc<Connection> {
        let (notices, traffic) = (self.notices.clone(), self.traffic.clone());
        let path = self.opener.path();
        Arc::new(Connection::start(opened, path, notices, traffic))
    }
}
