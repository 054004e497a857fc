//! All programs on one cluster, and what must hold for them after each step.

use std::collections::BTreeSet;
use std::time::Instant;

use futures::future::join_all;
use quorate_tests::{Client, Cluster, Member, pb};

use super::coredns::CoreDns;
use super::etcdctl::Etcdctl;
use super::operation::retry;
use super::patroni::Patroni;
use super::tools::{ETCDCTL_3_3, ETCDCTL_3_4};
use super::traefik::Traefik;
use super::vault::Vault;

/// One lease for each Patroni node, one for Vault's lock and one for each etcdctl's lock.
const LEASE_COUNT: usize = 5;

/// The running programs. Drop them before the cluster, whose directory holds their files.
pub struct Workload {
    pub patroni: Patroni,
    vault: Vault,
    coredns: CoreDns,
    traefik: Traefik,
    etcdctl_3_3: Etcdctl,
    etcdctl_3_4: Etcdctl,
    /// The leases that the programs held after the first round. A program that loses its lease has lost its lock or role.
    leases: BTreeSet<i64>,
    /// The highest raft term that a member has reported.
    term: u64,
    /// The number of calls of [`Workload::operate`], which makes the data of each call distinct.
    round: u8,
    started: Instant,
}

impl Workload {
    /// Starts each program with the addresses of all members. The first member must be running.
    pub async fn start(cluster: &Cluster) -> Self {
        let started = Instant::now();
        let coredns = CoreDns::start(cluster);
        let (patroni, vault, traefik, etcdctl_3_3, etcdctl_3_4) = tokio::join!(
            Patroni::start(cluster),
            Vault::start(cluster),
            Traefik::start(cluster),
            Etcdctl::start(ETCDCTL_3_3, cluster),
            Etcdctl::start(ETCDCTL_3_4, cluster),
        );
        let (leases, term, round) = (BTreeSet::new(), 0, 0);
        Self {
            patroni,
            vault,
            coredns,
            traefik,
            etcdctl_3_3,
            etcdctl_3_4,
            leases,
            term,
            round,
            started,
        }
    }

    /// Has each program do its next ordinary operation after `step`, and checks that none has lost its lease.
    pub async fn operate(&mut self, cluster: &Cluster, step: &str) {
        eprintln!("after {step}, at {:.0?}:", self.started.elapsed());
        self.round += 1;
        let store = running(cluster).next().unwrap().client();
        self.check_terms(cluster).await;
        tokio::join!(
            self.patroni.operate(self.round),
            self.vault.operate(self.round),
            self.coredns.operate(&store, self.round),
            self.traefik.operate(&store, self.round),
            self.etcdctl_3_3.operate(self.round),
            self.etcdctl_3_4.operate(self.round),
        );
        self.check_terms(cluster).await;
        let leases = leases_with_keys(&store).await;
        if self.round == 1 {
            assert_eq!(leases.len(), LEASE_COUNT);
            self.leases.clone_from(&leases);
        }
        assert_eq!(leases, self.leases, "a program lost its lease after {step}");
    }

    /// Waits until each program has renewed its lease. An operation alone is too short to show that renewals go on.
    pub async fn wait_for_renewals(&self, cluster: &Cluster) {
        let store = running(cluster).next().unwrap().client();
        join_all(self.leases.iter().map(|&id| wait_for_renewal(&store, id))).await;
        eprintln!("all leases renewed at {:.0?}", self.started.elapsed());
    }

    /// No running member may stay at a raft term for which Patroni would shun it.
    async fn check_terms(&mut self, cluster: &Cluster) {
        let required = self.term.max(self.patroni.required_term());
        for member in running(cluster) {
            let client = member.client();
            let what = format!("{} reports at least raft term {required}", member.name());
            let term = retry(&what, async || {
                let status =
                    client.status(pb::Empty {}).await.map_err(|error| error.to_string())?;
                let term = status.header.unwrap().raft_term;
                if term >= required { Ok(term) } else { Err(format!("its term is {term}")) }
            })
            .await;
            self.term = self.term.max(term);
        }
    }
}

fn running(cluster: &Cluster) -> impl Iterator<Item = &Member> {
    cluster.members.iter().filter(|member| member.pid().is_some())
}

/// Leaves out the lease that each Patroni node abandons when it first reads its `ttl`.
async fn leases_with_keys(store: &Client) -> BTreeSet<i64> {
    let all = pb::RangeRequest { key: "\0".into(), range_end: "\0".into(), ..Default::default() };
    let list = async || store.range(all.clone()).await.map_err(|error| error.to_string());
    let keys = retry("the store lists its keys", list).await.kvs;
    keys.iter().map(|key| key.lease).filter(|&lease| lease != 0).collect()
}

async fn wait_for_renewal(store: &Client, id: i64) {
    let mut lowest_ttl_s = i64::MAX;
    retry(&format!("lease {id:x} is renewed"), async || {
        let request = pb::LeaseTimeToLiveRequest { id, keys: false };
        let lease = store.lease_time_to_live(request).await.map_err(|error| error.to_string())?;
        assert!(lease.ttl >= 0, "lease {id:x} expired");
        lowest_ttl_s = lowest_ttl_s.min(lease.ttl);
        if lease.ttl > lowest_ttl_s { Ok(()) } else { Err("its TTL has not risen".to_owned()) }
    })
    .await;
}
