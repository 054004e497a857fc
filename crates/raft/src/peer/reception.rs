//! The peer port of a process whose raft does not run yet: it answers the others' question who it is, and
//! nothing else.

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

/// Connections at once: some for each founder, the rest is room for garbage.
const CONNECTIONS_MAX: usize = 256;

/// How long one may take from its first byte to its last.
const CONVERSATION_TIMEOUT: Duration = Duration::from_secs(5);

/// Pause after a failed accept, so that running out of file descriptors does not spin.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// Founders, and calling clusters, remembered; there are fewer, unless somebody makes them up.
const VISITORS_MAX: usize = 64;

/// What there is to say.
#[derive(Clone, Default)]
struct Shown {
    founder: Option<Founder>,
    /// With the cluster that its data are of; 0 without any.
    presence: Option<(u64, Presence)>,
}

/// Answers as long as there is something to say.
pub(crate) struct Reception {
    shown: watch::Sender<Shown>,
    /// The founders that have asked, with their directories.
    visitors: Mutex<HashMap<u64, Incarnation>>,
    /// One that had not asked before, or with another directory, is there.
    newcomer: Notify,
    /// The clusters that have called for a member at this address, and when they last did.
    callers: Mutex<HashMap<u64, Instant>>,
}

impl Reception {
    /// One that says nothing yet: connections wait.
    pub(crate) fn new() -> Self {
        let (visitors, newcomer) = (Mutex::default(), Notify::new());
        Self { shown: watch::Sender::default(), visitors, newcomer, callers: Mutex::default() }
    }

    /// From now on it answers that `founder` is here and has nothing; `None` ends that.
    pub(crate) fn present(&self, founder: Option<Founder>) {
        self.shown.send_modify(|shown| shown.founder = founder);
    }

    /// From now on it tells those who ask what it holds, and of which cluster.
    pub(crate) fn show(&self, cluster: u64, presence: Presence) {
        self.shown.send_modify(|shown| shown.presence = Some((cluster, presence)));
    }

    /// Returns when a founder has asked that had not been heard of.
    pub(crate) async fn newcomer(&self) {
        self.newcomer.notified().await;
    }

    /// The clusters that have called for one of their members here in the last `period`.
    pub(crate) fn callers(&self, period: Duration) -> Vec<u64> {
        let mut callers = self.callers.lock();
        callers.retain(|_, heard| heard.elapsed() < period);
        callers.keys().copied().collect()
    }

    /// Answers on all sockets; never returns. Dropped, it leaves them open with whoever waits there.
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
                        tracing::debug!(%error, "a question of a peer ended");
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
            // A member of a cluster, which this one is not yet: it tries again.
            return Err(io::Error::new(io::ErrorKind::InvalidData, "no question who is here"));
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
            (None, None) => return Err(io::Error::other("it founds no cluster")),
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
