//! Runs `quoratectl backup` with this unit's backup store and credentials. Secrets are passed in environment variables
//! and root-only files, never in arguments.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

pub use json_types::quoratectl::Backup;
use json_types::quoratectl::Exported;
use juju::Config;
use serde::de::DeserializeOwned;

use super::bucket::{self, Bucket, Integrator};
use super::{BackupError, QuoratectlError, keys, read};
use crate::machine::files::{self, PRIVATE_MODE};
use crate::machine::secrets::generated_passwords;
use crate::machine::unit::Unit;
use crate::model::auth::BACKUP_USER;
use crate::model::credentials::{CredentialStore, OPERATOR};
use crate::model::error::{CommandError, FileError};
use crate::model::facts::Facts;
use crate::model::pem::fingerprint;
use crate::model::settings::Variables;

/// How long a hook waits for the member or the backup store.
const PROBE_MAX: Duration = Duration::from_secs(30);

/// How long an action waits for the list of backups.
const LIST_MAX: Duration = Duration::from_secs(600);

/// Timeout for creating or restoring a backup.
const TRANSFER_MAX: Duration = Duration::from_secs(6 * 3600);

/// Retries of the backup store end this early in a hook, so that the error arrives before [`PROBE_MAX`].
const PROBE_RETRY: &str = "--retry-for=2s";

/// Holds [`Bucket::file`]. All services share the name, so that no key outlives its relation.
const STORE_FILE: &str = "store.txt";

/// Whether the member would serve a backup.
pub(super) enum Login {
    Accepted,
    /// The backup user is wrong, which the operator must fix.
    Denied(String),
    /// The member is slow or sends its clients away.
    Unavailable(String),
}

/// The point to restore to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RestorePoint {
    /// The end of the backup with this ID.
    Id(String),
    /// A revision in the given [timeline](Backup::line), or else in the newest timeline.
    Revision(u64, Option<u64>),
    /// The last backup up to an RFC 3339 time, in the given timeline or in any.
    Time(String, Option<u64>),
}

impl RestorePoint {
    fn flags(&self) -> impl Iterator<Item = String> {
        let (flag, line) = match self {
            Self::Id(id) => (format!("--id={id}"), None),
            Self::Revision(revision, line) => (format!("--revision={revision}"), *line),
            Self::Time(time, line) => (format!("--time={time}"), *line),
        };
        line.map(|line| format!("--line={line}")).into_iter().chain([flag])
    }
}

/// `quoratectl`, configured for this unit.
pub struct Quoratectl<'a> {
    unit: &'a Unit,
    /// A directory, or a URL such as `s3://bucket/prefix`.
    pub store: String,
    pub(super) variables: Variables,
    /// Fingerprints of the files that the environment variables refer to.
    pub(super) fingerprints: String,
    /// The value of `--encrypt-to`: a file of public keys, or `none`.
    pub(super) encrypt_to: Option<String>,
}

impl<'a> Quoratectl<'a> {
    /// Uses the backup store of the relation or the option, or else this unit's own directory.
    ///
    /// # Errors
    ///
    /// When there are two backup stores, or the configuration is incomplete.
    pub fn new(unit: &'a Unit, config: &Config) -> Result<Self, BackupError> {
        Self::with_integrators(unit, config, &bucket::integrators(unit)?)
    }

    pub(super) fn with_integrators(
        unit: &'a Unit,
        config: &Config,
        integrators: &[Integrator],
    ) -> Result<Self, BackupError> {
        let Bucket { url: store, variables, file } = match (read::directory(config)?, integrators) {
            (None, []) => {
                let path = unit.paths.local_backups();
                files::make_private_folder(&path)?;
                Bucket { url: path.display().to_string(), variables: Variables::new(), file: None }
            }
            (Some(url), []) => Bucket { url, variables: Variables::new(), file: None },
            (None, [integrator]) => integrator.bucket(unit)?,
            (Some(_), [integrator, ..]) => {
                let endpoint = integrator.service.endpoint();
                return Err(BackupError::DirectoryAndRelation { endpoint });
            }
            (None, [first, second, ..]) => {
                let (first, second) = (first.service.endpoint(), second.service.endpoint());
                return Err(BackupError::TwoRelations { first, second });
            }
        };
        let mut this =
            Self { unit, store, variables, fingerprints: String::new(), encrypt_to: None };
        match file {
            Some(file) => this.set_file(file.variable, STORE_FILE, &file.text)?,
            None => files::remove(&unit.paths.backup_settings().join(STORE_FILE))?,
        }
        let proxies = &unit.environment.proxies;
        this.set("HTTP_PROXY", proxies.http.clone());
        this.set("HTTPS_PROXY", proxies.https.clone());
        this.set("NO_PROXY", proxies.no_proxy.clone());
        Ok(this)
    }

    /// Adds the credentials for the member at `client_url`: the operator's certificate and the backup user. Also
    /// adds the public keys that new backups are encrypted to.
    ///
    /// # Errors
    ///
    /// When option `backup-user` or `backup-encrypt-to` is invalid, or a file cannot be written.
    pub fn log_in(&mut self, facts: &Facts, client_url: &str) -> Result<(), BackupError> {
        let (unit, config) = (self.unit, &facts.config);
        self.encrypt_to = match keys::recipients(config)? {
            Some(keys) if keys != keys::NO_ENCRYPTION => {
                Some(self.write_file("recipients.txt", &keys)?)
            }
            other => other,
        };
        self.set("ETCDCTL_ENDPOINTS", Some(client_url.to_owned()));
        self.set("ETCDCTL_DIAL_TIMEOUT", Some("20s".to_owned()));
        let user = match read::user(config, unit)? {
            None if facts.is_auth_enabled() => generated_passwords(&unit.tools)?
                .map(|passwords| format!("{BACKUP_USER}:{}", passwords.backup.0)),
            user => user,
        };
        self.set("ETCDCTL_USER", user);
        if !client_url.starts_with("https://") {
            return Ok(());
        }
        let credentials = CredentialStore::read(&self.unit.paths.credential_store())?;
        let credentials = credentials.for_clients();
        self.set_file("ETCDCTL_CACERT", "ca.crt", &credentials.trust.concat())?;
        if let Some(operator) = credentials.active(OPERATOR) {
            self.set_file("ETCDCTL_CERT", "client.crt", &operator.chain())?;
            self.set_file("ETCDCTL_KEY", "client.key", &operator.key.0)?;
        }
        Ok(())
    }

    /// Adds endpoints for the case that the member of [`Self::log_in`] sends its clients away.
    pub fn add_endpoints<'u>(&mut self, urls: impl IntoIterator<Item = &'u String>) {
        let Some(endpoints) = self.variables.get_mut("ETCDCTL_ENDPOINTS") else { return };
        // Members differ while TLS is being turned on or off.
        let is_tls = endpoints.starts_with("https://");
        for url in urls.into_iter().filter(|url| url.starts_with("https://") == is_tls) {
            *endpoints = format!("{endpoints},{url}");
        }
    }

    /// Adds the private keys of option `backup-identity`, for a restore. They are never written to disk.
    ///
    /// # Errors
    ///
    /// When the option does not name a readable secret.
    pub fn add_identity(&mut self, config: &Config) -> Result<(), BackupError> {
        self.set("QUORATE_BACKUP_IDENTITY", keys::identity(config, self.unit)?);
        Ok(())
    }

    /// Creates a backup. Call [`Self::log_in`] first.
    ///
    /// # Errors
    ///
    /// When `quoratectl` fails or times out.
    pub fn create(&self, is_incremental: bool) -> Result<Backup, QuoratectlError> {
        let mut command = self.command(&["backup", "create", "--to", &self.store]);
        // The spool may share the member's full disk. A directory holds the temporary file itself.
        if !self.store.starts_with('/') {
            command.arg("--spool-dir").arg(self.unit.paths.backup_spool());
        }
        command.args(self.encrypt_to.iter().flat_map(|keys| ["--encrypt-to", keys]));
        command.args(is_incremental.then_some("--incremental"));
        parse(&self.run(command, TRANSFER_MAX)?)
    }

    /// Writes deleted keys back, and returns the report. Call [`Self::log_in`] first.
    ///
    /// # Errors
    ///
    /// When `quoratectl` fails or times out.
    pub fn undo(
        &self,
        prefix: &str,
        revision: Option<i64>,
        is_dry_run: bool,
    ) -> Result<String, QuoratectlError> {
        let mut command = self.command(&["backup", "restore", "--undo", "--from", &self.store]);
        command.args([&format!("--prefix={prefix}"), "--write-out=simple"]);
        command.args(revision.map(|revision| format!("--revision={revision}")));
        command.arg(if is_dry_run { "--dry-run" } else { "--yes" });
        // Decrypted data stays off a shared store.
        command.arg("--spool-dir").arg(self.unit.paths.backup_spool());
        self.run(command, TRANSFER_MAX)
    }

    /// Lists the backups, oldest first.
    ///
    /// # Errors
    ///
    /// When `quoratectl` fails or times out.
    pub fn list(&self) -> Result<Vec<Backup>, QuoratectlError> {
        self.list_within(LIST_MAX, &[])
    }

    /// Sends a cheap request that needs the same permission as a snapshot.
    pub(super) fn probe_member(&self) -> Login {
        let finished = match self.unit.host.output(self.command(&["role", "list"]), PROBE_MAX) {
            Ok(finished) if finished.is_success() => return Login::Accepted,
            Ok(finished) => finished,
            Err(error) => return Login::Unavailable(error.to_string()),
        };
        let error =
            QuoratectlError::of_failed(&finished.stdout, finished.reason(), &self.store, false);
        let line = error.to_string();
        if error.is_denied() { Login::Denied(line) } else { Login::Unavailable(line) }
    }

    /// Lists the backups for a hook.
    pub(super) fn probe_store(&self) -> Result<Vec<Backup>, QuoratectlError> {
        self.list_within(PROBE_MAX, &[PROBE_RETRY])
    }

    /// Writes the state at `point` to the new snapshot file `file`. Returns the backup, with the file's revision.
    pub(super) fn export(
        &self,
        point: &RestorePoint,
        file: &Path,
    ) -> Result<Backup, QuoratectlError> {
        let mut command = self.command(&["backup", "export", "--from", &self.store]);
        command.args(point.flags()).arg(file);
        match parse(&self.run(command, TRANSFER_MAX)?)? {
            Exported { backup, lost: None, .. } => Ok(backup),
            Exported { backup: Backup { id, time, .. }, .. } => {
                Err(QuoratectlError::Damaged { id, time })
            }
        }
    }

    fn list_within(
        &self,
        time_max: Duration,
        flags: &[&str],
    ) -> Result<Vec<Backup>, QuoratectlError> {
        let words = [&["backup", "list", "--from", &self.store], flags].concat();
        parse(&self.run(self.command(&words), time_max)?)
    }

    fn set(&mut self, name: &str, value: Option<String>) {
        self.variables.extend(value.map(|value| (name.to_owned(), value)));
    }

    fn set_file(&mut self, name: &str, file: &str, pem: &str) -> Result<(), FileError> {
        let path = self.write_file(file, pem)?;
        self.set(name, Some(path));
        Ok(())
    }

    /// Returns the file's path.
    fn write_file(&mut self, file: &str, text: &str) -> Result<String, FileError> {
        let path = self.unit.paths.backup_settings().join(file);
        files::write(&path, text, PRIVATE_MODE)?;
        self.fingerprints += &fingerprint(text);
        Ok(path.display().to_string())
    }

    fn command(&self, words: &[&str]) -> Command {
        let mut command = Command::new(self.unit.paths.bundled_quoratectl());
        command.env_clear().envs(&self.variables).arg("--write-out=json").args(words);
        command.env("QUORATECTL_ERROR_FORMAT", "json");
        command
    }

    fn run(&self, command: Command, time_max: Duration) -> Result<String, QuoratectlError> {
        let is_restore = command.get_args().any(|word| word == "restore" || word == "export");
        let finished = self.unit.host.output(command, time_max).map_err(|error| match error {
            CommandError::TimedOut { .. } => {
                QuoratectlError::StoreTimedOut { store: self.store.clone(), time_max }
            }
            error => QuoratectlError::Command(error),
        })?;
        if finished.is_success() {
            return Ok(finished.stdout);
        }
        Err(QuoratectlError::of_failed(
            &finished.stdout,
            finished.reason(),
            &self.store,
            is_restore,
        ))
    }
}

fn parse<T: DeserializeOwned>(json: &str) -> Result<T, QuoratectlError> {
    serde_json::from_str(json).map_err(QuoratectlError::InvalidOutput)
}
