//! Candidates that keep their leases alive and lead for a long time, and a client that follows them with `Observe`.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use api::etcdserverpb::{RangeRequest, RangeResponse, ResponseHeader};
use api::v3electionpb::{
    CampaignRequest, CampaignResponse, LeaderKey, LeaderRequest, LeaderResponse, ProclaimRequest,
    ResignRequest,
};
use tokio::time::{sleep, timeout};

use super::lease_batches::{Lease, LeaseSet};
use super::{has_text, unique_value};
use crate::clients::grpc::{AnyResponse, Connection};
use crate::clients::held::Held;
use crate::clients::{Clients, Shared, findings};
use crate::lineage::{self, Kept};
use crate::machine::clock::{self, seconds_between};
use crate::setup::pick;
use crate::trace;

const CANDIDATES: usize = 2;
const NAME: &str = "election";
const TTLS_S: [i64; 2] = [8, 30];

/// The longest terms of office, in seconds.
const TERMS_MAX_S: [f64; 3] = [0.5, 8.0, 40.0];
const PROCLAIM_PAUSE_MAX_S: f64 = 3.0;

/// How long a client waits for its turn or for the next leader before it tries another member.
const SILENCE_MAX: Duration = Duration::from_secs(45);

struct Election {
    shared: Rc<Shared>,
    leases: Rc<LeaseSet>,
    /// By cluster ID: the leaders' acknowledged calls of `Proclaim`.
    proclaimed: RefCell<BTreeMap<u64, BTreeSet<Version>>>,
}

/// One value of one leader. Their order is the order in which `Observe` must report them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Version {
    created: i64,
    modified: i64,
}

struct Leader<'a> {
    key: LeaderKey,
    lease: &'a Lease,
    elected_in: u64,
    /// The cluster that must keep the key while the lease lasts. `None` after a failed `Campaign`, whose cleanup may delete
    /// the key at any time.
    kept_by: Option<u64>,
    held: Held,
}

pub fn start(clients: &Clients, leases: Rc<LeaseSet>) {
    let shared = clients.shared.clone();
    let election = Rc::new(Election { shared, leases, proclaimed: RefCell::default() });
    for _ in 0..CANDIDATES {
        drop(clients.process.spawn(election.clone().run_candidate()));
    }
    drop(clients.process.spawn(election.run_observer()));
}

impl Election {
    async fn run_candidate(self: Rc<Self>) {
        while !self.shared.is_read_only.get() {
            let mut connection = self.shared.connect().await;
            let Ok(lease) = self.leases.grant(&connection, pick(&TTLS_S)).await else { continue };
            self.leases.add(&lease);
            let _lost = self.campaign_and_lead(&mut connection, &lease).await;
            self.leases.remove(&lease);
            let _left_to_expire = self.leases.revoke(&connection, &lease).await;
        }
    }

    async fn campaign_and_lead(&self, connection: &mut Connection, lease: &Lease) -> Result<()> {
        let mut leader = self.campaign(connection, lease).await?;
        let until = clock::now() + seconds_between(0.0, pick(&TERMS_MAX_S));
        while clock::now() < until {
            ensure!(!self.shared.is_read_only.get(), "the clients have stopped writing");
            match self.proclaim(connection, &mut leader).await {
                Ok(true) => sleep(seconds_between(0.0, PROCLAIM_PAUSE_MAX_S)).await,
                Ok(false) => bail!("the leadership is lost"),
                Err(_) => *connection = self.shared.connect().await,
            }
        }
        ensure!(!self.shared.is_read_only.get(), "the clients have stopped writing");
        let request = ResignRequest { leader: Some(leader.key) };
        connection.unary("v3electionpb.Election/Resign", &request).await
    }

    /// Repeats a failed call on another member, for as long as the lease lasts.
    async fn campaign<'a>(
        &self,
        connection: &mut Connection,
        lease: &'a Lease,
    ) -> Result<Leader<'a>> {
        let (held, mut has_failed) = (Held::begin("campaign"), false);
        while self.leases.contains(lease) && !self.shared.is_read_only.get() {
            let value = unique_value().into();
            let request = CampaignRequest { name: NAME.into(), lease: lease.id, value };
            let calling = async {
                let method = "v3electionpb.Election/Campaign";
                let mut call = connection.begin(method, &request, true, rand::random()).await?;
                call.next::<CampaignResponse>().await
            };
            if let Ok(Ok(response)) = timeout(SILENCE_MAX, calling).await {
                held.note_use(connection.server);
                let cluster_id = response.header.context("no header")?.cluster_id;
                let key = response.leader.context("no leader key")?;
                let kept_by = (!has_failed).then_some(cluster_id);
                let held = Held::begin("leadership");
                return Ok(Leader { key, lease, elected_in: cluster_id, kept_by, held });
            }
            (*connection, has_failed) = (self.shared.connect().await, true);
        }
        bail!("the lease is lost")
    }

    /// Returns whether the candidate still leads.
    async fn proclaim(&self, connection: &Connection, leader: &mut Leader<'_>) -> Result<bool> {
        let (server, newest, key) = (connection.server, self.newest(), &leader.key);
        let request = ProclaimRequest { leader: Some(key.clone()), value: unique_value().into() };
        let outcome = connection.unary::<AnyResponse>("v3electionpb.Election/Proclaim", &request);
        let header = match outcome.await {
            Ok(response) => response.header.context("no header")?,
            Err(error) if has_text(&error, "election: not leader") => {
                let queue = read_queue(connection, 0).await?;
                let cluster_id = queue.header.context("no header")?.cluster_id;
                if leader.kept_by == Some(cluster_id) && leader.lease.is_promised_by(cluster_id) {
                    findings::report(format!(
                        "on server {server}, {key:?} has lost the election while its lease lasts"
                    ));
                }
                return Ok(false);
            }
            Err(error) => return Err(error),
        };
        if let Some(other) = newest.get(&header.cluster_id).filter(|it| it.created > key.rev) {
            findings::report(format!(
                "on server {server}, {key:?} has proclaimed after the later leader {other:?}"
            ));
        }
        leader.kept_by = leader.kept_by.and(Some(header.cluster_id));
        leader.held.note_use(server);
        // A cluster that lacks some writes can have an earlier leader's key again. As in etcd, `Proclaim` checks only the
        // caller's own key, so it then succeeds for a candidate that does not lead, and `Observe` omits the value.
        let may_be_displaced =
            lineage::kept(leader.elected_in, header.cluster_id) != Some(Kept::ALL);
        if may_be_displaced && !is_first_in_queue(connection, key, &header).await? {
            trace::count("client proclaimed behind a leader that a new cluster has brought back");
        } else {
            let version = Version { created: key.rev, modified: header.revision };
            self.proclaimed.borrow_mut().entry(header.cluster_id).or_default().insert(version);
        }
        Ok(true)
    }

    async fn run_observer(self: Rc<Self>) {
        while !self.shared.is_read_only.get() {
            let _ended = self.observe(&self.shared.connect().await).await;
        }
    }

    async fn observe(&self, connection: &Connection) -> Result<()> {
        let (server, newest, held) = (connection.server, self.newest(), Held::begin("observer"));
        let request = LeaderRequest { name: NAME.into() };
        let opening =
            connection.begin("v3electionpb.Election/Observe", &request, true, rand::random());
        let (mut call, mut previous) = (timeout(SILENCE_MAX, opening).await??, None);
        loop {
            let response: LeaderResponse = timeout(SILENCE_MAX, call.next()).await??;
            let header = response.header.context("no header")?;
            let pair = response.kv.context("no leader")?;
            let version = Version { created: pair.create_revision, modified: pair.mod_revision };
            let report = |cause: String| {
                findings::report(format!(
                    "an observer on server {server} got {version:?} at revision {}, {cause}",
                    header.revision
                ));
            };
            if let Some(newest) = newest.get(&header.cluster_id).filter(|it| version < **it) {
                report(format!("although {newest:?} was proclaimed before its request"));
            }
            if let Some(previous) = previous.replace(version) {
                self.check_succession(header.cluster_id, previous, version).unwrap_or_else(report);
            }
            if let Ok(queue) = read_queue(connection, header.revision).await
                && let Some(older) =
                    queue.kvs.iter().find(|it| it.create_revision < version.created)
            {
                report(format!("although {older:?} was ahead in the queue"));
            }
            trace::count("client observed leader");
            held.note_use(server);
        }
    }

    /// An observer continues with the current leader if its position is compacted. Otherwise it misses no value.
    fn check_succession(
        &self,
        cluster_id: u64,
        previous: Version,
        next: Version,
    ) -> Result<(), String> {
        if next < previous {
            return Err(format!("after {previous:?}"));
        }
        if self.shared.record.borrow().journal.may_be_compacted(previous.modified) {
            return Ok(());
        }
        if next == previous {
            return Err("twice".to_owned());
        }
        let proclaimed = self.proclaimed.borrow();
        let mut versions = proclaimed.get(&cluster_id).into_iter().flatten();
        match versions.find(|version| previous < **version && **version < next) {
            Some(missed) => Err(format!("after {previous:?}, and has missed {missed:?}")),
            None => Ok(()),
        }
    }

    /// The last acknowledged value in each cluster.
    fn newest(&self) -> BTreeMap<u64, Version> {
        let proclaimed = self.proclaimed.borrow();
        proclaimed.iter().filter_map(|(id, versions)| Some((*id, *versions.last()?))).collect()
    }
}

/// Whether `key` was the oldest key at the revision of the response with `header`.
async fn is_first_in_queue(
    connection: &Connection,
    key: &LeaderKey,
    header: &ResponseHeader,
) -> Result<bool> {
    let queue = read_queue(connection, header.revision).await?;
    Ok(queue.kvs.iter().all(|it| it.create_revision >= key.rev))
}

async fn read_queue(connection: &Connection, revision: i64) -> Result<RangeResponse> {
    let (key, range_end) = (format!("{NAME}/").into(), format!("{NAME}0").into());
    let request = RangeRequest { key, range_end, revision, ..RangeRequest::default() };
    connection.unary("KV/Range", &request).await
}
