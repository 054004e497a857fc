//! The objects that `kubectl apply -k` would send.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;

use quorate_tests::provided;
use serde_json::Value;

pub const CLUSTERS: [&str; 4] =
    ["base", "overlays/ephemeral", "overlays/persistent", "overlays/tls"];
pub const DISCOVERY: &str = "discovery";

pub fn kubectl() -> Option<PathBuf> {
    let named = std::env::var_os("QUORATE_TEST_KUBECTL").map(PathBuf::from);
    named.or_else(|| provided("kubectl/bin/kubectl"))
}

/// The items of a list that may be absent.
pub fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

pub struct Rendered {
    pub objects: Vec<Value>,
}

impl Rendered {
    pub fn new(directory: &str) -> Self {
        let path = format!("{}/../deploy/kubernetes/{directory}", env!("CARGO_MANIFEST_DIR"));
        let mut command = Command::new(kubectl().expect("else it is skipped"));
        let output = command.args(["kustomize", &path]).env_clear().output().expect("kubectl runs");
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success() && errors.is_empty(), "{directory}: {errors}");
        let text = String::from_utf8_lossy(&output.stdout);
        let objects = text.split("\n---\n").map(|text| serde_yaml::from_str(text).expect("YAML"));
        Self { objects: objects.collect() }
    }

    pub fn all(&self, kind: &'static str) -> impl Iterator<Item = &Value> {
        self.objects.iter().filter(move |object| object["kind"] == kind)
    }

    pub fn one(&self, kind: &'static str) -> &Value {
        assert_eq!(self.all(kind).count(), 1, "{kind}");
        self.all(kind).next().expect("it was counted")
    }

    pub fn workload(&self) -> &Value {
        self.all("StatefulSet").chain(self.all("Deployment")).next().expect("a workload")
    }

    pub fn labels(&self) -> &Value {
        &self.workload()["spec"]["template"]["metadata"]["labels"]
    }

    pub fn pod(&self) -> &Value {
        &self.workload()["spec"]["template"]["spec"]
    }

    pub fn container(&self) -> &Value {
        &self.pod()["containers"][0]
    }

    /// The number of the container's port with this name.
    pub fn port(&self, name: &Value) -> &Value {
        let port = items(&self.container()["ports"]).iter().find(|port| port["name"] == *name);
        &port.unwrap_or_else(|| panic!("no port {name}"))["containerPort"]
    }

    /// The environment as the kubelet expands it: `$(NAME)` sees only earlier variables, and a patch can change their
    /// order. A field reference is represented by its path.
    pub fn environment(&self) -> BTreeMap<&str, String> {
        let mut known = BTreeMap::<_, String>::new();
        for variable in items(&self.container()["env"]) {
            let field = &variable["valueFrom"]["fieldRef"]["fieldPath"];
            let mut text = variable["value"].as_str().or(field.as_str()).expect("text").to_owned();
            for (name, value) in &known {
                text = text.replace(&format!("$({name})"), value);
            }
            assert!(!text.contains("$("), "{variable} refers to a variable that is defined later");
            known.insert(variable["name"].as_str().expect("a name"), text);
        }
        known
    }
}
