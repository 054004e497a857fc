//! An etcd that runs on a host as `etcd.service`. Its files are only read.

use json_types::quoratectl::RestoreWarnings;

use super::command::Command;
use super::services::systemctl;
use super::{DATA, Remote, SPARE_BYTES};
use crate::deploy::hosts::console::say;
use crate::deploy::hosts::etcd_settings::EtcdSettings;
use crate::deploy::tls::member::PEER_PORT;
use crate::model::failure::Failure;
use crate::output::failure_report::FORMAT_VARIABLE;

pub(super) const ETCD_UNIT: &str = "etcd.service";

/// A copy of etcd's files, which the member's user cannot read. Root writes it, so it is outside the data directory.
const COPY: &str = "/var/lib/quorate-cluster/etcd";
/// The converted data directory.
const IMPORTED: &str = "/var/lib/quorate/import";

/// An etcd member that runs.
pub struct RunningEtcd {
    pub files: EtcdFiles,
    pub settings: EtcdSettings,
    /// The CA certificates with which etcd verifies its clients; empty without mTLS.
    pub client_cas: String,
}

/// The directories of an etcd member.
#[derive(Debug, PartialEq, Eq)]
pub struct EtcdFiles {
    pub snap: String,
    pub wal: String,
}

/// What the conversion of one member's files has found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EtcdLog {
    /// The size of etcd's cluster.
    pub members: usize,
    /// The term and index of the last WAL entry; `None` for the only member.
    pub end: Option<(u64, u64)>,
}

impl EtcdFiles {
    /// Finds the directories among a process's open files, however etcd was configured.
    pub(super) fn parse(open_files: &str) -> Option<Self> {
        let database = open_files.lines().find(|path| path.ends_with("/member/snap/db"))?;
        let segment = open_files.lines().find(|path| path.ends_with(".wal"))?;
        let (snap, wal) = (database.rsplit_once('/')?.0, segment.rsplit_once('/')?.0);
        Some(Self { snap: snap.to_owned(), wal: wal.to_owned() })
    }
}

impl EtcdLog {
    /// Starts the warning that this import answers itself, by comparing the members.
    const WARNING: &str = "this is one of ";

    const ONLY_MEMBER: Self = Self { members: 1, end: None };

    /// Reads the output of `snapshot restore`.
    pub(super) fn parse(stdout: &str) -> Option<Self> {
        let report: RestoreWarnings = serde_json::from_str(stdout.lines().next_back()?).ok()?;
        match report.etcd_log {
            Some(log) if log.members > 1 => {
                Some(Self { members: log.members, end: Some((log.term, log.index)) })
            }
            _ => Some(Self::ONLY_MEMBER),
        }
    }
}

impl Remote {
    /// Finds the running etcd, and checks that there is disk space to convert its files.
    pub async fn find_etcd(&self) -> Result<RunningEtcd, Failure> {
        let shown =
            self.run(systemctl(&["show", "--property=MainPID", "--value", ETCD_UNIT])).await?;
        let process: u32 = self.parse("etcd's process ID", &shown)?;
        let list = Command::new(&["find", &format!("/proc/{process}/fd"), "-printf", r"%l\n"]);
        // A connection that closes meanwhile makes find fail.
        let [open_files] = self.query([list]).await?;
        let Some(files) = EtcdFiles::parse(&open_files.stdout) else {
            return Err(self.failure(format!(
                "the main process of {ETCD_UNIT} has no etcd database open; start etcd, or restore its snapshot \
                 with --snapshot"
            )));
        };
        let usage = self.run(Command::new(&["du", "-sb", &files.snap, &files.wal])).await?;
        let mut bytes = 0;
        for (number, _) in usage.lines().filter_map(|line| line.split_once('\t')) {
            bytes += self.parse::<u64>("the output of du", number)?;
        }
        self.check_space(COPY, bytes + SPARE_BYTES, "a copy of etcd's files").await?;
        self.check_space(DATA, bytes / 4 * 9 + SPARE_BYTES, "the import").await?;
        let settings = self.etcd_settings(process).await?;
        let mut client_cas = String::new();
        if let Some(path) = settings.path("trusted-ca-file").or(settings.path("ca-file")) {
            client_cas = self.read_as_process(process, path).await?;
        }
        Ok(RunningEtcd { files, settings, client_cas })
    }

    async fn etcd_settings(&self, process: u32) -> Result<EtcdSettings, Failure> {
        // The relay cannot carry the NULs that separate the items.
        let lines_of =
            |name| Command::new(&["sed", r"s/\x00/\n/g", &format!("/proc/{process}/{name}")]);
        let arguments = self.run(lines_of("cmdline")).await?;
        let settings = EtcdSettings::of_process(&arguments, &self.run(lines_of("environ")).await?);
        let Some(path) = settings.path("config-file") else { return Ok(settings) };
        EtcdSettings::of_file(&self.read_as_process(process, path).await?)
            .map_err(|error| self.failure(format!("cannot parse etcd's {path}: {error}")))
    }

    /// Reads a file in the process's mount namespace and working directory.
    async fn read_as_process(&self, process: u32, path: &str) -> Result<String, Failure> {
        let start = if path.starts_with('/') { "root" } else { "cwd/" };
        self.run(Command::new(&["cat", &format!("/proc/{process}/{start}{path}")])).await
    }

    pub async fn etcd_database_bytes(&self, files: &EtcdFiles) -> Result<u64, Failure> {
        self.file_bytes(&format!("{}/db", files.snap)).await
    }

    pub async fn stop_etcd(&self) -> Result<(), Failure> {
        self.run(systemctl(&["disable", "--now", ETCD_UNIT])).await.map(drop)
    }

    /// Does not wait: etcd is ready only once it has a quorum.
    pub async fn start_etcd(&self) -> Result<(), Failure> {
        let start = systemctl(&["start", "--no-block", ETCD_UNIT]);
        self.run_all(&[start, systemctl(&["enable", ETCD_UNIT])]).await.map(drop)
    }

    /// Converts the files of the stopped etcd to the data of a cluster whose only member is this host.
    pub async fn import_etcd(&self, files: &EtcdFiles) -> Result<EtcdLog, Failure> {
        self.discard_import().await?;
        let (name, url) = (&self.host.member.name, self.host.member.url(PEER_PORT));
        let member = format!("{COPY}/member");
        let copy = |from: &str, to: &str| {
            Command::new(&["cp", "-rT", from, &format!("{member}/{to}")]).long_running()
        };
        self.run_all(&[
            Command::new(&["install", "-d", "--mode=700", COPY, &member]),
            copy(&files.snap, "snap"),
            copy(&files.wal, "wal"),
            Command::new(&["chown", "-R", "quorate:quorate", COPY]),
        ])
        .await?;
        let restore = Command::unprivileged(&["quoratectl", "snapshot", "restore"])
            .args(&[&format!("{member}/snap/db"), "--skip-hash-check", "--data-dir", IMPORTED])
            .args(&["--bump-revision=0"])
            .args(&[format!("--name={name}"), format!("--initial-cluster={name}={url}")])
            .args(&[format!("--initial-advertise-peer-urls={url}")])
            .variable(FORMAT_VARIABLE, "json");
        let [restored] = self.query([restore.long_running()]).await?;
        if !restored.is_success() {
            return Err(self.failure(restored.cause()));
        }
        for line in restored.stderr.lines().filter(|line| !line.contains(EtcdLog::WARNING)) {
            say(&format!("  {}: {line}", self.host));
        }
        EtcdLog::parse(&restored.stdout)
            .ok_or_else(|| self.failure(format!("cannot parse {:?}", restored.stdout)))
    }

    /// Makes the result of [`Self::import_etcd`] the member's data.
    pub async fn commit_import(&self) -> Result<(), Failure> {
        let (from, to) = (format!("{IMPORTED}/member"), format!("{DATA}/member"));
        let rename = Command::unprivileged(&["mv", "-T", &from, &to]);
        self.run_all(&[rename, Command::new(&["sync", DATA])]).await.map(drop)
    }

    pub async fn discard_import(&self) -> Result<(), Failure> {
        self.run(Command::new(&["rm", "-rf", COPY, IMPORTED])).await.map(drop)
    }
}
