//! Members that know nothing but the name of their StatefulSet.

use futures::future::join_all;
use serde_json::{Value, json};

use super::api_server::ApiServer;
use super::{marker_names, stay_out};
use crate::scenarios::kubelet::{Kubelet, Pod, Spec, TIME_SCALE, holds, leader, until};

const SET: &str = "quorate";
const WITNESS: &str = "quorate-witness";

/// A StatefulSet, with the pods of its first five ordinals.
struct Set {
    kubelet: Kubelet,
    api: ApiServer,
    pods: Vec<Pod>,
}

impl Set {
    /// No pod runs yet.
    async fn new(kubelet: &Kubelet, replicas: usize, policy: &str) -> Self {
        let api = ApiServer::start().await;
        let labels = json!({"app.kubernetes.io/name": SET, "tier": "store"});
        let spec = json!({"replicas": replicas, "podManagementPolicy": policy, "selector": {"matchLabels": labels}});
        api.apply(json!({"kind": "StatefulSet", "metadata": {"name": SET}, "spec": spec}));
        api.apply(json!({"kind": "ConfigMap", "metadata": {"name": WITNESS, "labels": labels}}));
        let pod = |ordinal| {
            let pod = kubelet.pod(&format!("{SET}-{ordinal}"), Spec::member());
            pod.set_env("ETCD_KUBERNETES_STATEFULSET", SET);
            pod.set_env("ETCD_WITNESS", format!("kubernetes:{WITNESS}"));
            let mut labels = labels.clone();
            labels["controller-revision-hash"] = "first".into();
            api.admit(&pod, labels);
            pod
        };
        Self { kubelet: kubelet.clone(), pods: (0..5).map(pod).collect(), api }
    }

    fn change_spec(&self, field: &str, value: Value) {
        let mut set = self.api.get("StatefulSet", SET);
        set["spec"][field] = value;
        self.api.apply(set);
    }

    /// As `kubectl scale` does it, all pods at once. Returns the member ids.
    async fn scale(&self, replicas: usize) -> Vec<u64> {
        self.api.scale(SET, replicas);
        let (staying, going) = self.pods.split_at(replicas);
        let end = async |pod: &Pod| {
            assert_eq!(pod.stop().await, 0, "{pod:?}");
            pod.delete();
        };
        join_all(going.iter().filter(|pod| pod.exists()).map(end)).await;
        self.kubelet.start(staying).await
    }
}

pub async fn a_stateful_set_grows_and_shrinks(kubelet: Kubelet) {
    let set = Set::new(&kubelet, 1, "Parallel").await;
    let first = set.scale(1).await;
    set.api.rotate_token();
    for replicas in [3, 5, 3, 1] {
        kubelet.start_clock();
        assert_eq!(set.scale(replicas).await[0], first[0]);
        kubelet.record("slowest step");
    }
    // The volume of a member that has left is still there.
    set.scale(2).await;
    let witness = set.api.get("ConfigMap", WITNESS);
    assert!(marker_names(witness["data"]["formed"].as_str().unwrap(), &set.pods[0]).await);
    assert_eq!(witness["metadata"]["labels"]["tier"], "store");
    assert_eq!(set.api.denied(), [""; 0]);
}

pub async fn two_pods_leave_and_one_leads(kubelet: Kubelet) {
    let set = Set::new(&kubelet, 5, "Parallel").await;
    let ids = set.scale(5).await;
    until("the last pod leads", async || {
        let request = quorate_tests::pb::MoveLeaderRequest { target_id: ids[4] };
        leader(&set.pods).await.client().move_leader(request).await.ok()
    })
    .await;
    kubelet.start_clock();
    assert_eq!(set.scale(3).await, ids[..3]);
    kubelet.record("three voters");
}

/// Regression test: the pod asked once, exited as a voter, and took the quorum with it.
pub async fn a_stopping_pod_waits_for_the_api(kubelet: Kubelet) {
    let set = Set::new(&kubelet, 2, "Parallel").await;
    let grace_s = (20.0 / TIME_SCALE) as u64;
    set.change_spec("template", json!({"spec": {"terminationGracePeriodSeconds": grace_s}}));
    let ids = set.scale(2).await;
    set.api.set_down(true);
    set.pods[1].logs("cannot query the Kubernetes API").await;
    let outage = async {
        holds(3, "the stopping pod keeps serving", async || set.pods[1].is_running()).await;
        set.api.set_down(false);
    };
    assert_eq!(tokio::join!(set.scale(1), outage).0, ids[..1]);
}

/// A pod that has already seen the scale-in leaves, even if the API server is unreachable for its whole grace period.
pub async fn a_pod_remembers_a_scale_in(kubelet: Kubelet) {
    /// Enough polls of two members for each to have completed one.
    const POLLS: usize = 6;
    let set = Set::new(&kubelet, 2, "Parallel").await;
    let (ids, pods) = (set.scale(2).await, &set.pods[..2]);
    // Otherwise the leader would remove the undesired member by itself. Joins need the controller, so pause it late.
    for pod in pods {
        pod.set_env("ETCD_AGENT_PAUSE", true);
        pod.delete();
    }
    kubelet.start(pods).await;
    set.api.scale(SET, 1);
    let polled = set.api.pod_lists() + POLLS;
    until("the pods have polled", async || (set.api.pod_lists() >= polled).then_some(())).await;
    set.api.set_down(true);
    pods[1].logs("cannot query the Kubernetes API").await;
    assert_eq!(kubelet.healthy(pods).await, ids);
    assert_eq!(set.scale(1).await, ids[..1]);
}

/// Regression test: the live pod could not leave while the dead pod was a voter, and exited before the leader had
/// removed that voter. The timers are not scaled, because the leader was too slow only in real time.
pub async fn a_dead_pod_is_removed_first(kubelet: Kubelet) {
    let set = Set::new(&kubelet, 3, "Parallel").await;
    set.pods.iter().for_each(|pod| pod.unset_env("ETCD_AGENT_TIME_SCALE"));
    let ids = set.scale(3).await;
    set.pods[2].delete();
    assert_eq!(set.scale(1).await, ids[..1]);
}

pub async fn a_rolling_update_waits_for_a_spare_voter(kubelet: Kubelet) {
    const WAITING: &str = "the quorum depends on this member";
    let set = Set::new(&kubelet, 3, "Parallel").await;
    let (ids, pods) = (set.scale(3).await, &set.pods[..3]);
    let mut updated = set.api.get("StatefulSet", SET);
    updated["status"] = json!({"updateRevision": "second"});
    set.api.apply(updated);

    set.change_spec("updateStrategy", json!({"type": "OnDelete"}));
    pods[0].delete();
    assert_eq!(pods[2].stop().await, 0);
    assert!(!pods[2].log().contains(WAITING));
    pods[2].delete();
    set.scale(3).await;

    set.change_spec("updateStrategy", json!({"type": "RollingUpdate"}));
    pods[0].delete();
    let repair = async {
        pods[2].logs(WAITING).await;
        kubelet.writes(&pods[1..2]).await;
        assert!(pods[2].is_running());
        pods[0].start();
    };
    assert_eq!(tokio::join!(pods[2].stop(), repair).0, 0);
    assert!(!pods[2].log().contains("the grace period is over"));
    pods[2].delete();
    assert_eq!(set.scale(3).await, ids);
}

pub async fn zero_replicas_remove_nobody(kubelet: Kubelet) {
    let set = Set::new(&kubelet, 3, "OrderedReady").await;
    kubelet.start(&set.pods[..1]).await;
    kubelet.start(&set.pods[..2]).await;
    let ids = set.scale(3).await;
    set.scale(0).await;
    assert_eq!(set.scale(3).await, ids);
}

pub async fn members_restart_and_rejoin_without_the_api(kubelet: Kubelet) {
    let set = Set::new(&kubelet, 3, "Parallel").await;
    let (ids, pods) = (set.scale(3).await, &set.pods[..3]);
    set.api.set_down(true);
    pods[0].logs("cannot query the Kubernetes API").await;
    assert_eq!(pods[2].stop().await, 0);
    pods[2].delete();
    let is_whole = async || pods[0].members().await.is_none_or(|members| members.len() == 3);
    holds(8, "nobody is removed", is_whole).await;
    assert_eq!(super::restart_and_replace(&kubelet, pods).await, ids);
    set.api.set_down(false);
    set.scale(4).await;
}

pub async fn bootstrap_waits_for_the_config_map(kubelet: Kubelet) {
    let set = Set::new(&kubelet, 1, "Parallel").await;
    let pods = &set.pods[..1];
    pods[0].set_env("ETCD_WITNESS", "kubernetes:other");
    pods[0].start();
    stay_out(pods, "allow it in the Role").await;
    kubelet.start_clock();
    for verb in ["create", "update", "get"] {
        set.api.allow(verb, "configmaps");
    }
    kubelet.healthy(pods).await;
    kubelet.record("formed");
    let witness = set.api.get("ConfigMap", "other");
    assert!(marker_names(witness["data"]["formed"].as_str().unwrap(), &pods[0]).await);
}

/// Regression test: the two empty pods bootstrapped a second cluster while the pod with the data was still starting.
pub async fn a_new_config_map_needs_every_pod(kubelet: Kubelet) {
    let set = Set::new(&kubelet, 3, "Parallel").await;
    let (ids, pods) = (set.scale(3).await, &set.pods[..3]);
    set.api.delete("ConfigMap", WITNESS);
    let report = async |count: f64| {
        for pod in pods {
            let waits =
                async || pod.metric("quorate_operator_waits").await.filter(|it| *it == count);
            until(&format!("{pod:?} reports {count} conditions"), waits).await;
        }
    };
    report(1.0).await;
    pods[0].logs("was deleted or emptied").await;
    let empty = json!({"kind": "ConfigMap", "metadata": {"name": WITNESS}});
    set.api.apply(empty.clone());
    report(0.0).await;

    pods.iter().for_each(Pod::delete);
    set.api.apply(empty);
    let volumes = [pods[1].lose_volume(), pods[2].lose_volume()];
    pods[1..].iter().for_each(Pod::start);
    stay_out(&pods[1..], "no response from quorate-0,").await;
    for (pod, volume) in pods[1..].iter().zip(volumes) {
        pod.delete();
        pod.set_volume(volume);
    }
    assert_eq!(set.scale(3).await, ids);
}

/// DNS never learns these pods' names here. A real cluster's DNS denies them for 30 s.
pub async fn pods_find_each_other_before_dns_does(kubelet: Kubelet) {
    let set = Set::new(&kubelet, 3, "Parallel").await;
    set.change_spec("serviceName", "peers".into());
    for pod in &set.pods {
        pod.configure(|spec| _ = spec.advertise("$(metadata.name).peers"));
    }
    kubelet.start_clock();
    let ids = set.scale(3).await;
    kubelet.record("formed");
    set.pods.iter().filter(|pod| pod.exists()).for_each(Pod::delete);
    assert_eq!(super::restart_and_replace(&kubelet, &set.pods[..3]).await, ids);
}
