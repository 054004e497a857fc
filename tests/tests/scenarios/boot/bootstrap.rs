//! Bootstrap when an initial member is missing.

use super::{files, set_env, waits, with_witness};
use crate::scenarios::kubelet::{Kubelet, Pod, until};

/// The member dies after it has been included in the initial membership.
pub async fn initial_member_returns_under_another_name(kubelet: Kubelet) {
    let mut pods = kubelet.initial_members(3);
    with_witness(&pods);
    set_env(&pods, "ETCD_CLUSTER_SIZE", "3");
    let dying = pods.pop().unwrap();
    let renamed = kubelet.pod("renamed", dying.spec());
    dying.set_env("QUORATE_FAILPOINT", "founder:identified");
    dying.start();
    waits(&dying, "waiting for initial members").await;
    pods.iter().for_each(Pod::start);
    assert_ne!(dying.exits().await, 0);
    dying.delete();
    assert_eq!(until("a quorum", async || pods[0].members().await).await.len(), 3);
    pods.push(renamed);
    kubelet.start_clock();
    kubelet.start(&pods).await;
    kubelet.record("three voters");
}

pub async fn quorum_bootstraps_only_with_a_witness(kubelet: Kubelet) {
    let pods = kubelet.initial_members(3);
    let early = &pods[..2];
    early.iter().for_each(Pod::start);
    for pod in early {
        waits(pod, "m2 at http://m2:2380").await;
        assert_eq!(pod.stop().await, 0);
        assert!(!files::has_identity(pod));
    }
    with_witness(&pods);
    kubelet.start_clock();
    kubelet.start(early).await;
    kubelet.record("bootstrapped by two");
    kubelet.start(&pods).await;
}
