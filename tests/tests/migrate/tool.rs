//! quoratectl as a process, and the targets that it fills.

use std::path::Path;
use std::time::Duration;

use quorate_tests::{Cluster, ClusterConfig, Kind, Process, Server, etcdctl};
use tempfile::NamedTempFile;

const WAIT_TIMEOUT: Duration = Duration::from_secs(120);

/// A run of a tool; killed with SIGKILL when dropped.
pub struct Run {
    process: Process,
    _output: NamedTempFile,
}

impl Run {
    /// `migrate` between two clusters; the snapshot is `seed.db` in the directory of the second.
    pub fn migrate(from: &Cluster, to: &Cluster, flags: &str) -> Self {
        Self::ctl(
            to,
            &format!("migrate --from {} --to {} --snapshot seed.db {flags}", urls(from), urls(to)),
        )
    }

    /// Any command, in the directory of a cluster and with its endpoints.
    pub fn ctl(cluster: &Cluster, line: &str) -> Self {
        Self::of(&Server::ours().unwrap().path.with_file_name("quoratectl"), cluster, line)
    }

    fn of(program: &Path, cluster: &Cluster, line: &str) -> Self {
        let output = NamedTempFile::new().unwrap();
        let mut command = Process::command(program);
        command.args(line.split_whitespace()).current_dir(cluster.directory());
        command.env_clear().env("ETCDCTL_ENDPOINTS", urls(cluster));
        command.env("ETCDCTL_COMMAND_TIMEOUT", "30s");
        Self { process: Process::start(&mut command, output.path()), _output: output }
    }

    /// Waits until the tool has printed this text.
    pub async fn says(&mut self, text: &str) {
        self.process.wait_for_log(WAIT_TIMEOUT, text).await;
    }

    /// Waits for the tool to succeed and returns its output.
    pub async fn succeeds(mut self) -> String {
        assert!(self.ends().await, "the tool failed");
        self.process.log()
    }

    /// Waits for the tool to fail with this text.
    pub async fn fails(mut self, text: &str) {
        self.says(text).await;
        assert!(!self.ends().await, "the tool succeeded unexpectedly");
    }

    async fn ends(&mut self) -> bool {
        self.process.exits_within(WAIT_TIMEOUT).await.success()
    }
}

/// Runs commands that are separated by semicolons, and gives what they printed.
pub async fn ctl(cluster: &Cluster, lines: &str) -> String {
    let mut said = String::new();
    for line in lines.split(';') {
        said += &Run::ctl(cluster, &format!("--dial-timeout 30s {line}")).succeeds().await;
    }
    said
}

/// One member with a low bcrypt cost.
pub fn single() -> ClusterConfig {
    ClusterConfig::of(1).flag("--bcrypt-cost=4")
}

/// A member that is restored from the source and not started yet, and the run that waits for it.
pub async fn seeded(source: &Cluster, server: &Server) -> (Cluster, Run) {
    let target = Cluster::prepare(server, single());
    let member = member_flags(&target);
    let is_ours = server.kind == Kind::Ours;
    let mut run = Run::migrate(source, &target, if is_ours { &member } else { "" });
    run.says("start the target").await;
    if !is_ours {
        restore_seed(&target, server).await;
    }
    (target, run)
}

/// A running member that is restored from a plain snapshot of the source.
pub async fn restored(source: &Cluster, server: &Server) -> Cluster {
    let mut target = Cluster::prepare(server, single());
    ctl(source, &format!("snapshot save {}", target.directory().join("seed.db").display())).await;
    restore_seed(&target, server).await;
    start(&mut target).await;
    target
}

/// Restores `seed.db` with the server's own tool.
async fn restore_seed(target: &Cluster, server: &Server) {
    let line = format!("snapshot restore seed.db {}", member_flags(target));
    let run = if server.kind == Kind::Ours {
        Run::ctl(target, &format!("{line} --bump-revision 0"))
    } else {
        let etcdutl = Some(server.path.with_file_name("etcdutl")).filter(|it| it.is_file());
        Run::of(&etcdutl.or_else(etcdctl).expect("etcd comes with a tool"), target, &line)
    };
    run.succeeds().await;
}

fn member_flags(target: &Cluster) -> String {
    let (directory, peer) = (target.members[0].data_dir(), target.members[0].peer_url());
    format!(
        "--data-dir {} --name m1 --initial-cluster m1={peer} --initial-advertise-peer-urls {peer}",
        directory.display()
    )
}

/// Starts the first member.
pub async fn start(cluster: &mut Cluster) {
    cluster.members[0].start();
    cluster.all_ready().await;
}

/// As `--endpoints` takes them.
pub fn urls(cluster: &Cluster) -> String {
    cluster.members.iter().map(|member| member.client_url()).collect::<Vec<_>>().join(",")
}
