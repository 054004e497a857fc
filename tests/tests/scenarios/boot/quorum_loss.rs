//! Quorum loss: most or all disks are lost.

use quorate_tests::pb;

use super::{files, set_env, waits, with_auto, with_backup, with_witness};
use crate::scenarios::kubelet::{Kubelet, Pod, SHARED, SurvivingWrites, Volume, holds};

const REVISIONS_SKIPPED: i64 = 1_000_000_000;

/// Restarts the pods together with empty disks. Returns the lost volumes.
fn wipe(pods: &[Pod]) -> Vec<Volume> {
    pods.iter().for_each(Pod::kill);
    let lost = pods.iter().map(Pod::lose_volume).collect();
    pods.iter().for_each(Pod::start);
    lost
}

/// Checks that the pods bootstrap no cluster, for longer than any of their timers.
async fn assert_no_bootstrap(pods: &[Pod], reason: &str) {
    for pod in pods {
        waits(pod, reason).await;
    }
    let is_empty = |pod: &Pod| pod.is_running() && !files::has_identity(pod);
    holds(4, "they wait with empty directories", async || pods.iter().all(is_empty)).await;
}

/// Waits for a new cluster, in which a client of the old one is told that its revision is compacted.
async fn await_new_cluster(kubelet: &Kubelet, pods: &[Pod], before: &pb::Header) {
    kubelet.start_clock();
    kubelet.start(pods).await;
    kubelet.record("full size again");
    for pod in pods {
        let after = pod.header().await;
        assert!(after.cluster_id != before.cluster_id && after.revision > REVISIONS_SKIPPED);
        let old =
            pb::RangeRequest { key: "k".into(), revision: before.revision, ..Default::default() };
        let refusal = pod.client().range(old).await.unwrap_err();
        assert!(refusal.message().contains("compacted"), "{refusal}");
    }
}

pub async fn manual_waits_and_auto_recovers(kubelet: Kubelet) {
    let pods = kubelet.initial_members(3);
    set_env(&pods, "ETCD_QUORUM_LOSS_AFTER", "1m");
    kubelet.start(&pods).await;
    let before = pods[0].header().await;
    wipe(&pods[1..]);
    assert_no_bootstrap(&pods[1..], "1 of 3 members are up with data").await;
    assert_eq!(pods[0].header().await.cluster_id, before.cluster_id);

    kubelet.expect_new_cluster(SurvivingWrites::UpTo(before.revision));
    with_auto(&pods);
    pods[0].kill();
    await_new_cluster(&kubelet, &pods, &before).await;
}

pub async fn best_of_two_survivors_recovers_the_cluster(kubelet: Kubelet) {
    let pods = kubelet.initial_members(5);
    with_auto(&pods);
    with_witness(&pods);
    kubelet.start(&pods).await;
    pods[0].stop().await;
    kubelet.writes(&pods[1..]).await;
    let before = pods[1].header().await;
    kubelet.expect_new_cluster(SurvivingWrites::UpTo(before.revision));
    wipe(&pods[2..]);
    await_new_cluster(&kubelet, &pods, &before).await;
    assert_eq!(files::archives(&pods[0]) + files::archives(&pods[1]), 1);
}

pub async fn two_empty_disks_bootstrap_no_cluster(kubelet: Kubelet) {
    wait_for_survivor(&kubelet, &kubelet.initial_members(3)).await;
}

pub async fn two_empty_disks_with_a_witness_bootstrap_no_cluster(kubelet: Kubelet) {
    let pods = kubelet.initial_members(3);
    with_witness(&pods);
    wait_for_survivor(&kubelet, &pods).await;
}

/// Even with `auto`, neither side recovers; then the disks return.
async fn wait_for_survivor(kubelet: &Kubelet, pods: &[Pod]) {
    with_auto(pods);
    let ids = kubelet.start(pods).await;
    kubelet.partition(&pods[..1], &pods[1..]);
    let lost = wipe(&pods[1..]);
    assert_no_bootstrap(&pods[1..], "m0 at http://m0:2380").await;
    for (pod, disk) in pods[1..].iter().zip(lost) {
        pod.kill();
        pod.set_volume(disk);
    }
    kubelet.heal();
    assert_eq!(kubelet.start(pods).await, ids);
}

pub async fn auto_restores_the_newest_backup(kubelet: Kubelet) {
    let pods = kubelet.cluster(3).await;
    let before = pods[0].header().await;
    kubelet.expect_new_cluster(SurvivingWrites::UpTo(with_backup(&pods).await));
    wipe(&pods);
    assert_no_bootstrap(&pods, "restore a backup").await;
    with_auto(&pods);
    wipe(&pods);
    await_new_cluster(&kubelet, &pods, &before).await;
}

/// Stops the last of three members while the others keep writing. Also returns its last response header.
async fn one_behind(kubelet: &Kubelet) -> (Vec<Pod>, pb::Header) {
    let pods = kubelet.initial_members(3);
    with_witness(&pods);
    with_auto(&pods);
    kubelet.start(&pods).await;
    let before = pods[2].header().await;
    pods[2].stop().await;
    // More writes than the stopped member's log can hold beyond its database.
    for _ in 0..10 {
        kubelet.writes(&pods[..2]).await;
    }
    (pods, before)
}

pub async fn survivor_is_preferred_to_a_damaged_backup(kubelet: Kubelet) {
    let (pods, before) = one_behind(&kubelet).await;
    with_backup(&pods).await;
    let store = format!("{SHARED}/backups");
    let stored = files::contents(store.as_ref());
    let (path, bytes) = stored.iter().max_by_key(|(_, bytes)| bytes.len()).unwrap();
    files::overwrite(path, bytes.len() / 2, b"damage");
    wipe(&pods[..2]);
    survivor_goes_on(&kubelet, &pods, &before).await;
}

pub async fn a_corrupt_peer_blocks_nothing(kubelet: Kubelet) {
    let (pods, before) = one_behind(&kubelet).await;
    with_backup(&pods).await;
    pods[1].stop().await;
    files::flip(&files::checkpointed(&pods[1]), "SQLite format");
    wipe(&pods[..1]);
    survivor_goes_on(&kubelet, &pods, &before).await;
}

async fn survivor_goes_on(kubelet: &Kubelet, pods: &[Pod], before: &pb::Header) {
    kubelet.expect_new_cluster(SurvivingWrites::UpTo(before.revision));
    await_new_cluster(kubelet, pods, before).await;
    pods[2].logs("though a backup may be newer").await;
    assert_eq!(files::archives(&pods[2]), 0);
}

pub async fn a_backup_that_is_newer_than_the_survivor_wins(kubelet: Kubelet) {
    let (pods, _) = one_behind(&kubelet).await;
    let before = pods[0].header().await;
    kubelet.expect_new_cluster(SurvivingWrites::UpTo(with_backup(&pods).await));
    wipe(&pods[..2]);
    await_new_cluster(&kubelet, &pods, &before).await;
    assert_eq!(files::archives(&pods[2]), 1);
}

/// A cluster with a witness, whose data the case is going to lose.
async fn doomed(kubelet: &Kubelet) -> (Vec<Pod>, pb::Header) {
    let pods = kubelet.initial_members(3);
    with_witness(&pods);
    kubelet.start(&pods).await;
    kubelet.expect_new_cluster(SurvivingWrites::Nothing);
    let before = pods[0].header().await;
    (pods, before)
}

pub async fn force_bootstraps_a_new_cluster_only_once(kubelet: Kubelet) {
    let (pods, before) = doomed(&kubelet).await;
    wipe(&pods);
    assert_no_bootstrap(&pods, &format!("used by cluster {:x}", before.cluster_id)).await;
    set_env(&pods, "ETCD_BOOTSTRAP_POLICY", "force");
    wipe(&pods);
    await_new_cluster(&kubelet, &pods, &before).await;
    kubelet.expect_new_cluster(SurvivingWrites::Nothing);
    wipe(&pods);
    assert_no_bootstrap(&pods, "works once").await;
}

pub async fn auto_bootstraps_across_crashes_and_fences_old_disks(kubelet: Kubelet) {
    let (pods, before) = doomed(&kubelet).await;
    with_auto(&pods);
    let lost = wipe(&pods);
    pods[0].kill();
    for point in ["recovery:fenced", "recovery:replaced"] {
        pods[0].set_env("QUORATE_FAILPOINT", point);
        pods[0].start();
        assert!(pods[0].exits().await > 128, "{}", pods[0].log());
    }
    assert!(pods[0].volume().path().join("member/quarantine").exists());
    pods[0].unset_env("QUORATE_FAILPOINT");
    await_new_cluster(&kubelet, &pods, &before).await;

    // A quorum of the old disks is back, and only the witness shows that their cluster was replaced.
    pods.iter().for_each(Pod::kill);
    let new: Vec<_> = pods.iter().zip(lost).map(|(pod, old)| pod.set_volume(old)).collect();
    pods[1..].iter().for_each(Pod::start);
    for pod in &pods[1..] {
        waits(pod, "this member keeps its data").await;
        assert_eq!(files::archives(pod), 0);
    }
    pods.iter().for_each(Pod::kill);
    pods.iter().zip(new).for_each(|(pod, disk)| drop(pod.set_volume(disk)));
    kubelet.start(&pods).await;
}

/// The recovered cluster loses all disks between admitting an old survivor and sending it the data.
pub async fn a_survivor_returns_to_its_archive(kubelet: Kubelet) {
    let pods = kubelet.initial_members(3);
    with_witness(&pods);
    with_auto(&pods);
    kubelet.start(&pods).await;
    let before = pods[2].header().await;
    kubelet.expect_new_cluster(SurvivingWrites::UpTo(before.revision));
    let survivor = wipe(&pods[1..]).remove(1);
    await_new_cluster(&kubelet, &pods, &before).await;

    pods[2].kill();
    pods[2].set_volume(survivor);
    pods[2].set_env("QUORATE_FAILPOINT", "claimant:identified");
    pods[2].start();
    assert!(pods[2].exits().await > 128, "{}", pods[2].log());
    pods[2].unset_env("QUORATE_FAILPOINT");
    assert_eq!(files::archives(&pods[2]), 1);
    kubelet.expect_new_cluster(SurvivingWrites::UpTo(before.revision));
    wipe(&pods[..2]);
    await_new_cluster(&kubelet, &pods, &before).await;
    pods[2].logs("recovered from quorum loss").await;
}

pub async fn a_silent_voter_is_waited_for(kubelet: Kubelet) {
    let pods = kubelet.initial_members(2);
    with_auto(&pods);
    let ids = kubelet.start(&pods).await;
    pods[1].delete();
    let since = std::time::Instant::now();
    holds(6, "nothing is written", async || kubelet.written_since(since, &pods[0]) == 0).await;
    let read = pb::RangeRequest { key: "k".into(), serializable: true, ..Default::default() };
    pods[0].client().range(read).await.unwrap();
    assert_eq!(kubelet.start(&pods).await, ids);
}
