//! What a pod runs.

use std::path::PathBuf;
use std::time::Duration;

/// User and group of the containers.
pub const USER: u32 = 65532;
/// The factor applied to the controller's timers: five minutes become six seconds.
pub const TIME_SCALE: f64 = 0.02;

/// A container's configuration, read at each start.
#[derive(Clone)]
pub struct Spec {
    /// Program and arguments. `$(NAME)` is expanded here and in `env`, as Kubernetes does it;
    /// `$(metadata.name)` and `$(status.podIP)` are the pod's.
    pub command: Vec<String>,
    /// The whole environment but for `PATH` and `HOSTNAME`.
    pub env: Vec<(String, String)>,
    /// Where the pod's volume is mounted.
    pub volume_path: String,
    pub mounts: Vec<Mount>,
    /// Names in DNS besides the pod's own, in full. Pods may share one, as in a headless Service.
    pub aliases: Vec<String>,
    pub user: u32,
    pub root_is_read_only: bool,
    /// From SIGTERM to SIGKILL.
    pub grace: Duration,
    pub client_port: u16,
    /// The port of /livez, /readyz and /metrics.
    pub metrics_port: u16,
    /// Whether the writer uses this pod. False for a discovery service or a member of another cluster.
    pub is_written_to: bool,
    /// The password with which the writer and the observers log in, if the members demand one.
    pub root_password: Option<&'static str>,
}

/// A file or directory of the test, as the container sees it.
#[derive(Clone, serde::Deserialize, serde::Serialize)]
pub struct Mount {
    pub source: PathBuf,
    pub target: String,
    pub is_read_only: bool,
}

impl Spec {
    /// A program of the image with no variables, which the writer leaves alone.
    pub fn command(command: &[&str]) -> Self {
        Self {
            command: command.iter().map(|&word| word.to_owned()).collect(),
            env: Vec::new(),
            volume_path: "/data".to_owned(),
            mounts: Vec::new(),
            aliases: Vec::new(),
            user: USER,
            root_is_read_only: false,
            grace: Duration::from_secs(30),
            client_port: 2379,
            metrics_port: 2381,
            is_written_to: false,
            root_password: None,
        }
    }

    /// `boot`, named after its pod and advertising that name. It knows of no other member.
    pub fn member() -> Self {
        let mut spec = Self { is_written_to: true, ..Self::command(&["boot"]) };
        spec.set_env("ETCD_NAME", "$(metadata.name)")
            .set_env("ETCD_DATA_DIR", "/data")
            .set_env("ETCD_LISTEN_CLIENT_URLS", "http://0.0.0.0:2379")
            .set_env("ETCD_LISTEN_PEER_URLS", "http://0.0.0.0:2380")
            .set_env("ETCD_LISTEN_METRICS_URLS", "http://0.0.0.0:2381")
            .set_env("ETCD_ADMIN_SOCKET", "/tmp/admin.sock")
            .set_env("ETCD_AGENT_TIME_SCALE", TIME_SCALE)
            .advertise("$(metadata.name)");
        spec
    }

    /// Sets the host of both advertised URLs.
    pub fn advertise(&mut self, host: &str) -> &mut Self {
        self.set_env("ETCD_ADVERTISE_CLIENT_URLS", format!("http://{host}:2379"))
            .set_env("ETCD_INITIAL_ADVERTISE_PEER_URLS", format!("http://{host}:2380"))
    }

    pub fn set_env(&mut self, name: &str, value: impl ToString) -> &mut Self {
        self.unset_env(name).env.push((name.to_owned(), value.to_string()));
        self
    }

    pub fn unset_env(&mut self, name: &str) -> &mut Self {
        self.env.retain(|(known, _)| known != name);
        self
    }

    /// Mounts read-only, as a Secret is. The container's user must be allowed to read it.
    pub fn mount(&mut self, source: impl Into<PathBuf>, target: &str) -> &mut Self {
        let (source, target) = (source.into(), target.to_owned());
        self.mounts.push(Mount { source, target, is_read_only: true });
        self
    }

    /// Expands `$(NAME)` references. A variable sees only earlier variables.
    pub(super) fn expanded(mut self, name: &str, ip: &str) -> Self {
        let fields = [("metadata.name", name), ("status.podIP", ip)];
        let mut known = fields.map(|(field, value)| (field.to_owned(), value.to_owned())).to_vec();
        for (name, value) in &mut self.env {
            expand(value, &known);
            known.push((name.clone(), value.clone()));
        }
        self.command.iter_mut().for_each(|word| expand(word, &known));
        self
    }
}

fn expand(text: &mut String, known: &[(String, String)]) {
    for (name, value) in known {
        *text = text.replace(&format!("$({name})"), value);
    }
}
