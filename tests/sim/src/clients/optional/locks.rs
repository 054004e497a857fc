//! Clients that compete for one lock with `Lock` and `Campaign`, which share a queue. They cancel and retry their calls.
//!
//! A call may return only when its key is the oldest in the queue. The holder then writes with `Proclaim`, and the
//! revisions of all such writes must have the order of the holders' fencing tokens.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use api::etcdserverpb::{
    LeaseGrantRequest, LeaseRevokeRequest, RangeRequest, RangeResponse, ResponseHeader,
};
use api::v3electionpb::{
    CampaignRequest, CampaignResponse, LeaderKey, ProclaimRequest, ProclaimResponse, ResignRequest,
};
use api::v3lockpb::{LockRequest, LockResponse, UnlockRequest};
use bytes::Bytes;
use store::LeaseId;
use tokio::time::{Instant, sleep, timeout};

use crate::clients::grpc::Connection;
use crate::clients::record::text;
use crate::clients::{Clients, Shared};
use crate::machine::clock::{self, TICK, seconds_between};
use crate::setup::pick;
use crate::{lineage, trace};

const CONTENDERS: usize = 3;
const NAME: &str = "lock";

/// The leases are never renewed, so some expire in the queue.
const TTLS_S: [i64; 3] = [3, 8, 8];

/// The calls with one lease.
const ATTEMPTS_MAX: usize = 3;

/// The longest waits before a call is canceled, in seconds: during its commit, in the queue, or hardly ever.
const PATIENCES_MAX_S: [f64; 4] = [0.15, 1.0, 12.0, 12.0];

const PAUSE_MAX_S: f64 = 6.0;
const HOLD_MAX_S: f64 = 2.0;

/// The acknowledged writes, by their revision.
type Writes = RefCell<BTreeMap<i64, FencedWrite>>;

struct FencedWrite {
    holder: LeaderKey,
    cluster: u64,
    /// When the holder's turn began.
    since: Duration,
}

/// One client's use of the lock, with one lease.
struct Turn<'a> {
    shared: &'a Shared,
    writes: &'a Writes,
    connection: Connection,
    lease: i64,
    began_at: Duration,
    /// Until when the key must exist. `None` after a failed call, whose cleanup may delete the key at any time.
    kept_until: Option<Instant>,
}

/// A successful call.
struct Acquisition {
    key: Bytes,
    header: ResponseHeader,
    /// The key's create revision, which only `Campaign` reports. The header of `Lock` has the revision of the handover.
    created: Option<i64>,
}

pub fn start(clients: &Clients) {
    let writes = Rc::default();
    for _ in 0..CONTENDERS {
        drop(clients.process.spawn(run(clients.shared.clone(), Rc::clone(&writes))));
    }
}

async fn run(shared: Rc<Shared>, writes: Rc<Writes>) {
    loop {
        sleep(seconds_between(0.0, PAUSE_MAX_S)).await;
        let (connection, lease) = (shared.connect().await, rand::random_range(1..i64::MAX));
        if shared.is_read_only.get() {
            return;
        }
        let turn = Turn {
            shared: &shared,
            writes: &writes,
            connection,
            lease,
            began_at: clock::now(),
            kept_until: None,
        };
        let _ended = turn.take().await;
    }
}

impl Turn<'_> {
    async fn take(mut self) -> Result<()> {
        self.grant().await?;
        let acquisition = self.acquire().await?;
        let holder = self.check_queue(acquisition).await?;
        self.write(&holder).await?;
        sleep(seconds_between(0.0, HOLD_MAX_S)).await;
        self.write(&holder).await?;
        self.release(&holder).await?;
        if rand::random() && self.proclaim(&holder).await?.is_some() {
            self.report(format!("{} could write after its release", describe(&holder)));
        }
        Ok(())
    }

    async fn grant(&mut self) -> Result<()> {
        let request = LeaseGrantRequest { id: self.lease, ttl: pick(&TTLS_S) };
        self.shared.record.borrow_mut().late_leases.used(LeaseId(self.lease));
        self.kept_until = Some(Instant::now() + Duration::from_secs(request.ttl.unsigned_abs()));
        self.connection.unary("Lease/LeaseGrant", &request).await
    }

    /// At most one attempt is a `Lock`. Its key has no value, and a key that gets one value twice counts as a write that
    /// was applied twice.
    async fn acquire(&mut self) -> Result<Acquisition> {
        let locks_at = pick(&[0, 0, 1, ATTEMPTS_MAX]);
        for attempt in 0..ATTEMPTS_MAX {
            ensure!(!self.shared.is_read_only.get(), "the clients have stopped writing");
            let patience = seconds_between(0.0, pick(&PATIENCES_MAX_S));
            let outcome = timeout(patience, self.call(attempt == locks_at)).await;
            if let Ok(Ok(acquisition)) = outcome {
                trace::count("client lock");
                return Ok(acquisition);
            }
            trace::count("client failed or canceled lock");
            self.kept_until = None;
            if rand::random() {
                self.connection = self.shared.connect().await;
            }
        }
        bail!("the lock is taken")
    }

    async fn call(&self, is_lock: bool) -> Result<Acquisition> {
        let (name, lease) = (Bytes::from(NAME), self.lease);
        if is_lock {
            let (method, request) = ("v3lockpb.Lock/Lock", LockRequest { name, lease });
            let mut call = self.connection.begin(method, &request, true, rand::random()).await?;
            let LockResponse { header, key } = call.next().await?;
            return Ok(Acquisition { key, header: header.context("no header")?, created: None });
        }
        let method = "v3electionpb.Election/Campaign";
        let request = CampaignRequest { name, lease, value: unique_value() };
        let mut call = self.connection.begin(method, &request, true, rand::random()).await?;
        let CampaignResponse { header, leader } = call.next().await?;
        let LeaderKey { key, rev, .. } = leader.context("no leader key")?;
        Ok(Acquisition { key, header: header.context("no header")?, created: Some(rev) })
    }

    /// Checks that no older key is in the queue: at the handover if its revision is known, and otherwise now.
    async fn check_queue(&self, acquisition: Acquisition) -> Result<LeaderKey> {
        let Acquisition { key, header, created } = acquisition;
        let request = RangeRequest {
            key: format!("{NAME}/").into(),
            range_end: format!("{NAME}0").into(),
            revision: if created.is_some() { 0 } else { header.revision },
            ..RangeRequest::default()
        };
        let response: RangeResponse = self.connection.unary("KV/Range", &request).await?;
        let own = response.kvs.iter().find(|it| it.key == key).map(|it| it.create_revision);
        let first = response.kvs.iter().map(|it| it.create_revision).min();
        let rev = created.or(own).filter(|rev| first.is_none_or(|first| first >= *rev));
        if rev.is_none() {
            let queue: Vec<_> =
                response.kvs.iter().map(|it| (text(&it.key), it.create_revision)).collect();
            self.report(format!(
                "{} (created at {created:?}) got the lock with a response at revision {}, but the keys in the queue \
                 and their create revisions are {queue:?}",
                text(&key),
                header.revision
            ));
        }
        let rev = rev.context("the lock is not held")?;
        Ok(LeaderKey { name: NAME.into(), key, rev, lease: self.lease })
    }

    /// Fails if the holder has lost the lock.
    async fn write(&self, holder: &LeaderKey) -> Result<()> {
        let Some(ResponseHeader { cluster_id: cluster, revision, .. }) =
            self.proclaim(holder).await?
        else {
            if self.kept_until.is_some_and(|until| Instant::now() + TICK < until) {
                self.report(format!("{} lost the lock while its lease lasted", describe(holder)));
            }
            bail!("the lock is lost");
        };
        let mut writes = self.writes.borrow_mut();
        // A holder's key may be back in the queue if a recovery has lost its release, and with it all later writes.
        let before = writes
            .range(..revision)
            .rfind(|(earlier, it)| lineage::has_revision(it.cluster, cluster, **earlier))
            .filter(|(_, it)| it.holder.rev > holder.rev);
        let after = writes
            .range(revision..)
            .find(|(_, it)| lineage::has_revision(cluster, it.cluster, revision))
            .filter(|(_, it)| it.holder.rev < holder.rev);
        if let Some((other_revision, other)) = before.or(after) {
            self.report_since(other.since.min(self.began_at), format!(
                "the lock had two holders: {} wrote at revision {revision}, and {} at {other_revision}",
                describe(holder),
                describe(&other.holder)
            ));
        }
        writes.insert(
            revision,
            FencedWrite { holder: holder.clone(), cluster, since: self.began_at },
        );
        trace::count("client fenced write");
        Ok(())
    }

    /// The header of the write; `None` if the holder's key is gone.
    async fn proclaim(&self, holder: &LeaderKey) -> Result<Option<ResponseHeader>> {
        let request = ProclaimRequest { leader: Some(holder.clone()), value: unique_value() };
        let method = "v3electionpb.Election/Proclaim";
        match self.connection.unary::<ProclaimResponse>(method, &request).await {
            Ok(response) => Ok(Some(response.header.context("no header")?)),
            Err(error) if super::has_text(&error, "election: not leader") => Ok(None),
            Err(error) => Err(error),
        }
    }

    async fn release(&self, holder: &LeaderKey) -> Result<()> {
        match rand::random_range(0..10) {
            0..4 => {
                let request = UnlockRequest { key: holder.key.clone() };
                self.connection.unary("v3lockpb.Lock/Unlock", &request).await
            }
            4..7 => {
                let request = ResignRequest { leader: Some(holder.clone()) };
                self.connection.unary("v3electionpb.Election/Resign", &request).await
            }
            7..9 => {
                let request = LeaseRevokeRequest { id: self.lease };
                self.connection.unary("Lease/LeaseRevoke", &request).await
            }
            _ => bail!("the holder leaves the lock to its lease"),
        }
    }

    fn report(&self, violation: String) {
        self.report_since(self.began_at, violation);
    }

    fn report_since(&self, since: Duration, violation: String) {
        let text = format!("on server {}, {violation}", self.connection.server);
        self.shared.record.borrow_mut().violation_unless_forked(since, text);
    }
}

fn describe(holder: &LeaderKey) -> String {
    format!("{} (created at revision {})", text(&holder.key), holder.rev)
}

fn unique_value() -> Bytes {
    super::unique_value().into()
}
