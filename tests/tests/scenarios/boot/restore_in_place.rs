//! `quorate admin restore` on self-healing members.

use std::process::Output;

use quorate_tests::pb;
use serde_json::Value;

use super::{waits, with_witness};
use crate::scenarios::kubelet::{Kubelet, Pod, SHARED, SurvivingWrites, until};

/// Starts a cluster with a witness, and saves a snapshot after which clients go on writing. Returns an earlier header.
async fn saved_cluster(kubelet: &Kubelet) -> (Vec<Pod>, pb::Header) {
    let pods = kubelet.initial_members(3);
    with_witness(&pods);
    kubelet.start(&pods).await;
    let before = pods[0].header().await;
    let saved = pods[0].exec(&["quorate", "admin", "snapshot", &file()]).await;
    assert!(saved.status.success(), "{saved:?}");
    kubelet.writes(&pods).await;
    (pods, before)
}

fn file() -> String {
    format!("{SHARED}/snapshot.db")
}

async fn restore(pod: &Pod) -> Output {
    let command = ["quorate", "admin", "restore", &file()];
    let plan: Value = until("the member shows a plan", async || {
        let output = pod.exec(&command).await;
        output.status.success().then(|| serde_json::from_slice(&output.stdout).unwrap())
    })
    .await;
    pod.exec(&[&command[..], &["--confirm", plan["confirmation"].as_str().unwrap()]].concat()).await
}

async fn await_restored(kubelet: &Kubelet, pods: &[Pod], before: &pb::Header) {
    for pod in pods {
        until("the pod is in the restored cluster", async || {
            pod.status().await?.header.filter(|header| header.cluster_id != before.cluster_id)
        })
        .await;
    }
    kubelet.start(pods).await;
}

pub async fn members_under_load_stop_for_a_restore_and_rejoin(kubelet: Kubelet) {
    let (pods, before) = saved_cluster(&kubelet).await;
    kubelet.expect_new_cluster(SurvivingWrites::UpTo(before.revision));
    // The two others are a majority, so the writes of this one are given up too.
    pods[2].kill();
    let restored = restore(&pods[1]).await;
    assert!(restored.status.success(), "{restored:?}");
    pods[2].start();
    await_restored(&kubelet, &pods, &before).await;
}

/// The restoring member waits for the hung one, while the others restart and ask it about its state.
pub async fn stopped_members_stay_stopped_while_one_hangs(kubelet: Kubelet) {
    let (pods, before) = saved_cluster(&kubelet).await;
    kubelet.expect_new_cluster(SurvivingWrites::UpTo(before.revision));
    pods[2].pause();
    let restored = restore(&pods[0]).await;
    assert!(
        String::from_utf8_lossy(&restored.stdout).contains("has not confirmed"),
        "{restored:?}"
    );
    assert!(!pods[1].whole_log().contains("resuming"), "{}", pods[1].whole_log());
    pods[2].resume();
    await_restored(&kubelet, &pods, &before).await;
}

pub async fn members_resume_if_the_restoring_one_is_killed(kubelet: Kubelet) {
    let (pods, before) = saved_cluster(&kubelet).await;
    let crash_at = async |point| {
        pods[0].kill();
        pods[0].set_env("QUORATE_FAILPOINT", point);
        kubelet.start(&pods).await;
        assert!(!restore(&pods[0]).await.status.success());
        assert!(pods[0].exits().await > 128, "{}", pods[0].log());
        waits(&pods[1], "keeps its data").await;
        pods[0].unset_env("QUORATE_FAILPOINT");
        pods[0].start();
    };
    for point in ["restore:stopped", "restore:built"] {
        crash_at(point).await;
        kubelet.start(&pods).await;
        assert_eq!(pods[1].header().await.cluster_id, before.cluster_id);
    }
    kubelet.expect_new_cluster(SurvivingWrites::UpTo(before.revision));
    crash_at("restore:replaced").await;
    await_restored(&kubelet, &pods, &before).await;
}

pub async fn a_waiting_member_restores_after_the_loss_of_all_disks(kubelet: Kubelet) {
    let (pods, before) = saved_cluster(&kubelet).await;
    kubelet.expect_new_cluster(SurvivingWrites::UpTo(before.revision));
    pods.iter().for_each(Pod::kill);
    for pod in &pods {
        pod.lose_volume();
        pod.start();
    }
    let restored = restore(&pods[2]).await;
    assert!(restored.status.success(), "{restored:?}");
    await_restored(&kubelet, &pods, &before).await;
}
