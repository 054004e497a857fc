//! A client that takes a lease, attaches a key, renews the lease for a while and then lets it expire.

use std::rc::Rc;
use std::time::Duration;

use anyhow::Result;
use api::etcdserverpb::{
    LeaseGrantRequest, LeaseGrantResponse, LeaseKeepAliveRequest, LeaseKeepAliveResponse,
};
use tokio::time::{Instant, sleep, timeout};

use super::Shared;
use super::grpc::{Call, REQUEST_TIMEOUT};
use super::keys::Session;
use crate::machine::clock::seconds_between;
use crate::machine::network::MachineId;
use crate::setup::pick;
use crate::trace;

const TTLS_S: [i64; 5] = [3, 3, 5, 12, 30];
/// Few renewals, so that there are many grants, or many.
const RENEWALS_MAX: [usize; 2] = [2, 20];

/// The key that is attached to a lease.
pub fn key_of(lease: i64) -> String {
    format!("lease/{lease}")
}

pub async fn run(shared: Rc<Shared>, client: usize) {
    loop {
        let session = Session { shared: &shared, client, connection: shared.connect().await };
        if shared.is_read_only.get() {
            continue;
        }
        let (lease, ttl_s) = (rand::random_range(1..i64::MAX), pick(&TTLS_S));
        if grant(&session, lease, ttl_s).await.is_ok() {
            keep_alive(session, lease, ttl_s).await;
        }
    }
}

/// Renews the lease `id` once at `server`, and returns its TTL.
pub async fn renew_at(shared: Rc<Shared>, server: MachineId, id: i64) -> Result<i64> {
    let connection = shared.connect_to(server).await?;
    renew(&Session { shared: &shared, client: usize::MAX, connection }, &mut None, id).await
}

async fn grant(session: &Session<'_>, id: i64, ttl: i64) -> Result<()> {
    let sent = Instant::now();
    let granted: LeaseGrantResponse =
        session.connection.unary("Lease/LeaseGrant", &LeaseGrantRequest { ttl, id }).await?;
    note_valid(session.shared, id, sent, granted.ttl);
    session.put(&key_of(id), id).await
}

/// Renews late in the lease's life, so that renewals race with expiry.
async fn keep_alive(mut session: Session<'_>, id: i64, ttl_s: i64) {
    let (shared, mut call) = (session.shared, None);
    for _ in 0..rand::random_range(0..=pick(&RENEWALS_MAX)) {
        if call.is_some() {
            sleep(seconds_between(0.3 * ttl_s as f64, 1.05 * ttl_s as f64)).await;
        }
        if shared.is_read_only.get() {
            return;
        }
        let sent = Instant::now();
        match renew(&session, &mut call, id).await {
            Ok(ttl_s) if ttl_s > 0 => note_valid(shared, id, sent, ttl_s),
            Ok(_) => return shared.record.borrow_mut().lease_is_gone(&key_of(id)),
            Err(_) => (session.connection, call) = (shared.connect().await, None),
        }
    }
}

async fn renew(session: &Session<'_>, call: &mut Option<Call>, id: i64) -> Result<i64> {
    let request = LeaseKeepAliveRequest { id };
    let call = match call {
        Some(call) => call.send(&request).map(|()| call)?,
        None => call.insert(session.connection.stream("Lease/LeaseKeepAlive", &request).await?),
    };
    let response: LeaseKeepAliveResponse = timeout(REQUEST_TIMEOUT, call.next()).await??;
    trace::count("client lease renewal");
    Ok(response.ttl)
}

fn note_valid(shared: &Shared, lease: i64, sent: Instant, ttl_s: i64) {
    shared
        .record
        .borrow_mut()
        .lease_is_valid(key_of(lease), sent + Duration::from_secs(ttl_s.unsigned_abs()));
}
