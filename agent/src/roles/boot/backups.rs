//! `--restore-from`: accesses a backup store by running `quoratectl`, which has the object store clients.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use raft::{Backup, Backups};
use serde::Deserialize;

const PROGRAM: &str = "quoratectl";

/// The store at this path or URL.
pub struct BackupStore(pub String);

#[derive(Deserialize)]
struct ListedBackup {
    cluster_id: String,
    revision: i64,
}

impl ListedBackup {
    fn backup(&self) -> Result<Backup, String> {
        let cluster =
            u64::from_str_radix(&self.cluster_id, 16).map_err(|error| error.to_string())?;
        Ok(Backup { cluster, revision: self.revision })
    }
}

impl Backups for BackupStore {
    fn newest(&self) -> Result<Option<Backup>, String> {
        let list = output(self.command("list").args(["-w", "json"]))?;
        let list: Vec<ListedBackup> =
            serde_json::from_slice(&list).map_err(|error| error.to_string())?;
        list.last().map(ListedBackup::backup).transpose()
    }

    fn restore(&self, data_dir: &Path) -> Result<Backup, String> {
        let report =
            output(self.command("restore").args(["-w", "json", "--data-dir"]).arg(data_dir))?;
        tracing::warn!(report = String::from_utf8_lossy(&report).trim(), "restored a backup");
        serde_json::from_slice::<ListedBackup>(&report).map_err(|error| error.to_string())?.backup()
    }
}

impl BackupStore {
    /// Runs the `quoratectl` next to this executable, or else the one in `PATH`.
    fn command(&self, verb: &str) -> Command {
        let beside = std::env::current_exe().ok().map(|own| own.with_file_name(PROGRAM));
        let mut command =
            Command::new(beside.filter(|it| it.exists()).unwrap_or_else(|| PathBuf::from(PROGRAM)));
        command.args(["backup", verb, "--from", &self.0]).stdin(Stdio::null());
        command.env_remove("ETCDCTL_WRITE_OUT").env_remove("ETCDCTL_API");
        command
    }
}

fn output(command: &mut Command) -> Result<Vec<u8>, String> {
    let output = command.output().map_err(|error| format!("cannot run {PROGRAM}: {error}"))?;
    if output.status.success() {
        return Ok(output.stdout);
    }
    let said = String::from_utf8_lossy(&output.stderr);
    Err(said.lines().last().map_or_else(|| output.status.to_string(), str::to_owned))
}
