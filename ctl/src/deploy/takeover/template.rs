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
/// The init containers of the way back.
pub const EXPORT: &str = "quorate-export";
pub const FALLBACK: &str = "quorate-fallback";
const START_ETCD: &str = include_str!("start_etcd.sh");

/// Quorate's image, the Secrets that pull it, and the user that owns its data.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Image {
    name: String,
    pull_secrets: Vec<Value>,
    /// `None` if the template leaves the user to the image or to OpenShift.
    user: Option<u64>,
}

impl Image {
    pub fn of(spec: &Value) -> Self {
        let name = text(&container(spec)["image"]).to_owned();
        let user_of = |owner: &Value| owner["securityContext"]["runAsUser"].as_u64();
        let user = user_of(container(spec)).or(user_of(spec));
        Self { name, pull_secrets: items(&spec["imagePullSecrets"]).to_vec(), user }
    }

    /// A container that runs `script` from this image, with the member's settings. Adds the pull Secrets to `spec`.
    pub fn container(&self, spec: &mut Value, name: &str, script: &str) -> Value {
        for secret in &self.pull_secrets {
            push(&mut spec["imagePullSecrets"], secret.clone());
        }
        let mut added = json!({
            "name": name,
            "image": self.name,
            "imagePullPolicy": "IfNotPresent",
            "command": ["sh", "-c", script],
            "terminationMessagePolicy": "FallbackToLogsOnError",
        });
        for key in ["env", "envFrom", "volumeMounts", "resources", "securityContext"] {
            added[key] = container(spec)[key].clone();
        }
        if let Some(user) = self.user {
            added["securityContext"]["runAsUser"] = user.into();
        }
        added
    }

    /// As [`Self::container`], but with only the data volume, and without the member's listeners and passwords.
    pub fn offline_container(&self, spec: &mut Value, name: &str, script: &str) -> Value {
        let mut added = self.container(spec, name, script);
        remove(&mut added, "envFrom");
        added["env"] = json!([{"name": "ETCD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}]);
        added["volumeMounts"] = json!([{"name": "data", "mountPath": VOLUME}]);
        added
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
    if server(spec) == Server::Etcd {
        add_export(spec, image);
    }
}

/// Makes a pod of etcd's chart start on Quorate's data.
pub fn add_export(spec: &mut Value, image: &Image) {
    let export = image.offline_container(spec, EXPORT, include_str!("export.sh"));
    push(&mut spec["initContainers"], export);
    change_container(spec, |container| {
        container["command"] = json!(["sh", "-c", START_ETCD]);
        container["terminationMessagePolicy"] = "FallbackToLogsOnError".into();
    });
}

/// Makes a deleted pod of etcd's chart run Quorate. Quorate's own template would need the Role and the service account,
/// which etcd's chart has removed. An init container leaves etcd's container as that chart rendered it, and keeps it
/// from starting.
pub fn fall_back(set: &mut Value, image: &Image) {
    finalize(set);
    let spec = &mut set["spec"]["template"]["spec"];
    let fallback = image.container(spec, FALLBACK, include_str!("fall_back.sh"));
    push(&mut spec["initContainers"], fallback);
    // If Quorate is terminated, etcd's container follows, and Bitnami's scripts must not see Quorate's data.
    add_export(spec, image);
}

pub fn is_fallback(spec: &Value) -> bool {
    !named(&spec["initContainers"], FALLBACK).is_null()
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
    remove_named(spec, "initContainers", FALLBACK);
    change_container(spec, |container| {
        remove_named(container, "volumeMounts", GUARD);
        if container["command"][2] == START_ETCD {
            remove(container, "command");
            remove(container, "terminationMessagePolicy");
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
        fall_back(&mut set, &Image::default());
        assert_eq!(pod_spec(&set)["initContainers"][1]["name"], FALLBACK);
        finalize(&mut set);
        assert_eq!(*pod_spec(&set), spec);
    }

    /// APISIX's values leave etcd's user to its image, and Quorate's image has none.
    #[test]
    fn export_runs_as_the_owner_of_quorates_data() {
        let image = Image::of(&json!({"securityContext": {"runAsUser": 1001}}));
        let mut spec = json!({"containers": [{"name": "etcd"}]});
        add_export(&mut spec, &image);
        assert_eq!(spec["initContainers"][0]["securityContext"], json!({"runAsUser": 1001}));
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
