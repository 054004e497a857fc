//! Network partitions.

use std::slice::from_ref;
use std::time::Instant;

use super::{PAST_DEAD_AFTER_S, serve_past_dead_after};
use crate::scenarios::kubelet::{Kubelet, Pod, followers, holds, leader, until, voters};

pub async fn minority_with_leader(kubelet: Kubelet, size: usize) {
    let mut pods = kubelet.cluster(size).await;
    let old = leader(&pods).await;
    pods.sort_by_key(|pod| *pod != old);
    let ids = voters(&pods).await;
    let (minority, majority) = pods.split_at(size / 2);
    kubelet.start_clock();
    kubelet.partition(minority, majority);
    let elected = async {
        leader(majority).await;
        kubelet.record("new leader");
        kubelet.writes(majority).await;
    };
    tokio::join!(elected, stay_without_quorum(&kubelet, minority));
    heals(&kubelet, &pods, &ids).await;
}

/// Meanwhile a standby keeps requesting to replace a dead member.
pub async fn member_reachable_by_another_peer_is_not_replaced(kubelet: Kubelet) {
    let pods = kubelet.initial_members(3);
    let standby = kubelet.joining_member("standby", &pods);
    kubelet.pods().iter().for_each(|pod| pod.set_env("ETCD_CLUSTER_SIZE", 3));
    let ids = kubelet.start(&pods).await;
    standby.start();
    let (leader, followers) = (leader(&pods).await, followers(&pods).await);
    kubelet.start_clock();
    kubelet.cut(&followers[..1], from_ref(&leader));
    serve_past_dead_after(&kubelet, &followers[1..]).await;
    serve_past_dead_after(&kubelet, &followers[1..]).await;
    assert!(standby.is_running() && !standby.is_ready().await);
    heals(&kubelet, &pods, &ids).await;
}

async fn stay_without_quorum(kubelet: &Kubelet, pods: &[Pod]) {
    let cut = Instant::now();
    for pod in pods {
        let has_none = async || (pod.status().await?.leader == 0).then_some(());
        until(&format!("{pod:?} knows no leader"), has_none).await;
    }
    kubelet.record("stepped down");
    let term = pods[0].header().await.raft_term;
    holds(PAST_DEAD_AFTER_S, "no write without a quorum", async || {
        pods.iter().all(|pod| kubelet.written_since(cut, pod) == 0)
    })
    .await;
    let serves = pods.iter().map(async |pod| tokio::join!(pod.is_ready(), pod.members()));
    for answers in futures::future::join_all(serves).await {
        assert_eq!(answers, (false, None));
    }
    assert_eq!(pods[0].header().await.raft_term, term, "pre-vote keeps the term");
}

async fn heals(kubelet: &Kubelet, pods: &[Pod], ids: &[u64]) {
    kubelet.start_clock();
    kubelet.heal();
    assert_eq!(kubelet.healthy(pods).await, ids);
    kubelet.record("healed");
}
