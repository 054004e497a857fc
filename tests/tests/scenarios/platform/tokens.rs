//! Members that know nothing but a token of a discovery service.

use quorate_tests::{WebRequest, fetch};

use super::{marker_names, restart_and_replace, stay_out};
use crate::scenarios::kubelet::{Kubelet, Pod, Spec, until};

/// A discovery service with one token.
pub struct Service {
    kubelet: Kubelet,
    pod: Pod,
    pub token: String,
}

impl Service {
    pub async fn start(kubelet: &Kubelet, size: usize) -> Self {
        let mut spec = Spec::command(&["discovery", "--data-dir=/data"]);
        spec.set_env("ETCD_LISTEN_CLIENT_URLS", "http://0.0.0.0:2379").advertise("discovery");
        let pod = kubelet.pod("discovery", spec);
        pod.start();
        let token = page(&pod, &format!("/new?size={size}")).await;
        Self { kubelet: kubelet.clone(), pod, token }
    }

    /// Starts members with empty disks.
    fn members(&self, names: &[&str]) -> Vec<Pod> {
        let member = |name: &&str| {
            let pod = self.kubelet.pod(name, Spec::member());
            pod.set_env("ETCD_DISCOVERY", &self.token);
            pod.start();
            pod
        };
        names.iter().map(member).collect()
    }

    /// Waits until the service has a marker, and returns it.
    async fn marker(&self) -> String {
        let token = self.token.rsplit('/').next().unwrap();
        page(&self.pod, &format!("/{token}/_config/formed")).await
    }
}

/// Waits for a page of the client port.
pub async fn page(pod: &Pod, path: &str) -> String {
    let address = format!("{}:{}", pod.ip(), pod.spec().client_port);
    until(&format!("{pod:?} has {path}"), async || {
        let page = fetch(WebRequest::get(&address, path)).await.ok()?;
        page.status.is_success().then_some(page.body)
    })
    .await
}

async fn cluster(kubelet: &Kubelet, names: &[&str]) -> (Service, Vec<Pod>, Vec<u64>) {
    let service = Service::start(kubelet, names.len()).await;
    let pods = service.members(names);
    let ids = kubelet.healthy(&pods).await;
    (service, pods, ids)
}

pub async fn bootstrap_waits_for_the_discovery_service(kubelet: Kubelet) {
    let service = Service::start(&kubelet, 3).await;
    service.pod.kill();
    let pods = service.members(&["a", "b", "c"]);
    stay_out(&pods, "the discovery service at").await;
    kubelet.start_clock();
    service.pod.start();
    kubelet.healthy(&pods).await;
    kubelet.record("formed");
    assert!(marker_names(&service.marker().await, &pods[0]).await);
}

pub async fn members_restart_and_rejoin_without_discovery(kubelet: Kubelet) {
    let (service, pods, ids) = cluster(&kubelet, &["a", "b", "c"]).await;
    service.pod.delete();
    pods.iter().for_each(Pod::kill);
    pods[0].set_env("ETCD_OTHER_PEERS_CLIENT_URLS", "http://b:2379,http://c:2379");
    assert_eq!(restart_and_replace(&kubelet, &pods).await, ids);
}

pub async fn token_of_a_live_cluster_bootstraps_no_second_cluster(kubelet: Kubelet) {
    let (service, pods, ids) = cluster(&kubelet, &["a", "b"]).await;
    let late = service.members(&["x", "y"]);
    stay_out(&late, "standby").await;
    assert_eq!(kubelet.healthy(&pods).await, ids);
}

pub async fn the_token_of_a_dead_cluster_is_refused(kubelet: Kubelet) {
    let (service, pods, ids) = cluster(&kubelet, &["a"]).await;
    let used = format!("used by cluster {:x}", pods[0].header().await.cluster_id);
    pods[0].delete();
    kubelet.start_clock();
    let disk = pods[0].lose_volume();
    pods[0].start();
    let stranger = service.members(&["x"]).remove(0);
    assert_eq!(stranger.exits().await, 65);
    kubelet.record("refused");
    stranger.logs(&used).await;
    stay_out(&pods, &used).await;
    pods[0].kill();
    pods[0].set_volume(disk);
    assert_eq!(kubelet.start(&pods).await, ids);
}

pub async fn a_wiped_service_gets_its_marker_back(kubelet: Kubelet) {
    let (service, pods, _) = cluster(&kubelet, &["a", "b", "c"]).await;
    kubelet.start_clock();
    for pod in [&service.pod, &pods[2]] {
        pod.kill();
        pod.lose_volume();
        pod.start();
    }
    assert!(marker_names(&service.marker().await, &pods[0]).await);
    kubelet.record("marker again");
    kubelet.healthy(&pods).await;
    kubelet.record("voter again");
}
