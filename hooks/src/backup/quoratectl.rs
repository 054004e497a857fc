//! `quoratectl backup` with this unit's store and credentials. Secrets travel in variables and in files
//! that root alone reads, never in arguments.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use juju::Config;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Serialize};

use super::{BackupError, options, s3};
use crate::certificates::credentials::{CredentialStore, OPERATOR};
use crate::certificates::pem::fingerprint;
use crate::command::{self, CommandError};
use crate::files::{self, FileError};
use crate::paths::Paths;
use crate::run::Unit;
use crate::settings::Variables;

/// How long a hook waits for member or store.
const PROBE_MAX: Duration = Duration::from_secs(30);

/// How long an action waits for the list.
const LIST_MAX: Duration = Duration::from_secs(600);

/// How long making or restoring a backup may take.
const TRANSFER_MAX: Duration = Duration::from_secs(6 * 3600);

/// Mode of files with secrets.
pub(super) const PRIVATE_MODE: u32 = 0o600;

/// etcd's words for a caller that may not make backups.
const DENIED: [&str; 4] = [
    "etcdserver: user name not found",
    "etcdserver: user name is empty",
    "etcdserver: permission denied",
    "etcdserver: authentication failed",
];

/// What the program's messages point to, and what that is under Juju.
const REMEDIES: [(&str, &str); 3] = [
    ("backup list", "action list-backups"),
    ("--line", "parameter line"),
    ("the AWS_* variables", "the application at s3-credentials"),
];

/// One backup in the store.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Backup {
    /// Its name.
    pub id: String,
    /// `full` or `incremental`.
    pub kind: String,
    /// The cluster it is of, in hex without leading zeros.
    pub cluster_id: String,
    /// Number of the history it belongs to: each cluster, and so each restore, begins another.
    pub line: u64,
    /// The last revision in it.
    pub revision: u64,
    /// When it was made, RFC 3339.
    pub time: String,
    /// Its size.
    pub bytes: u64,
}

/// What `backup restore` answers.
#[derive(Deserialize)]
struct Restored {
    #[serde(flatten)]
    backup: Backup,
    /// Present when it took an older backup in the place of a damaged one.
    lost: Option<IgnoredAny>,
}

/// The state to restore.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Point {
    /// That at the end of a backup.
    Id(String),
    /// That at a revision, in a [line](Backup::line) or else the newest.
    Revision(u64, Option<u64>),
    /// That of the last backup up to a time, RFC 3339; in a line or in any.
    Time(String, Option<u64>),
}

impl Point {
    /// A revision that the state has at least.
    pub(crate) fn revision_min(&self, backups: &[Backup]) -> u64 {
        let backup = match self {
            Self::Revision(revision, _) => return *revision,
            Self::Id(id) => backups.iter().find(|backup| backup.id == *id),
            Self::Time(..) => backups.iter().min_by_key(|backup| backup.revision),
        };
        backup.map_or(0, |backup| backup.revision)
    }

    fn flags(&self) -> impl Iterator<Item = String> {
        let (flag, line) = match self {
            Self::Id(id) => (format!("--id={id}"), None),
            Self::Revision(revision, line) => (format!("--revision={revision}"), *line),
            Self::Time(time, line) => (format!("--time={time}"), *line),
        };
        line.map(|line| format!("--line={line}")).into_iter().chain([flag])
    }
}

/// The program, set up for this unit.
pub struct Quoratectl {
    paths: Paths,
    /// A directory, or `s3://bucket/prefix`.
    pub store: String,
    pub(super) variables: Variables,
    /// Fingerprints of the files that the variables name.
    pub(super) fingerprints: String,
}

impl Quoratectl {
    /// For the store that relation or option name.
    ///
    /// # Errors
    ///
    /// When there is none, there are two, or it is not described completely.
    pub fn new(unit: &Unit, config: &Config) -> Result<Self, BackupError> {
        let (store, variables, authorities) = match (options::directory(config)?, s3::read(unit)?) {
            (None, None) => return Err(BackupError::NoStore),
            (Some(directory), None) => (directory, Variables::new(), None),
            (None, Some(bucket)) => (bucket.url, bucket.variables, bucket.authorities),
            (Some(_), Some(_)) => {
                let line = "backups have two places: reset option backup-directory, or remove \
                            relation s3-credentials";
                return Err(line.to_owned().into());
            }
        };
        let mut this =
            Self { paths: unit.paths.clone(), store, variables, fingerprints: String::new() };
        if let Some(pem) = authorities {
            this.set_file("AWS_CA_BUNDLE", "s3-ca.crt", &pem)?;
        }
        let proxies = &unit.environment.proxies;
        this.set("HTTP_PROXY", proxies.http.clone());
        this.set("HTTPS_PROXY", proxies.https.clone());
        this.set("NO_PROXY", proxies.no_proxy.clone());
        Ok(this)
    }

    /// Adds what it takes to ask the member at `client_url`: the operator's certificate, and the user.
    ///
    /// # Errors
    ///
    /// When option `backup-user` cannot be used, or a file cannot be written.
    pub fn log_in(
        &mut self,
        unit: &Unit,
        config: &Config,
        client_url: &str,
    ) -> Result<(), BackupError> {
        self.set("ETCDCTL_ENDPOINTS", Some(client_url.to_owned()));
        self.set("ETCDCTL_DIAL_TIMEOUT", Some("20s".to_owned()));
        self.set("ETCDCTL_USER", options::user(config, &unit.tools)?);
        if !client_url.starts_with("https://") {
            return Ok(());
        }
        let credentials = CredentialStore::read(&self.paths.credential_store())?;
        self.set_file("ETCDCTL_CACERT", "ca.crt", &credentials.trust.concat())?;
        if let Some(operator) = credentials.active(OPERATOR) {
            self.set_file("ETCDCTL_CERT", "client.crt", &operator.chain())?;
            self.set_file("ETCDCTL_KEY", "client.key", &operator.key.0)?;
        }
        Ok(())
    }

    /// Makes a backup; after [`Self::log_in`].
    ///
    /// # Errors
    ///
    /// The program's line.
    pub fn create(&self, is_incremental: bool) -> Result<Backup, String> {
        let mut command = self.command(&["backup", "create", "--to", &self.store]);
        command.arg("--spool-dir").arg(self.paths.backup_spool());
        command.args(is_incremental.then_some("--incremental"));
        parse(&self.run(command, TRANSFER_MAX)?)
    }

    /// The backups, oldest first.
    ///
    /// # Errors
    ///
    /// The program's line.
    pub fn list(&self) -> Result<Vec<Backup>, String> {
        self.list_within(LIST_MAX)
    }

    /// The same for a hook, after a cheap request that needs the permission that a snapshot needs.
    pub(super) fn probe(&self) -> Result<Vec<Backup>, String> {
        self.run(self.command(&["role", "list"]), PROBE_MAX)?;
        self.list_within(PROBE_MAX)
    }

    /// Makes `data_dir` that of this unit's member, alone in a new cluster. Returns what it has.
    pub(crate) fn restore(
        &self,
        point: &Point,
        data_dir: &Path,
        peer_url: &str,
        token: &str,
        bump: u64,
    ) -> Result<Backup, String> {
        let name = self.paths.unit();
        let mut command = self.command(&["backup", "restore", "--from", &self.store]);
        command.args(point.flags()).arg("--data-dir").arg(data_dir).args(["--name", name]);
        command.args(["--initial-cluster", &format!("{name}={peer_url}")]);
        command.args(["--initial-advertise-peer-urls", peer_url, "--initial-cluster-token", token]);
        command.args(["--bump-revision", &bump.to_string(), "--mark-compacted"]);
        match parse(&self.run(command, TRANSFER_MAX)?)? {
            Restored { backup, lost: None } => Ok(backup),
            Restored { backup: Backup { id, time, .. }, .. } => Err(format!(
                "that backup is damaged; the last whole one before it is backup-id={id}, of {time}"
            )),
        }
    }

    fn list_within(&self, time_max: Duration) -> Result<Vec<Backup>, String> {
        parse(&self.run(self.command(&["backup", "list", "--from", &self.store]), time_max)?)
    }

    fn set(&mut self, name: &str, value: Option<String>) {
        self.variables.extend(value.map(|value| (name.to_owned(), value)));
    }

    fn set_file(&mut self, name: &str, file: &str, pem: &str) -> Result<(), FileError> {
        let path = self.paths.backup_settings().join(file);
        files::write(&path, pem, PRIVATE_MODE)?;
        self.fingerprints += &fingerprint(pem);
        self.set(name, Some(path.display().to_string()));
        Ok(())
    }

    fn command(&self, words: &[&str]) -> Command {
        let mut command = Command::new(self.paths.carried_quoratectl());
        command.env_clear().envs(&self.variables).arg("--write-out=json").args(words);
        command
    }

    fn run(&self, command: Command, time_max: Duration) -> Result<String, String> {
        let finished = command::run(command, time_max).map_err(|error| match error {
            CommandError::TimedOut { .. } => {
                format!("no answer from {} within {} s", self.store, time_max.as_secs())
            }
            error => error.to_string(),
        })?;
        if finished.is_success() {
            return Ok(finished.stdout);
        }
        if let Some(denied) = DENIED.iter().find(|words| finished.stderr.contains(**words)) {
            return Err(format!("{denied}: set option backup-user to a user with role root"));
        }
        let line = finished.stderr.lines().rev().find_map(|line| line.strip_prefix("Error: "));
        let line = line.map_or_else(|| finished.reason(), str::to_owned);
        Err(REMEDIES.iter().fold(line, |line, (its, ours)| line.replace(its, ours)))
    }
}

fn parse<T: DeserializeOwned>(json: &str) -> Result<T, String> {
    serde_json::from_str(json).map_err(|error| format!("cannot read quoratectl's answer: {error}"))
}
