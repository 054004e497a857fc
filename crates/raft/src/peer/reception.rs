//! Serves the peer port while raft is not running yet. Only discovery requests get a response.

use std::collections::HashMap;
use std::convert::Infallible;
use std::io;
use std::time::{Duration, Instant};

use futures::StreamExt;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use storage::Incarnation;
use tls::{Opening, Openings};
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;
use tokio::sync::{Notify, watch};

use super::discover::{Discovered, Founder, Speaker, Word};
use super::frame::{self, Frame, Kind, PREFACE};
use super::message::Hello;
use super::presence::{Presence, TAG};
use super::server::{Entrance, first_frame};
use crate::codec::Wire;
use crate::config::PeerListener;
use crate::machine::Lineage;

/// Maximum concurrent connections: a few per initial member, plus headroom for stray connections.
const CONNECTIONS_MAX: usize = 256;

/// Timeout for a whole connection.
const CONVERSATION_TIMEOUT: Duration = Duration::from_secs(5);

/// Pause after a failed accept, so that running out of file descriptors does not spin.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// Maximum number of initial members, and of calling clusters, that are remembered. Only forged IDs reach it.
const VISITORS_MAX: usize = 64;

/// The content of discovery responses.
#[derive(Clone, Default)]
struct Shown {
    founder: Option<Founder>,
    /// The state of the disk, with the ID of the cluster that its data belongs to; 0 if it has none.
    presence: Option<(u64, Presence)>,
}

/// Responds to discovery requests once a response has been set.
pub(crate) struct Reception {
    shown: watch::Sender<Shown>,
    /// The incarnations of the initial members that have sent a request, by member ID.
    visitors: Mutex<HashMap<u64, Incarnation>>,
    /// Signals a request from a new initial member, or from a known one with a new incarnation.
    newcomer: Notify,
    /// The clusters that have tried to reach a member at this address, and when they last did.
    callers: Mutex<HashMap<u64, Instant>>,
}

impl Reception {
    /// Creates a reception without a response. Connections wait until one is set.
    pub(crate) fn new() -> Self {
        let (visitors, newcomer) = (Mutex::default(), Notify::new());
        Self { shown: watch::Sender::default(), visitors, newcomer, callers: Mutex::default() }
    }

    /// Reports this process as the empty initial member `founder` from now on; `None` stops that.
    pub(crate) fn present(&self, founder: Option<Founder>) {
        self.shown.send_modify(|shown| shown.founder = founder);
    }

    /// Reports this disk state and cluster ID from now on.
    pub(crate) fn show(&self, cluster: u64, presence: Presence) {
        self.shown.send_modify(|shown| shown.presence = Some((cluster, presence)));
    }

    /// Waits for a request from a new initial member.
    pub(crate) async fn newcomer(&self) {
        self.newcomer.notified().await;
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
        let entrance = Entrance::new(listener.door.clone(), listener.origin_check);
        let pool = transport::open_files::slots().peers;
        let openings = Openings::new(pool.handshakes_max(CONNECTIONS_MAX));
        let mut conversations = FuturesUnordered::new();
        let mut shown = self.shown.subscribe();
        loop {
            // The sender lives as long as this.
            if shown.wait_for(|it| it.founder.is_some() || it.presence.is_some()).await.is_err() {
                return;
            }
            tokio::select! {
                accepted = listener.socket.accept() => match accepted {
                    Ok((stream, _)) => {
                        let place = openings.enter().await;
                        conversations.push(self.converse(&entrance, stream, place));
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

    async fn converse(
        &self,
        entrance: &Entrance,
        stream: TcpStream,
        place: Opening,
    ) -> io::Result<()> {
        let answered = place.wait_for(self.answer(entrance, stream));
        let answered = tokio::time::timeout(CONVERSATION_TIMEOUT, answered).await;
        answered.ok().flatten().unwrap_or_else(|| Err(io::ErrorKind::TimedOut.into()))
    }

    async fn answer(&self, entrance: &Entrance, stream: TcpStream) -> io::Result<()> {
        let mut stream = entrance.enter(stream).await?;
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
            if callers.len() < VISITORS_MAX {
                callers.insert(hello.cluster, Instant::now());
            }
        }
        if asked.kind != Kind::Discover {
            // A raft peer, which this process cannot serve yet. The peer will retry.
            return Err(io::Error::new(io::ErrorKind::InvalidData, "not a discovery request"));
        }
        if let Ok(visitor) = Founder::parse(&mut asked.payload.clone()) {
            self.hear(&visitor);
        }
        let Shown { founder, presence } = self.shown.borrow().clone();
        let found = |cluster| Discovered {
            cluster,
            members: Vec::new(),
            removed: Vec::new(),
            speaker: founder
                .map(|it| Speaker { member: it.member, word: Word::Nothing(it.incarnation) }),
            lineage: Lineage::default(),
        };
        let answer = match (presence.filter(|_| asked.payload.ends_with(TAG)), founder) {
            (Some((cluster, presence)), _) => presence.before(&found(cluster)),
            (None, Some(founder)) => found(founder.cluster).to_bytes(),
            (None, None) => return Err(io::Error::other("this member is not bootstrapping a cluster")),
        };
        frame::write(&mut stream, &Frame::new(Kind::Reply, asked.number, answer)).await
    }

    fn hear(&self, visitor: &Founder) {
        let mut visitors = self.visitors.lock();
        if visitors.len() >= VISITORS_MAX {
            visitors.clear();
        }
        if visitors.insert(visitor.member, visitor.incarnation) != Some(visitor.incarnation) {
            self.newcomer.notify_one();
        }
    }
}
