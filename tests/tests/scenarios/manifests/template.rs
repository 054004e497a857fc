//! A pod template of Kubernetes in the terms of our kubelet.

use std::time::Duration;

use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::manifests::rendered::{Rendered, items};
use crate::scenarios::kubelet::{Probe, Probes, SHARED, Spec, TIME_SCALE, secret_directory};
use crate::scenarios::platform::api_server::NAMESPACE;

/// Probes run this many times as often as the template says. Timeouts and thresholds are unchanged.
const PROBE_SPEED: u32 = 20;

pub fn spec(manifests: &Rendered, name: &str) -> Spec {
    let (pod, container) = (manifests.pod(), manifests.container());
    let command = items(&container["command"]).iter().chain(items(&container["args"]));
    let mut spec = Spec {
        command: command.map(read).collect(),
        env: items(&container["env"]).iter().map(variable).collect(),
        aliases: aliases(manifests, name),
        user: read(&pod["securityContext"]["runAsUser"]),
        root_is_read_only: container["securityContext"]["readOnlyRootFilesystem"] == true,
        grace: Duration::from_secs(pod["terminationGracePeriodSeconds"].as_u64().unwrap_or(30)),
        client_port: read(manifests.port(&"client".into())),
        metrics_port: probes(manifests).readiness.port,
        ..Spec::member()
    };
    // The image sets the first of these variables.
    spec.set_env("ETCD_ADMIN_SOCKET", "/dev/shm/quorate.sock")
        .set_env("ETCD_AGENT_TIME_SCALE", TIME_SCALE);
    for mount in items(&container["volumeMounts"]) {
        let target: String = read(&mount["mountPath"]);
        let volume = items(&pod["volumes"]).iter().find(|volume| volume["name"] == mount["name"]);
        let source = volume.and_then(|volume| {
            let claim = volume["persistentVolumeClaim"]["claimName"].as_str();
            let claim = claim.filter(|_| mount["readOnly"] == true).map(claim_directory);
            volume["secret"]["secretName"].as_str().map(secret_directory).or(claim)
        });
        match source {
            Some(source) => _ = spec.mount(source, &target),
            None => spec.volume_path = target,
        }
    }
    spec
}

/// Creates the directory of a claim that pods mount read-only.
pub fn claim_directory(claim: &str) -> String {
    let directory = format!("{SHARED}/claims/{claim}");
    std::fs::create_dir_all(&directory).unwrap();
    directory
}

pub fn probes(manifests: &Rendered) -> Probes {
    let [startup, liveness, readiness] = ["startup", "liveness", "readiness"].map(|kind| {
        let probe = &manifests.container()[format!("{kind}Probe")];
        Probe {
            port: read(manifests.port(&probe["httpGet"]["port"])),
            path: read(&probe["httpGet"]["path"]),
            period: Duration::from_secs(read(&probe["periodSeconds"])) / PROBE_SPEED,
            timeout: Duration::from_secs(read(&probe["timeoutSeconds"])),
            failure_threshold: read(&probe["failureThreshold"]),
        }
    });
    Probes { startup, liveness, readiness }
}

pub fn read<T: DeserializeOwned>(field: &Value) -> T {
    T::deserialize(field).unwrap()
}

fn variable(variable: &Value) -> (String, String) {
    let value = match variable["valueFrom"]["fieldRef"]["fieldPath"].as_str() {
        Some("metadata.namespace") => NAMESPACE.to_owned(),
        Some(field) => format!("$({field})"),
        None => read(&variable["value"]),
    };
    (read(&variable["name"]), value)
}

/// Only the StatefulSet's headless Service gives a pod a DNS name, and for an unready pod only with
/// `publishNotReadyAddresses`.
fn aliases(manifests: &Rendered, name: &str) -> Vec<String> {
    let governing = &manifests.workload()["spec"]["serviceName"];
    let names_pods = manifests.all("Service").any(|service| {
        service["metadata"]["name"] == *governing
            && service["spec"]["clusterIP"] == "None"
            && service["spec"]["publishNotReadyAddresses"] == true
    });
    if !names_pods {
        return Vec::new();
    }
    let service = format!("{}.{NAMESPACE}.svc.cluster.local", read::<String>(governing));
    vec![format!("{name}.{service}"), service]
}
