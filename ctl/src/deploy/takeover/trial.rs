//! Proves the way back while Quorate still serves: a separate pod converts a copy of the data and starts etcd on it, with
//! the scripts, images, users, settings and limits that pod 0 will have.

use serde_json::{Value, json};

use super::helper_pod;
use super::record::Server;
use super::template::{self, Image, named, pod_spec, remove};
use super::workload::{Workload, describe, require};
use crate::model::failure::Failure;
use crate::output::complain;

const LOG_LINES: &str = "--tail=20";
/// The init container that receives the copy.
const COPY: &str = "copy";
/// `receive_copy` of `in_pod.sh` creates the file.
const RESTORE_COPY: &str = r#"cd /bitnami/etcd
until [ -e copy.db ]; do sleep 1; done
quorate snapshot restore copy.db --data-dir=data --name="$ETCD_NAME" \
    --initial-cluster="$ETCD_NAME=http://localhost:2380" && rm copy.db"#;

pub async fn run(workload: &Workload, image: &Image) -> Result<(), Failure> {
    complain("      starting etcd on a copy of the data; clients are served")?;
    let mut spec = spec(&workload.stateful_set().await?, image, &workload.pod_name(0));
    spec["nodeName"] = workload.pod(0).await?["spec"]["nodeName"].clone();
    // Stops the pod of an interrupted run. Each of the three waits below takes at most --wait.
    spec["activeDeadlineSeconds"] = (3 * workload.wait.as_secs()).clamp(1, i32::MAX as u64).into();
    let name = helper_pod::create(workload, 0, spec).await?;
    let is_waiting = async || {
        let pod = workload.kubectl.get("pod", &name).await?;
        let status = named(&pod["status"]["initContainerStatuses"], COPY);
        require(status["state"]["running"].is_object(), describe(&pod))
    };
    workload.until(&format!("the pod {name}"), is_waiting).await?;
    let start = async {
        workload.copy_snapshot(&name, COPY).await?;
        workload.until_serving(&name, Server::Etcd).await
    };
    let Err(error) = start.await else { return helper_pod::delete_all(workload).await };
    // The copy must not stay on the only member's node, so the log is shown here.
    if let Ok(log) = workload
        .kubectl
        .run(&["logs", &name, "--all-containers", "--ignore-errors", LOG_LINES])
        .await
    {
        complain(log.trim_end())?;
    }
    helper_pod::delete_all(workload).await?;
    Err(Failure::Other(format!(
        "cannot start etcd on a copy of the data: {error}\nQuorate still serves"
    )))
}

fn spec(set: &Value, image: &Image, first_pod: &str) -> Value {
    let mut spec = helper_pod::spec(set, "", None);
    let container = &mut spec["containers"][0];
    let mut limits = template::container(pod_spec(set))["resources"]["limits"].clone();
    // Unlike a claim, the copy would count towards this limit.
    remove(&mut limits, "ephemeral-storage");
    container["resources"]["limits"] = limits;
    for variable in container["env"].as_array_mut().into_iter().flatten() {
        if variable["valueFrom"]["fieldRef"]["fieldPath"] == "metadata.name" {
            *variable = json!({"name": variable["name"], "value": first_pod});
        }
    }
    let copy = image.offline_container(&mut spec, COPY, RESTORE_COPY);
    spec["initContainers"] = json!([copy]);
    template::add_export(&mut spec, image);
    spec
}
