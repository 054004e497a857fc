//! A client that knows all members, and chooses between them as etcd's Go client does with grpc-go's `round_robin`.
//!
//! - It keeps a connection to every member. One is READY from the server's SETTINGS frame until GOAWAY or its end.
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
use api::etcdserverpb::{PutRequest, PutResponse};
use bytes::Bytes;
use futures::FutureExt;
use h2::client::SendRequest;
use host::net::SimulatedStream;
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{sleep, timeout};

use super::grpc::{Connection, is_unprocessed};
use super::optional::auth;
use super::{Endpoint, MACHINE, Shared, keys};
use crate::machine::clock::{self, TICK};
use crate::machine::network::MachineId;
use crate::machine::process::Process;
use crate::trace;

/// grpc-go's defaults for connecting.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);
const BACKOFF_MIN: Duration = Duration::from_secs(1);
const BACKOFF_MAX: Duration = Duration::from_secs(120);
const BACKOFF_FACTOR: f64 = 1.6;
const BACKOFF_JITTER: f64 = 0.2;

/// The default `--command-timeout` of etcdctl.
pub const WRITE_TIMEOUT: Duration = Duration::from_secs(5);

/// A write begins this often, whether or not the earlier ones have ended.
const WRITE_EVERY: Duration = Duration::from_millis(250);

/// Does the I/O of one connection while it is polled.
type Driver = h2::client::Connection<Box<dyn SimulatedStream>, Bytes>;

/// A running client. Dropping it stops the client.
pub struct BalancedWrites {
    balancer: Rc<Balancer>,
    task: JoinHandle<()>,
}

#[derive(Clone)]
pub struct FailedWrite {
    pub began_at: Duration,
    pub failed_at: Duration,
    /// The server of each attempt.
    pub servers: Vec<MachineId>,
    /// The last server has not processed the write.
    pub was_refused: bool,
    /// The changes of users and roles that were acknowledged while the write was in flight.
    pub auth_changes: u64,
    pub error: String,
}

struct Balancer {
    shared: Rc<Shared>,
    ready: RefCell<BTreeMap<MachineId, Rc<Connection>>>,
    /// The position in `ready` of the next call.
    turn: Cell<usize>,
    failures: RefCell<Vec<FailedWrite>>,
}

impl BalancedWrites {
    pub(super) fn start(process: &Process, shared: Rc<Shared>, endpoints: Vec<Endpoint>) -> Self {
        let (ready, turn, failures) = Default::default();
        let balancer = Rc::new(Balancer { shared, ready, turn, failures });
        Self { task: process.spawn(balancer.clone().run(endpoints)), balancer }
    }

    pub fn failures(&self) -> Vec<FailedWrite> {
        self.balancer.failures.borrow().clone()
    }
}

impl Drop for BalancedWrites {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Balancer {
    async fn run(self: Rc<Self>, endpoints: Vec<Endpoint>) {
        let mut tasks = JoinSet::new();
        for endpoint in endpoints {
            tasks.spawn_local(self.clone().stay_connected(endpoint));
        }
        loop {
            tasks.spawn_local(self.clone().write());
            sleep(WRITE_EVERY).await;
        }
    }

    async fn write(self: Rc<Self>) {
        let auth_changes_before = auth::changes_acknowledged();
        let (began_at, mut servers) = (clock::now(), Vec::new());
        let send = async |request: &PutRequest| {
            timeout(WRITE_TIMEOUT, self.put(request, &mut servers)).await?
        };
        if let Err(error) = keys::put_new_key(&self.shared, send).await {
            self.failures.borrow_mut().push(FailedWrite {
                began_at,
                failed_at: clock::now(),
                servers,
                was_refused: is_unprocessed(&error),
                auth_changes: auth::changes_acknowledged() - auth_changes_before,
                error: format!("{error:#}"),
            });
        }
    }

    /// Adds the server of each attempt to `servers`.
    async fn put(&self, request: &PutRequest, servers: &mut Vec<MachineId>) -> Result<PutResponse> {
        let mut attempt = async || {
            let connection = self.pick().await;
            servers.push(connection.server);
            connection.unary("KV/Put", request).await
        };
        match attempt().await {
            Err(error) if is_unprocessed(&error) => {
                trace::count("client transparent retry");
                attempt().await
            }
            outcome => outcome,
        }
    }

    async fn pick(&self) -> Rc<Connection> {
        while self.ready.borrow().is_empty() {
            sleep(TICK).await;
        }
        let (ready, turn) = (self.ready.borrow(), self.turn.replace(self.turn.get() + 1));
        ready.values().nth(turn % ready.len()).expect("the position is in range").clone()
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
            let mut connection =
                Connection::new(endpoint.server, requests.clone(), endpoint.token.clone());
            connection.request_timeout = WRITE_TIMEOUT;
            self.change_ready(|ready| ready.insert(endpoint.server, Rc::new(connection)));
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
    fn change_ready<T>(&self, change: impl FnOnce(&mut BTreeMap<MachineId, Rc<Connection>>) -> T) {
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
