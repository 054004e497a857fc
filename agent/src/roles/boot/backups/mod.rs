//! `--restore-from`: accesses a backup store by running `quoratectl`, which has the object store clients.

mod error;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use json_types::quoratectl::{
    FailureKind, FailureReport, ListedBackup, OWNER_VARIABLE, TimelineChoice,
};
use parking_lot::Mutex;
use raft::{Backup, BackupOwner, Backups, ExternalError};
use serde::de::DeserializeOwned;

use self::error::BackupStoreError;
use crate::config::{Config, StoreAccess};
use crate::roles::member::settings::texts;

/// A waiting member asks again every round, and shows the error meanwhile.
const LIST_RETRY: &str = "--retry-for=3s";

/// A recovery or restore goes on without a reservation rather than wait for the store.
const RESERVE_RETRY: &str = "--retry-for=20s";

/// A backup store.
pub struct BackupStore {
    /// A path or URL.
    location: String,
    /// `--restore-line`.
    line: Option<u64>,
    access: StoreAccess,
    member: OnlyMember,
    /// Where downloads go.
    data_dir: PathBuf,
    /// The last choice. A waiting member asks every round, and choosing may download full backups.
    last_choice: Mutex<Option<(ChoiceInputs, TimelineChoice)>>,
}

/// The flags that make this member the only one of a restored cluster.
pub struct OnlyMember {
    pub name: String,
    /// `--initial-cluster`.
    pub list: String,
    pub token: String,
    /// Separated by commas.
    pub peer_urls: String,
}

impl OnlyMember {
    pub fn of(config: &Config) -> Self {
        let (name, urls) = (config.name.clone(), texts(&config.urls.advertise_peer));
        let list = Vec::from_iter(urls.iter().map(|url| format!("{name}={url}"))).join(",");
        Self { name, list, token: config.cluster_token.clone(), peer_urls: urls.join(",") }
    }
}

/// A choice is made again when the owner or the set of timelines changes.
type ChoiceInputs = (BackupOwner, BTreeSet<(u64, String)>);

impl Backups for BackupStore {
    fn newest(&self, owner: &BackupOwner) -> Result<Option<Backup>, ExternalError> {
        let list: Vec<ListedBackup> = parsed(self.command("list").args(["-w", "json"]))?;
        let timeline_of = |it: &ListedBackup| (it.line, it.cluster_id.clone());
        let inputs = (owner.clone(), list.iter().map(timeline_of).collect());
        let known = self.last_choice.lock().clone().filter(|(known, _)| *known == inputs);
        // Without backups a choice downloads nothing, and depends on objects that the list does not show.
        let known = if list.is_empty() { None } else { known };
        let choice = known.map_or_else(|| self.choose(owner), |(_, choice)| Ok(choice))?;
        *self.last_choice.lock() = Some((inputs, choice.clone()));
        let Some(timeline) = chosen_timeline(choice)? else { return Ok(None) };
        let newest = list.iter().rfind(|it| timeline_of(it) == timeline);
        Ok(Some(backup_of(newest.ok_or(BackupStoreError::Changed)?)?))
    }

    fn reserve(&self, revision: i64, skip: i64) -> Result<i64, ExternalError> {
        let mut command = self.command("reserve");
        command
            .arg(RESERVE_RETRY)
            .arg(format!("--revision={revision}"))
            .arg(format!("--skip={skip}"));
        Ok(parsed(&mut command)?)
    }

    fn restore(&self, owner: &BackupOwner, data_dir: &Path) -> Result<Backup, ExternalError> {
        let (line, cluster) =
            chosen_timeline(self.choose(owner)?)?.ok_or(BackupStoreError::Empty)?;
        let flags = [format!("--line={line}"), format!("--cluster-id={cluster}")];
        Ok(self.restore_with(&flags, data_dir)?)
    }
}

impl BackupStore {
    /// The store at `location`, with the other settings from `config`.
    pub fn new(location: String, config: &Config) -> Self {
        let (line, data_dir) = (config.boot.restore_line, config.data_dir.clone());
        let access = config.boot.restore_access.clone();
        let member = OnlyMember::of(config);
        Self { location, line, access, member, data_dir, last_choice: Mutex::default() }
    }

    /// Runs `backup restore` with these flags. Blocks.
    pub fn restore_with(
        &self,
        flags: &[String],
        data_dir: &Path,
    ) -> Result<Backup, BackupStoreError> {
        let OnlyMember { name, list, token, peer_urls } = &self.member;
        let mut command = self.command("restore");
        command.args([
            format!("--name={name}"),
            format!("--initial-cluster={list}"),
            format!("--initial-cluster-token={token}"),
            format!("--initial-advertise-peer-urls={peer_urls}"),
            // The member raises the revision itself, above those that the witness and the store record.
            "--bump-revision=0".to_owned(),
        ]);
        let report = output(command.args(flags).args(["-w", "json", "--data-dir"]).arg(data_dir))?;
        tracing::warn!(report = String::from_utf8_lossy(&report).trim(), "restored a backup");
        let restored: ListedBackup =
            serde_json::from_slice(&report).map_err(BackupStoreError::InvalidOutput)?;
        backup_of(&restored)
    }

    fn choose(&self, owner: &BackupOwner) -> Result<TimelineChoice, BackupStoreError> {
        let owner = BackupOwner { line: self.line, ..owner.clone() };
        let mut command = self.command("choose");
        command
            .env(OWNER_VARIABLE, serde_json::to_string(&owner).expect("numbers and text are JSON"));
        parsed(command.arg("--spool-dir").arg(&self.data_dir))
    }

    fn command(&self, verb: &str) -> Command {
        let mut command = crate::process::quoratectl::command();
        command.args(["backup", verb, "--from", &self.location]).stdin(Stdio::null());
        command.env("QUORATECTL_ERROR_FORMAT", "json").args((verb == "list").then_some(LIST_RETRY));
        let StoreAccess { identity_file, may_ask_instance } = &self.access;
        command.args(may_ask_instance.then_some("--instance-credentials"));
        // A missing file must not keep a new cluster from starting.
        if let Some(file) = identity_file.as_ref().filter(|file| verb == "restore" || file.exists())
        {
            command.arg("--identity-file").arg(file);
        }
        command
    }
}

fn backup_of(listed: &ListedBackup) -> Result<Backup, BackupStoreError> {
    let cluster =
        u64::from_str_radix(&listed.cluster_id, 16).map_err(BackupStoreError::InvalidClusterId)?;
    Ok(Backup { cluster, revision: listed.revision, v2_index: listed.v2_index })
}

/// The number and cluster ID of the timeline; `None` if the store is empty.
fn chosen_timeline(choice: TimelineChoice) -> Result<Option<(u64, String)>, BackupStoreError> {
    if let Some(doubt) = choice.doubt {
        return Err(BackupStoreError::DoubtfulTimeline { doubt });
    }
    Ok(choice.line.zip(choice.cluster_id))
}

fn parsed<T: DeserializeOwned>(command: &mut Command) -> Result<T, BackupStoreError> {
    serde_json::from_slice(&output(command)?).map_err(BackupStoreError::InvalidOutput)
}

fn output(command: &mut Command) -> Result<Vec<u8>, BackupStoreError> {
    let output = host::run_program(command).map_err(BackupStoreError::Spawn)?;
    if output.status.success() {
        return Ok(output.stdout);
    }
    let stdout = String::from_utf8_lossy(&output.stdout);
    let report =
        stdout.lines().last().and_then(|line| serde_json::from_str::<FailureReport>(line).ok());
    let Some(FailureReport { error }) = report else {
        // The command has crashed.
        let said = String::from_utf8_lossy(&output.stderr);
        return Err(match said.lines().last() {
            Some(line) => BackupStoreError::Unreported { last_line: line.to_owned() },
            None => BackupStoreError::SilentExit { status: output.status },
        });
    };
    Err(match error.kind {
        FailureKind::Key => BackupStoreError::Key { cause: error.cause },
        FailureKind::Credentials => BackupStoreError::Credentials { cause: error.cause },
        _ => BackupStoreError::Reported { message: error.message },
    })
}
