//! Short-lived pods with the members' image, user and Secrets. No Service selects them.

use serde_json::{Value, json};

use super::kubectl::finish;
use super::kubectl_error::KubectlError;
use super::record::Server;
use super::template::{self, items, push, remove, text};
use super::workload::{Workload, describe, require};
use crate::model::failure::Failure;

const ARCHIVE: &str =
    r#"cd /bitnami/etcd && if [ -e data ]; then mv data "data.archived-$(date +%s)"; fi"#;

/// Tests the template without any data, and returns the server's output. Running on the node of pod 0 also pulls the
/// image before clients pause.
pub async fn test_template(workload: &Workload) -> Result<String, Failure> {
    let set = workload.stateful_set().await?;
    admits_resources(workload, &set).await?;
    let script = match template::server(template::pod_spec(&set)) {
        Server::Etcd => "etcd --version",
        Server::Quorate => "quorate check",
    };
    let mut spec = spec(&set, script, None);
    spec["nodeName"] = workload.pod(0).await?["spec"]["nodeName"].clone();
    run(workload, 0, spec).await
}

/// Renames the data directory on the claim of a stopped pod.
pub async fn archive(workload: &Workload, ordinal: u64) -> Result<(), Failure> {
    let pod = workload.pod_name(ordinal);
    let is_stopped = async || require(workload.is_stopped(ordinal).await?, "it still runs");
    workload.until(&format!("{pod} to stop"), is_stopped).await?;
    let spec = spec(&workload.stateful_set().await?, ARCHIVE, Some(&format!("data-{pod}")));
    run(workload, ordinal, spec).await.map(drop)
}

/// Deletes the pods of this run and of interrupted ones, which must not start once a member uses their claim.
pub async fn delete_all(workload: &Workload) -> Result<(), Failure> {
    // A replaced run stops here, or it would delete its successor's pod.
    workload.stateful_set().await?;
    let selector = format!("--selector=quorate/takeover={}", workload.name);
    workload.kubectl.run(&["delete", "pod", &selector]).await.map(drop)
}

/// Replaces any other helper pod, and returns the new one's name.
pub async fn create(workload: &Workload, ordinal: u64, spec: Value) -> Result<String, Failure> {
    let name = format!("{}-helper{ordinal}", workload.name);
    let metadata = json!({"name": name, "labels": {"quorate/takeover": workload.name}});
    let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec});
    delete_all(workload).await?;
    workload.kubectl.create(&pod).await.map(|_| name)
}

/// A LimitRange or a ResourceQuota may demand limits that only the former chart sets by default.
async fn admits_resources(workload: &Workload, set: &Value) -> Result<(), Failure> {
    let mut spec = spec(set, "", None);
    spec["containers"][0]["resources"] =
        template::container(template::pod_spec(set))["resources"].clone();
    let metadata = json!({"generateName": format!("{}-", workload.name)});
    let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec});
    let child =
        workload.kubectl.spawn(&["create", "-f=-", "--validate=false", "--dry-run=server"])?;
    match finish(child, &pod.to_string()).await {
        // The quota still counts the pods that the new ones replace.
        Ok(_) | Err(KubectlError::QuotaExceeded { .. }) => Ok(()),
        Err(error) => Err(Failure::Other(format!(
            "Kubernetes would reject the new pods: {error}; correct the values, such as resources"
        ))),
    }
}

async fn run(workload: &Workload, ordinal: u64, spec: Value) -> Result<String, Failure> {
    let (kubectl, name) = (&workload.kubectl, create(workload, ordinal, spec).await?);
    // Not the pod's phase: an injected sidecar may never exit.
    let exit_code = async || {
        let pod = kubectl.get("pod", &name).await?;
        let status = template::named(&pod["status"]["containerStatuses"], template::CONTAINER);
        let code = status["state"]["terminated"]["exitCode"].as_i64();
        code.ok_or_else(|| Failure::Other(describe(&pod)))
    };
    let code = workload.until(&format!("the pod {name}"), exit_code).await?;
    let log = kubectl.run(&["logs", &name, "-c", template::CONTAINER]).await?;
    delete_all(workload).await?;
    require(code == 0, format!("the pod {name} failed: {}", log.trim_end()))?;
    Ok(log)
}

/// The members' pod spec, reduced to one container that runs `script`. The volume `data` is `claim`, or empty.
pub fn spec(set: &Value, script: &str, claim: Option<&str>) -> Value {
    let mut spec = template::pod_spec(set).clone();
    let mut container = template::container(&spec).clone();
    for key in ["args", "ports", "lifecycle", "startupProbe", "livenessProbe", "readinessProbe"] {
        remove(&mut container, key);
    }
    container["command"] = json!(["sh", "-c", script]);
    // The node may have no capacity for a second member.
    container["resources"] = json!({
        "requests": {"cpu": "10m", "memory": "32Mi"},
        "limits": {"cpu": "1", "memory": "256Mi"},
    });
    for key in ["initContainers", "schedulingGates", "affinity", "topologySpreadConstraints"] {
        remove(&mut spec, key);
    }
    spec["containers"] = json!([container]);
    spec["restartPolicy"] = "Never".into();
    spec["terminationGracePeriodSeconds"] = 1.into();
    for template in items(&set["spec"]["volumeClaimTemplates"]) {
        let name = text(&template["metadata"]["name"]);
        let volume = match claim {
            Some(claim) if name == "data" => {
                json!({"name": name, "persistentVolumeClaim": {"claimName": claim}})
            }
            _ => json!({"name": name, "emptyDir": {}}),
        };
        push(&mut spec["volumes"], volume);
    }
    spec
}
