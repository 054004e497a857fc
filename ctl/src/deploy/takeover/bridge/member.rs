//! What the bridge knows about the only member: whether it runs, and which leases it has.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::convert::Infallible;
use std::path::Path;
use std::time::{Duration, Instant};

use api::etcdserverpb::{
    LeaseKeepAliveRequest, LeaseKeepAliveResponse, LeaseLeasesRequest, LeaseTimeToLiveRequest,
    ResponseHeader,
};
use client::{CallError, Method, encode};
use futures::{StreamExt, TryStreamExt, stream};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use transport::tcp;

use super::leases::Leases;
use crate::model::failure::Failure;
use crate::output::complain;
use crate::session::Session;
use crate::session::target::Target;

/// The bridge misses a lease that is granted or revoked less than this before the member stops.
const POLL_EVERY: Duration = Duration::from_millis(250);
/// Exists in the working directory while the takeover replaces the member. At other times, an unreachable member may be
/// running and expiring leases.
const SWITCHING_FILE: &str = "switching";
/// Allows for one lost SYN.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Calls in flight.
const CALLS_MAX: usize = 64;

/// A slow member still expires leases, so only a failed connection counts as `Down`. A member that imports data accepts
/// connections, so only a response counts as `Serving`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    Serving,
    Down,
}

/// The member behind the bridge.
pub struct Member {
    target: Target,
    /// `HOST:PORT`.
    address: String,
    state: watch::Sender<State>,
    /// From the member's last response.
    header: Cell<Option<ResponseHeader>>,
    leases: RefCell<Leases>,
    /// Leases whose renewal the bridge has confirmed, and has not yet repeated on the member.
    confirmed: RefCell<BTreeSet<i64>>,
}

impl Member {
    /// Fails unless the member serves.
    pub async fn open(target: Target) -> Result<Self, Failure> {
        let session = target.open().await?;
        let url = target.endpoints[0].as_str();
        let address = url.split_once("://").map_or(url, |(_, address)| address).to_owned();
        let member = Self {
            target,
            address,
            state: watch::Sender::new(State::Serving),
            header: Cell::default(),
            leases: RefCell::new(Leases::new(Instant::now())),
            confirmed: RefCell::default(),
        };
        member.poll(&session).await.map_err(|error| Failure::while_connecting(&error))?;
        Ok(member)
    }

    pub fn state(&self) -> State {
        *self.state.borrow()
    }

    pub async fn until(&self, wanted: State) {
        let mut states = self.state.subscribe();
        states.wait_for(|state| *state == wanted).await.expect("self has the sender");
    }

    /// A failure marks the member as down.
    pub async fn connect(&self) -> Option<TcpStream> {
        let Ok(Ok(stream)) = timeout(CONNECT_TIMEOUT, tcp::connect(&self.address)).await else {
            self.enter(State::Down);
            return None;
        };
        Some(stream)
    }

    pub fn header(&self) -> Option<ResponseHeader> {
        self.header.get()
    }

    /// Returns `None` outside the switch, and for an unknown lease, which may have been granted after the last poll.
    pub fn confirm_renewal(&self, id: i64) -> Option<LeaseKeepAliveResponse> {
        if !Path::new(SWITCHING_FILE).exists() {
            return None;
        }
        let ttl = self.leases.borrow().granted_ttl_s(id)?;
        self.confirmed.borrow_mut().insert(id);
        Some(LeaseKeepAliveResponse { header: self.header(), id, ttl })
    }

    /// Keeps the state and the leases up to date.
    pub async fn follow(&self) -> Infallible {
        tokio::select! {
            never = self.keep_probing() => never,
            never = self.keep_polling() => never,
        }
    }

    async fn keep_probing(&self) -> Infallible {
        loop {
            self.until(State::Serving).await;
            self.connect().await;
            sleep(POLL_EVERY).await;
        }
    }

    async fn keep_polling(&self) -> Infallible {
        loop {
            // The session's own timeouts are too long for the address of a deleted pod.
            if self.connect().await.is_some()
                && let Ok(session) = self.target.open().await
            {
                while self.poll(&session).await.is_ok() {
                    sleep(POLL_EVERY).await;
                }
            }
            sleep(POLL_EVERY).await;
        }
    }

    async fn poll(&self, session: &Session) -> Result<(), CallError> {
        let list = session.ask(&LeaseLeasesRequest {}).await?.message;
        self.header.set(list.header);
        let listed = BTreeSet::from_iter(list.leases.iter().map(|lease| lease.id));
        let unread = self.leases.borrow_mut().update_list(listed, Instant::now());
        self.enter(State::Serving);

        let confirmed = self.confirmed.borrow().clone();
        let confirmed = stream::iter(confirmed).map(Ok);
        confirmed.try_for_each_concurrent(CALLS_MAX, |id| self.renew(session, id)).await?;

        let unread = stream::iter(unread).map(Ok);
        unread.try_for_each_concurrent(CALLS_MAX, |id| self.read_ttl(session, id)).await
    }

    async fn renew(&self, session: &Session, id: i64) -> Result<(), CallError> {
        let request = encode(&LeaseKeepAliveRequest { id });
        session.start(Method::LeaseKeepAlive, request, session.call_max).await?;
        self.confirmed.borrow_mut().remove(&id);
        Ok(())
    }

    async fn read_ttl(&self, session: &Session, id: i64) -> Result<(), CallError> {
        let asked_at = Instant::now();
        let lease = session.ask(&LeaseTimeToLiveRequest { id, keys: false }).await?.message;
        // A late response of a draining member must not bring back a lease that was forgotten at its stop.
        if self.state() == State::Serving {
            self.leases.borrow_mut().update_ttl(&lease, asked_at);
        }
        Ok(())
    }

    fn enter(&self, state: State) {
        if self.state() == state {
            return;
        }
        match state {
            State::Serving => self.leases.borrow_mut().member_started(Instant::now()),
            State::Down => self.leases.borrow_mut().member_stopped(Instant::now()),
        }
        self.state.send_replace(state);
        let _ = complain(match state {
            State::Serving => "the member serves; forwarding connections",
            State::Down => "the member is down; holding calls",
        });
    }
}
