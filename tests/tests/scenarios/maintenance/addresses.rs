//! Addresses that change, and names that do not resolve.

use std::fs;

use crate::scenarios::kubelet::{Kubelet, Pod, until};

/// Only a Service's DNS name resolves to the pods, and all peer URLs in the membership are stale.
pub async fn all_resume_on_new_addresses(kubelet: Kubelet) {
    let pods = kubelet.initial_members_by_address(3);
    for pod in &pods {
        pod.configure(|spec| spec.aliases.push("peers".to_owned()));
        pod.set_env("ETCD_OTHER_PEERS_CLIENT_URLS", "http://peers:2379");
    }
    let ids = kubelet.start(&pods).await;
    pods.iter().for_each(Pod::delete);
    kubelet.start_clock();
    assert_eq!(kubelet.start(&pods).await, ids);
    kubelet.record("resumed");
    are_listed(&pods).await;
    kubelet.record("peer URLs updated");
}

/// Waits until the membership has the present address of each.
pub async fn are_listed(pods: &[Pod]) {
    for pod in pods {
        let urls = [format!("http://{}:2380", pod.ip())];
        let listed = async || pod.members().await?.into_iter().find(|it| it.peer_urls == urls);
        until(&format!("{urls:?} is listed"), listed).await;
    }
}

pub async fn all_restart_while_dns_is_dead(kubelet: Kubelet) {
    let pods = kubelet.initial_members(3);
    let ids = kubelet.start(&pods).await;
    for pod in &pods {
        let noted = async || {
            let note = fs::read_to_string(pod.volume().path().join("member/addresses")).ok()?;
            pods.iter().all(|it| it == pod || note.contains(&it.ip().to_string())).then_some(())
        };
        until("the addresses are on disk", noted).await;
    }
    kubelet.set_dns_down(true);
    kubelet.writes(&pods).await;
    pods.iter().for_each(Pod::kill);
    kubelet.start_clock();
    assert_eq!(kubelet.start(&pods).await, ids);
    kubelet.record("all resumed");
}
