//! Clock jumps and suspended machines.

use std::fs;
use std::path::Path;

use quorate_tests::{WebRequest, fetch, pb};

use super::{PAST_DEAD_AFTER_S, serve_for};
use crate::scenarios::kubelet::{Kubelet, Pod, SHARED, holds, leader, until, voters, without};

fn libfaketime() -> String {
    format!("/usr/lib/{}-linux-gnu/faketime/libfaketimeMT.so.1", std::env::consts::ARCH)
}

pub fn cannot_jump() -> Option<String> {
    (!Path::new(&libfaketime()).exists()).then(|| "needs the package faketime".to_owned())
}

pub async fn leases_ignore_the_wall_clock(kubelet: Kubelet) {
    let pods = kubelet.initial_members(3);
    let offset = |pod: &Pod| format!("{SHARED}/{pod:?}.offset");
    for pod in &pods {
        fs::write(offset(pod), "+0").unwrap();
        fake_wall_clock(pod);
        pod.set_env("FAKETIME_TIMESTAMP_FILE", offset(pod));
        pod.set_env("FAKETIME_CACHE_DURATION", 1);
    }
    let ids = kubelet.start(&pods).await;
    let leader = leader(&pods).await;
    let long = grant(&leader, 600).await;
    kubelet.start_clock();
    for (jump, uptime) in [("+1h", r#""uptime":"1h"#), ("-1h", r#""uptime":"0s"#)] {
        let short = grant(&leader, 4).await;
        fs::write(offset(&leader), jump).unwrap();
        let stats = WebRequest::get(&format!("{}:2379", leader.ip()), "/v2/stats/self");
        let has_jumped = async || fetch(stats.clone()).await.ok()?.body.find(uptime);
        until("the member sees the jump", has_jumped).await;
        let has_ended = async || (left_s(&leader, short).await == -1).then_some(());
        until("the short lease expires", has_ended).await;
        assert!((400..=605).contains(&left_s(&leader, long).await));
    }
    assert_eq!(kubelet.healthy(&pods).await, ids);
}

/// The first member to start runs alone for longer than the dead-member timeout.
pub async fn all_start_again_a_month_later(kubelet: Kubelet) {
    let pods = kubelet.cluster(3).await;
    let ids = voters(&pods).await;
    for pod in &pods {
        assert_eq!(pod.stop().await, 0);
        pod.delete();
        fake_wall_clock(pod);
        pod.set_env("FAKETIME", "+30d");
    }
    pods[0].start();
    let waits = async || pods[0].is_running() && !pods[0].is_ready().await;
    holds(PAST_DEAD_AFTER_S, "the first waits for the others", waits).await;
    kubelet.start_clock();
    assert_eq!(kubelet.start(&pods).await, ids);
    kubelet.record("all back");
}

/// By the resumed member's clock, the lease has expired.
pub async fn resumed_leader_expires_no_lease(kubelet: Kubelet) {
    const TTL_S: u64 = 8;
    let pods = kubelet.cluster(3).await;
    let (ids, old) = (voters(&pods).await, leader(&pods).await);
    let (others, id) = (without(&pods, &old), grant(&old, TTL_S as i64).await);
    kubelet.start_clock();
    old.pause();
    kubelet.partition(std::slice::from_ref(&old), &others);
    let mut renewals = leader(&others).await.client().keep_alive().await.unwrap();
    kubelet.record("new leader");
    let mut is_renewed = async || {
        renewals.send(pb::LeaseIdRequest { id }).await;
        renewals.expect().await.ttl == TTL_S as i64
    };
    holds(TTL_S + 1, "the lease lives", &mut is_renewed).await;
    kubelet.heal();
    old.resume();
    tokio::select! {
        () = holds(u64::MAX, "the lease survives the old leader's resume", &mut is_renewed) => {}
        () = serve_for(&kubelet, &pods, 3) => {}
    }
    assert!(left_s(&old, id).await > 0);
    assert_eq!(voters(&pods).await, ids);
}

fn fake_wall_clock(pod: &Pod) {
    pod.set_env("LD_PRELOAD", libfaketime());
    pod.set_env("FAKETIME_DONT_FAKE_MONOTONIC", 1);
}

async fn grant(pod: &Pod, ttl: i64) -> i64 {
    pod.client().lease_grant(pb::LeaseGrantRequest { ttl, id: 0 }).await.unwrap().id
}

async fn left_s(pod: &Pod, id: i64) -> i64 {
    let request = pb::LeaseTimeToLiveRequest { id, keys: false };
    pod.client().lease_time_to_live(request).await.unwrap().ttl
}
