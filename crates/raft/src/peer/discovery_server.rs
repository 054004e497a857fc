//! Serves the peer port while raft is not running yet. Only discovery requests get a response.

use std::collections::HashMap;
use std::convert::Infallible;
use std::io;
use std::time::Duration;

use futures::StreamExt;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use storage::Incarnation;
use tls::{HandshakeSlot, HandshakeSlots};
use tokio::io::AsyncReadExt;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;
use transport::socket::Socket;

use super::discover::{BootstrapStatus, Discovered, InitialMemberIdentity, Responder};
use super::frame::{self, Frame, Kind, PREFACE};
use super::listener::{Caller, ConnectionChecks, first_frame};
use super::message::Hello;
use super::presence::{Presence, TAG};
use crate::model::codec::Wire;
use crate::model::lineage::Lineage;
use crate::peer::PeerListener;

/// Maximum concurrent connections: a few per initial member, plus headroom for stray connections.
const CONNECTIONS_MAX: usize = 256;

/// Timeout for a whole connection.
const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(5);

/// Pause after a failed accept, so that running out of file descriptors does not spin.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// Maximum number of initial members, and of calling clusters, that are remembered. Only forged IDs reach it.
const CALLERS_MAX: usize = 64;

/// The content of discovery responses.
#[derive(Clone, Default)]
struct DiscoveryInfo {
    initial_member: Option<InitialMemberIdentity>,
    /// The state of the disk, with the ID of the cluster that its data belongs to; 0 if it has none.
    presence: Option<(u64, Presence)>,
}

/// Responds to discovery requests once a response has been set.
pub(crate) struct DiscoveryServer {
    shown: watch::Sender<DiscoveryInfo>,
    /// The incarnations of the initial members that have sent a request, by member ID.
    visitors: Mutex<HashMap<u64, Incarnation>>,
    /// Signals a request from a new initial member, or from a known one with a new incarnation.
    joining_member: Notify,
    /// The clusters that have tried to reach a member at this address, and when they last did.
    callers: Mutex<HashMap<u64, Instant>>,
}

impl DiscoveryServer {
    /// Creates a reception without a response. Connections wait until one is set.
    pub(crate) fn new() -> Self {
        let (visitors, joining_member) = (Mutex::default(), Notify::new());
        Self {
            shown: watch::Sender::default(),
            visitors,
            joining_member,
            callers: Mutex::default(),
        }
    }

    /// Reports this process as the empty initial member `initial_member` from now on; `None` stops that.
    pub(crate) fn present(&self, initial_member: Option<InitialMemberIdentity>) {
        self.shown.send_modify(|shown| shown.initial_member = initial_member);
    }

    /// Reports this disk state and cluster ID from now on.
    pub(crate) fn show(&self, cluster: u64, presence: Presence) {
        self.shown.send_modify(|shown| shown.presence = Some((cluster, presence)));
    }

    /// Waits for a request from a new initial member.
    pub(crate) async fn joining_member(&self) {
        self.joining_member.notified().await;
    }

    /// The clusters that have tried to reach one of their members at this address within `period`.
    pub(crate) fn callers(&self, period: Duration) -> Vec<u64> {
        let mut callers = self.callers.lock();
        callers.retain(|_, heard| heard.elapsed() < period);
        callers.keys().copied().collect()
    }

    /// Serves all sockets and never returns. Dropping the future leaves the sockets and their backlogs open.
    pub(crate) async fn serve(&self, listeners: &[PeerListener]) -> Infallible {
        join_all(listeners.iter().map(|listener| self.listen(listener))).await;
        std::future::pending().await
    }

    async fn listen(&self, listener: &PeerListener) {
        let connection_checks = ConnectionChecks::new(listener.door.clone(), listener.origin_check);
        let pool = transport::open_files::slots().peers;
        let openings = HandshakeSlots::new(pool.handshakes_max(CONNECTIONS_MAX));
        let mut conversations = FuturesUnordered::new();
        let mut shown = self.shown.subscribe();
        loop {
            // The sender lives as long as this.
            if shown
                .wait_for(|it| it.initial_member.is_some() || it.presence.is_some())
                .await
                .is_err()
            {
                return;
            }
            tokio::select! {
                accepted = listener.socket.accept() => match accepted {
                    Ok(stream) => {
                        let place = openings.enter().await;
                        conversations.push(self.exchange(&connection_checks, stream, place));
                    }
                    Err(error) => {
                        tracing::debug!(%error, "accepting a peer connection failed");
                        tokio::time::sleep(ACCEPT_PAUSE).await;
                    }
                },
                Some(ended) = conversations.next() => {
                    if let Err(error) = ended {
                        tracing::debug!(%error, "discovery request failed");
                    }
                }
                _ = shown.changed() => {}
            }
        }
    }

    async fn exchange(
        &self,
        connection_checks: &ConnectionChecks,
        stream: Socket,
        place: HandshakeSlot,
    ) -> io::Result<()> {
        let answered = place.wait_for(self.answer(connection_checks, stream));
        let answered = tokio::time::timeout(EXCHANGE_TIMEOUT, answered).await;
        answered.ok().flatten().unwrap_or_else(|| Err(io::ErrorKind::TimedOut.into()))
    }

    async fn answer(&self, connection_checks: &ConnectionChecks, stream: Socket) -> io::Result<()> {
        let mut stream = match connection_checks.enter(stream).await? {
            Caller::Accepted(stream, _) => stream,
            Caller::Rejected(caller) => return Err(caller.refuse(None).await),
        };
        let mut preface = [0; PREFACE.len()];
        stream.read_exact(&mut preface).await?;
        if &preface != PREFACE {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "not the peer protocol"));
        }
        let asked = first_frame(&mut stream).await?;
        if asked.kind == Kind::Hello
            && let Ok(hello) = Hello::parse(&mut asked.payload.clone())
        {
            let mut callers = self.callers.lock();
            if callers.len() < CALLERS_MAX {
                callers.insert(hello.cluster, Instant::now());
            }
        }
        if asked.kind != Kind::Discover {
            // A raft peer, which this process cannot serve yet. The peer will retry.
            return Err(io::Error::new(io::ErrorKind::InvalidData, "not a discovery request"));
        }
        if let Ok(visitor) = InitialMemberIdentity::parse(&mut asked.payload.clone()) {
            self.hear(&visitor);
        }
        let DiscoveryInfo { initial_member, presence } = self.shown.borrow().clone();
        let found = |cluster| Discovered {
            cluster,
            members: Vec::new(),
            removed: Vec::new(),
            responder: initial_member.map(|it| Responder {
                member: it.member,
                bootstrap_status: BootstrapStatus::Empty(it.incarnation),
            }),
            lineage: Lineage::default(),
            history: None,
        };
        let wants_presence = asked.payload.ends_with(TAG);
        let answer = if wants_presence && let Some((cluster, presence)) = presence {
            presence.before(&found(cluster))
        } else if let Some(initial_member) = initial_member {
            found(initial_member.cluster).to_bytes()
        } else {
            return Err(io::Error::other("this member is not bootstrapping a cluster"));
        };
        frame::write(&mut stream, &Frame::new(Kind::Reply, asked.number, answer)).await
    }

    fn hear(&self, visitor: &InitialMemberIdentity) {
        let mut visitors = self.visitors.lock();
        if visitors.len() >= CALLERS_MAX {
            visitors.clear();
        }
        if visitors.insert(visitor.member, visitor.incarnation) != Some(visitor.incarnation) {
            self.joining_member.notify_one();
        }
    }
}
