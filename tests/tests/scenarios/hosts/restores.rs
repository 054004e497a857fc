//! Restoring a new cluster from a snapshot of the old one.

use std::slice::from_ref;

use quorate_tests::pb;

use super::serve_past_dead_after;
use crate::scenarios::kubelet::{Kubelet, Pod, SHARED, SurvivingWrites};

pub async fn a_restored_member_grows_to_five(kubelet: Kubelet) {
    let old = kubelet.cluster(3).await;
    let before = restore(&kubelet, &old).await;
    let mut watch = old[0].client().watch().await.unwrap();
    let create = pb::WatchCreateRequest {
        key: "any".into(),
        start_revision: before.revision,
        ..Default::default()
    };
    watch.send(pb::WatchRequest { ask: Some(pb::WatchAsk::Create(create)) }).await;
    assert!(watch.expect().await.created);
    let cancelled = watch.expect().await;
    assert!(cancelled.canceled && cancelled.compact_revision > before.revision);

    let joining_members = ["m3", "m4"].map(|name| kubelet.joining_member(name, &old));
    kubelet.start(&[&old[..], &joining_members].concat()).await;
    kubelet.record("five voters");
}

/// The restored members reuse the old cluster's names, addresses and token.
pub async fn an_old_member_stays_out_of_a_restored_cluster(kubelet: Kubelet) {
    let pods = kubelet.cluster(3).await;
    let (old, restored) = pods.split_last().unwrap();
    restore(&kubelet, restored).await;
    kubelet.start(restored).await;
    serve_past_dead_after(&kubelet, restored).await;
    // The restored cluster is another one, so the old member only lacks its quorum.
    assert!(!old.is_ready().await && old.members().await.is_none());

    old.kill();
    old.lose_volume();
    kubelet.start(&pods).await;
}

/// Destroys these members and restores the first from a snapshot. Returns a response header from before the snapshot.
async fn restore(kubelet: &Kubelet, pods: &[Pod]) -> pb::Header {
    let (seed, file) = (&pods[0], format!("{SHARED}/snapshot.db"));
    let before = seed.header().await;
    let saved = seed.exec(&["etcdctl", "snapshot", "save", &file]).await;
    assert!(saved.status.success(), "{saved:?}");
    kubelet.writes(pods).await;
    kubelet.start_clock();
    for pod in pods {
        pod.kill();
        pod.lose_volume();
    }
    kubelet.expect_new_cluster(SurvivingWrites::UpTo(before.revision));
    let script = format!(
        "etcdutl snapshot restore {file} --data-dir /data --name m0 \
         --initial-cluster m0=http://m0:2380 --initial-advertise-peer-urls http://m0:2380 \
         --bump-revision 1000000 --mark-compacted && exec boot"
    );
    seed.configure(|spec| spec.command = vec!["sh".into(), "-c".into(), script]);
    kubelet.start(from_ref(seed)).await;
    kubelet.record("restored");
    assert_ne!(seed.header().await.cluster_id, before.cluster_id);
    before
}
