//! A cluster that has grown from one initial member, whose settings list no other member.

use quorate_tests::pb;

use super::{files, is_replaced, waits};
use crate::scenarios::kubelet::{Kubelet, Pod, holds};

/// Also returns the initial member's ID.
async fn grown(kubelet: &Kubelet) -> (Vec<Pod>, u64) {
    let mut pods = kubelet.initial_members(1);
    pods[0].unset_env("ETCD_OTHER_PEERS_CLIENT_URLS");
    pods.extend(["m1", "m2"].map(|name| kubelet.joining_member(name, &pods)));
    let initial_member = kubelet.start(&pods).await[0];
    (pods, initial_member)
}

pub async fn initial_member_without_seeds_is_found_by_its_cluster(kubelet: Kubelet) {
    let (pods, old) = grown(&kubelet).await;
    pods[0].kill();
    pods[0].lose_volume();
    pods[0].start();
    waits(&pods[0], "expects a member").await;
    holds(4, "the member bootstraps no cluster", async || !files::has_identity(&pods[0])).await;
    pods[0].kill();
    pods[0].set_env("ETCD_JOIN_SEEDS", "http://m1:2380");
    pods[0].start();
    is_replaced(&kubelet, &pods, &pods[0], old).await;
}

pub async fn initial_member_without_seeds_remembers_its_peers(kubelet: Kubelet) {
    let (pods, member_id) = grown(&kubelet).await;
    pods[0].client().alarm(pb::AlarmRequest { action: 1, member_id, alarm: 2 }).await.unwrap();
    is_replaced(&kubelet, &pods, &pods[0], member_id).await;
}
