//! Short-lived pods with the members' image, user and Secrets. No Service selects them.

use serde_json::Value;

use super::kubectl::{finish, manifest};
use super::kubectl_error::KubectlError;
use super::objects::pod::{Container, Pod, PodSpec, Resources, Volume};
use super::objects::stateful_set::StatefulSet;
use super::objects::{Metadata, StringMap, named};
use super::record::Server;
use super::template;
use super::workload::{Workload, require};
use crate::model::failure::Failure;

/// Has the name of the StatefulSet as its value.
const LABEL: &str = "quorate/takeover";

const ARCHIVE: &str =
    r#"cd /bitnami/etcd && if [ -e data ]; then mv data "data.archived-$(date +%s)"; fi"#;

/// Tests the template without any data, and returns the server's output. Running on the node of pod 0 also pulls the
/// image before clients pause.
pub async fn test_template(workload: &Workload) -> Result<String, Failure> {
    let set = workload.stateful_set().await?;
    admits_resources(workload, &set).await?;
    let script = match template::server(set.pod_spec()) {
        Server::Etcd => "etcd --version",
        Server::Quorate => "quorate check",
    };
    let mut spec = spec(&set, script, None);
    spec.node_name = workload.pod_spec(0).await?.node_name;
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
    let selector = format!("--selector={LABEL}={}", workload.name);
    workload.kubectl.run(&["delete", "pod", &selector]).await.map(drop)
}

/// Replaces any other helper pod, and returns the new one's name.
pub async fn create(workload: &Workload, ordinal: u64, spec: PodSpec) -> Result<String, Failure> {
    let name = format!("{}-helper{ordinal}", workload.name);
    let labels = [(LABEL.to_owned(), workload.name.clone())].into();
    let pod = Pod::new(Metadata { name: name.clone(), labels, ..Metadata::default() }, spec);
    delete_all(workload).await?;
    workload.kubectl.create(&pod).await.map(|_| name)
}

/// A LimitRange or a ResourceQuota may demand limits that only the former chart sets by default.
async fn admits_resources(workload: &Workload, set: &StatefulSet) -> Result<(), Failure> {
    let mut spec = spec(set, "", None);
    spec.containers[0].resources.clone_from(&template::container(set.pod_spec()).resources);
    let generate_name = format!("{}-", workload.name);
    let pod = Pod::new(Metadata { generate_name, ..Metadata::default() }, spec);
    let child =
        workload.kubectl.spawn(&["create", "-f=-", "--validate=false", "--dry-run=server"])?;
    match finish(child, &manifest(&pod)).await {
        // The quota still counts the pods that the new ones replace.
        Ok(_) | Err(KubectlError::QuotaExceeded { .. }) => Ok(()),
        Err(error) => Err(Failure::Other(format!(
            "Kubernetes would reject the new pods: {error}; correct the values, such as resources"
        ))),
    }
}

async fn run(workload: &Workload, ordinal: u64, spec: PodSpec) -> Result<String, Failure> {
    let (kubectl, name) = (&workload.kubectl, create(workload, ordinal, spec).await?);
    // Not the pod's phase: an injected sidecar may never exit.
    let exit_code = async || {
        let pod = workload.existing_pod(&name).await?;
        let status = named(&pod.status.container_statuses, template::CONTAINER);
        let code = status.and_then(|status| status.state.exit_code());
        code.ok_or_else(|| Failure::Other(pod.describe()))
    };
    let code = workload.until(&format!("the pod {name}"), exit_code).await?;
    let log = kubectl.run(&["logs", &name, "-c", template::CONTAINER]).await?;
    delete_all(workload).await?;
    require(code == 0, format!("the pod {name} failed: {}", log.trim_end()))?;
    Ok(log)
}

/// The members' pod spec, reduced to one container that runs `script`. The volume `data` is `claim`, or empty.
pub fn spec(set: &StatefulSet, script: &str, claim: Option<&str>) -> PodSpec {
    let container = Container {
        command: template::shell_command(script),
        args: Vec::new(),
        ports: Vec::new(),
        lifecycle: Value::Null,
        startup_probe: Value::Null,
        liveness_probe: Value::Null,
        readiness_probe: Value::Null,
        // The node may have no capacity for a second member.
        resources: Some(Resources {
            requests: quantities("10m", "32Mi"),
            limits: quantities("1", "256Mi"),
            ..Resources::default()
        }),
        ..template::container(set.pod_spec()).clone()
    };
    let mut spec = PodSpec {
        containers: vec![container],
        init_containers: Vec::new(),
        scheduling_gates: Vec::new(),
        affinity: Value::Null,
        topology_spread_constraints: Value::Null,
        restart_policy: "Never".to_owned(),
        termination_grace_period_seconds: Some(1),
        ..set.pod_spec().clone()
    };
    for template in &set.spec.volume_claim_templates {
        let name = &template.metadata.name;
        spec.volumes.push(match claim {
            Some(claim) if name == "data" => Volume::of_claim(name, claim),
            _ => Volume::empty(name),
        });
    }
    spec
}

fn quantities(cpu: &str, memory: &str) -> StringMap {
    [("cpu".to_owned(), cpu.to_owned()), ("memory".to_owned(), memory.to_owned())].into()
}
