//! Clients that each stay on one server and renew a lease there, also while the server is cut off or frozen. They ask
//! about each other's leases and revoke them, so the responses of a deposed leader contradict another member's.
//!
//! A promise counts from when the renewal was sent, because a frozen member may deliver a correct response much later.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use api::etcdserverpb::{
    LeaseKeepAliveRequest, LeaseKeepAliveResponse, LeaseRevokeRequest, LeaseTimeToLiveRequest,
    LeaseTimeToLiveResponse,
};
use store::LeaseId;
use tokio::sync::Notify;
use tokio::task::spawn_local;
use tokio::time::{Instant, sleep_until, timeout};

use crate::clients::grpc::{AnyResponse, Connection};
use crate::clients::keys::Session;
use crate::clients::leases::{Lease, grant};
use crate::clients::{Clients, Shared};
use crate::machine::clock::{self, TICK, seconds_between};
use crate::machine::network::MachineId;
use crate::setup::pick;
use crate::state::lease_promises;
use crate::{lineage, trace};

const HOLDERS_MAX: usize = 5;

/// The first holder's client number in the history.
const FIRST_CLIENT: usize = 200;

/// A short lease expires during a fault. A long one outlasts the fault, unless it is revoked.
const TTLS_S: [i64; 4] = [3, 3, 5, 20];

/// A holder abandons its lease after at most this many acknowledged renewals.
const RENEWALS_MAX: usize = 40;

/// How long a holder waits for a response. It keeps sending meanwhile, as etcd's Go client does.
const SILENCE_MAX: Duration = Duration::from_secs(40);

/// For each renewal: how often a holder also asks for the TTL of any holder's lease, and how often it revokes one.
const QUERY_PROBABILITY: f64 = 0.15;
const REVOKE_PROBABILITY: f64 = 0.01;

/// How often a holder that sees a new term revokes a lease whose holder has not seen that term.
const TAKEOVER_PROBABILITY: f64 = 0.5;

#[derive(Clone)]
struct Holder {
    shared: Rc<Shared>,
    number: usize,
    /// The newest lease of each holder.
    leases: Rc<RefCell<BTreeMap<usize, Rc<HeldLease>>>>,
}

struct HeldLease {
    lease: Lease,
    /// The cluster that grants and renews the lease.
    cluster: u64,
    /// The raft term of the last response to a renewal.
    term: Cell<u64>,
    /// Until when the grant and the renewals have promised the lease.
    promised: Cell<Instant>,
    /// A revocation has been sent, which ends all promises.
    is_given_up: Cell<bool>,
    /// The server that has reported the lease as revoked, and its cluster ID.
    gone_on: Cell<Option<(MachineId, u64)>>,
    /// Wakes the holder for a renewal right after the revocation.
    revoked: Notify,
}

/// A renewal without a response.
struct Renewal {
    sent: Instant,
    /// [`HeldLease::gone_on`] when the renewal was sent.
    gone_on: Option<(MachineId, u64)>,
}

pub fn start(clients: &Clients, size: usize) {
    let leases = Rc::default();
    for number in 0..size.clamp(2, HOLDERS_MAX) {
        let holder = Holder { shared: clients.shared.clone(), number, leases: Rc::clone(&leases) };
        drop(clients.process.spawn(holder.run()));
    }
}

impl HeldLease {
    /// Whether `cluster` may have the lease after the cluster `gone_in` has reported it as revoked.
    fn may_exist(&self, cluster: u64, gone_in: u64) -> bool {
        let is_inherited = lineage::origin(cluster)
            .is_some_and(|origin| origin.contents.leases.contains_key(&LeaseId(self.lease.id)));
        cluster != gone_in && (cluster == self.cluster || is_inherited)
    }
}

impl Holder {
    async fn run(self) {
        while !self.shared.is_read_only.get() {
            let _ended = self.hold().await;
            self.shared.pause(seconds_between(0.2, 1.0)).await;
        }
    }

    async fn hold(&self) -> Result<()> {
        let connection = self.shared.connect_to(self.server().context("no server")?).await?;
        let client = FIRST_CLIENT + self.number;
        let session = Session { shared: &self.shared, client, connection };
        let (id, ttl_s, sent) = (rand::random_range(1..i64::MAX), pick(&TTLS_S), Instant::now());
        let lease = Lease { id, ttl_s, key: format!("lease/{id}") };
        let cluster = grant(&session, &lease).await?;
        let held = Rc::new(HeldLease {
            lease,
            cluster,
            term: Cell::new(u64::MAX),
            promised: Cell::new(sent + Duration::from_secs(ttl_s.unsigned_abs())),
            is_given_up: Cell::new(false),
            gone_on: Cell::new(None),
            revoked: Notify::new(),
        });
        self.leases.borrow_mut().insert(self.number, held.clone());
        self.keep_alive(&Rc::new(session.connection), &held).await
    }

    fn server(&self) -> Option<MachineId> {
        let servers = self.shared.servers.borrow();
        servers.iter().cycle().nth(self.number).copied()
    }

    async fn keep_alive(&self, connection: &Rc<Connection>, held: &HeldLease) -> Result<()> {
        let request = LeaseKeepAliveRequest { id: held.lease.id };
        let mut unanswered = VecDeque::from([self.begin_renewal(held)]);
        let mut call = connection.stream("Lease/LeaseKeepAlive", &request).await?;
        let (mut left, period) = (rand::random_range(1..=RENEWALS_MAX), seconds_between(0.3, 1.2));
        let mut due = Instant::now() + period;
        while (left > 0 || !unanswered.is_empty()) && !self.shared.is_read_only.get() {
            let response = tokio::select! {
                biased;
                response = call.next::<LeaseKeepAliveResponse>() => Some(response?),
                () = held.revoked.notified() => None,
                () = sleep_until(due) => None,
            };
            if let Some(response) = response {
                let renewal = unanswered.pop_front().expect("each renewal has one response");
                lease_promises::note(
                    clock::now().saturating_sub(renewal.sent.elapsed()),
                    &response,
                );
                self.check_renewal(connection.server, held, &renewal, response.ttl)?;
                self.note_term(connection, held, response.header.context("no header")?.raft_term);
                left = left.saturating_sub(1);
                continue;
            }
            ensure!(unanswered.front().is_none_or(|it| it.sent.elapsed() < SILENCE_MAX), "silence");
            due = Instant::now() + period;
            if left > 0 {
                unanswered.push_back(self.begin_renewal(held));
                call.send(&request)?;
                self.visit_any_lease(connection);
            }
        }
        Ok(())
    }

    fn begin_renewal(&self, held: &HeldLease) -> Renewal {
        self.shared.record.borrow_mut().late_leases.renewal_sent(LeaseId(held.lease.id));
        Renewal { sent: Instant::now(), gone_on: held.gone_on.get() }
    }

    /// Fails once the lease has expired. The holder must then stop: the next leader may renew the lease again if the
    /// expiry was not committed.
    fn check_renewal(
        &self,
        server: MachineId,
        held: &HeldLease,
        renewal: &Renewal,
        ttl_s: i64,
    ) -> Result<()> {
        let (mut record, key) = (self.shared.record.borrow_mut(), &held.lease.key);
        record.late_leases.renewal_answered(LeaseId(held.lease.id));
        trace::count("client lease renewal");
        if ttl_s <= 0 {
            record.lease_is_gone(held.cluster, key);
        } else if let Some((other, gone_in)) = renewal.gone_on
            && !held.may_exist(held.cluster, gone_in)
        {
            record.lease_violation(key, format!(
                "server {server} acknowledged a renewal of {key} that was sent {:.2?} ago, after server {other} had \
                 reported the lease as revoked",
                renewal.sent.elapsed()
            ));
        } else if !held.is_given_up.get() {
            held.promised.set(renewal.sent + Duration::from_secs(ttl_s.unsigned_abs()));
            record.lease_is_valid(held.cluster, key.clone(), held.promised.get());
        }
        ensure!(ttl_s > 0, "the lease has expired");
        Ok(())
    }

    /// After an election, revokes leases whose servers may still follow or be the previous leader.
    fn note_term(&self, connection: &Rc<Connection>, own: &HeldLease, term: u64) {
        if own.term.replace(term) >= term {
            return;
        }
        for other in self.leases.borrow().values() {
            if other.term.get() < term && rand::random_bool(TAKEOVER_PROBABILITY) {
                drop(spawn_local(self.clone().revoke(connection.clone(), other.clone())));
            }
        }
    }

    /// Now and then queries or revokes a lease. The tasks end with their timeouts.
    fn visit_any_lease(&self, connection: &Rc<Connection>) {
        let leases: Vec<_> = self.leases.borrow().values().cloned().collect();
        if rand::random_bool(QUERY_PROBABILITY) {
            drop(spawn_local(self.clone().check_time_to_live(connection.clone(), pick(&leases))));
        } else if rand::random_bool(REVOKE_PROBABILITY) {
            drop(spawn_local(self.clone().revoke(connection.clone(), pick(&leases))));
        }
    }

    async fn revoke(self, connection: Rc<Connection>, held: Rc<HeldLease>) -> Result<()> {
        ensure!(!held.is_given_up.replace(true), "another holder revokes the lease");
        self.shared.record.borrow_mut().give_up_lease(&held.lease.key);
        let request = LeaseRevokeRequest { id: held.lease.id };
        let response: AnyResponse = connection.unary("Lease/LeaseRevoke", &request).await?;
        let cluster = response.header.context("no header")?.cluster_id;
        trace::count("client lease revocation");
        held.gone_on.set(Some((connection.server, cluster)));
        held.revoked.notify_one();
        Ok(())
    }

    /// The response must reflect every renewal and revocation that was acknowledged before the request.
    async fn check_time_to_live(
        self,
        connection: Rc<Connection>,
        held: Rc<HeldLease>,
    ) -> Result<()> {
        let (promised, gone_on) = (held.promised.get(), held.gone_on.get());
        let request = LeaseTimeToLiveRequest { id: held.lease.id, keys: false };
        let asking = async {
            let method = "Lease/LeaseTimeToLive";
            let mut call = connection.begin(method, &request, true, rand::random()).await?;
            call.next::<LeaseTimeToLiveResponse>().await
        };
        let response = timeout(SILENCE_MAX, asking).await??;
        let (ttl_s, cluster) = (response.ttl, response.header.context("no header")?.cluster_id);
        trace::count("client lease query");
        let (server, key) = (connection.server, &held.lease.key);
        let bound = lineage::lease_bound(held.cluster, cluster, key).saturating_sub(clock::now());
        let left = promised.saturating_duration_since(Instant::now()).min(bound);
        // The TTL is rounded down to seconds, and within a tick processes do not agree on the time.
        let is_short = left > Duration::from_secs(ttl_s.unsigned_abs() + 1) + 2 * TICK;
        let mut record = self.shared.record.borrow_mut();
        if ttl_s < 0 {
            record.lease_is_gone(cluster, key);
            held.gone_on.set(Some((server, cluster)));
        } else if let Some((other, gone_in)) = gone_on
            && !held.may_exist(cluster, gone_in)
        {
            record.lease_violation(key, format!(
                "server {server} reports a TTL of {ttl_s} s for {key}, after server {other} has reported the lease as \
                 revoked"
            ));
        } else if is_short && !held.is_given_up.get() {
            record.lease_violation(key, format!(
                "server {server} reports a TTL of {ttl_s} s for {key}, which is promised for another {left:.2?}"
            ));
        }
        Ok(())
    }
}
