//! A way to a peer that is opened when needed and opened again after it broke.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::{BufMut, Bytes, BytesMut};
use futures::FutureExt;
use futures::future::BoxFuture;
use store::Command;
use tokio::sync::{Mutex, oneshot};
use tokio::time::{timeout, timeout_at};

use super::connection::{Connection, LinkError, Notices, reply};
use super::frame::Kind;
use super::opening::{Opened, Opener};
use super::pool::Local;
use super::traffic::Traffic;
use crate::codec::Wire;

/// An opening that nobody has waited for as long as this is begun anew: the other end has closed it.
const OPENING_KEPT: Duration = Duration::from_secs(5);

/// After a failure no new attempt is made for this long: a dead peer costs no CPU.
const RETRY_AFTER: Duration = Duration::from_millis(50);

/// A peer for one purpose; each purpose has a connection of its own, so that bulk traffic never
/// delays a heartbeat.
pub(crate) struct Link {
    opener: Opener,
    notices: Notices,
    traffic: Arc<Traffic>,
    measures_round_trips: bool,
    slot: Mutex<Slot>,
}

#[derive(Default)]
struct Slot {
    connection: Option<Arc<Connection>>,
    failed_at: Option<Instant>,
    /// A connection that is being opened, and since when. A heartbeat waits for less time than a hand-shake
    /// may take: the next one goes on with it.
    opening: Option<(Instant, BoxFuture<'static, io::Result<Opened>>)>,
    /// The connection before, while it is not known which of its proposals have arrived.
    lost: Option<Arc<Connection>>,
}

/// An open connection to the leader.
pub(crate) struct ProposalWay {
    connection: Arc<Connection>,
    traffic: Arc<Traffic>,
}

impl ProposalWay {
    /// Whether the leader takes a proposal for one term only.
    pub(crate) fn keeps_to_term(&self) -> bool {
        self.connection.answers_echo
    }

    /// Sends a command; false when it certainly did not go out. A leader that [`Self::keeps_to_term`]
    /// takes it only while it leads in `term`.
    pub(crate) async fn propose(&self, command: &Command, term: u64) -> bool {
        let (sequence, encoded) = (command.id().sequence, command.encoded());
        let sent = if self.keeps_to_term() {
            let mut payload = BytesMut::with_capacity(size_of::<u64>() + encoded.len());
            term.put(&mut payload);
            payload.put_slice(encoded);
            self.connection.notify(Kind::ProposeInTerm, sequence, payload.freeze()).await
        } else {
            self.connection.notify(Kind::Propose, sequence, encoded.clone()).await
        };
        if sent.is_err() {
            self.traffic.send_failed();
        }
        sent.is_ok()
    }
}

impl Link {
    pub(super) fn new(local: Arc<Local>, target: u64, notices: Notices) -> Self {
        let traffic = local.traffic(target);
        let (measures_round_trips, slot) = (false, Mutex::default());
        let opener = Opener::new(local, target);
        Self { opener, notices, traffic, measures_round_trips, slot }
    }

    /// Counts how long the peer takes to answer what goes this way.
    pub(super) fn measuring_round_trips(self) -> Self {
        Self { measures_round_trips: true, ..self }
    }

    /// Opens the connection if it is not open: afterwards both ends know each other's disk.
    pub(crate) async fn connect(&self) -> Result<(), LinkError> {
        self.connection().await.map(|_| ())
    }

    /// Whether the peer answers, within `patience` or as soon as it answers on another connection. When
    /// that is so and the first answer is still due a while later, what goes over the first is lost: then
    /// every connection to the peer is given up, for they all took the same way. On a machine without a
    /// processor to give both answers are late, and nothing is given up.
    pub(crate) async fn is_answered(&self, patience: Duration) -> bool {
        let Ok(connection) = self.connection().await else { return false };
        if !connection.answers_echo {
            // That it is connected is all there is to know.
            return true;
        }
        let began = Instant::now();
        let asking = async {
            let answer = connection.send(Kind::Echo, self.opener.marks()).await.ok()?;
            answer.await.ok()
        };
        tokio::pin!(asking);
        if let Ok(answer) = timeout(patience, &mut asking).await {
            if answer.is_some() {
                self.check_other_way(connection.is_called_back).await;
            }
            return answer.is_some();
        }
        let opened = tokio::select! {
            biased;
            answer = &mut asking => return answer.is_some(),
            opened = self.opener.clone().open() => opened,
        };
        let Ok(opened) = opened else { return false };
        let last_chance = (began + 2 * patience).max(Instant::now() + patience / 4);
        if timeout_at(last_chance.into(), &mut asking).await.is_err() {
            self.opener.path().give_up();
            let connection = self.start(opened);
            // At once, for the peer may wait to be told of a way to this member.
            let asked = connection.send(Kind::Echo, Bytes::new()).await;
            *self.slot.lock().await = Slot { connection: Some(connection), ..Slot::default() };
            return asked.is_ok();
        }
        true
    }

    /// An answer on a connection that one end has opened says nothing of those that the other end has: when
    /// there are such, and no more can be opened, they are lost.
    async fn check_other_way(&self, called_back: bool) {
        let path = self.opener.path();
        if !path.uses(!called_back) {
            return;
        }
        let began = Instant::now();
        let opened = if called_back {
            self.opener.dial(Kind::Hello, path.next_number()).await
        } else {
            path.call().await
        };
        if opened.is_err() {
            path.give_up_way(!called_back, began);
        }
    }

    /// Opens a new connection when the last one is lost with proposals that may not have arrived: who
    /// made them may be the only one to use this link, and waits.
    pub(crate) async fn recover(&self) {
        let needs_another = {
            let slot = self.slot.lock().await;
            let last = slot.connection.as_ref().filter(|last| last.is_closed());
            slot.lost.is_some() || last.is_some_and(|last| last.can_be_recalled())
        };
        if needs_another {
            // Failing that, at the next look.
            drop(self.connect().await);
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

    /// Sends a request; its reply is awaited by the caller.
    pub(super) async fn send(
        &self,
        kind: Kind,
        payload: Bytes,
    ) -> Result<oneshot::Receiver<Result<Bytes, LinkError>>, LinkError> {
        let connection = self.connection().await?;
        self.counted(connection.send(kind, payload).await)
    }

    /// The open connection, for a proposal.
    pub(crate) async fn for_proposal(&self) -> Result<ProposalWay, LinkError> {
        let (connection, traffic) = (self.connection().await?, self.traffic.clone());
        Ok(ProposalWay { connection, traffic })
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
        // In a box: every proposal would carry the room for it, 2.7 kB, and copy it three times.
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
        match opening.await {
            Ok(opened) => {
                let connection = self.start(opened);
                if let Some(lost) = slot.lost.take() {
                    let over = connection.clone();
                    tokio::spawn(async move { over.recall(&lost).await });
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

    fn start(&self, opened: Opened) -> Arc<Connection> {
        let (notices, traffic) = (self.notices.clone(), self.traffic.clone());
        let path = self.opener.path();
        Arc::new(Connection::start(opened, path, notices, traffic, self.measures_round_trips))
    }
}
