//! Patroni with a PostgreSQL primary and a replica. It uses the JSON gateway.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use ::http::Method;
use quorate_tests::{Cluster, Port, Process, WebRequest, fetch};
use regex::Regex;
use serde_json::{Value, json};

use super::guide;
use super::operation::{expect_equal, http, output, retry};
use super::tools::{PATRONI, PSQL, isolated_command};

/// PostgreSQL refuses to run as root, so it gets another user ID, with the test's own access to files. The PID and IPC
/// namespaces remove its processes and shared memory when the test ends: Patroni detaches it from the process group.
const UNSHARE_FLAGS: [&str; 6] =
    ["--map-user=nobody", "--pid", "--ipc", "--mount-proc", "--fork", "--kill-child"];

pub struct Patroni {
    primary: Node,
    replica: Node,
}

/// One Patroni process and its PostgreSQL server.
struct Node {
    name: &'static str,
    process: Process,
    home: PathBuf,
    rest_port: Port,
    sql_port: Port,
}

/// The reason to skip, if this user may not create the namespaces.
pub fn lacks_namespaces() -> Option<String> {
    let probe = Command::new("unshare").args(UNSHARE_FLAGS).arg("true").output();
    let is_permitted = probe.is_ok_and(|output| output.status.success());
    (!is_permitted).then(|| "PostgreSQL needs `unshare` and user namespaces".to_owned())
}

impl Patroni {
    pub async fn start(cluster: &Cluster) -> Self {
        let mut primary = Node::start("pg1", cluster);
        primary.wait_for_role("primary").await;
        let create = "CREATE TABLE IF NOT EXISTS rounds (round int PRIMARY KEY)";
        retry("the primary creates a table", async || primary.sql(create).await).await;
        let mut replica = Node::start("pg2", cluster);
        replica.wait_for_role("replica").await;
        Self { primary, replica }
    }

    /// Changes a setting through the store and replicates a row, with the primary that Patroni had before.
    pub async fn operate(&mut self, round: u8) {
        self.primary.assert_never_demoted();
        let work_mem = format!("{}MB", 10 + round);
        let change = json!({"postgresql": {"parameters": {"work_mem": work_mem}}});
        retry("Patroni stores a setting", async || {
            http(self.primary.request(Method::PATCH, "/config", &change)).await
        })
        .await;
        for node in [&mut self.primary, &mut self.replica] {
            node.wait_for_result("SHOW work_mem", &work_mem).await;
        }
        self.primary.wait_for_role("primary").await;
        self.replicate_row(round).await;
        self.primary.assert_never_demoted();
    }

    /// Does what `patronictl pause --wait` and `patronictl resume --wait` do.
    pub async fn set_paused(&self, is_paused: bool) {
        let request = self.primary.request(Method::PATCH, "/config", &json!({"pause": is_paused}));
        retry("Patroni stores its mode", async || http(request.clone()).await).await;
        for node in [&self.primary, &self.replica] {
            retry(&format!("{} follows the mode", node.name), async || {
                let page = fetch(WebRequest::get(&node.rest_port.address(), "/patroni")).await?;
                let status: Value = serde_json::from_str(&page.body).unwrap_or_default();
                expect_equal(&(status["pause"] == true).to_string(), &is_paused.to_string())
            })
            .await;
        }
    }

    /// Promotes the replica, which releases the leader key and acquires it again.
    pub async fn switch_over(&mut self) {
        let roles = json!({"leader": self.primary.name, "candidate": self.replica.name});
        let request = self.primary.request(Method::POST, "/switchover", &roles);
        retry("Patroni switches over", async || {
            // The response can time out although the switchover goes on, so only the new role counts.
            let response = http(request.clone()).await;
            self.replica.has_role("primary").await.map_err(|_| format!("{response:?}"))
        })
        .await;
        std::mem::swap(&mut self.primary, &mut self.replica);
        self.replica.wait_for_role("replica").await;
    }

    /// The highest raft term for which a node has rejected a response as stale, or 0. Patroni shuns every member that
    /// stays below this term. The warning alone proves nothing: Patroni also logs it for its own cache after an election.
    pub fn required_term(&self) -> u64 {
        let logs = self.primary.process.log() + &self.replica.process.log();
        let warning = Regex::new(r"Old known term (\d+)\.").unwrap();
        warning.captures_iter(&logs).map(|found| found[1].parse().unwrap()).max().unwrap_or(0)
    }

    async fn replicate_row(&mut self, round: u8) {
        let insert = format!("INSERT INTO rounds VALUES ({round}) ON CONFLICT DO NOTHING");
        retry("the primary accepts a row", async || self.primary.sql(&insert).await).await;
        self.replica.wait_for_result("SELECT count(*) FROM rounds", &round.to_string()).await;
    }
}

impl Node {
    fn start(name: &'static str, cluster: &Cluster) -> Self {
        let (home, rest_port, sql_port) =
            (cluster.directory().join(name), Port::claim(), Port::claim());
        // Patroni merges the files of a directory.
        let settings = home.join("settings");
        fs::create_dir_all(&settings).unwrap();
        fs::write(settings.join("guide.yml"), guide::settings("Patroni", cluster)).unwrap();
        let own_settings = node_settings(name, &home, &rest_port, &sql_port);
        fs::write(settings.join("node.yml"), own_settings.to_string()).unwrap();
        let mut command = isolated_command("unshare", &home);
        command.args(UNSHARE_FLAGS).arg(PATRONI.path()).arg(settings);
        command.env("PYTHONPATH", PATRONI.prefix());
        let process = Process::start(&mut command, &home.join("patroni.log"));
        Self { name, process, home, rest_port, sql_port }
    }

    fn assert_never_demoted(&self) {
        let log = self.process.log().to_lowercase();
        assert!(!log.contains("demoting self"), "Patroni demoted the primary {}", self.name);
    }

    async fn wait_for_role(&mut self, role: &str) {
        retry(&format!("{} is the {role}", self.name), async || self.has_role(role).await).await;
    }

    async fn has_role(&mut self, role: &str) -> Result<(), String> {
        self.process.assert_running();
        http(WebRequest::get(&self.rest_port.address(), &format!("/{role}"))).await
    }

    async fn wait_for_result(&mut self, query: &str, wanted: &str) {
        let what = format!("`{query}` on {} is up to date", self.name);
        retry(&what, async || expect_equal(&self.sql(query).await?, wanted)).await;
    }

    async fn sql(&mut self, statement: &str) -> Result<String, String> {
        self.process.assert_running();
        let mut command = PSQL.command(&self.home);
        command.arg(format!("postgresql://postgres@{}/postgres", self.sql_port.address()));
        command.args(["--no-psqlrc", "--no-align", "--tuples-only", "--command", statement]);
        output(command).await
    }

    fn request(&self, method: Method, path: &str, body: &Value) -> WebRequest {
        let request = WebRequest::get(&self.rest_port.address(), path).method(method);
        WebRequest { body: body.to_string().into(), ..request }
    }
}

/// The settings that do not concern the store: addresses, directories, and a small PostgreSQL without fsync.
fn node_settings(name: &str, home: &Path, rest_port: &Port, sql_port: &Port) -> Value {
    json!({
        "scope": "test",
        "name": name,
        "restapi": {"listen": rest_port.address(), "connect_address": rest_port.address()},
        "watchdog": {"mode": "off"},
        "bootstrap": {"initdb": ["no-sync", {"locale": "C"}, {"wal-segsize": "1"}]},
        "postgresql": {
            "listen": sql_port.address(),
            "connect_address": sql_port.address(),
            "bin_dir": PSQL.prefix().join("bin"),
            "data_dir": home.join("data"),
            "pgpass": home.join("pgpass"),
            "basebackup": ["no-sync", {"checkpoint": "fast"}],
            "authentication": {
                "superuser": {"username": "postgres"},
                "replication": {"username": "replicator"},
            },
            "pg_hba": ["host all all 127.0.0.1/32 trust", "host replication all 127.0.0.1/32 trust"],
            "parameters": {
                "dynamic_shared_memory_type": "mmap",
                "fsync": "off",
                "shared_buffers": "8MB",
                "unix_socket_directories": "",
            },
        },
    })
}
