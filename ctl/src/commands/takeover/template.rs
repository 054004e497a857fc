//! Reads and changes the StatefulSet's pod template. The gate and the guard are list items that no chart renders, so
//! Helm and `kubectl apply` leave them in place.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::record::Server;

/// The members' container in both charts.
pub const CONTAINER: &str = "etcd";
/// Where both charts mount the claim `data`.
pub const VOLUME: &str = "/bitnami/etcd";

/// The scheduling gate that keeps a new pod from starting on data of the other server.
const GATE: &str = "quorate/takeover";
/// A volume that only Quorate's chart defines. While it is mounted, Kubernetes rejects Bitnami's template, with this
/// name in the error: Bitnami's scripts delete data that etcd cannot read.
const GUARD: &str = "to-return-to-etcd-run-quoratectl-takeover-undo";
const EXPORT: &str = "quorate-export";
const START_ETCD: &str = include_str!("start_etcd.sh");

/// An image, and the Secrets that pull it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Image {
    name: String,
    pull_secrets: Vec<Value>,
}

impl Image {
    pub fn of(spec: &Value) -> Self {
        let name = text(&container(spec)["image"]).to_owned();
        Self { name, pull_secrets: items(&spec["imagePullSecrets"]).to_vec() }
    }
}

pub fn pod_spec(set: &Value) -> &Value {
    &set["spec"]["template"]["spec"]
}

pub fn replicas(set: &Value) -> u64 {
    set["spec"]["replicas"].as_u64().unwrap_or(1)
}

pub fn container(spec: &Value) -> &Value {
    named(&spec["containers"], CONTAINER)
}

/// The entry of `env`, or null.
pub fn variable<'a>(spec: &'a Value, name: &str) -> &'a Value {
    named(&container(spec)["env"], name)
}

pub fn server(spec: &Value) -> Server {
    if variable(spec, "ETCD_WITNESS").is_null() { Server::Etcd } else { Server::Quorate }
}

pub fn is_gated(spec: &Value) -> bool {
    !named(&spec["schedulingGates"], GATE).is_null()
}

/// Pods below `partition` keep their template, also when they are deleted. The others are replaced by gated pods.
pub fn hold(set: &mut Value, partition: u64) {
    push(&mut plain(set)["schedulingGates"], json!({"name": GATE}));
    set["spec"]["updateStrategy"] =
        json!({"type": "RollingUpdate", "rollingUpdate": {"partition": partition}});
}

/// Makes pods start on the other server's data, but only those that are deleted.
pub fn convert(set: &mut Value, image: &Image) {
    finalize(set);
    let spec = &mut set["spec"]["template"]["spec"];
    if server(spec) == Server::Quorate {
        return;
    }
    let export = json!({
        "name": EXPORT,
        "image": image.name,
        "imagePullPolicy": "IfNotPresent",
        "command": ["sh", "-c", include_str!("export.sh")],
        "env": [{"name": "ETCD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}],
        "securityContext": container(spec)["securityContext"],
        "resources": container(spec)["resources"],
        "volumeMounts": [{"name": "data", "mountPath": VOLUME}],
        "terminationMessagePolicy": "FallbackToLogsOnError",
    });
    push(&mut spec["initContainers"], export);
    for secret in &image.pull_secrets {
        push(&mut spec["imagePullSecrets"], secret.clone());
    }
    change_container(spec, |it| it["command"] = json!(["sh", "-c", START_ETCD]));
}

/// Sets the template that stays after the takeover, and restarts no pod.
pub fn finalize(set: &mut Value) {
    let spec = plain(set);
    if !named(&spec["volumes"], GUARD).is_null() {
        let mount = json!({"name": GUARD, "mountPath": "/etc/quorate/takeover", "readOnly": true});
        change_container(spec, |it| push(&mut it["volumeMounts"], mount));
    }
    set["spec"]["updateStrategy"] = json!({"type": "OnDelete"});
}

/// Removes the gate, the guard and the conversion, and returns the pod's spec.
fn plain(set: &mut Value) -> &mut Value {
    let spec = &mut set["spec"]["template"]["spec"];
    remove_named(spec, "schedulingGates", GATE);
    remove_named(spec, "initContainers", EXPORT);
    change_container(spec, |container| {
        remove_named(container, "volumeMounts", GUARD);
        if container["command"][2] == START_ETCD {
            remove(container, "command");
        }
    });
    spec
}

fn change_container(spec: &mut Value, change: impl FnOnce(&mut Value)) {
    let mut containers = spec["containers"].as_array_mut().into_iter().flatten();
    if let Some(container) = containers.find(|it| it["name"] == CONTAINER) {
        change(container);
    }
}

/// Kubernetes omits empty lists.
pub fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// Kubernetes omits empty strings.
pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// The last item with that name, as for a repeated variable; or null.
pub fn named<'a>(list: &'a Value, name: &str) -> &'a Value {
    items(list).iter().rfind(|it| it["name"] == name).unwrap_or(&Value::Null)
}

pub fn remove(object: &mut Value, key: &str) {
    if let Some(object) = object.as_object_mut() {
        object.remove(key);
    }
}

/// Appends `item` unless the list has it.
pub fn push(list: &mut Value, item: Value) {
    if !items(list).contains(&item) {
        *list = items(list).iter().cloned().chain([item]).collect();
    }
}

fn remove_named(object: &mut Value, key: &str, name: &str) {
    object[key] = items(&object[key]).iter().filter(|it| it["name"] != name).cloned().collect();
    if items(&object[key]).is_empty() {
        remove(object, key);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_changes_leave_etcds_template_as_its_chart_rendered_it() {
        let spec = json!({
            "initContainers": [{"name": "volume-permissions"}],
            "containers": [{"name": "sidecar", "command": ["a"]}, {"name": "etcd"}],
        });
        let mut set = json!({"spec": {"template": {"spec": spec}}});
        hold(&mut set, 1);
        assert!(is_gated(pod_spec(&set)));
        convert(&mut set, &Image::default());
        let once = set.clone();
        convert(&mut set, &Image::default());
        assert!(set == once && !is_gated(pod_spec(&set)));
        assert_eq!(pod_spec(&set)["initContainers"][1]["name"], EXPORT);
        finalize(&mut set);
        assert_eq!(*pod_spec(&set), spec);
    }

    #[test]
    fn guard_against_a_rollback_is_lifted_only_under_a_hold() {
        let chart = include_str!("../../../../deploy/helm/quorate/templates/statefulset.yaml");
        assert!(chart.contains(GUARD));
        let spec = json!({"containers": [{"name": "etcd"}], "volumes": [{"name": GUARD}]});
        let mut set = json!({"spec": {"template": {"spec": spec}}});
        finalize(&mut set);
        assert_eq!(container(pod_spec(&set))["volumeMounts"][0]["name"], GUARD);
        hold(&mut set, 1);
        assert!(container(pod_spec(&set))["volumeMounts"].is_null());
    }
}
