//! A pod. A field of the type `Value` is only copied, set or removed as a whole.

use serde_json::Value;

use super::{Metadata, StringMap};

api_structs! {
    pub struct Pod {
        pub metadata: Metadata,
        pub spec: PodSpec,
        pub status: PodStatus,
    }

    pub struct PodSpec {
        pub containers: Vec<Container>,
        pub init_containers: Vec<Container>,
        pub volumes: Vec<Volume>,
        pub scheduling_gates: Vec<NameReference>,
        pub image_pull_secrets: Vec<NameReference>,
        pub security_context: Option<SecurityContext>,
        pub node_name: String,
        pub hostname: String,
        pub subdomain: String,
        pub restart_policy: String,
        pub termination_grace_period_seconds: Option<u64>,
        pub active_deadline_seconds: Option<u64>,
        pub affinity: Value,
        pub topology_spread_constraints: Value,
    }

    pub struct NameReference {
        pub name: String,
    }

    pub struct SecurityContext {
        pub run_as_user: Option<u64>,
    }

    pub struct Container {
        pub name: String,
        pub image: String,
        pub image_pull_policy: String,
        pub command: Vec<String>,
        pub args: Vec<String>,
        pub env: Vec<EnvVar>,
        pub env_from: Vec<Value>,
        pub ports: Vec<ContainerPort>,
        pub volume_mounts: Vec<VolumeMount>,
        pub resources: Option<Resources>,
        pub security_context: Option<SecurityContext>,
        pub termination_message_policy: String,
        pub lifecycle: Value,
        pub startup_probe: Value,
        pub liveness_probe: Value,
        pub readiness_probe: Value,
    }

    pub struct EnvVar {
        pub name: String,
        pub value: String,
        pub value_from: EnvVarSource,
    }

    pub struct EnvVarSource {
        pub field_ref: FieldReference,
    }

    pub struct FieldReference {
        pub field_path: String,
    }

    pub struct ContainerPort {
        pub name: String,
        pub container_port: u16,
    }

    pub struct VolumeMount {
        pub name: String,
        pub mount_path: String,
        pub read_only: bool,
    }

    pub struct Resources {
        pub requests: StringMap,
        pub limits: StringMap,
    }

    pub struct Volume {
        pub name: String,
        pub secret: Option<SecretSource>,
        pub persistent_volume_claim: Option<ClaimSource>,
        pub empty_dir: Option<EmptyDirSource>,
    }

    pub struct SecretSource {
        pub secret_name: String,
    }

    pub struct ClaimSource {
        pub claim_name: String,
    }

    pub struct EmptyDirSource {}

    pub struct PodStatus {
        pub phase: String,
        pub conditions: Vec<Condition>,
        pub init_container_statuses: Vec<ContainerStatus>,
        pub container_statuses: Vec<ContainerStatus>,
    }

    pub struct Condition {
        #[serde(rename = "type")]
        pub kind: String,
        pub status: String,
        pub reason: String,
        pub message: String,
    }

    pub struct ContainerStatus {
        pub name: String,
        pub restart_count: u64,
        pub state: ContainerState,
        pub last_state: ContainerState,
    }

    /// At most one field is set.
    pub struct ContainerState {
        pub waiting: Option<StateDetails>,
        pub running: Option<StateDetails>,
        pub terminated: Option<StateDetails>,
    }

    pub struct StateDetails {
        pub message: String,
        pub exit_code: Option<i64>,
    }
}

impl Pod {
    pub fn new(metadata: Metadata, spec: PodSpec) -> Self {
        Self { metadata, spec, ..Self::default() }
    }

    pub fn is_ready(&self) -> bool {
        let mut conditions = self.status.conditions.iter();
        conditions.any(|condition| condition.kind == "Ready" && condition.status == "True")
    }

    /// The most specific reason that Kubernetes gives for the pod's state.
    pub fn describe(&self) -> String {
        let status = &self.status;
        let containers = status.init_container_statuses.iter().chain(&status.container_statuses);
        let states = containers.flat_map(|container| {
            let ContainerStatus { state, last_state, .. } = container;
            [&state.terminated, &last_state.terminated, &state.waiting]
        });
        let of_states = states.flatten().map(|details| &details.message);
        let of_conditions = status.conditions.iter().map(|condition| &condition.message);
        let reason = of_states.chain(of_conditions).find_map(|message| message.lines().last());
        let name = &self.metadata.name;
        format!("{}; see kubectl describe pod {name}", reason.unwrap_or(&status.phase))
    }
}

impl Container {
    pub fn limits(&self) -> StringMap {
        self.resources.clone().unwrap_or_default().limits
    }
}

impl EnvVar {
    const POD_NAME: &str = "metadata.name";

    pub fn of_pod_name(name: &str) -> Self {
        let mut variable = Self { name: name.to_owned(), ..Self::default() };
        variable.value_from.field_ref.field_path = Self::POD_NAME.to_owned();
        variable
    }

    pub fn is_pod_name(&self) -> bool {
        self.value_from.field_ref.field_path == Self::POD_NAME
    }
}

impl VolumeMount {
    pub fn new(name: &str, mount_path: &str) -> Self {
        Self { name: name.to_owned(), mount_path: mount_path.to_owned(), ..Self::default() }
    }
}

impl Volume {
    pub fn empty(name: &str) -> Self {
        let empty_dir = Some(EmptyDirSource::default());
        Self { name: name.to_owned(), empty_dir, ..Self::default() }
    }

    pub fn of_claim(name: &str, claim: &str) -> Self {
        let source = ClaimSource { claim_name: claim.to_owned(), ..ClaimSource::default() };
        Self { name: name.to_owned(), persistent_volume_claim: Some(source), ..Self::default() }
    }

    pub fn secret_name(&self) -> Option<&str> {
        Some(&self.secret.as_ref()?.secret_name)
    }
}

impl ContainerStatus {
    pub fn is_running(&self) -> bool {
        self.state.running.is_some()
    }

    /// Whether the container has exited with an error, and does not run now.
    pub fn has_failed(&self) -> bool {
        let state = if self.state.waiting.is_some() { &self.last_state } else { &self.state };
        state.exit_code().is_some_and(|code| code != 0)
    }
}

impl ContainerState {
    pub fn exit_code(&self) -> Option<i64> {
        self.terminated.as_ref()?.exit_code
    }
}
