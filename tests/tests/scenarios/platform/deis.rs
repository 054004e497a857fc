//! Pods as the manifests of deis/etcd make them: random names, no volumes, a token in a secret.

use std::fs;

use serde_json::json;

use super::api_server::{ApiServer, NAMESPACE};
use super::marker_names;
use super::tokens::page;
use crate::scenarios::kubelet::{Kubelet, Pod, SHARED, Spec, SurvivingWrites, TIME_SCALE};

const TOKEN: &str = "5B1F0C3A-7E42-4D19-9A66-0C8D2E4F7B13";

struct Deis {
    kubelet: Kubelet,
    api: ApiServer,
    discovery: Pod,
    /// With a long timeout, only the pod list can cause a dead member's removal.
    dead_after: &'static str,
}

impl Deis {
    async fn start(kubelet: &Kubelet) -> Self {
        fs::create_dir(format!("{SHARED}/secret")).unwrap();
        fs::write(format!("{SHARED}/secret/token"), format!("{TOKEN}\n")).unwrap();
        let discovery =
            kubelet.pod("deis-etcd-discovery-q4w8n", spec("/usr/local/bin/discovery", 2381));
        discovery.set_env("ETCD_LISTEN_CLIENT_URLS", "http://0.0.0.0:2381");
        let api = ApiServer::start().await;
        api.admit(&discovery, json!({"name": "deis-etcd-discovery"}));
        discovery.start();
        Self { kubelet: kubelet.clone(), api, discovery, dead_after: "10h" }
    }

    /// One more pod of the ReplicationController, not started.
    fn pod(&self) -> Pod {
        let name = format!("deis-etcd-1-{:08x}", rand::random::<u32>());
        let pod = self.kubelet.pod(&name, Spec { is_written_to: true, ..spec("boot", 4100) });
        pod.set_env("ETCD_NAME", "deis1");
        pod.set_env("DEIS_ETCD_DISCOVERY_SERVICE_HOST", self.discovery.ip());
        pod.set_env("DEIS_ETCD_DISCOVERY_SERVICE_PORT", 2381);
        pod.set_env("DEIS_ETCD_1_SERVICE_PORT_CLIENT", 4100);
        pod.set_env("DEIS_ETCD_1_SERVICE_PORT_PEER", 2380);
        pod.set_env("ETCD_AGENT_TIME_SCALE", TIME_SCALE);
        pod.set_env("ETCD_AGENT_DEAD_AFTER", self.dead_after);
        pod.set_env("ETCD_QUORUM_LOSS_AFTER", "2m");
        self.api.admit(&pod, json!({"name": "deis-etcd-1"}));
        pod
    }

    async fn cluster(&self) -> [Pod; 3] {
        let pods = [self.pod(), self.pod(), self.pod()];
        self.kubelet.start(&pods).await;
        pods
    }

    fn replace(&self, pod: &mut Pod) {
        pod.delete();
        *pod = self.pod();
    }

    async fn key(&self, directory: &str, key: &str) -> String {
        page(&self.discovery, &format!("/v2/keys/deis/{directory}/{TOKEN}{key}")).await
    }
}

/// The data is stored in the container's root file system and is lost with it.
fn spec(program: &str, port: u16) -> Spec {
    let mut spec =
        Spec { user: 0, client_port: port, metrics_port: port, ..Spec::command(&[program]) };
    spec.mount(format!("{SHARED}/secret"), "/var/run/secrets/deis/etcd/discovery")
        .set_env("POD_NAME", "$(metadata.name)")
        .set_env("POD_NAMESPACE", NAMESPACE)
        .set_env("DEIS_ETCD_CLUSTER_SIZE", 3);
    spec
}

pub async fn deis_pods_replace_one_another(kubelet: Kubelet) {
    let deis = Deis::start(&kubelet).await;
    let early = deis.pod();
    early.start();
    early.logs("waiting for 2 of 3 members").await;
    early.delete();
    let mut pods = deis.cluster().await;
    assert!(deis.key("discovery", "/_config/size").await.contains(r#""value":"3""#));
    let registration = format!("{}=http://{}:2380", pods[0].name(), pods[0].ip());
    assert!(deis.key("discovery", "").await.contains(&registration));

    kubelet.start_clock();
    deis.discovery.kill();
    deis.discovery.start();
    deis.replace(&mut pods[0]);
    kubelet.start(&pods).await;
    kubelet.record("pod replaced");
    assert!(marker_names(&deis.key("discovery", "/_config/formed").await, &pods[0]).await);
    assert!(deis.key("status", &format!("/{}", pods[0].name())).await.contains(r#""ttl":7"#));
    assert_eq!(deis.api.denied(), [""; 0]);
}

pub async fn a_deis_pod_joins_by_the_service_alone(kubelet: Kubelet) {
    let deis = Deis { dead_after: "5m", ..Deis::start(&kubelet).await };
    let mut pods = deis.cluster().await;
    deis.discovery.kill();
    // A container that starts again finds the others by the list of pods, and itself in it.
    deis.api.allow("get", "pods");
    pods[1].kill();
    pods[1].set_env("ETCD_ADVERTISE_CLIENT_URLS", "http://$MY_LABEL_NAME:$MY_PORT_CLIENT");
    kubelet.start(&pods).await;
    assert!(page(&pods[1], "/v2/machines").await.contains("http://deis-etcd-1:4100"));

    deis.api.set_down(true);
    deis.replace(&mut pods[0]);
    pods[0].set_env("DEIS_ETCD_1_SERVICE_HOST", pods[2].ip());
    kubelet.start(&pods).await;
}

pub async fn deis_recovers_from_one_pod_and_from_none(kubelet: Kubelet) {
    let deis = Deis::start(&kubelet).await;
    let mut pods = deis.cluster().await;
    pods[..2].iter_mut().for_each(|pod| deis.replace(pod));
    kubelet.expect_new_cluster(SurvivingWrites::UpTo(pods[2].header().await.revision));
    kubelet.start_clock();
    kubelet.start(&pods).await;
    kubelet.record("two pods replaced");

    pods.iter_mut().for_each(|pod| deis.replace(pod));
    kubelet.expect_new_cluster(SurvivingWrites::Nothing);
    kubelet.start_clock();
    kubelet.start(&pods).await;
    kubelet.record("all replaced");
}
