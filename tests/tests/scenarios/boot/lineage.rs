//! The lost majority returns after a recovery.

use std::slice::from_ref;

use serde_json::Value;

use super::{files, waits};
use crate::scenarios::kubelet::{Kubelet, Pod, SurvivingWrites, holds, until};

/// Stops the clients' writes to `lost`, and recovers the first pod, which then takes writes. Returns the new cluster ID.
async fn recover_without(kubelet: &Kubelet, survivor: &Pod, lost: &[Pod]) -> u64 {
    kubelet.expect_new_cluster(SurvivingWrites::UpTo(survivor.header().await.revision));
    lost.iter().for_each(|pod| pod.configure(|spec| spec.is_written_to = false));
    survivor.stop().await;
    let usual = survivor.spec().command;
    let script = "quorate recover --yes && exec boot";
    survivor.configure(|spec| spec.command = ["sh", "-c", script].map(String::from).to_vec());
    kubelet.start(from_ref(survivor)).await;
    survivor.configure(|spec| spec.command = usual);
    survivor.header().await.cluster_id
}

async fn await_all_in(kubelet: &Kubelet, pods: &[Pod], cluster: u64) {
    for pod in pods {
        until("the pod is in the recovered cluster", async || {
            pod.status().await?.header.filter(|header| header.cluster_id == cluster)
        })
        .await;
        pod.configure(|spec| spec.is_written_to = true);
    }
    kubelet.start(pods).await;
}

async fn admin(pod: &Pod, words: &[&str]) -> Option<Value> {
    let output = pod.exec(&[&["quorate", "admin"], words].concat()).await;
    output.status.success().then(|| serde_json::from_slice(&output.stdout).unwrap())
}

pub async fn recovered_member_wins_although_the_lost_ones_start_first(kubelet: Kubelet) {
    let pods = kubelet.cluster(3).await;
    pods.iter().for_each(|pod| pod.configure(|spec| spec.is_written_to = false));
    let is_in_step = async || {
        let revisions = futures::future::join_all(pods.iter().map(Pod::header)).await;
        revisions.iter().all(|it| it.revision == revisions[0].revision).then_some(())
    };
    until("all members have the last write", is_in_step).await;
    pods[1..].iter().for_each(Pod::kill);
    pods[0].configure(|spec| spec.is_written_to = true);
    let recovered = recover_without(&kubelet, &pods[0], &pods[1..]).await;
    pods[0].kill();
    pods[1..].iter().for_each(Pod::start);
    until("the old cluster has a quorum", async || pods[1].is_ready().await.then_some(())).await;
    pods[0].start();
    await_all_in(&kubelet, &pods, recovered).await;
}

pub async fn writes_on_both_sides_wait_for_an_operators_choice(kubelet: Kubelet) {
    let pods = kubelet.cluster(3).await;
    let (copy, healthy) = (&pods[0], &pods[1..]);
    kubelet.partition(from_ref(copy), healthy);
    kubelet.writes(healthy).await;
    let recovered = recover_without(&kubelet, copy, healthy).await;
    kubelet.heal();
    for pod in healthy {
        waits(pod, "histories have diverged").await;
    }
    let keeps_data = async || healthy.iter().all(|pod| files::archives(pod) == 0);
    holds(4, "the older cluster keeps its data in place", keeps_data).await;
    let status = admin(copy, &["status"]).await.unwrap();
    assert_eq!(status["waits"][0]["kind"], "diverged", "{status}");

    let listed = admin(&healthy[0], &["lost-keys"]).await.unwrap();
    let keys = listed["keys"].as_array().unwrap();
    assert!(keys.iter().any(|it| it["key"].as_str().unwrap().contains("m1-")), "{listed}");
    assert_eq!(admin(copy, &["lost-keys"]).await, None);
    assert_eq!(admin(copy, &["choose", "--keep", "1"]).await, None);
    let choice = admin(copy, &["choose", "--keep", &format!("{recovered:x}")]).await.unwrap();
    assert!(choice["discarded_writes"].as_u64().unwrap() >= keys.len() as u64, "{choice}");
    await_all_in(&kubelet, &pods, recovered).await;
    assert_eq!(admin(&healthy[0], &["lost-keys"]).await.unwrap()["keys"], listed["keys"]);
}
