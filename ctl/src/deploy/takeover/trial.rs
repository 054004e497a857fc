//! Proves the way back while Quorate still serves: a separate pod converts a copy of the data and starts etcd on it, with
//! the scripts, images, users, settings and limits that pod 0 will have.

use super::helper_pod;
use super::objects::named;
use super::objects::pod::{ContainerStatus, EnvVarSource, PodSpec};
use super::objects::stateful_set::StatefulSet;
use super::record::Server;
use super::template::{self, Image};
use super::workload::{Workload, require};
use crate::model::failure::Failure;
use crate::output::complain;

const LOG_LINES: &str = "--tail=20";
/// The init container that receives the copy.
const COPY: &str = "copy";
/// `receive_copy` of `in_pod.sh` creates the file.
const RESTORE_COPY: &str = r#"cd /bitnami/etcd
until [ -e copy.db ]; do sleep 1; done
quorate snapshot restore copy.db --data-dir=data --bump-revision=0 --name="$ETCD_NAME" \
    --initial-cluster="$ETCD_NAME=http://localhost:2380" && rm copy.db"#;

pub async fn run(workload: &Workload, image: &Image) -> Result<(), Failure> {
    complain("      starting etcd on a copy of the data; clients are served")?;
    let mut spec = spec(&workload.stateful_set().await?, image, &workload.pod_name(0));
    spec.node_name = workload.pod_spec(0).await?.node_name;
    // Stops the pod of an interrupted run. Each of the three waits below takes at most --wait.
    spec.active_deadline_seconds = Some((3 * workload.wait.as_secs()).clamp(1, i32::MAX as u64));
    let name = helper_pod::create(workload, 0, spec).await?;
    let is_waiting = async || {
        let pod = workload.existing_pod(&name).await?;
        let status = named(&pod.status.init_container_statuses, COPY);
        require(status.is_some_and(ContainerStatus::is_running), pod.describe())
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

fn spec(set: &StatefulSet, image: &Image, first_pod: &str) -> PodSpec {
    let mut spec = helper_pod::spec(set, "", None);
    let container = &mut spec.containers[0];
    let mut limits = template::container(set.pod_spec()).limits();
    // Unlike a claim, the copy would count towards this limit.
    limits.remove("ephemeral-storage");
    container.resources.get_or_insert_default().limits = limits;
    for variable in container.env.iter_mut().filter(|variable| variable.is_pod_name()) {
        variable.value = first_pod.to_owned();
        variable.value_from = EnvVarSource::default();
    }
    let copy = image.offline_container(&mut spec, COPY, RESTORE_COPY);
    spec.init_containers = vec![copy];
    template::add_export(&mut spec, image);
    spec
}
