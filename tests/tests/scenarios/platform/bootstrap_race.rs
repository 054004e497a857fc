//! Two sets of initial members that share only the witness.

use serde_json::json;

use super::api_server::ApiServer;
use super::tokens::Service;
use crate::scenarios::kubelet::{Kubelet, Pod, SHARED, Spec, introduce, until};

pub async fn one_set_wins_the_file(kubelet: Kubelet) {
    race(&kubelet, 2, |pod| pod.set_env("ETCD_WITNESS", format!("file:{SHARED}/formed"))).await;
}

pub async fn one_set_wins_the_token(kubelet: Kubelet) {
    let service = Service::start(&kubelet, 1).await;
    race(&kubelet, 1, |pod| pod.set_env("ETCD_WITNESS", &service.token)).await;
}

pub async fn one_set_wins_the_config_map(kubelet: Kubelet) {
    let api = ApiServer::start().await;
    api.apply(json!({"kind": "ConfigMap", "metadata": {"name": "quorate-witness"}}));
    api.gather_writes(2);
    let configure = |pod: &Pod| {
        pod.set_env("ETCD_WITNESS", "kubernetes:quorate-witness");
        api.admit(pod, json!({}));
    };
    race(&kubelet, 1, configure).await;
}

/// The sets cannot reach each other, so only the witness keeps the loser from bootstrapping.
async fn race(kubelet: &Kubelet, size: usize, configure: impl Fn(&Pod)) {
    let sets = ["a", "b"].map(|set| {
        let pods: Vec<Pod> =
            (0..size).map(|n| kubelet.pod(&format!("{set}{n}"), Spec::member())).collect();
        introduce(&pods, |pod| pod.name().to_owned());
        pods
    });
    kubelet.partition(&sets[0], &sets[1]);
    for pod in sets.iter().flatten() {
        configure(pod);
        pod.start();
        pod.pause();
    }
    kubelet.start_clock();
    sets.iter().flatten().for_each(Pod::resume);
    let is_refused = |set: &Vec<Pod>| set.iter().all(|pod| pod.exit_code() == Some(65));
    let loser = until("one set is refused", async || sets.iter().position(is_refused)).await;
    kubelet.record("other set refused");
    let winners = &sets[1 - loser];
    kubelet.healthy(winners).await;
    sets[loser][0].logs(&format!("{:x}", winners[0].header().await.cluster_id)).await;
}
