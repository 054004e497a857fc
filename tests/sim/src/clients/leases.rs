//! A client that takes a lease, attaches a key, renews the lease for a while and then lets it expire or
//! revokes it. After a revocation it uses the same ID again.

use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use api::etcdserverpb::{
    LeaseGrantRequest, LeaseGrantResponse, LeaseKeepAliveRequest, LeaseKeepAliveResponse,
    LeaseRevokeRequest, LeaseRevokeResponse,
};
use store::LeaseId;
use tokio::time::{Instant, sleep, timeout};

use super::Shared;
use super::grpc::{Call, REQUEST_TIMEOUT};
use super::keys::Session;
use crate::machine::clock::{self, seconds_between};
use crate::machine::network::MachineId;
use crate::setup::pick;
use crate::state::lease_promises;
use crate::trace;

const TTLS_S: [i64; 5] = [3, 3, 5, 12, 30];
/// Few renewals, so that there are many grants, or many.
const RENEWALS_MAX: [usize; 2] = [2, 20];

const REVOKE_PROBABILITY: f64 = 0.4;

const ABANDONED_TTL_S: i64 = 60;
const ABANDON_EVERY: Duration = Duration::from_secs(20);

/// How long etcd's Go client waits before it opens another keep-alive stream.
pub const REOPEN_PAUSE: Duration = Duration::from_millis(500);

pub struct Lease {
    pub id: i64,
    pub ttl_s: i64,
    /// The attached key. It differs for each grant of the ID.
    pub key: String,
}

pub async fn run(shared: Rc<Shared>, client: usize) {
    loop {
        let mut session = Session { shared: &shared, client, connection: shared.connect().await };
        let id = rand::random_range(1..i64::MAX);
        for number in (0..).take_while(|_| !shared.is_read_only.get()) {
            let lease = Lease { id, ttl_s: pick(&TTLS_S), key: format!("lease/{id}/{number}") };
            if grant(&session, &lease).await.is_err() {
                break;
            }
            keep_alive(&mut session, &lease).await;
            if !rand::random_bool(REVOKE_PROBABILITY) || revoke(&session, &lease).await.is_err() {
                break;
            }
        }
    }
}

/// Grants leases that are never renewed and last through several faults, as those of Kubernetes events do.
pub async fn abandon(shared: Rc<Shared>, client: usize) {
    loop {
        let session = Session { shared: &shared, client, connection: shared.connect().await };
        let id = rand::random_range(1..i64::MAX);
        let lease = Lease { id, ttl_s: ABANDONED_TTL_S, key: format!("lease/{id}") };
        if !shared.is_read_only.get() && grant(&session, &lease).await.is_ok() {
            sleep(ABANDON_EVERY).await;
        }
    }
}

/// Renews a lease on each of `servers` in turn. Like etcd's Go client, it requires a leader, has no timeout, and moves
/// on only when the stream ends.
pub async fn keep_like_the_go_client(shared: Rc<Shared>, servers: Vec<MachineId>, id: i64) {
    for server in servers {
        let _ended = renew_until_error(&shared, server, id).await;
        sleep(REOPEN_PAUSE).await;
    }
}

async fn renew_until_error(shared: &Shared, server: MachineId, id: i64) -> Result<()> {
    let (connection, request) = (shared.connect_to(server).await?, LeaseKeepAliveRequest { id });
    let mut call = connection.begin("Lease/LeaseKeepAlive", &request, false, true).await?;
    loop {
        shared.record.borrow_mut().late_leases.renewal_sent(LeaseId(id));
        let response: LeaseKeepAliveResponse = call.next().await?;
        shared.record.borrow_mut().late_leases.renewal_answered(LeaseId(id));
        ensure!(response.ttl > 0, "the lease has expired");
        let pause = Duration::from_secs(response.ttl.unsigned_abs()) / 3;
        if let Ok(ended) = timeout(pause, call.next::<()>()).await {
            return ended;
        }
        call.send(&request)?;
    }
}

/// Grants the lease and attaches its key. Returns the cluster ID.
pub async fn grant(session: &Session<'_>, lease: &Lease) -> Result<u64> {
    session.shared.record.borrow_mut().late_leases.used(LeaseId(lease.id));
    lease_promises::forget(LeaseId(lease.id));
    let (sent, request) = (Instant::now(), LeaseGrantRequest { ttl: lease.ttl_s, id: lease.id });
    let granted: LeaseGrantResponse =
        session.connection.unary("Lease/LeaseGrant", &request).await?;
    let cluster = granted.header.context("no header")?.cluster_id;
    note_valid(session.shared, cluster, lease, sent, granted.ttl);
    session.put(&lease.key, lease.id).await?;
    Ok(cluster)
}

/// Revokes at once, or so late that the revocation races with expiry.
async fn revoke(session: &Session<'_>, lease: &Lease) -> Result<()> {
    if lease.ttl_s == TTLS_S[0] {
        sleep(seconds_between(0.9 * lease.ttl_s as f64, lease.ttl_s as f64)).await;
    }
    ensure!(!session.shared.is_read_only.get(), "the clients have stopped writing");
    session.shared.record.borrow_mut().give_up_lease(&lease.key);
    let request = LeaseRevokeRequest { id: lease.id };
    let _: LeaseRevokeResponse = session.connection.unary("Lease/LeaseRevoke", &request).await?;
    trace::count("client lease revocation");
    if rand::random() && renew(session, &mut None, lease.id).await?.1 > 0 {
        let text = format!("{} was renewed after its revocation", lease.key);
        session.shared.record.borrow_mut().lease_violation(&lease.key, text);
    }
    Ok(())
}

/// Renews late in the lease's life, so that renewals race with expiry.
async fn keep_alive(session: &mut Session<'_>, lease: &Lease) {
    let (shared, ttl_s, mut call) = (session.shared, lease.ttl_s, None);
    for _ in 0..rand::random_range(0..=pick(&RENEWALS_MAX)) {
        if call.is_some() {
            sleep(seconds_between(0.3 * ttl_s as f64, 1.05 * ttl_s as f64)).await;
        }
        if shared.is_read_only.get() {
            return;
        }
        let sent = Instant::now();
        match renew(session, &mut call, lease.id).await {
            Ok((cluster, ttl_s)) if ttl_s > 0 => note_valid(shared, cluster, lease, sent, ttl_s),
            Ok((cluster, _)) => {
                return shared.record.borrow_mut().lease_is_gone(cluster, &lease.key);
            }
            Err(_) => (session.connection, call) = (shared.connect().await, None),
        }
    }
}

/// Returns the cluster ID and the TTL in seconds.
async fn renew(session: &Session<'_>, call: &mut Option<Call>, id: i64) -> Result<(u64, i64)> {
    session.shared.record.borrow_mut().late_leases.renewal_sent(LeaseId(id));
    let (sent_at, request) = (clock::now(), LeaseKeepAliveRequest { id });
    let call = match call {
        Some(call) => call.send(&request).map(|()| call)?,
        None => call.insert(session.connection.stream("Lease/LeaseKeepAlive", &request).await?),
    };
    let response: LeaseKeepAliveResponse = timeout(REQUEST_TIMEOUT, call.next()).await??;
    session.shared.record.borrow_mut().late_leases.renewal_answered(LeaseId(id));
    trace::count("client lease renewal");
    lease_promises::note(sent_at, &response);
    Ok((response.header.context("no header")?.cluster_id, response.ttl))
}

fn note_valid(shared: &Shared, cluster: u64, lease: &Lease, sent: Instant, ttl_s: i64) {
    shared.record.borrow_mut().lease_is_valid(
        cluster,
        lease.key.clone(),
        sent + Duration::from_secs(ttl_s.unsigned_abs()),
    );
}
