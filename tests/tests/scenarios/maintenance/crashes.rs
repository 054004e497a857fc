//! Sweeps the fail-points: the member that executes a step of a membership operation crashes right after it and is
//! restarted. So each step runs in a new process, which has only the raft log to resume from.

use std::time::Duration;

use super::addresses::are_listed;
use super::replacements::dies_when_admitted;
use super::status::{admin, set_all, settled};
use crate::scenarios::kubelet::{Kubelet, Pod, until, voters};

const FAILPOINT: &str = "QUORATE_FAILPOINT";

/// An election during a step can skip a fail-point. The operation is then repeated, up to this many times.
const ROUNDS_MAX: usize = 5;

const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub async fn a_replacement_survives_every_crash(kubelet: Kubelet) {
    let points = "replace:recording,replace:removing,replace:adding,replace:closing,claimant:granted,claimant:identified";
    sweep(&kubelet, points, async |pods| {
        pods[0].kill();
        pods[0].lose_volume();
    })
    .await;
}

pub async fn a_move_survives_every_crash(kubelet: Kubelet) {
    sweep(&kubelet, "move:recording,move:moving,move:closing", async |pods| {
        pods[0].delete();
        pods[0].start();
        are_listed(pods).await;
    })
    .await;
}

pub async fn a_join_survives_every_crash(kubelet: Kubelet) {
    let points = "join:recording,join:adding,join:promoting,join:closing";
    sweep(&kubelet, points, async |pods| comes_and_leaves(&kubelet, pods).await).await;
}

pub async fn a_leave_survives_every_crash(kubelet: Kubelet) {
    let points = "leave:recording,leave:removing,leave:closing";
    sweep(&kubelet, points, async |pods| comes_and_leaves(&kubelet, pods).await).await;
}

pub async fn leaving_member_that_crashes_stays_out(kubelet: Kubelet) {
    sweep(&kubelet, "leaver:removed", async |pods| comes_and_leaves(&kubelet, pods).await).await;
}

pub async fn a_removal_survives_every_crash(kubelet: Kubelet) {
    let points = "remove:recording,remove:removing,remove:closing,claimant:archived";
    sweep(&kubelet, points, remove_one).await;
}

pub async fn a_rollback_survives_a_crash(kubelet: Kubelet) {
    sweep(&kubelet, "join:rolling-back", async |pods| {
        let fourth = fourth(&kubelet, pods);
        fourth.configure(|spec| spec.is_written_to = false);
        dies_when_admitted(&fourth).await;
    })
    .await;
}

/// Removes an initial member, which then rejoins by itself.
async fn remove_one(pods: &[Pod]) {
    let id = pods[0].header().await.member_id;
    ask_until_gone(&pods[1], &["remove", &format!("{id:016x}")], id, &pods[1]).await;
}

fn fourth(kubelet: &Kubelet, pods: &[Pod]) -> Pod {
    kubelet.joining_member(&format!("m{}", kubelet.pods().len()), pods)
}

async fn comes_and_leaves(kubelet: &Kubelet, pods: &[Pod]) {
    let fourth = fourth(kubelet, pods);
    let points = pods[0].spec().env.into_iter().find(|(name, _)| name == FAILPOINT);
    fourth.set_env(FAILPOINT, points.unwrap().1);
    let id = kubelet.start(&[pods, std::slice::from_ref(&fourth)].concat()).await[3];
    settled(&fourth).await;
    ask_until_gone(&fourth, &["leave"], id, &pods[1]).await;
    let has_left = async || admin(&fourth, &["status"]).await.filter(|it| it["state"] == "left");
    until("the member knows that it has left", has_left).await;
    fourth.delete();
}

/// The member that receives the request may crash before it responds.
async fn ask_until_gone(asked: &Pod, words: &[&str], id: u64, observer: &Pod) {
    until("the member is removed", async || {
        admin(asked, words).await;
        observer.members().await?.iter().all(|member| member.id != id).then_some(())
    })
    .await;
}

/// Repeats an operation until every fail-point was reached. The operation must end with the three initial members as
/// voters.
async fn sweep(kubelet: &Kubelet, points: &str, operation: impl AsyncFn(&[Pod])) {
    let pods = kubelet.initial_members_by_address(3);
    set_all(&pods, FAILPOINT, points);
    let rounds = async {
        kubelet.start(&pods).await;
        for _ in 0..ROUNDS_MAX {
            kubelet.start_clock();
            operation(&pods).await;
            voters(&pods).await;
            settled(&pods[1]).await;
            kubelet.healthy(&pods).await;
            kubelet.record("done, with all its crashes");
            if unreached(kubelet, points).is_empty() {
                break;
            }
        }
    };
    tokio::select! {
        () = rounds => assert_eq!(unreached(kubelet, points), ""),
        () = restart_crashed(kubelet, points) => {}
        () = watch_invariants(&pods[1], 3) => {}
    }
}

fn unreached(kubelet: &Kubelet, points: &str) -> String {
    let logs: String = kubelet.pods().iter().map(Pod::whole_log).collect();
    let is_left = |point: &&str| !logs.contains(&format!("fail-point {point} is reached"));
    points.split(',').filter(is_left).collect::<Vec<_>>().join(",")
}

async fn restart_crashed(kubelet: &Kubelet, points: &str) {
    loop {
        for pod in kubelet.pods() {
            if pod.exists() && !pod.is_running() && pod.spec().is_written_to {
                let was_meant = pod.exit_code() == Some(137) || pod.log().contains("fail-point");
                assert!(was_meant, "{pod:?} exited without reaching a fail-point");
                pod.set_env(FAILPOINT, unreached(kubelet, points));
                pod.start();
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Asserts at most one learner and one missing voter, until the result is dropped.
pub async fn watch_invariants(observer: &Pod, size: usize) {
    loop {
        if let Some(members) = observer.members().await {
            let learners = members.iter().filter(|member| member.is_learner).count();
            let voters = members.len() - learners;
            assert!(learners <= 1 && voters.abs_diff(size) <= 1, "{members:?}");
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
