//! Where the Services send clients during a takeover: to pod 0, or to the bridge pod in front of it.
//!
//! A new pod 0 has a new address, and DNS caches keep the old one for longer than many leases last. So the bridge pod takes
//! the DNS name of pod 0 beforehand, and reaches each pod 0 through a Service of its own.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::{Duration, SystemTime};

use chrono::DateTime;
use serde_json::json;

use super::helper_pod;
use super::members::IN_POD;
use super::objects::pod::{ContainerPort, Pod, Volume};
use super::objects::stateful_set::StatefulSet;
use super::objects::{Metadata, OwnerReference, Service, ServicePort, StringMap, named};
use super::template::{self, Image};
use super::workload::{Workload, require};
use crate::model::failure::Failure;
use crate::output::complain;

const POD_NAME_LABEL: &str = "statefulset.kubernetes.io/pod-name";
const BRIDGE_LABEL: &str = "quorate/bridge";

/// Kubernetes' DNS records have a TTL of 30 s, and a change takes a moment to reach the DNS server.
const DNS_CACHE_TIME: Duration = Duration::from_secs(35);
/// By this age of a pod, DNS caches have its address, and gRPC's backoff has let its clients connect again.
const RECONNECT_TIME: Duration = Duration::from_secs(60);
/// The bridge's first start may precede the routes of its Service.
const RESTARTS_MAX: u64 = 1;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Route {
    Members,
    FirstPod,
    Bridge,
}

/// Routes the client Service to pod 0 alone, ready or not: Bitnami's values delay the first readiness probe by a minute.
pub async fn pin_service(workload: &Workload) -> Result<(), Failure> {
    route_service(workload, Route::FirstPod).await
}

pub async fn unpin_service(workload: &Workload) -> Result<(), Failure> {
    route_service(workload, Route::Members).await
}

pub async fn has_ready_bridge(workload: &Workload) -> Result<bool, Failure> {
    let pod = workload.kubectl.get::<Pod>(&bridge_name(workload)).await?;
    Ok(pod.is_some_and(|pod| pod.is_ready() && pod.metadata.deletion_timestamp.is_none()))
}

/// Starts a new bridge pod, without clients. Pod 0 must serve.
pub async fn start_bridge(workload: &Workload, image: &Image) -> Result<(), Failure> {
    route_all(workload, Route::FirstPod).await?;
    delete_objects(workload).await?;
    let (set, name) = (workload.stateful_set().await?, bridge_name(workload));
    let service = workload.kubectl.create(&bridge_service(&set, &name)?).await?;
    workload.kubectl.create(&bridge_pod(&set, &service, image)?).await?;
    let has_settled = async || {
        let pod = workload.existing_pod(&name).await?;
        require(pod.is_ready() || cannot_start(&pod), pod.describe()).map(|()| pod)
    };
    let pod = workload.until(&format!("the pod {name}"), has_settled).await?;
    require(pod.is_ready(), pod.describe())
}

/// Existing connections stay with pod 0 until it stops.
pub async fn use_bridge(workload: &Workload) -> Result<(), Failure> {
    route_all(workload, Route::Bridge).await
}

/// Routes clients to pod 0 again, and deletes the bridge if there is one.
pub async fn remove_bridge(workload: &Workload) -> Result<(), Failure> {
    if has_ready_bridge(workload).await? {
        route_all(workload, Route::FirstPod).await?;
        wait_for_dns(workload).await?;
    }
    pin_service(workload).await?;
    delete_objects(workload).await?;
    route_names(workload, Route::Members).await
}

pub async fn wait_for_dns(workload: &Workload) -> Result<(), Failure> {
    complain(&format!("      waiting {DNS_CACHE_TIME:?} for DNS caches; clients are served"))?;
    tokio::time::sleep(DNS_CACHE_TIME).await;
    // A replaced run stops here.
    workload.stateful_set().await.map(drop)
}

/// A client of the pods' DNS names must be connected to pod 0 before the other members leave. An upgrade replaces that
/// pod last.
pub async fn wait_until_clients_know_first_pod(workload: &Workload) -> Result<(), Failure> {
    let Some(first) = workload.pod(0).await? else { return Ok(()) };
    if workload.replicas().await? == 1 {
        return Ok(());
    }
    let name = workload.pod_name(0);
    let created =
        DateTime::parse_from_rfc3339(&first.metadata.creation_timestamp.unwrap_or_default())
            .map_err(|error| Failure::Other(format!("cannot read the age of {name}: {error}")))?;
    // This machine's clock may be behind.
    let age = SystemTime::from(created).elapsed().unwrap_or(Duration::ZERO);
    if let Some(remaining) = RECONNECT_TIME.checked_sub(age) {
        complain(&format!("      waiting {remaining:.0?} for clients to find the new pod {name}"))?;
        tokio::time::sleep(remaining).await;
    }
    Ok(())
}

fn bridge_name(workload: &Workload) -> String {
    format!("{}-bridge", workload.name)
}

async fn delete_objects(workload: &Workload) -> Result<(), Failure> {
    let selector = format!("--selector={BRIDGE_LABEL}={}", workload.name);
    workload.kubectl.run(&["delete", "pod,service", &selector]).await.map(drop)
}

async fn route_all(workload: &Workload, route: Route) -> Result<(), Failure> {
    route_names(workload, route).await?;
    route_service(workload, route).await
}

async fn route_service(workload: &Workload, route: Route) -> Result<(), Failure> {
    let change = |service: &mut Service| {
        select(service, workload, route);
        service.spec.publish_not_ready_addresses = route != Route::Members;
    };
    workload.kubectl.change(&workload.name, change).await
}

/// Members find each other by these names too, so only a single member can do without `Route::Members`.
async fn route_names(workload: &Workload, route: Route) -> Result<(), Failure> {
    let headless = workload.stateful_set().await?.spec.service_name;
    let change = |service: &mut Service| select(service, workload, route);
    workload.kubectl.change(&headless, change).await
}

fn select(service: &mut Service, workload: &Workload, route: Route) {
    let selector = &mut service.spec.selector;
    selector.remove(POD_NAME_LABEL);
    selector.remove(BRIDGE_LABEL);
    match route {
        Route::Members => None,
        Route::FirstPod => selector.insert(POD_NAME_LABEL.to_owned(), workload.pod_name(0)),
        Route::Bridge => selector.insert(BRIDGE_LABEL.to_owned(), workload.name.clone()),
    };
}

fn cannot_start(pod: &Pod) -> bool {
    let first = pod.status.container_statuses.first();
    first.is_some_and(|container| container.restart_count > RESTARTS_MAX)
        || pod.status.conditions.iter().any(|condition| condition.reason == "Unschedulable")
}

fn client_port(set: &StatefulSet) -> Result<&ContainerPort, Failure> {
    let missing = || Failure::Other(format!("{} has no port named client", set.metadata.name));
    named(&template::container(set.pod_spec()).ports, "client").ok_or_else(missing)
}

fn first_pod_name(set: &StatefulSet) -> String {
    format!("{}-0", set.metadata.name)
}

/// The StatefulSet owns the object, so that an uninstall deletes the bridge of an abandoned takeover.
fn metadata(set: &StatefulSet, name: &str, mut labels: StringMap) -> Metadata {
    labels.insert(BRIDGE_LABEL.to_owned(), set.metadata.name.clone());
    let owner = OwnerReference {
        api_version: "apps/v1".to_owned(),
        kind: "StatefulSet".to_owned(),
        name: set.metadata.name.clone(),
        uid: set.metadata.uid.clone(),
        ..OwnerReference::default()
    };
    Metadata { name: name.to_owned(), labels, owner_references: vec![owner], ..Metadata::default() }
}

fn bridge_service(set: &StatefulSet, name: &str) -> Result<Service, Failure> {
    let (port, target_port) = (client_port(set)?.container_port, "client".into());
    let mut service =
        Service { metadata: metadata(set, name, StringMap::new()), ..Service::default() };
    service.spec.selector.insert(POD_NAME_LABEL.to_owned(), first_pod_name(set));
    service.spec.ports.push(ServicePort { port, target_port, ..ServicePort::default() });
    service.spec.publish_not_ready_addresses = true;
    Ok(service)
}

/// The pod has a member's labels, so that the same NetworkPolicies apply. Anti-affinity then counts it as a member, so it
/// is also placed like one: otherwise it could keep the next pod 0 from its node.
fn bridge_pod(set: &StatefulSet, service: &Service, image: &Image) -> Result<Pod, Failure> {
    let (name, members) = (&service.metadata.name, &set.spec.template);
    let Ok(address) = service.spec.cluster_ip.parse::<IpAddr>() else {
        return Err(Failure::Other(format!("the Service {name} has no address")));
    };
    let port = client_port(set)?;
    let (host, wildcard) = match address {
        IpAddr::V4(_) => (address.to_string(), IpAddr::V4(Ipv4Addr::UNSPECIFIED)),
        IpAddr::V6(_) => (format!("[{address}]"), IpAddr::V6(Ipv6Addr::UNSPECIFIED)),
    };
    let listen = SocketAddr::new(wildcard, port.container_port).to_string();

    let mut spec = helper_pod::spec(set, IN_POD, None);
    let mut container = image.container(&mut spec, template::CONTAINER, IN_POD);
    container.args = vec!["sh".to_owned(), "bridge".to_owned(), host, listen];
    container.ports = vec![port.clone()];
    container.readiness_probe =
        json!({"tcpSocket": {"port": port.container_port}, "periodSeconds": 2});
    spec.containers = vec![container];
    spec.restart_policy = "Always".to_owned();
    spec.hostname = first_pod_name(set);
    spec.subdomain.clone_from(&set.spec.service_name);
    spec.affinity.clone_from(&members.spec.affinity);
    spec.topology_spread_constraints.clone_from(&members.spec.topology_spread_constraints);
    // A claim for backups may be attached to another node.
    for volume in &mut spec.volumes {
        if volume.persistent_volume_claim.is_some() {
            *volume = Volume::empty(&volume.name);
        }
    }
    let mut metadata = metadata(set, name, members.metadata.labels.clone());
    metadata.annotations.clone_from(&members.metadata.annotations);
    Ok(Pod::new(metadata, spec))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::deploy::takeover::objects::from_json;

    #[test]
    fn bridge_has_the_name_labels_and_placement_of_pod_0_but_no_claim() {
        let spec = json!({
            "containers": [{"name": "etcd", "ports": [{"name": "client", "containerPort": 7}]}],
            "volumes": [{"name": "backups", "persistentVolumeClaim": {"claimName": "b"}}],
            "affinity": {"podAntiAffinity": {}},
        });
        let members = json!({"metadata": {"labels": {"app": "etcd"}}, "spec": spec});
        let set =
            json!({"metadata": {"name": "x"}, "spec": {"serviceName": "h", "template": members}});
        let set: StatefulSet = from_json(set);
        let mut service = bridge_service(&set, "x-bridge").unwrap();
        service.spec.cluster_ip = "fd00::1".to_owned();
        let pod = json!(bridge_pod(&set, &service, &Image::default()).unwrap());
        assert_eq!(pod["metadata"]["labels"], json!({"app": "etcd", BRIDGE_LABEL: "x"}));
        assert_eq!([&pod["spec"]["hostname"], &pod["spec"]["subdomain"]], ["x-0", "h"]);
        assert_eq!(pod["spec"]["affinity"], spec["affinity"]);
        assert_eq!(pod["spec"]["volumes"], json!([{"name": "backups", "emptyDir": {}}]));
        let arguments = json!(["sh", "bridge", "[fd00::1]", "[::]:7"]);
        assert_eq!(pod["spec"]["containers"][0]["args"], arguments);
    }
}
