//! Where the Services send clients during a takeover: to pod 0, or to the bridge pod in front of it.
//!
//! A new pod 0 has a new address, and DNS caches keep the old one for longer than many leases last. So the bridge pod takes
//! the DNS name of pod 0 beforehand, and reaches each pod 0 through a Service of its own.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::{Duration, SystemTime};

use chrono::DateTime;
use serde_json::{Value, json};

use super::helper_pod;
use super::members::IN_POD;
use super::template::{self, Image, items, named, remove, text};
use super::workload::{Workload, describe, is_ready, require};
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
    let pod = workload.kubectl.get("pod", &bridge_name(workload)).await?;
    Ok(is_ready(&pod) && pod["metadata"]["deletionTimestamp"].is_null())
}

/// Starts a new bridge pod, without clients. Pod 0 must serve.
pub async fn start_bridge(workload: &Workload, image: &Image) -> Result<(), Failure> {
    route_all(workload, Route::FirstPod).await?;
    delete_objects(workload).await?;
    let (set, name) = (workload.stateful_set().await?, bridge_name(workload));
    let service = workload.kubectl.create(&bridge_service(&set, &name)).await?;
    workload.kubectl.create(&bridge_pod(&set, &service, image)?).await?;
    let has_settled = async || {
        let pod = workload.kubectl.get("pod", &name).await?;
        require(is_ready(&pod) || cannot_start(&pod), describe(&pod)).map(|()| pod)
    };
    let pod = workload.until(&format!("the pod {name}"), has_settled).await?;
    require(is_ready(&pod), describe(&pod))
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
    let first = workload.pod(0).await?;
    if first.is_null() || workload.replicas().await? == 1 {
        return Ok(());
    }
    let name = workload.pod_name(0);
    let created = DateTime::parse_from_rfc3339(text(&first["metadata"]["creationTimestamp"]))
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
    let change = |service: &mut Value| {
        select(service, workload, route);
        if route == Route::Members {
            remove(&mut service["spec"], "publishNotReadyAddresses");
        } else {
            service["spec"]["publishNotReadyAddresses"] = true.into();
        }
    };
    workload.kubectl.change("service", &workload.name, change).await
}

/// Members find each other by these names too, so only a single member can do without `Route::Members`.
async fn route_names(workload: &Workload, route: Route) -> Result<(), Failure> {
    let set = workload.stateful_set().await?;
    let headless = text(&set["spec"]["serviceName"]);
    workload.kubectl.change("service", headless, |service| select(service, workload, route)).await
}

fn select(service: &mut Value, workload: &Workload, route: Route) {
    let selector = &mut service["spec"]["selector"];
    remove(selector, POD_NAME_LABEL);
    remove(selector, BRIDGE_LABEL);
    match route {
        Route::Members => {}
        Route::FirstPod => selector[POD_NAME_LABEL] = workload.pod_name(0).into(),
        Route::Bridge => selector[BRIDGE_LABEL] = workload.name.clone().into(),
    }
}

fn cannot_start(pod: &Value) -> bool {
    let status = &pod["status"];
    status["containerStatuses"][0]["restartCount"].as_u64() > Some(RESTARTS_MAX)
        || items(&status["conditions"]).iter().any(|it| it["reason"] == "Unschedulable")
}

fn client_port(set: &Value) -> &Value {
    named(&template::container(template::pod_spec(set))["ports"], "client")
}

/// The StatefulSet owns the object, so that an uninstall deletes the bridge of an abandoned takeover.
fn metadata(set: &Value, name: &str, mut labels: Value) -> Value {
    let (owner, uid) = (&set["metadata"]["name"], &set["metadata"]["uid"]);
    labels[BRIDGE_LABEL] = owner.clone();
    let owner = json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "name": owner, "uid": uid});
    json!({"name": name, "labels": labels, "ownerReferences": [owner]})
}

fn bridge_service(set: &Value, name: &str) -> Value {
    let spec = json!({
        "selector": {POD_NAME_LABEL: format!("{}-0", text(&set["metadata"]["name"]))},
        "ports": [{"port": client_port(set)["containerPort"], "targetPort": "client"}],
        "publishNotReadyAddresses": true,
    });
    json!({"apiVersion": "v1", "kind": "Service", "metadata": metadata(set, name, json!({})), "spec": spec})
}

/// The pod has a member's labels, so that the same NetworkPolicies apply. Anti-affinity then counts it as a member, so it
/// is also placed like one: otherwise it could keep the next pod 0 from its node.
fn bridge_pod(set: &Value, service: &Value, image: &Image) -> Result<Value, Failure> {
    let (name, members) = (text(&service["metadata"]["name"]), &set["spec"]["template"]);
    let address = text(&service["spec"]["clusterIP"]).parse::<IpAddr>();
    let port = client_port(set)["containerPort"].as_u64().map(u16::try_from);
    let (Ok(address), Some(Ok(port))) = (address, port) else {
        return Err(Failure::Other(format!("the Service {name} has no address or no port")));
    };
    let (host, wildcard) = match address {
        IpAddr::V4(_) => (address.to_string(), IpAddr::V4(Ipv4Addr::UNSPECIFIED)),
        IpAddr::V6(_) => (format!("[{address}]"), IpAddr::V6(Ipv6Addr::UNSPECIFIED)),
    };
    let listen = SocketAddr::new(wildcard, port).to_string();

    let mut spec = helper_pod::spec(set, IN_POD, None);
    let mut container = image.container(&mut spec, template::CONTAINER, IN_POD);
    container["args"] = json!(["sh", "bridge", host, listen]);
    container["ports"] = json!([client_port(set)]);
    container["readinessProbe"] = json!({"tcpSocket": {"port": port}, "periodSeconds": 2});
    spec["containers"] = json!([container]);
    spec["restartPolicy"] = "Always".into();
    spec["hostname"] = service["spec"]["selector"][POD_NAME_LABEL].clone();
    spec["subdomain"] = set["spec"]["serviceName"].clone();
    for key in ["affinity", "topologySpreadConstraints"] {
        spec[key] = members["spec"][key].clone();
    }
    // A claim for backups may be attached to another node.
    for volume in spec["volumes"].as_array_mut().into_iter().flatten() {
        if volume["persistentVolumeClaim"].is_object() {
            *volume = json!({"name": volume["name"], "emptyDir": {}});
        }
    }
    let mut metadata = metadata(set, name, members["metadata"]["labels"].clone());
    metadata["annotations"] = members["metadata"]["annotations"].clone();
    Ok(json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}))
}

#[cfg(test)]
mod tests {
    use super::*;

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
        let mut service = bridge_service(&set, "x-bridge");
        service["spec"]["clusterIP"] = "fd00::1".into();
        let pod = bridge_pod(&set, &service, &Image::default()).unwrap();
        assert_eq!(pod["metadata"]["labels"], json!({"app": "etcd", BRIDGE_LABEL: "x"}));
        assert_eq!([&pod["spec"]["hostname"], &pod["spec"]["subdomain"]], ["x-0", "h"]);
        assert_eq!(pod["spec"]["affinity"], spec["affinity"]);
        assert_eq!(pod["spec"]["volumes"], json!([{"name": "backups", "emptyDir": {}}]));
        let arguments = json!(["sh", "bridge", "[fd00::1]", "[::]:7"]);
        assert_eq!(pod["spec"]["containers"][0]["args"], arguments);
    }
}
