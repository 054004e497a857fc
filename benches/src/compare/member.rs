//! Starts one member of a cluster on loopback.

use std::fs::File;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Result, ensure};

use crate::compare::processes::Processes;
use crate::compare::server::Server;
use crate::compare::{container, slow_disk};

/// etcd stops writes at 2 GiB unless told otherwise, and many rounds write more than that.
const QUOTA: (&str, &str) = ("ETCD_QUOTA_BACKEND_BYTES", "8589934592");

/// For large stores: a quota that is never reached.
pub const LARGE_QUOTA: &str = "--quota-backend-bytes=1000000000000";

/// The command line and the process of one member.
pub struct Member {
    pub arguments: Vec<String>,
    pub directory: PathBuf,
    pub endpoint: String,
    pub peer_url: String,
    /// With a limit, the member runs in a container, and `pid` is that of the Docker client.
    pub memory_mib: Option<u64>,
    pub pid: Option<u32>,
}

impl Member {
    pub fn new(
        directory: &Path,
        name: &str,
        scheme: &str,
        client: u16,
        (peer, listen): (u16, u16),
        initial_cluster: &str,
        log_level: &str,
    ) -> Self {
        let endpoint = format!("127.0.0.1:{client}");
        let (directory, peer_url) = (directory.join(name), format!("{scheme}://127.0.0.1:{peer}"));
        let arguments = [
            ("--name", name.to_owned()),
            ("--data-dir", directory.display().to_string()),
            ("--listen-client-urls", format!("{scheme}://{endpoint}")),
            ("--advertise-client-urls", format!("{scheme}://{endpoint}")),
            ("--listen-peer-urls", format!("{scheme}://127.0.0.1:{listen}")),
            ("--initial-advertise-peer-urls", peer_url.clone()),
            ("--initial-cluster", initial_cluster.to_owned()),
            ("--initial-cluster-state", "new".to_owned()),
            ("--initial-cluster-token", "compare".to_owned()),
            ("--log-level", log_level.to_owned()),
        ];
        let arguments = arguments.into_iter().flat_map(|(flag, value)| [flag.to_owned(), value]);
        Self {
            arguments: arguments.collect(),
            directory,
            endpoint,
            peer_url,
            memory_mib: None,
            pid: None,
        }
    }

    pub fn add_audit_log(&mut self) {
        let path = self.directory.with_extension("audit");
        self.arguments.push(format!("--audit-log={}", path.display()));
    }

    pub fn log(&self) -> PathBuf {
        self.directory.with_extension("log")
    }

    fn command(&self, program: &Path, sync_delay: Duration) -> Result<Command> {
        if let Some(memory_mib) = self.memory_mib {
            ensure!(sync_delay.is_zero(), "--fsync-ms does not apply to members in containers");
            let directory = self.directory.parent().expect("the cluster's directory");
            return container::command(program, directory, QUOTA.0, memory_mib);
        }
        let mut command = if sync_delay.is_zero() {
            Command::new(program)
        } else {
            slow_disk::command(program, sync_delay)
        };
        command.stdin(Stdio::null());
        Ok(command)
    }

    pub fn spawn(
        &self,
        server: &Server,
        processes: &Processes,
        sync_delay: Duration,
    ) -> Result<u32> {
        let log = File::options().create(true).append(true).open(self.log())?;
        let mut command = self.command(&server.program, sync_delay)?;
        command.args(&self.arguments);
        // etcd refuses a variable beside its flag.
        if !self.arguments.iter().any(|argument| argument == LARGE_QUOTA) {
            command.env(QUOTA.0, QUOTA.1);
        }
        command.stdout(log.try_clone()?).stderr(log);
        if sync_delay.is_zero() {
            processes.spawn(&mut command)
        } else {
            slow_disk::without_direct_io(|| processes.spawn(&mut command))
        }
    }
}

/// Ports that were free a moment ago. All are held until all are known, so they differ.
pub fn free_ports(count: usize) -> Result<Vec<u16>> {
    let held =
        (0..count).map(|_| TcpListener::bind("127.0.0.1:0")).collect::<Result<Vec<_>, _>>()?;
    held.iter().map(|listener| Ok(listener.local_addr()?.port())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn free_ports_differ() {
        let mut ports = free_ports(6).unwrap();
        ports.sort_unstable();
        ports.dedup();
        assert_eq!(ports.len(), 6);
    }
}
