//! The leader removes members that exceed the cluster size or whose pods are gone.

use serde_json::json;

use super::status::{reasons, set_all};
use crate::scenarios::kubelet::{Kubelet, Pod, Spec, holds, introduce, until, voters};
use crate::scenarios::platform::api_server::ApiServer;

pub async fn a_smaller_size_counts_once_all_agree(kubelet: Kubelet) {
    let pods = kubelet.initial_members(5);
    let ids = kubelet.start(&pods).await;
    set_all(&pods[1..], "ETCD_CLUSTER_SIZE", "3");
    let nobody_goes = async |why| {
        pods.iter().for_each(Pod::kill);
        kubelet.start(&pods).await;
        holds(4, why, async || voters(&pods).await == ids).await;
    };
    nobody_goes("one member knows of no such size").await;
    pods[0].set_env("ETCD_CLUSTER_SIZE", 3);
    pods[0].set_env("ETCD_AGENT_PAUSE", true);
    nobody_goes("one member is paused").await;
    pods[0].unset_env("ETCD_AGENT_PAUSE");
    pods[0].kill();
    pods[0].start();
    let left =
        until("three are left", async || pods[0].members().await.filter(|it| it.len() == 3)).await;
    let stays = |pod: &Pod| left.iter().any(|member| member.name == pod.name());
    let rest: Vec<_> = pods.into_iter().filter(stays).collect();
    kubelet.healthy(&rest).await;
    assert_eq!(reasons(&rest[0]).await, ["scale-in"; 2]);
}

pub async fn a_member_whose_pod_is_gone_is_removed(kubelet: Kubelet) {
    let (api, labels) = (ApiServer::start().await, json!({"app": "store"}));
    let spec = json!({"replicas": 3, "selector": {"matchLabels": labels}});
    api.apply(json!({"kind": "StatefulSet", "metadata": {"name": "quorate"}, "spec": spec}));
    let pods =
        ["quorate-0", "quorate-1", "quorate-2"].map(|name| kubelet.pod(name, Spec::member()));
    introduce(&pods, |pod| pod.name().to_owned());
    set_all(&pods, "ETCD_KUBERNETES_STATEFULSET", "quorate");
    pods.iter().for_each(|pod| api.admit(pod, labels.clone()));
    kubelet.start(&pods).await;
    pods[2].kill();
    let stays = async || pods[0].members().await.is_none_or(|members| members.len() == 3);
    holds(10, "a dead member stays while its pod exists", stays).await;
    kubelet.start(&pods).await;
    pods[2].delete();
    kubelet.start_clock();
    kubelet.healthy(&pods[..2]).await;
    kubelet.record("removed");
    kubelet.start(&pods).await;
}
