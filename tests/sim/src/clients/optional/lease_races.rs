//! Clients that use a lease just when its state changes: right after its grant or revocation through another member, at
//! its deadline, and once it has been idle for long enough to have a checkpoint.

use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use api::etcdserverpb::{
    LeaseGrantRequest, LeaseKeepAliveRequest, LeaseKeepAliveResponse, LeaseRevokeRequest,
    LeaseTimeToLiveRequest, LeaseTimeToLiveResponse, ResponseHeader,
};
use futures::future::try_join;
use store::LeaseId;
use tokio::time::{sleep, timeout};

use crate::clients::grpc::{AnyResponse, Connection};
use crate::clients::{Clients, Shared};
use crate::machine::clock::{self, TICK, seconds_between};
use crate::machine::steps::{self, Hold};
use crate::state::lease_promises;
use crate::trace;

/// One client for each entry.
const RACES: [Race; 5] =
    [Race::Revocation, Race::Expiry, Race::Checkpoint, Race::Checkpoint, Race::Checkpoint];

const SHORT_TTL_S: i64 = 3;
const LONG_TTL_S: i64 = 20;

/// How many leases a client uses before it chooses other members.
const ROUNDS: usize = 5;
const IDLE_RENEWALS: usize = 8;

/// Outlasts a member's own timeouts, so that a renewal can wait through a quorum loss.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(12);

/// Some revocations are applied late by all members but the one that acknowledges them.
const LAG_PROBABILITY: f64 = 0.2;
const LAG: Duration = Duration::from_millis(300);

/// What a client's renewals race with.
#[derive(Clone, Copy)]
enum Race {
    Revocation,
    Expiry,
    Checkpoint,
}

struct Client<'a> {
    shared: &'a Shared,
    /// For grants and revocations.
    writer: Connection,
    /// For renewals and queries.
    reader: Connection,
}

#[derive(Debug)]
struct GrantedLease {
    id: i64,
    cluster_id: u64,
    requested_at: Duration,
    /// The lease cannot expire before this time.
    granted_until: Duration,
    is_revoked: bool,
}

pub fn start(clients: &Clients) {
    for race in RACES {
        drop(clients.process.spawn(run(clients.shared.clone(), race)));
    }
}

async fn run(shared: Rc<Shared>, race: Race) {
    while !shared.is_read_only.get() {
        let (writer, reader) = (shared.connect().await, shared.connect().await);
        let client = Client { shared: &shared, writer, reader };
        for _ in 0..ROUNDS {
            shared.pause(seconds_between(0.2, 2.0)).await;
            let outcome = match race {
                Race::Revocation => client.use_after_revocation().await,
                Race::Expiry => client.renew_at_deadline().await,
                Race::Checkpoint => client.renew_rarely().await,
            };
            if outcome.is_err() {
                break;
            }
        }
    }
}

impl Client<'_> {
    async fn use_after_revocation(&self) -> Result<()> {
        let mut lease = self.grant(SHORT_TTL_S).await?;
        try_join(self.renew(&lease), self.query(&lease)).await?;
        self.ensure_writable()?;
        if rand::random_bool(LAG_PROBABILITY) {
            let (exempt, until) = (self.writer.server, clock::now() + LAG);
            steps::hold(Hold { step: "entries committed", exempt, until });
        }
        let request = LeaseRevokeRequest { id: lease.id };
        let response: AnyResponse = self.writer.unary("Lease/LeaseRevoke", &request).await?;
        ensure!(cluster_id(response.header)? == lease.cluster_id, "the cluster has changed");
        lease.is_revoked = true;
        try_join(self.renew(&lease), self.query(&lease)).await.map(drop)
    }

    async fn renew_at_deadline(&self) -> Result<()> {
        let lease = self.grant(SHORT_TTL_S).await?;
        let ttl_s = SHORT_TTL_S as f64;
        let deadline = sleep(seconds_between(ttl_s - 0.01, ttl_s + 0.04));
        self.renew(&lease).await?;
        deadline.await;
        self.renew(&lease).await.map(drop)
    }

    async fn renew_rarely(&self) -> Result<()> {
        let lease = self.grant(LONG_TTL_S).await?;
        for _ in 0..IDLE_RENEWALS {
            ensure!(self.renew(&lease).await? > 0, "the lease has expired");
            sleep(seconds_between(2.0, 7.0)).await;
        }
        Ok(())
    }

    async fn grant(&self, ttl_s: i64) -> Result<GrantedLease> {
        self.ensure_writable()?;
        let (id, requested_at) = (rand::random_range(1..i64::MAX), clock::now());
        let granted_until = clock::now() + Duration::from_secs(ttl_s.unsigned_abs());
        let request = LeaseGrantRequest { ttl: ttl_s, id };
        let response: AnyResponse = self.writer.unary("Lease/LeaseGrant", &request).await?;
        let cluster_id = cluster_id(response.header)?;
        Ok(GrantedLease { id, cluster_id, requested_at, granted_until, is_revoked: false })
    }

    /// Returns the TTL in seconds.
    async fn renew(&self, lease: &GrantedLease) -> Result<i64> {
        self.ensure_writable()?;
        self.shared.record.borrow_mut().late_leases.renewal_sent(LeaseId(lease.id));
        let (sent_at, request) = (clock::now(), LeaseKeepAliveRequest { id: lease.id });
        let renewing = async {
            let mut call = self.reader.begin("Lease/LeaseKeepAlive", &request, true, false).await?;
            call.next::<LeaseKeepAliveResponse>().await
        };
        let response = timeout(RENEWAL_TIMEOUT, renewing).await??;
        self.shared.record.borrow_mut().late_leases.renewal_answered(LeaseId(lease.id));
        trace::count("client lease renewal");
        lease_promises::note(sent_at, &response);
        ensure!(cluster_id(response.header)? == lease.cluster_id, "the cluster has changed");
        self.check_existence("renewal", lease, response.ttl > 0);
        Ok(response.ttl)
    }

    async fn query(&self, lease: &GrantedLease) -> Result<()> {
        let request = LeaseTimeToLiveRequest { id: lease.id, keys: false };
        let response: LeaseTimeToLiveResponse =
            self.reader.unary("Lease/LeaseTimeToLive", &request).await?;
        trace::count("client lease query");
        ensure!(cluster_id(response.header)? == lease.cluster_id, "the cluster has changed");
        self.check_existence("TTL query", lease, response.ttl >= 0);
        Ok(())
    }

    fn check_existence(&self, request: &str, lease: &GrantedLease, is_found: bool) {
        let report = |finding: &str| {
            let (reader, writer) = (self.reader.server, self.writer.server);
            let text =
                format!("a {request} on server {reader} {finding} on server {writer}: {lease:?}");
            self.shared.record.borrow_mut().violation_unless_forked(lease.requested_at, text);
        };
        if is_found && lease.is_revoked {
            report("finds a lease that was revoked");
        }
        // Within a tick, processes do not agree on the time.
        let may_have_expired = clock::now() + 2 * TICK >= lease.granted_until;
        if !is_found && !lease.is_revoked && !may_have_expired {
            report("misses a lease that was granted");
        }
    }

    fn ensure_writable(&self) -> Result<()> {
        ensure!(!self.shared.is_read_only.get(), "the clients have stopped writing");
        Ok(())
    }
}

fn cluster_id(header: Option<ResponseHeader>) -> Result<u64> {
    Ok(header.context("no header")?.cluster_id)
}
