//! The commands that save and restore `--gigabytes` of values, as an operator runs them.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use anyhow::{Context as _, Result, ensure};

use super::Note;
use crate::compare::cluster::Cluster;
use crate::compare::footprint::MB;
use crate::compare::options::Bench;
use crate::compare::rounds::load_keys;
use crate::compare::server::Server;
use crate::compare::{cases, large};

/// Runs the commands of one server's tools in an empty directory.
struct Tools<'a> {
    /// quoratectl or etcdctl.
    online: PathBuf,
    /// quoratectl, etcdutl, or the etcdctl of a release without etcdutl.
    offline: PathBuf,
    endpoint: String,
    directory: &'a Path,
}

/// `snapshot save`, `status` and `restore`, a plain copy of the file, and Quorate's own backups.
pub fn all_steps(bench: &Bench, server: &Server, note: &mut Note<'_>) -> Result<()> {
    let cluster = Cluster::start_large(bench, server, 1)?;
    let loaded =
        cases::bulk_by_size(cluster.endpoints()?, bench.options.gigabytes, large::VALUE_BYTES);
    load_keys(&cluster, &loaded)?;
    cluster.wait_until_idle()?;
    let place = tempfile::tempdir_in(&bench.directory)?;
    let tools = Tools::of(server, &loaded.endpoints[0], place.path());
    let snapshot = place.path().join("snapshot");

    note("values, MB", (loaded.keyspace.count * large::VALUE_BYTES as u64) as f64 / MB);
    note("snapshot save, s", tools.online(&["snapshot", "save", "snapshot"])?);
    note("snapshot status, s", tools.offline(&["snapshot", "status", "snapshot"])?);
    let restore = ["snapshot", "restore", "snapshot", "--data-dir=restored"];
    note("snapshot restore, s", tools.offline(&restore)?);
    fs::remove_dir_all(place.path().join("restored"))?;
    note("plain copy of the snapshot, s", copy(&snapshot)?);
    fs::remove_file(snapshot)?;
    if !server.kind.is_etcd() {
        note("backup create, s", tools.online(&["backup", "create", "--to=backups"])?);
        let restore = ["backup", "restore", "--from=backups", "--data-dir=restored"];
        note("backup restore, s", tools.offline(&restore)?);
    }
    Ok(())
}

impl<'a> Tools<'a> {
    /// The tools are beside the server's program.
    fn of(server: &Server, endpoint: &str, directory: &'a Path) -> Self {
        // The commands run in `directory`. A bare name is still looked up in PATH.
        let beside = |name| {
            let path = server.program.with_file_name(name);
            path.canonicalize().unwrap_or(path)
        };
        let online = beside(if server.kind.is_etcd() { "etcdctl" } else { "quoratectl" });
        let offline = Some(beside("etcdutl")).filter(|path| server.kind.is_etcd() && path.exists());
        let offline = offline.unwrap_or_else(|| online.clone());
        Self { online, offline, endpoint: endpoint.to_owned(), directory }
    }

    fn online(&self, arguments: &[&str]) -> Result<f64> {
        self.time(Command::new(&self.online).args(["--endpoints", &self.endpoint]).args(arguments))
    }

    fn offline(&self, arguments: &[&str]) -> Result<f64> {
        self.time(Command::new(&self.offline).args(arguments))
    }

    /// The seconds that a command takes, once the earlier steps' writes are on disk.
    fn time(&self, command: &mut Command) -> Result<f64> {
        rustix::fs::syncfs(File::open(self.directory)?)?;
        let started = Instant::now();
        let output = command.current_dir(self.directory).output();
        let output = output.with_context(|| format!("cannot run {command:?}"))?;
        ensure!(
            output.status.success(),
            "{command:?}: {}",
            String::from_utf8_lossy(&output.stderr)
        );
        Ok(started.elapsed().as_secs_f64())
    }
}

/// The seconds that it takes to copy a file and sync the copy.
fn copy(file: &Path) -> Result<f64> {
    let mut copy = tempfile::tempfile_in(file.parent().context("the file has no directory")?)?;
    rustix::fs::syncfs(&copy)?;
    let started = Instant::now();
    io::copy(&mut File::open(file)?, &mut copy)?;
    copy.sync_all()?;
    Ok(started.elapsed().as_secs_f64())
}
