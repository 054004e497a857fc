//! Processes that are killed, terminated and stopped.

use quorate_tests::pb;

use super::serve_past_dead_after;
use crate::scenarios::kubelet::{Kubelet, followers, leader, voters, without};

pub async fn a_killed_leader_resumes(kubelet: Kubelet) {
    let pods = kubelet.cluster(3).await;
    let (ids, victim) = (voters(&pods).await, leader(&pods).await);
    kubelet.start_clock();
    victim.kill();
    kubelet.writes(&without(&pods, &victim)).await;
    kubelet.record("the others write");
    kubelet.start_clock();
    assert_eq!(kubelet.start(&pods).await, ids);
    kubelet.record("back");
}

pub async fn terminated_leader_transfers_leadership(kubelet: Kubelet) {
    let pods = kubelet.cluster(3).await;
    let (ids, old) = (voters(&pods).await, leader(&pods).await);
    let (others, term) = (without(&pods, &old), old.header().await.raft_term);
    kubelet.start_clock();
    assert_eq!(old.stop().await, 0);
    let now = others[0].header().await.raft_term.max(others[1].header().await.raft_term);
    assert!(now > term, "the member exited without transferring leadership");
    kubelet.writes(&others).await;
    assert_eq!(kubelet.start(&pods).await, ids);
}

/// Each run lasts longer than the previous one, so the kills hit different steps of startup.
pub async fn a_member_killed_ten_times_stays(kubelet: Kubelet) {
    let pods = kubelet.cluster(3).await;
    let (ids, victim) = (voters(&pods).await, followers(&pods).await.remove(0));
    let others = without(&pods, &victim);
    kubelet.start_clock();
    for life in 0..9 {
        victim.kill();
        kubelet.writes(&others).await;
        victim.start();
        tokio::time::sleep(std::time::Duration::from_millis(4 << life)).await;
    }
    victim.kill();
    serve_past_dead_after(&kubelet, &others).await;
    assert_eq!(kubelet.start(&pods).await, ids);
}

pub async fn a_stopped_leader_answers_no_stale_read(kubelet: Kubelet) {
    let pods = kubelet.cluster(3).await;
    let (ids, old) = (voters(&pods).await, leader(&pods).await);
    let (others, client) = (without(&pods, &old), old.client());
    let request = pb::RangeRequest { key: "any".into(), ..Default::default() };
    client.range(request.clone()).await.unwrap();
    kubelet.start_clock();
    old.pause();
    leader(&others).await;
    kubelet.record("new leader");
    serve_past_dead_after(&kubelet, &others).await;

    // The read is already queued in the old leader's socket when the process resumes.
    let revision = others[0].header().await.revision;
    let read = tokio::spawn(async move { client.range(request).await });
    kubelet.writes(&others).await;
    old.resume();
    if let Ok(answer) = read.await.unwrap() {
        assert!(answer.header.unwrap().revision >= revision, "a stale read");
    }
    assert_eq!(kubelet.healthy(&pods).await, ids);
}
