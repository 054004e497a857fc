//! Join requests that replace another member, and requests that must be rejected.

use super::status::{admin, archives, reasons, set_all};
use crate::scenarios::kubelet::{Kubelet, Pod, followers, holds, leader, until, voters, without};

pub async fn two_lost_disks_of_five_are_replaced_in_turn(kubelet: Kubelet) {
    let pods = kubelet.cluster(5).await;
    kubelet.start_clock();
    for pod in &pods[..2] {
        pod.delete();
        pod.lose_volume();
    }
    tokio::select! {
        _ = kubelet.start(&pods) => kubelet.record("both vote"),
        () = super::crashes::watch_invariants(&pods[4], 5) => {}
    }
    assert_eq!(reasons(&pods[4]).await, ["replaced"; 2]);
}

/// Has a pod with an empty disk die as soon as it is a member.
pub async fn dies_when_admitted(pod: &Pod) {
    pod.delete();
    pod.lose_volume();
    pod.set_env("QUORATE_FAILPOINT", "claimant:identified");
    pod.start();
    pod.logs("fail-point").await;
    pod.delete();
    pod.unset_env("QUORATE_FAILPOINT");
}

pub async fn new_join_request_evicts_a_dead_joining_member(kubelet: Kubelet) {
    let pods = kubelet.initial_members(3);
    // With full-length timers, only the new join request can cause the dead member's removal.
    set_all(&pods, "ETCD_AGENT_TIME_SCALE", "1");
    kubelet.start(&pods).await;
    let pod = followers(&pods).await.remove(0);
    dies_when_admitted(&pod).await;
    kubelet.writes(&without(&pods, &pod)).await;
    kubelet.start_clock();
    pod.lose_volume();
    kubelet.start(&pods).await;
    kubelet.record("voter again");
    pod.logs("failed while joining").await;
}

pub async fn a_replacement_that_never_starts_is_evicted(kubelet: Kubelet) {
    let pods = kubelet.cluster(3).await;
    dies_when_admitted(&pods[0]).await;
    kubelet.start_clock();
    kubelet.healthy(&pods[1..]).await;
    kubelet.record("evicted");
    // Start the pod with the identity of the removed member.
    kubelet.start(&pods).await;
    assert_eq!(reasons(&pods[1]).await.len(), 2);
}

/// Returns the pod, started again, and the others.
async fn removed_while_down(kubelet: &Kubelet, reason: &str) -> (Pod, Vec<Pod>) {
    let pods = kubelet.cluster(3).await;
    let pod = followers(&pods).await.remove(0);
    let others = without(&pods, &pod);
    pod.kill();
    until("the member is removed", async || {
        admin(&others[0], &["remove", pod.name(), "--reason", reason]).await;
        others[0].members().await.filter(|members| members.len() == 2)
    })
    .await;
    pod.start();
    (pod, others)
}

pub async fn removed_member_rejoins_with_a_new_id(kubelet: Kubelet) {
    let (pod, others) = removed_while_down(&kubelet, "operator").await;
    kubelet.healthy(&kubelet.pods()).await;
    assert_eq!(reasons(&others[0]).await, ["operator"]);
    assert_eq!(archives(&pod), 1);
}

pub async fn scaled_in_member_stays_out(kubelet: Kubelet) {
    let (pod, others) = removed_while_down(&kubelet, "scale-in").await;
    let has_left = async || admin(&pod, &["status"]).await.filter(|it| it["state"] == "left");
    until("the member knows that it has left", has_left).await;
    kubelet.healthy(&others).await;
    assert_eq!(reasons(&others[0]).await, ["scale-in"]);
}

pub async fn duplicate_member_name_is_rejected(kubelet: Kubelet) {
    let pods = kubelet.initial_members(3);
    let ids = kubelet.start(&pods).await;
    is_refused(&kubelet, &pods, &pods[0]).await;
    assert_eq!(kubelet.healthy(&pods).await, ids);
}

pub async fn member_unreachable_only_from_the_leader_keeps_its_name(kubelet: Kubelet) {
    let pods = kubelet.initial_members(3);
    let ids = kubelet.start(&pods).await;
    let leading = [leader(&pods).await];
    let unheard = &without(&pods, &leading[0])[..1];
    kubelet.partition(&leading, unheard);
    is_refused(&kubelet, &leading, &unheard[0]).await;
    kubelet.heal();
    assert_eq!(kubelet.healthy(&pods).await, ids);
}

async fn is_refused(kubelet: &Kubelet, seeds: &[Pod], first: &Pod) {
    let second = kubelet.joining_member("second", seeds);
    second.set_env("ETCD_NAME", first.name());
    second.start();
    assert_eq!(second.exits().await, 78);
    second.logs("is alive").await;
    // When a restart hits the same rejection, the process stays up for more than five election timeouts.
    second.start();
    second.logs("operator needed: join request rejected").await;
    holds(6, "no exit loop", async || second.exit_code().is_none()).await;
}

pub async fn standbys_replace_a_minority_that_is_cut_off(kubelet: Kubelet) {
    let pods = kubelet.initial_members(5);
    let standbys = ["s0", "s1", "s2"].map(|name| kubelet.joining_member(name, &pods[..3]));
    set_all(&kubelet.pods(), "ETCD_CLUSTER_SIZE", "5");
    kubelet.start(&pods).await;
    for standby in &standbys[..2] {
        standby.start();
        standby.logs("standby").await;
    }
    kubelet.start_clock();
    let (majority, minority) = ([&pods[..3], &standbys].concat(), &pods[3..]);
    kubelet.partition(&majority, minority);
    let ids = kubelet.healthy(&majority[..5]).await;
    kubelet.record("both replaced");
    standbys[2].start();
    standbys[2].logs("standby").await;
    kubelet.heal();
    for pod in minority {
        pod.logs("removed").await;
    }
    holds(3, "the members stay", async || voters(&majority[..5]).await == ids).await;
    assert_eq!(reasons(&pods[0]).await, ["replaced"; 2]);
}
