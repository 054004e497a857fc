//! Test fixture: a cluster, a backup store, and helpers to run `quoratectl` against them.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::{Duration, Instant};

use quorate_tests::{Cluster, ClusterConfig, Member, Process, Server, eventually_within};
use serde_json::Value;

/// The timeout of every wait, generous enough for a busy machine.
const WAIT_TIMEOUT: Duration = Duration::from_secs(90);

pub struct Fixture {
    pub cluster: Cluster,
    /// The backup store that replaces `STORE` in command lines.
    pub store: String,
    /// The whole environment of the tool.
    pub variables: Vec<(&'static str, String)>,
}

/// A `backup run` process; killed with SIGKILL when dropped.
pub struct Runner(Process);

impl Fixture {
    pub async fn start(server: &Server) -> Self {
        Self::of(Cluster::start(server, ClusterConfig::of(1)).await)
    }

    pub fn of(cluster: Cluster) -> Self {
        let store = cluster.directory().join("my store").display().to_string();
        Self { cluster, store, variables: Vec::new() }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.cluster.directory().join(name)
    }

    pub fn command(&self, member: usize, line: &str) -> Command {
        let mut command = bound_to_test(Path::new(env!("CARGO_BIN_EXE_quoratectl")));
        command.envs(self.variables.clone()).current_dir(self.cluster.directory());
        command.args(["--command-timeout=60s", "--dial-timeout=60s", "--endpoints"]);
        command.arg(self.cluster.members[member].client_url());
        command.args(line.split_whitespace().map(|word| word.replace("STORE", &self.store)));
        command
    }

    pub fn run(&self, line: &str) -> String {
        self.feed(line, "")
    }

    /// Runs a command with `input` on stdin and asserts that it succeeds.
    pub fn feed(&self, line: &str, input: &str) -> String {
        let mut command = self.command(0, line);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().unwrap();
        child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
        let Output { status, stdout, stderr } = child.wait_with_output().unwrap();
        assert!(status.success(), "{line}: {}", String::from_utf8_lossy(&stderr));
        String::from_utf8(stdout).unwrap()
    }

    pub fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.run(&format!("{line} -w json"))).unwrap()
    }

    pub fn refuses(&self, line: &str, expected: &str) {
        let output = self.command(0, line).output().unwrap();
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && said.contains(expected), "{line}: {said}");
        assert_eq!(said.lines().count(), 1, "{line}: {said}");
    }

    /// Runs `put` and returns the revision of the write.
    pub fn put(&self, words: &str) -> i64 {
        self.json(&format!("put {words}"))["header"]["revision"].as_i64().unwrap()
    }

    /// Writes enough data to need several upload parts and several watch fragments.
    pub fn put_megabytes(&self) {
        (0..9).for_each(|digit| drop(self.feed("put large", &digit.to_string().repeat(1 << 20))));
        self.run("del large");
    }

    /// Requests an incremental backup and asserts that the result is of this kind.
    pub fn back_up(&self, kind: &str) -> Value {
        let backup = self.json("backup create --to STORE --incremental");
        assert_eq!(backup["kind"], kind);
        backup
    }

    /// The backups as `backup create` describes them, which is without their lineage.
    pub fn list(&self) -> Vec<Value> {
        let mut backups: Vec<Value> =
            serde_json::from_value(self.json("backup list --from STORE")).unwrap();
        for backup in &mut backups {
            backup.as_object_mut().unwrap().remove("lineage");
        }
        backups
    }

    /// The files of a backup store in a local directory.
    pub fn files(&self) -> Vec<PathBuf> {
        let within = |path| fs::read_dir(path).into_iter().flatten().flatten().map(|it| it.path());
        within(PathBuf::from(&self.store)).flat_map(within).collect()
    }

    /// The revision, and every key with its value, revisions, version and lease.
    pub fn state(&self) -> (Value, Value) {
        let all = self.json("get ! --from-key");
        (all["header"]["revision"].clone(), all["kvs"].clone())
    }

    /// Restores a Quorate member and starts it. Also returns the output of the restore.
    pub async fn restore(&self, flags: &str) -> (Self, Value) {
        self.restore_as(ClusterConfig::of(1), flags).await
    }

    /// As [`Self::restore`], for a member with this configuration.
    pub async fn restore_as(&self, config: ClusterConfig, flags: &str) -> (Self, Value) {
        let mut cluster = Cluster::prepare(&Server::ours().unwrap(), config);
        let member = &mut cluster.members[0];
        let told = self.json(&restore_command(member, flags));
        member.start();
        let fixture =
            Self { cluster, store: self.store.clone(), variables: self.variables.clone() };
        (fixture, told)
    }

    pub async fn assert_restorable(&self) {
        assert_eq!(self.restore("").await.0.state(), self.state());
    }

    pub fn runner(&self, member: usize, spool: &str, flags: &str) -> Runner {
        let line =
            format!("backup run --to STORE --incremental-every 200ms --spool-dir {spool} {flags}");
        let log = self.path(&format!("{spool}.log"));
        Runner(Process::start_without_stdout(&mut self.command(member, &line), &log))
    }

    /// Kills a command as soon as it starts to write. Polls without sleeping, because the write takes milliseconds.
    pub fn kill_when(&self, line: &str, mut has_begun: impl FnMut() -> bool) {
        let mut process = Process::start(&mut self.command(0, line), &self.path("killed.log"));
        let start = Instant::now();
        while !has_begun() && process.exited().is_none() {
            assert!(start.elapsed() < WAIT_TIMEOUT, "{line} hangs");
            std::thread::yield_now();
        }
    }
}

impl Runner {
    pub fn log(&self) -> String {
        self.0.log()
    }

    /// Waits for a log line that contains all of `texts`.
    pub async fn wait_for_log(&self, texts: &[&str]) {
        let fits = |line: &str| texts.iter().all(|text| line.contains(text));
        until(&texts.join(" "), || self.log().lines().any(fits)).await;
    }

    /// Waits for a log line with `done` (such as "stored full") for a backup of this revision.
    pub async fn has(&self, done: &str, revision: i64) {
        self.wait_for_log(&[done, &format!("(revision {revision},")]).await;
    }
}

/// The command line that restores a backup into the data directory of the single member `m1`. It keeps the
/// revisions, unless `flags` raise them.
pub fn restore_command(member: &mut Member, flags: &str) -> String {
    let (directory, url) = (member.data_dir(), member.peer_url());
    let bump = if flags.contains("--bump-revision") { "" } else { "--bump-revision 0" };
    format!(
        "backup restore --from STORE {flags} {bump} --data-dir {} --name m1 --initial-cluster m1={url} \
         --initial-advertise-peer-urls {url} --initial-cluster-token {}",
        directory.display(),
        member.flags_mut().token
    )
}

pub async fn until(what: &str, mut holds: impl FnMut() -> bool) {
    eventually_within(WAIT_TIMEOUT, what, async || holds().then_some(())).await;
}

/// A command that is killed when the test exits, and inherits no credentials, endpoints or proxies.
pub fn bound_to_test(program: &Path) -> Command {
    let mut command = Process::command(program);
    command.env_clear().env("PATH", std::env::var_os("PATH").unwrap());
    command
}
