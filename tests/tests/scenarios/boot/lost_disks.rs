//! One member starts with an empty directory.

use super::{files, is_replaced, waits};
use crate::scenarios::kubelet::{Kubelet, without};

/// The member knows only the other members' client URLs.
pub async fn a_lost_disk_rejoins_from_a_new_address(kubelet: Kubelet) {
    let pods = kubelet.initial_members_by_address(3);
    let ids = kubelet.start(&pods).await;
    pods[0].delete();
    pods[0].lose_volume();
    pods[0].unset_env("ETCD_INITIAL_CLUSTER");
    pods[0].start();
    is_replaced(&kubelet, &pods, &pods[0], ids[0]).await;
}

/// While partitioned, the member waits. When the original disk returns after the member was replaced, its data is
/// archived.
pub async fn missing_mount_bootstraps_no_cluster(kubelet: Kubelet) {
    let pods = kubelet.cluster(3).await;
    let (pod, old) = (&pods[0], pods[0].header().await.member_id);
    pod.stop().await;
    let disk = pod.lose_volume();
    kubelet.partition(&pods[..1], &without(&pods, pod));
    pod.start();
    waits(pod, "waiting for initial members").await;
    assert!(!files::has_identity(pod));
    kubelet.heal();
    is_replaced(&kubelet, &pods, pod, old).await;

    pod.stop().await;
    pod.set_volume(disk);
    assert!(!kubelet.start(&pods).await.contains(&old));
    assert_eq!(files::archives(pod), 1);
}
