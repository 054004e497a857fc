//! When a starting member begins to serve clients, and what it reports to the service manager until then.

use std::time::Duration;

use quorate_tests::{
    Cluster, ClusterConfig, Server, Suite, WebRequest, cases, eventually, eventually_every, fetch,
    noise, pb,
};

use crate::admin::manager::MockServiceManager;
use crate::bootstrap::disks::put;

/// Transactions that a member misses, and keys in each.
const TXNS_MISSED: usize = 60;
const KEYS_PER_TXN: usize = 100;

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        first_response_of_a_restarted_member_has_every_key,
        startup_extends_the_service_manager_timeout,
        startup_without_a_quorum_keeps_extending_the_timeout,
        a_member_that_never_caught_up_serves_nothing,
        an_added_voter_that_says_ready_serves_writes
    );
}

fn fill(txn: usize) -> pb::TxnRequest {
    let put = |key: usize| pb::RequestOp {
        request: Some(pb::Request::Put(pb::PutRequest {
            key: format!("k{txn:04}-{key:04}").into_bytes().into(),
            value: noise(1000),
            ..Default::default()
        })),
    };
    pb::TxnRequest { success: (0..KEYS_PER_TXN).map(put).collect(), ..Default::default() }
}

async fn first_response_of_a_restarted_member_has_every_key(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(3)).await;
    let away = cluster.follower().await;
    let client = cluster.members[cluster.leader().await].client();
    cluster.members[away].kill();
    for txn in 0..TXNS_MISSED {
        client.txn(fill(txn)).await.unwrap();
    }
    cluster.members[away].start();
    let returning = cluster.members[away].client();
    let count = eventually("the member responds", async || {
        let all = pb::RangeRequest {
            key: b"k".to_vec().into(),
            range_end: b"l".to_vec().into(),
            count_only: true,
            serializable: true,
            ..Default::default()
        };
        returning.range(all).await.ok().map(|answer| answer.count)
    })
    .await;
    assert_eq!(count, i64::try_from(TXNS_MISSED * KEYS_PER_TXN).unwrap());
}

async fn startup_extends_the_service_manager_timeout(server: Server) {
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(1));
    let manager = MockServiceManager::listen(cluster.directory());
    cluster.members[0].set_env("NOTIFY_SOCKET", manager.address());
    cluster.members[0].start();
    cluster.members[0].ready().await;
    cluster.client().put(put("a")).await.unwrap();
    let mut heard = Vec::new();
    eventually("the member reports readiness", async || {
        heard.extend(manager.heard());
        heard.iter().any(|line| line == "READY=1").then_some(())
    })
    .await;
    let place = |begin: &str| heard.iter().position(|line| line.starts_with(begin));
    assert!(place("EXTEND_TIMEOUT_USEC=").unwrap() < place("READY=1").unwrap(), "{heard:?}");
}

/// The database looks as if the member had lost its leader before applying its own membership entry.
async fn a_member_that_never_caught_up_serves_nothing(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(3)).await;
    cluster.client().put(put("a")).await.unwrap();
    for member in &mut cluster.members {
        member.terminate();
        member.exits_within(Duration::from_secs(60)).await;
    }
    crate::forged::forge(&cluster.members[0], |store| {
        store.members().into_iter().map(|it| store::Change::MemberRemoved(it.member)).collect()
    });
    cluster.members[0].clear_log();
    cluster.members[0].start();
    let log = eventually("the member logs that it needs an operator", async || {
        Some(cluster.members[0].log()).filter(|log| log.contains("no_data"))
    })
    .await;
    assert!(!log.contains("ready to serve"), "{log}");
    cluster.members[1].start();
    let client = cluster.members[0].client();
    let range = pb::RangeRequest { key: "a".into(), serializable: true, ..Default::default() };
    let found =
        eventually("the member serves", async || client.range(range.clone()).await.ok()).await;
    assert_eq!(found.kvs.len(), 1);
}

/// A member without a quorum extends its start timeout, because a restart by the service manager would not help.
async fn startup_without_a_quorum_keeps_extending_the_timeout(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(3)).await;
    for member in &mut cluster.members {
        member.kill();
    }
    let manager = MockServiceManager::listen(cluster.directory());
    cluster.members[0].set_env("NOTIFY_SOCKET", manager.address());
    cluster.members[0].start();
    let client = cluster.members[0].client();
    eventually("the member serves its local data", async || {
        let range = pb::RangeRequest { key: "a".into(), serializable: true, ..Default::default() };
        client.range(range).await.ok()
    })
    .await;
    let mut heard = Vec::new();
    eventually("the member extends its start timeout again", async || {
        heard.extend(manager.heard());
        let asked = heard.iter().filter(|line| line.starts_with("EXTEND_TIMEOUT_USEC="));
        (asked.count() > 1).then_some(())
    })
    .await;
    assert!(!heard.iter().any(|line| line == "READY=1"), "{heard:?}");
}

/// Each sign of readiness is followed by one write, without a retry.
async fn an_added_voter_that_says_ready_serves_writes(server: Server) {
    for sign in ["log", "/health", "/readyz"] {
        let mut cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
        let (first, new) = (cluster.client(), cluster.joining_member("m2"));
        let peer_urls = vec![cluster.members[new].peer_url()];
        first.member_add(pb::MemberAddRequest { peer_urls, is_learner: false }).await.unwrap();
        cluster.set_initial_cluster(new, &[0, new]);
        let member = &mut cluster.members[new];
        member.start();
        let is_ready = async || match sign {
            "log" => member.log().contains("ready to serve client requests"),
            path => fetch(WebRequest::get(&member.client_address(), path))
                .await
                .is_ok_and(|page| page.status == 200),
        };
        let (pause, limit) = (Duration::from_millis(1), Duration::from_secs(30));
        eventually_every(pause, limit, sign, async || is_ready().await.then_some(())).await;
        let listed =
            first.member_list(pb::MemberListRequest { linearizable: true }).await.unwrap().members;
        assert!(listed.iter().all(|it| !it.is_learner && !it.name.is_empty()), "{listed:?}");
        member.client().put(put("a")).await.expect(sign);
    }
}
