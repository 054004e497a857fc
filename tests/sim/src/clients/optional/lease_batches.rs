//! Keeps many leases alive as etcd's Go client does.
//!
//! - All leases share one stream. Every 0.5 s, the renewals that are due are sent back to back.
//! - A renewal is due from a third of the TTL after the last response, and stays due until the next response.
//! - A lease stays in the set until it is reported as gone, or has had no response for its TTL. A revocation does not remove it.
//! - After an error, the client opens another stream and continues with all leases.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use api::etcdserverpb::{
    LeaseGrantRequest, LeaseGrantResponse, LeaseKeepAliveRequest, LeaseKeepAliveResponse,
    LeaseRevokeRequest,
};
use rand::seq::SliceRandom;
use store::LeaseId;
use tokio::time::{Instant, sleep, timeout_at};

use crate::clients::grpc::{AnyResponse, Call, Connection};
use crate::clients::held::Held;
use crate::clients::{Clients, Shared, findings};
use crate::machine::clock::{self, TICK, seconds_between};
use crate::machine::network::MachineId;
use crate::setup::{Setup, pick};
use crate::state::lease_promises;
use crate::trace;

const LEASES_MAX: usize = 8;

/// The first is below every cluster's minimum.
const TTLS_S: [i64; 6] = [1, 3, 3, 4, 8, 30];

const SEND_EVERY: Duration = Duration::from_millis(500);

/// The Go client's wait for the first response about a lease.
const FIRST_RESPONSE_MAX: Duration = Duration::from_secs(5);

/// The client leaves a member that has not responded for this long, as it would with HTTP/2 pings.
const SILENCE_MAX: Duration = Duration::from_secs(10);

const CHANGE_PAUSE_MAX_S: f64 = 5.0;

/// The share of the leases that join the set only at about their deadline.
const LATE_PROBABILITY: f64 = 0.15;

/// A member renews the leases of one HTTP/2 DATA frame together. grpc-go sends a frame for each request, and tonic joins the
/// requests that are ready.
const ONE_FRAME_PROBABILITY: f64 = 0.6;

pub struct LeaseSet {
    shared: Rc<Shared>,
    /// One and a half election timeouts, rounded up, as in etcd.
    ttl_min_s: i64,
    /// By ID.
    leases: RefCell<BTreeMap<i64, Rc<Lease>>>,
}

pub struct Lease {
    pub id: i64,
    ttl_s: i64,
    due_at: Cell<Duration>,
    /// When the client gives the lease up, unless a response arrives.
    lost_at: Cell<Duration>,
    /// By cluster ID: until when a grant or renewal has promised the lease.
    promises: RefCell<BTreeMap<u64, Duration>>,
    /// A revocation has been sent, which ends all promises.
    is_given_up: Cell<bool>,
    /// The ID of the cluster that has acknowledged the revocation.
    revoked_in: Cell<Option<u64>>,
    held: Held,
}

/// A renewal without a response.
struct Renewal {
    lease: Rc<Lease>,
    sent_at: Duration,
    /// [`Lease::revoked_in`] when the renewal was sent.
    revoked_in: Option<u64>,
}

/// Returns the set, to which other clients may add their leases.
pub fn start(clients: &Clients, setup: &Setup) -> Rc<LeaseSet> {
    let set = Rc::new(LeaseSet {
        shared: clients.shared.clone(),
        ttl_min_s: (3 * setup.election_timeout_ms).div_ceil(2000).into(),
        leases: RefCell::default(),
    });
    drop(clients.process.spawn(set.clone().keep_alive()));
    drop(clients.process.spawn(set.clone().grant_and_revoke()));
    set
}

impl LeaseSet {
    /// The lease is renewed from [`Self::add`] on.
    pub async fn grant(&self, connection: &Connection, ttl_s: i64) -> Result<Rc<Lease>> {
        ensure!(!self.shared.is_read_only.get(), "the clients have stopped writing");
        // The member chooses the ID.
        let (sent_at, request) = (clock::now(), LeaseGrantRequest { id: 0, ttl: ttl_s });
        let granted: LeaseGrantResponse = connection.unary("Lease/LeaseGrant", &request).await?;
        if granted.ttl != ttl_s.max(self.ttl_min_s) {
            findings::report(format!("a lease of {ttl_s} s was granted as {granted:?}"));
        }
        let cluster_id = granted.header.context("no header")?.cluster_id;
        Ok(Rc::new(Lease {
            id: granted.id,
            ttl_s: granted.ttl,
            due_at: Cell::default(),
            lost_at: Cell::default(),
            promises: RefCell::new([(cluster_id, sent_at + seconds(granted.ttl))].into()),
            is_given_up: Cell::new(false),
            revoked_in: Cell::new(None),
            held: Held::begin("lease"),
        }))
    }

    pub fn add(&self, lease: &Rc<Lease>) {
        lease.lost_at.set(clock::now() + FIRST_RESPONSE_MAX);
        self.leases.borrow_mut().insert(lease.id, lease.clone());
    }

    /// Stops the renewals.
    pub fn remove(&self, lease: &Lease) {
        self.leases.borrow_mut().remove(&lease.id);
    }

    pub fn contains(&self, lease: &Lease) -> bool {
        self.leases.borrow().contains_key(&lease.id)
    }

    pub async fn revoke(&self, connection: &Connection, lease: &Lease) -> Result<()> {
        ensure!(!self.shared.is_read_only.get(), "the clients have stopped writing");
        lease.is_given_up.set(true);
        let request = LeaseRevokeRequest { id: lease.id };
        let response: AnyResponse = connection.unary("Lease/LeaseRevoke", &request).await?;
        lease.revoked_in.set(Some(response.header.context("no header")?.cluster_id));
        // The next batch has the lease, as if its renewal had just become due.
        lease.due_at.set(Duration::ZERO);
        Ok(())
    }

    async fn grant_and_revoke(self: Rc<Self>) {
        let mut own = Vec::new();
        while !self.shared.is_read_only.get() {
            let connection = self.shared.connect().await;
            while self.change(&connection, &mut own).await.is_ok() {
                self.shared.pause(seconds_between(0.0, CHANGE_PAUSE_MAX_S)).await;
            }
        }
    }

    /// Revokes one of the leases in `own`, or fills the set.
    async fn change(&self, connection: &Connection, own: &mut Vec<Rc<Lease>>) -> Result<()> {
        own.retain(|lease| self.contains(lease));
        if own.len() == LEASES_MAX {
            let lease = own.swap_remove(rand::random_range(0..LEASES_MAX));
            return self.revoke(connection, &lease).await.inspect_err(|_| self.remove(&lease));
        }
        while own.len() < LEASES_MAX {
            let lease = self.grant(connection, pick(&TTLS_S)).await?;
            if lease.ttl_s <= self.ttl_min_s && rand::random_bool(LATE_PROBABILITY) {
                sleep(seconds(lease.ttl_s)).await;
            }
            self.add(&lease);
            own.push(lease);
        }
        Ok(())
    }

    async fn keep_alive(self: Rc<Self>) {
        while !self.shared.is_read_only.get() {
            let connection = self.shared.connect().await;
            let _ended = self.use_stream(&connection).await;
            sleep(SEND_EVERY).await;
        }
    }

    async fn use_stream(&self, connection: &Connection) -> Result<()> {
        let (mut call, mut unanswered) = (None::<Call>, VecDeque::<Renewal>::new());
        while !self.shared.is_read_only.get() {
            let is_silent = |oldest: &Renewal| clock::now() > oldest.sent_at + SILENCE_MAX;
            ensure!(!unanswered.front().is_some_and(is_silent), "the member is silent");
            let mut requests = Vec::new();
            for lease in self.due() {
                self.shared.record.borrow_mut().late_leases.renewal_sent(LeaseId(lease.id));
                requests.push(LeaseKeepAliveRequest { id: lease.id });
                let revoked_in = lease.revoked_in.get();
                unanswered.push_back(Renewal { lease, sent_at: clock::now(), revoked_in });
            }
            if call.is_none() && !requests.is_empty() {
                call = Some(connection.stream("Lease/LeaseKeepAlive", &requests.remove(0)).await?);
            }
            let Some(call) = &mut call else {
                sleep(SEND_EVERY).await;
                continue;
            };
            send_batch(call, &requests)?;
            let next_batch = Instant::now() + SEND_EVERY;
            while let Ok(response) = timeout_at(next_batch, call.next()).await {
                self.receive(connection.server, unanswered.pop_front(), &response?)?;
            }
        }
        Ok(())
    }

    fn due(&self) -> Vec<Rc<Lease>> {
        let (mut leases, now) = (self.leases.borrow_mut(), clock::now());
        leases.retain(|_, lease| now < lease.lost_at.get());
        let mut due: Vec<_> =
            leases.values().filter(|lease| lease.due_at.get() <= now).cloned().collect();
        due.shuffle(&mut rand::rng());
        due
    }

    fn receive(
        &self,
        server: MachineId,
        renewal: Option<Renewal>,
        response: &LeaseKeepAliveResponse,
    ) -> Result<()> {
        let cluster_id = response.header.context("no header")?.cluster_id;
        let Some(renewal) = renewal else {
            findings::report(format!("server {server} sent {response:?} without a request"));
            return Ok(());
        };
        let lease = &renewal.lease;
        if let Err(cause) = renewal.check(cluster_id, response) {
            findings::report(format!(
                "server {server} sent {response:?} for the renewal of lease {} at {:.2?}: {cause}",
                lease.id, renewal.sent_at
            ));
        }
        self.shared.record.borrow_mut().late_leases.renewal_answered(LeaseId(lease.id));
        lease_promises::note(renewal.sent_at, response);
        if response.ttl == 0 {
            trace::count("client renewal of an ended lease");
            self.remove(lease);
            return Ok(());
        }
        let ttl = seconds(response.ttl);
        lease.promises.borrow_mut().insert(cluster_id, renewal.sent_at + ttl);
        lease.due_at.set(clock::now() + ttl / 3);
        lease.lost_at.set(clock::now() + ttl);
        lease.held.note_use(server);
        Ok(())
    }
}

impl Lease {
    /// Whether the lease cannot have ended yet in this cluster.
    pub fn is_promised_by(&self, cluster_id: u64) -> bool {
        let until = self.promises.borrow().get(&cluster_id).copied().unwrap_or_default();
        // Within a tick, processes do not agree on the time.
        !self.is_given_up.get() && clock::now() + 2 * TICK < until
    }
}

impl Renewal {
    fn check(&self, cluster_id: u64, response: &LeaseKeepAliveResponse) -> Result<(), &str> {
        let is_renewed = response.ttl != 0;
        if response.id != self.lease.id {
            return Err("the responses are not in the order of the requests");
        }
        if is_renewed && response.ttl != self.lease.ttl_s {
            return Err("the lease was granted with another TTL");
        }
        if is_renewed && self.revoked_in == Some(cluster_id) {
            return Err("the lease had been revoked");
        }
        if !is_renewed && self.lease.is_promised_by(cluster_id) {
            return Err("the lease has expired early");
        }
        Ok(())
    }
}

fn send_batch(call: &mut Call, requests: &[LeaseKeepAliveRequest]) -> Result<()> {
    if requests.len() > 1 && rand::random_bool(ONE_FRAME_PROBABILITY) {
        trace::count("client batch of lease renewals");
        return call.send_together(requests);
    }
    requests.iter().try_for_each(|request| call.send(request))
}

fn seconds(ttl_s: i64) -> Duration {
    Duration::from_secs(ttl_s.unsigned_abs())
}
