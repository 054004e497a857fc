//! The program of the bridge pod, which gives clients one address while the only member is replaced.
//!
//! The bridge forwards TCP, and holds new connections while the member is down. It never responds to a request: a
//! bridge that is cut off from the member would extend a lease that has expired, and its lock would have two holders.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use transport::tcp;

use crate::model::failure::Failure;
use crate::output::{complain, warn};
use crate::session::target::Target;

/// Further connections wait in the listen queue. Each takes 16 KiB of the pod's memory for its buffers.
const CONNECTIONS_MAX: usize = 10_000;
const ACCEPT_RETRY_AFTER: Duration = Duration::from_millis(100);
const PROBE_EVERY: Duration = Duration::from_millis(250);
/// Allows for one lost SYN.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// gRPC gives up a connection attempt after this time. A rejected attempt would start its backoff.
const HOLD_MAX: Duration = Duration::from_secs(20);

/// Serves at `address` for the member at `target`, until the process is killed.
pub async fn run(address: SocketAddr, target: Target) -> Result<(), Failure> {
    transport::open_files::raise_limit();
    let member = Rc::new(Member::reach(&target).await?);
    let listener = TcpListener::bind(address)
        .await
        .and_then(|listener| tcp::keep_alive(&listener).map(|()| listener));
    let listener =
        listener.map_err(|error| Failure::Other(format!("cannot listen on {address}: {error}")))?;
    complain(&format!("listening on {address}"))?;
    tokio::select! {
        never = member.keep_probing() => match never {},
        never = accept(&listener, &member) => match never {},
    }
}

async fn accept(listener: &TcpListener, member: &Rc<Member>) -> Infallible {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            Some(_) = connections.join_next() => {}
            accepted = listener.accept(), if connections.len() < CONNECTIONS_MAX => match accepted {
                Ok((client, _)) => {
                    connections.spawn_local(forward(client, member.clone()));
                }
                Err(error) => {
                    warn(&format!("cannot accept a connection: {error}"));
                    sleep(ACCEPT_RETRY_AFTER).await;
                }
            },
        }
    }
}

/// An error closes the connection, and its client connects again.
async fn forward(mut client: TcpStream, member: Rc<Member>) {
    let _ = client.set_nodelay(true);
    let Ok(mut upstream) = timeout(HOLD_MAX, member.connect_when_up()).await else { return };
    tokio::select! {
        _ = copy_bidirectional(&mut client, &mut upstream) => {}
        // A deleted pod may lose its address before it has closed its connections.
        () = member.until(State::Down) => {}
    }
}

/// The member behind the bridge.
struct Member {
    /// `HOST:PORT`.
    address: String,
    state: watch::Sender<State>,
}

/// Whether the last attempt to connect to the member succeeded.
#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Up,
    Down,
}

impl Member {
    /// Fails unless the member accepts a connection, so that no client is routed to a bridge that leads nowhere.
    async fn reach(target: &Target) -> Result<Self, Failure> {
        let url = target.endpoints[0].as_str();
        let address = url.split_once("://").map_or(url, |(_, address)| address).to_owned();
        let member = Self { address, state: watch::Sender::new(State::Down) };
        let first_connection = async {
            while member.connect().await.is_none() {
                sleep(PROBE_EVERY).await;
            }
        };
        timeout(target.dial_max, first_connection).await.map_err(|_| {
            Failure::Other(format!("cannot connect to {url}; check the NetworkPolicies"))
        })?;
        Ok(member)
    }

    async fn keep_probing(&self) -> Infallible {
        loop {
            sleep(PROBE_EVERY).await;
            self.connect().await;
        }
    }

    async fn connect_when_up(&self) -> TcpStream {
        loop {
            self.until(State::Up).await;
            if let Some(stream) = self.connect().await {
                return stream;
            }
        }
    }

    async fn until(&self, wanted: State) {
        let mut states = self.state.subscribe();
        states.wait_for(|state| *state == wanted).await.expect("self has the sender");
    }

    async fn connect(&self) -> Option<TcpStream> {
        let Ok(Ok(stream)) = timeout(CONNECT_TIMEOUT, tcp::connect(&self.address)).await else {
            self.enter(State::Down);
            return None;
        };
        self.enter(State::Up);
        Some(stream)
    }

    fn enter(&self, state: State) {
        if self.state.send_replace(state) == state {
            return;
        }
        let _ = complain(match state {
            State::Up => "the member is up; forwarding connections",
            State::Down => "the member is down; holding connections",
        });
    }
}
