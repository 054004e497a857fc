//! Runs shell scripts against the local Docker daemon, with a per-test directory, network and image tags.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::Duration;
use std::{env, thread};

use quorate_tests::{Port, eventually_within};
use rustix::fs::{FlockOperation, flock};
use tempfile::TempDir;

const ARCHIVE: &str = "QUORATE_TEST_IMAGE";
pub const DEPLOY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy");
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(60);
/// Polling is slow because each poll of a container starts several processes.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Puts every container into the test's network, away from the machine's resolver.
const PRELUDE: &str = r#"set -eu
docker() {
    if [ "$1" = run ]; then shift; set -- run --pull=never --network=$ID --dns=127.0.0.1 "$@"; fi
    command docker "$@"
}
"#;

/// Tests share the image, which Docker deletes when the last test removes its tag.
const LOAD: &str = r#"
manifest=$(tar -xOf "$ARCHIVE" manifest.json)
case $manifest in *'"RepoTags":[]'*) ;; *) echo "$ARCHIVE has a tag; use --profile dev" >&2; exit 1; esac
image=$(echo "$manifest" | sed 's|.*"Config":"blobs/sha256/\([0-9a-f]*\).*|sha256:\1|')
docker inspect $image >/dev/null || image=$(docker load -qi "$ARCHIVE" | sed 's/.*ID: //')
docker tag $image $IMAGE
docker tag $image balon/docker-rejoinable-etcd:$ID
"#;

/// Without masquerading, containers cannot reach outside hosts. An internal network would not publish ports.
const NETWORK: &str = "
docker network create -o com.docker.network.bridge.enable_ip_masquerade=false $ID >/dev/null
docker network inspect -f '{{(index .IPAM.Config 0).Gateway}}' $ID
";

const LOGS: &str = "for name in $(docker ps -a -f name=$ID --format '{{.Names}}'); do
    echo == $name; docker logs --tail 30 $name 2>&1
done";

const REMOVE: &str = "set +e
docker ps -aq -f name=$ID | xargs -r docker rm -fv
docker volume ls -q -f name=$ID | xargs -r docker volume rm
docker network rm $ID
docker rmi built:$ID $IMAGE balon/docker-rejoinable-etcd:$ID
";

/// Why the suite is skipped here.
pub fn cannot_run() -> Option<String> {
    if !succeeds("docker version") {
        Some("no Docker daemon answers on this machine".to_owned())
    } else if !rustix::process::geteuid().is_root() {
        Some("only root can make and remove the volumes".to_owned())
    } else {
        env::var_os(ARCHIVE)
            .is_none()
            .then(|| format!("no {ARCHIVE}; run `cargo xtask test --all`"))
    }
}

/// The Docker Compose command on this machine, if any.
pub fn compose() -> Option<&'static str> {
    [("docker compose", "docker compose version"), ("docker-compose", "command -v docker-compose")]
        .into_iter()
        .find_map(|(name, probe)| succeeds(probe).then_some(name))
}

/// Scripts get the variables `$ID` (the prefix of every name), `$IMAGE`, `$HostIP` and `$DEPLOY`.
pub struct Host {
    directory: TempDir,
    variables: Vec<(String, String)>,
    ports: Vec<Port>,
    /// The machine's address in the test's network.
    pub ip: String,
}

impl Host {
    pub async fn new() -> Self {
        let directory = tempfile::tempdir().expect("a directory");
        let mut host =
            Self { directory, variables: Vec::new(), ports: Vec::new(), ip: String::new() };
        let id = format!("quorate-test-{:016x}", rand::random::<u64>());
        let archive = fs::canonicalize(env::var_os(ARCHIVE).expect("else it is skipped"));
        host.set("ARCHIVE", &archive.expect("the image's archive").to_string_lossy());
        host.set("ID", &id);
        host.set("IMAGE", &format!("quay.io/coreos/etcd:{id}"));
        host.set("DEPLOY", DEPLOY);
        let lock = lock_images();
        host.sh(LOAD).await;
        drop(lock);
        let ip = host.sh(NETWORK).await;
        host.set("HostIP", &ip);
        host.ip = ip;
        host
    }

    pub fn set(&mut self, variable: &str, value: &str) {
        self.variables.push((variable.to_owned(), value.to_owned()));
    }

    /// Reserves a free host port and passes it to scripts in this variable.
    pub fn port(&mut self, variable: &str) -> u16 {
        let port = Port::claim();
        let number = port.number();
        self.set(variable, &number.to_string());
        self.ports.push(port);
        number
    }

    /// A path in the scripts' working directory.
    pub fn path(&self, name: impl AsRef<Path>) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Runs a script that must succeed, and returns its output.
    pub async fn sh(&self, script: &str) -> String {
        self.try_sh(script).await.unwrap_or_else(|said| panic!("{script}\n{said}"))
    }

    /// Retries a script until it succeeds, and returns its output.
    pub async fn until(&self, script: &str) -> String {
        let mut pace = tokio::time::interval(POLL_INTERVAL);
        eventually_within(WAIT_TIMEOUT, script, async || {
            pace.tick().await;
            self.try_sh(script).await.ok()
        })
        .await
    }

    /// The user of process 1 in the container `$ID-name`, once its member is healthy.
    pub async fn uid(&self, name: &str) -> String {
        let script = "healthcheck >/dev/null && grep ^Uid /proc/1/status | cut -f3";
        self.until(&format!("docker exec $ID-{name} sh -c '{script}'")).await
    }

    pub async fn try_sh(&self, script: &str) -> Result<String, String> {
        let mut command = tokio::process::Command::from(self.command(script));
        let output = tokio::time::timeout(WAIT_TIMEOUT, command.kill_on_drop(true).output()).await;
        said(&output.map_err(|_| "the script timed out")?.expect("there is a shell"))
    }

    fn command(&self, script: &str) -> Command {
        let mut command = shell(&format!("{PRELUDE}{script}"));
        command.current_dir(&self.directory).envs(self.variables.iter().cloned());
        command.env("DOCKER_CONFIG", self.path(".docker"));
        command
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        if thread::panicking() {
            let _ = self.command(LOGS).status();
        }
        let _lock = lock_images();
        let _ = self.command(REMOVE).output();
    }
}

/// Held while the shared image is loaded or removed.
fn lock_images() -> File {
    let file = File::create(env::temp_dir().join("quorate-test-image.lock")).expect("a lock file");
    flock(&file, FlockOperation::LockExclusive).expect("a lock");
    file
}

/// Ignores the user's Docker contexts and proxies, so that the local daemon is used.
fn shell(script: &str) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", script]).stdin(Stdio::null()).env_clear();
    command
        .env("PATH", env::var_os("PATH").unwrap_or_default())
        .env("DOCKER_CONFIG", "/nonexistent");
    command
}

fn succeeds(script: &str) -> bool {
    shell(script).output().is_ok_and(|output| output.status.success())
}

fn said(output: &Output) -> Result<String, String> {
    let text = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    if output.status.success() {
        return Ok(text);
    }
    Err(format!("{}\n{text}\n{}", output.status, String::from_utf8_lossy(&output.stderr)))
}
