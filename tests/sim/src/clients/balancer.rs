//! Chooses between a client's endpoints as etcd's Go client does with grpc-go's `round_robin`.
//!
//! - It keeps a connection to every endpoint. One is READY from the server's SETTINGS frame until GOAWAY or its end.
//! - It reconnects at once after a READY connection, and with grpc-go's backoff after a failed attempt.
//! - Calls take the READY connections in turn, and wait while there is none.
//! - A call that the server has not processed is retried once. No other failure of a write is retried.
//! - It sends no pings and uses no health check, as etcd's client by default.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use anyhow::{Result, ensure};
use bytes::Bytes;
use futures::FutureExt;
use h2::client::SendRequest;
use host::net::SimulatedStream;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::grpc::{Connection, is_unprocessed};
use super::{Endpoint, MACHINE, Shared};
use crate::machine::clock::TICK;
use crate::machine::network::MachineId;
use crate::trace;

const USER_AGENT: &str = "grpc-go/1.71.1";

/// grpc-go's defaults for connecting.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);
const BACKOFF_MIN: Duration = Duration::from_secs(1);
const BACKOFF_MAX: Duration = Duration::from_secs(120);
const BACKOFF_FACTOR: f64 = 1.6;
const BACKOFF_JITTER: f64 = 0.2;

/// Does the I/O of one connection while it is polled.
type Driver = h2::client::Connection<Box<dyn SimulatedStream>, Bytes>;

pub(super) struct Balancer {
    shared: Rc<Shared>,
    ready: RefCell<BTreeMap<MachineId, ReadyConnection>>,
    /// The position in `ready` of the next call.
    turn: Cell<usize>,
}

struct ReadyConnection {
    requests: SendRequest<Bytes>,
    token: Option<String>,
}

impl Balancer {
    /// The connections last as long as `tasks`.
    pub fn start(
        shared: Rc<Shared>,
        endpoints: Vec<Endpoint>,
        tasks: &mut JoinSet<()>,
    ) -> Rc<Self> {
        let balancer = Rc::new(Self { shared, ready: RefCell::default(), turn: Cell::default() });
        for endpoint in endpoints {
            tasks.spawn_local(balancer.clone().stay_connected(endpoint));
        }
        balancer
    }

    /// Makes one call, with its transparent retry.
    pub async fn call<T>(
        &self,
        mut attempt: impl AsyncFnMut(Connection) -> Result<T>,
    ) -> Result<T> {
        match attempt(self.pick().await).await {
            Err(error) if is_unprocessed(&error) => {
                trace::count("client transparent retry");
                attempt(self.pick().await).await
            }
            outcome => outcome,
        }
    }

    async fn pick(&self) -> Connection {
        while self.ready.borrow().is_empty() {
            sleep(TICK).await;
        }
        let (ready, turn) = (self.ready.borrow(), self.turn.replace(self.turn.get() + 1));
        let (server, picked) =
            ready.iter().nth(turn % ready.len()).expect("the position is in range");
        let mut connection =
            Connection::new(*server, picked.requests.clone(), picked.token.clone());
        connection.user_agent = Some(USER_AGENT);
        connection
    }

    async fn stay_connected(self: Rc<Self>, endpoint: Endpoint) {
        let (mut backoff, mut draining) = (BACKOFF_MIN, JoinSet::new());
        loop {
            let connecting = timeout(CONNECT_TIMEOUT, self.connect(endpoint.server));
            let Ok(Ok((mut requests, mut driver))) = connecting.await else {
                let jitter = rand::random_range(-BACKOFF_JITTER..=BACKOFF_JITTER);
                sleep(backoff.mul_f64(1.0 + jitter)).await;
                backoff = backoff.mul_f64(BACKOFF_FACTOR).min(BACKOFF_MAX);
                continue;
            };
            backoff = BACKOFF_MIN;
            let connection =
                ReadyConnection { requests: requests.clone(), token: endpoint.token.clone() };
            self.change_ready(|ready| ready.insert(endpoint.server, connection));
            let is_open = drive_until(&mut driver, |context| {
                matches!(requests.poll_ready(context), Poll::Ready(Err(_)))
            });
            // After GOAWAY, the calls in progress go on.
            if is_open.await {
                draining.spawn_local(driver);
            }
            self.change_ready(|ready| ready.remove(&endpoint.server));
        }
    }

    /// Returns once the server's SETTINGS frame has arrived.
    async fn connect(&self, server: MachineId) -> Result<(SendRequest<Bytes>, Driver)> {
        let address = self.shared.address_of(server);
        let stream = self.shared.network.clone().connect(MACHINE, address).await?;
        // h2 does not report that frame, but the frame replaces this limit.
        let mut builder = h2::client::Builder::new();
        let (requests, mut driver) = builder.initial_max_send_streams(0).handshake(stream).await?;
        let is_open = drive_until(&mut driver, |_| requests.current_max_send_streams() > 0).await;
        ensure!(is_open, "the connection has ended before the server's preface");
        Ok((requests, driver))
    }

    /// grpc-go builds a new picker for every change, which starts at a random position.
    fn change_ready<T>(&self, change: impl FnOnce(&mut BTreeMap<MachineId, ReadyConnection>) -> T) {
        change(&mut self.ready.borrow_mut());
        self.turn.set(rand::random::<u16>().into());
    }
}

/// Does a connection's I/O until `has_happened`. Returns false if the connection ends first.
async fn drive_until(
    driver: &mut Driver,
    mut has_happened: impl FnMut(&mut std::task::Context<'_>) -> bool,
) -> bool {
    poll_fn(|context| {
        if driver.poll_unpin(context).is_ready() {
            return Poll::Ready(false);
        }
        if has_happened(context) { Poll::Ready(true) } else { Poll::Pending }
    })
    .await
}
