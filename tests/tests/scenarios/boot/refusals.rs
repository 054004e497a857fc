//! Starts that fail with a one-line error and an exit code, and change nothing.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;

use rustix::mount::{MountFlags, mount_remount};

use super::{files, is_replaced, set_env, waits};
use crate::scenarios::kubelet::{Kubelet, Pod, Spec, holds};

pub async fn refuses(pod: &Pod, code: i32, reason: &str) {
    let before = files::contents(pod.volume().path());
    pod.start();
    assert_eq!(pod.exits().await, code, "{}", pod.log());
    let log = pod.log();
    let said: Vec<_> = log.lines().filter(|line| line.starts_with("quorate: ")).collect();
    assert!(matches!(said[..], [line] if line.contains(reason)), "{log}");
    assert!(files::contents(pod.volume().path()) == before, "the directory has changed");
}

pub async fn a_wrong_disk_is_refused_untouched(kubelet: Kubelet) {
    let stranger = kubelet.pod("stranger", Spec { is_written_to: false, ..Spec::member() });
    stranger.start();
    let pods = kubelet.initial_members(3);
    set_env(&pods, "ETCD_INITIAL_CLUSTER_TOKEN", "ours");
    let ids = kubelet.start(&pods).await;
    stranger.header().await;
    stranger.stop().await;
    let pod = &pods[0];
    pod.stop().await;
    kubelet.writes(&pods[1..]).await;

    let own = pod.set_volume(stranger.volume());
    refuses(pod, 65, "belongs to cluster").await;
    pods[1].stop().await;
    pod.set_volume(pods[1].volume());
    refuses(pod, 65, "belongs to member m1").await;
    // When a restart hits the same error, the process stays up and reports it.
    pod.start();
    pod.logs("operator needed: cannot join").await;
    waits(pod, "belongs to member m1").await;
    assert_eq!(pod.stop().await, 65);
    pod.set_volume(own);
    pod.set_env("ETCD_INITIAL_CLUSTER_TOKEN", "typo");
    refuses(pod, 65, "another --initial-cluster-token").await;
    pod.set_env("ETCD_INITIAL_CLUSTER_TOKEN", "ours");
    pod.set_env("ETCD_WITNESS", "typo");
    refuses(pod, 78, "ETCD_WITNESS").await;
    pod.unset_env("ETCD_WITNESS");
    assert_eq!(kubelet.start(&pods).await, ids);
}

pub async fn read_only_disk_is_not_treated_as_empty(kubelet: Kubelet) {
    let pods = kubelet.cluster(3).await;
    let (pod, old) = (&pods[0], pods[0].header().await.member_id);
    pod.stop().await;
    mount_remount(pod.volume().path(), MountFlags::RDONLY, "").unwrap();
    refuses(pod, 74, "Read-only").await;
    let is_kept = async || pods[1].members().await.is_none_or(|all| all.len() == 3);
    holds(7, "a dead member is not removed", is_kept).await;
    pod.lose_volume();
    pod.start();
    is_replaced(&kubelet, &pods, pod, old).await;
}

pub async fn unreadable_directory_is_not_treated_as_empty(kubelet: Kubelet) {
    let pods = kubelet.initial_members(3);
    let (ids, pod) = (kubelet.start(&pods).await, &pods[0]);
    pod.stop().await;
    let set = |path: &_, mode| fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
    let (root, segment) = (pod.volume().path().to_owned(), files::segment(pod));
    set(&segment, 0);
    refuses(pod, 74, "Permission denied").await;
    set(&segment, 0o600);
    set(&root, 0);
    refuses(pod, 74, "Permission denied").await;

    pod.set_env("ETCD_AGENT_EXIT_ON_REFUSE", "false");
    pod.start();
    waits(pod, "Permission denied").await;
    assert_eq!(pod.stop().await, 74);
    set(&root, 0o700);
    assert_eq!(kubelet.start(&pods).await, ids);
}

pub async fn a_second_process_is_refused(kubelet: Kubelet) {
    let pods = kubelet.initial_members(3);
    let ids = kubelet.start(&pods).await;
    assert_eq!(pods[0].exec(&["boot"]).await.status.code(), Some(75));
    let second = kubelet.joining_member("second", &pods);
    second.set_volume(pods[0].volume());
    second.start();
    assert_eq!(second.exits().await, 75, "{}", second.log());
    assert_eq!(kubelet.healthy(&pods).await, ids);
}
