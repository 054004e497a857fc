//! Clients that write and keep a lease alive as etcd's Go client does, and note what fails.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use anyhow::Result;
use api::etcdserverpb::{
    LeaseGrantRequest, LeaseKeepAliveRequest, LeaseKeepAliveResponse, PutRequest, PutResponse,
};
use futures::future::try_join_all;
use store::LeaseId;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::balancer::Balancer;
use super::grpc::{Call, Connection, is_unprocessed};
use super::leases::REOPEN_PAUSE;
use super::optional::auth;
use super::{Endpoint, Shared, keys};
use crate::machine::network::MachineId;
use crate::machine::{clock, steps};

/// The default `--command-timeout` of etcdctl.
pub const WRITE_TIMEOUT: Duration = Duration::from_secs(5);

/// A write begins this often, whether or not the earlier ones have ended.
const BALANCED_WRITE_EVERY: Duration = Duration::from_millis(250);
const SINGLE_WRITE_EVERY: Duration = Duration::from_millis(700);

const LEASE_TTL: Duration = Duration::from_secs(10);

/// From a third of the TTL after the last response, the Go client sends a renewal this often.
const RENEW_EVERY: Duration = Duration::from_millis(500);

/// The clients that judge the service during a lasting fault. Dropping them stops them.
pub struct GoClients {
    /// Knows all members.
    pub balanced: GoClient,
    /// For each member, a client that knows only that member and also holds a lease.
    pub single: Vec<(MachineId, GoClient)>,
}

pub struct GoClient {
    state: Rc<State>,
    tasks: JoinSet<()>,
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
    /// The last server has installed a snapshot meanwhile, which does not tell it the write's outcome.
    pub has_met_snapshot: bool,
    pub error: String,
}

struct State {
    shared: Rc<Shared>,
    balancer: Rc<Balancer>,
    failed_writes: RefCell<Vec<FailedWrite>>,
    /// When and how the client has lost its lease.
    lease_loss: RefCell<Option<String>>,
}

impl GoClients {
    /// Returns once every lease is granted. The balanced client pads its values with `filler_bytes`.
    pub(super) async fn start(
        shared: Rc<Shared>,
        endpoints: Vec<Endpoint>,
        filler_bytes: usize,
    ) -> Result<Self> {
        let start_single = async |endpoint: &Endpoint| {
            let lease = grant(&shared, endpoint.server).await?;
            let mut client =
                GoClient::start(shared.clone(), vec![endpoint.clone()], SINGLE_WRITE_EVERY, 0);
            client.tasks.spawn_local(client.state.clone().hold_lease(lease));
            anyhow::Ok((endpoint.server, client))
        };
        let single = try_join_all(endpoints.iter().map(start_single)).await?;
        let balanced = GoClient::start(shared, endpoints, BALANCED_WRITE_EVERY, filler_bytes);
        Ok(Self { balanced, single })
    }
}

impl GoClient {
    fn start(
        shared: Rc<Shared>,
        endpoints: Vec<Endpoint>,
        write_every: Duration,
        filler_bytes: usize,
    ) -> Self {
        let mut tasks = JoinSet::new();
        let balancer = Balancer::start(shared.clone(), endpoints, &mut tasks);
        let (failed_writes, lease_loss) = Default::default();
        let state = Rc::new(State { shared, balancer, failed_writes, lease_loss });
        tasks.spawn_local(state.clone().keep_writing(write_every, filler_bytes));
        Self { state, tasks }
    }

    pub fn failed_writes(&self) -> Vec<FailedWrite> {
        self.state.failed_writes.borrow().clone()
    }

    /// When and how the client has lost its lease, if it has.
    pub fn lease_loss(&self) -> Option<String> {
        self.state.lease_loss.borrow().clone()
    }
}

impl State {
    async fn keep_writing(self: Rc<Self>, every: Duration, filler_bytes: usize) {
        let mut writes = JoinSet::new();
        loop {
            writes.spawn_local(self.clone().write(filler_bytes));
            sleep(every).await;
        }
    }

    async fn write(self: Rc<Self>, filler_bytes: usize) {
        let auth_changes_before = auth::changes_acknowledged();
        let (began_at, mut servers) = (clock::now(), Vec::new());
        let send = async |request: &PutRequest| {
            let value = [&request.value[..], &vec![b' '; filler_bytes]].concat().into();
            self.put(&PutRequest { value, ..request.clone() }, &mut servers).await
        };
        if let Err(error) = keys::put_new_key(&self.shared, send).await {
            let has_met_snapshot = servers
                .last()
                .is_some_and(|id| steps::has_reached(*id, "store replaced", began_at));
            self.failed_writes.borrow_mut().push(FailedWrite {
                has_met_snapshot,
                began_at,
                failed_at: clock::now(),
                servers,
                was_refused: is_unprocessed(&error),
                auth_changes: auth::changes_acknowledged() - auth_changes_before,
                error: format!("{error:#}"),
            });
        }
    }

    /// Adds the server of each attempt to `servers`. Each attempt sends the time that is left of the call.
    async fn put(&self, request: &PutRequest, servers: &mut Vec<MachineId>) -> Result<PutResponse> {
        let deadline = Instant::now() + WRITE_TIMEOUT;
        let attempt = async |mut connection: Connection| {
            servers.push(connection.server);
            connection.request_timeout = deadline.saturating_duration_since(Instant::now());
            connection.sends_timeout = true;
            connection.unary("KV/Put", request).await
        };
        timeout_at(deadline, self.balancer.call(attempt)).await?
    }

    /// As in the Go client, the lease is lost once it is reported as expired, or no renewal has succeeded for its TTL.
    async fn hold_lease(self: Rc<Self>, lease: LeaseId) {
        let (mut renewed_at, mut last_error) = (Instant::now(), "none".to_owned());
        let cause = loop {
            let left = (renewed_at + LEASE_TTL).saturating_duration_since(Instant::now());
            let request = LeaseKeepAliveRequest { id: lease.0 };
            let open = async |connection: Connection| {
                self.shared.record.borrow_mut().late_leases.renewal_sent(lease);
                connection.begin("Lease/LeaseKeepAlive", &request, false, true).await
            };
            let Ok(opened) = timeout(left, self.balancer.call(open)).await else {
                break "no stream has opened within the TTL";
            };
            let outcome = match opened {
                Ok(call) => self.renew_on(call, lease, &mut renewed_at).await,
                Err(error) => Err(error),
            };
            match outcome {
                Ok(cause) => break cause,
                Err(error) => last_error = format!("{error:#}"),
            }
            sleep(REOPEN_PAUSE).await;
        };
        let loss = format!("at {:.2?}, {cause}; the last error: {last_error}", clock::now());
        self.lease_loss.replace(Some(loss));
    }

    /// Returns how the lease was lost, or the error that has ended the stream.
    async fn renew_on(
        &self,
        mut call: Call,
        lease: LeaseId,
        renewed_at: &mut Instant,
    ) -> Result<&'static str> {
        while renewed_at.elapsed() < LEASE_TTL {
            if let Ok(response) = timeout(RENEW_EVERY, call.next::<LeaseKeepAliveResponse>()).await
            {
                if response?.ttl <= 0 {
                    return Ok("the lease has expired");
                }
                self.shared.record.borrow_mut().late_leases.renewal_answered(lease);
                *renewed_at = Instant::now();
            } else if renewed_at.elapsed() >= LEASE_TTL / 3 {
                self.shared.record.borrow_mut().late_leases.renewal_sent(lease);
                call.send(&LeaseKeepAliveRequest { id: lease.0 })?;
            }
        }
        Ok("no renewal has succeeded within the TTL")
    }
}

async fn grant(shared: &Shared, server: MachineId) -> Result<LeaseId> {
    let id = rand::random_range(1..i64::MAX);
    let request = LeaseGrantRequest { id, ttl: LEASE_TTL.as_secs() as i64 };
    shared.connect_to(server).await?.unary::<()>("Lease/LeaseGrant", &request).await?;
    Ok(LeaseId(id))
}
