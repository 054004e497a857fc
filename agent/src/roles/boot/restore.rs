//! Restores a snapshot or a backup as a new cluster of this member alone. The other members then join it.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, ensure};
use backup::{BackupFile, InitialCluster, Restore};
use host::task::spawn_blocking;
use raft::{Backups, Witness};
use serde::Deserialize;
use storage::{DataDir, StagedDir};

use super::backups::BackupStore;
use crate::config::Config;
use crate::member::lifecycle::{Lifecycle, State};
use crate::roles::member::initial_snapshot::{has_had_member, restore_logged};
use crate::roles::member::settings::texts;

/// How long a restore waits for the revision that the witness has recorded.
const WITNESS_TIMEOUT: Duration = Duration::from_secs(60);
/// The timeout of one attempt, and the pause before the next.
const WITNESS_ATTEMPT: Duration = Duration::from_secs(10);
const WITNESS_PAUSE: Duration = Duration::from_secs(1);

/// The data that a new cluster starts with.
#[derive(Clone)]
pub enum RestoreSource {
    /// A snapshot file.
    Snapshot(PathBuf),
    /// The location of a backup store.
    Backup(String),
}

impl RestoreSource {
    /// The source that `ETCD_START_FROM_SNAPSHOT` or `--initial-backup` names, unless the data directory has or had a
    /// member. Removes the leftovers of an interrupted restore, which would fail the join. Blocks.
    pub fn pending(config: &Config) -> anyhow::Result<Option<Self>> {
        let backup = || config.boot.initial_backup.clone().map(Self::Backup);
        let source = config.initial_snapshot.clone().map(Self::Snapshot).or_else(backup);
        if source.is_none() || has_had_member(&config.data_dir)? {
            return Ok(None);
        }
        remove_interrupted_restore(&config.data_dir)?;
        Ok(source)
    }

    /// Fills the data directory atomically. The former cluster is known to have reached revision `reached`.
    ///
    /// # Errors
    /// If the directory has or had a member, or the source cannot be restored.
    pub async fn restore(
        self,
        reached: i64,
        config: &Config,
        lifecycle: &Lifecycle,
    ) -> anyhow::Result<()> {
        let what = match &self {
            Self::Snapshot(file) => format!("the snapshot {}", file.display()),
            Self::Backup(_) => "the initial backup".to_owned(),
        };
        lifecycle.enter(State::Starting, format!("restoring {what}"));
        let mut config = config.clone();
        // The other members connect to the listed spelling. Without a match, the advertised URLs are used.
        let _ = config.adopt_listed_peer_urls(raft::DNS_WAIT).await;
        let restored = spawn_blocking(move || self.restore_blocking(reached, &config)).await?;
        restored.with_context(|| format!("cannot start from {what}"))
    }

    fn restore_blocking(self, reached: i64, config: &Config) -> anyhow::Result<()> {
        clear(&config.data_dir)?;
        let (name, urls) = (&config.name, texts(&config.urls.advertise_peer));
        let members = Vec::from_iter(urls.iter().map(|url| format!("{name}={url}"))).join(",");
        let (token, urls) = (&config.cluster_token, urls.join(","));
        let reached = reached.max(revision_of_backups(config));
        // Clients have seen later revisions than the source has. The bump also changes the cluster ID at each restore.
        let bump = host::unix_time_s() + self.revisions_below(reached);
        match self {
            Self::Snapshot(file) => restore_logged(&Restore {
                file,
                data_dir: config.data_dir.clone(),
                wal_dir: config.wal_dir.clone(),
                initial_members: InitialCluster::parse(name, &members, token, &urls)?,
                skip_hash_check: false,
                bump_revision: Some(bump),
            }),
            Self::Backup(location) => {
                let mut flags = vec![
                    format!("--name={name}"),
                    format!("--initial-cluster={members}"),
                    format!("--initial-cluster-token={token}"),
                    format!("--initial-advertise-peer-urls={urls}"),
                    format!("--bump-revision={bump}"),
                    "--mark-compacted".to_owned(),
                ];
                flags.extend(config.wal_dir.iter().map(|it| format!("--wal-dir={}", it.display())));
                flags.extend(config.boot.initial_backup_flags.iter().cloned());
                let store = BackupStore::new(location, config);
                store.restore_with(&flags, &config.data_dir).map(drop).map_err(anyhow::Error::msg)
            }
        }
    }

    /// At least the distance from the source's revision up to `reached`. The restore reports an unreadable file.
    fn revisions_below(&self, reached: i64) -> u64 {
        let own = match self {
            Self::Snapshot(file) if reached > 0 => last_revision(file),
            _ => None,
        };
        reached.saturating_sub(own.unwrap_or(0)).try_into().unwrap_or(0)
    }
}

/// Restores and deletes `--restore-file`, if it exists. A file that cannot be restored is renamed instead of failing
/// the start: an operator can reach the volume of a pod only while its container runs.
///
/// # Errors
/// If the file can be neither deleted nor renamed. A later start would restore it again.
pub async fn restore_if_requested(
    config: &Config,
    witness: Option<&dyn Witness>,
    lifecycle: &Lifecycle,
) -> anyhow::Result<()> {
    let Some(file) = &config.boot.restore_file else { return Ok(()) };
    let context = |verb| format!("cannot {verb} {}; check --restore-file", file.display());
    if !file.try_exists().with_context(|| context("read"))? {
        return Ok(());
    }
    host::task::blocking(|| remove_interrupted_restore(&config.data_dir))?;
    let deadline = tokio::time::Instant::now() + WITNESS_TIMEOUT;
    let reached = loop {
        match witnessed_revision(witness).await {
            Ok(reached) => break reached,
            Err(error) if tokio::time::Instant::now() < deadline => {
                let wait = format!("reading the witness before the restore: {error:#}");
                lifecycle.enter(State::Starting, wait);
                tokio::time::sleep(WITNESS_PAUSE).await;
            }
            Err(error) => {
                tracing::warn!(
                    "cannot read the witness, so the restore may repeat revisions: {error:#}"
                );
                break 0;
            }
        }
    };
    let source = RestoreSource::Snapshot(file.clone());
    let Err(error) = source.restore(reached, config, lifecycle).await else {
        return fs::remove_file(file).with_context(|| context("delete"));
    };
    let mut refused = file.clone().into_os_string();
    refused.push(".refused");
    tracing::error!(renamed_to = %refused.display(), "{error:#}");
    fs::rename(file, refused).with_context(|| context("rename"))
}

/// A revision that the witness's cluster has reached; 0 if it knows no cluster.
async fn witnessed_revision(witness: Option<&dyn Witness>) -> anyhow::Result<i64> {
    /// See docs/formats/boot.md.
    #[derive(Deserialize)]
    struct Marker {
        #[serde(default)]
        revision: i64,
    }
    let Some(witness) = witness else { return Ok(0) };
    let reading = tokio::time::timeout(WITNESS_ATTEMPT, witness.read()).await?;
    let Some(text) = reading.map_err(anyhow::Error::msg)?.text else { return Ok(0) };
    Ok(serde_json::from_str::<Marker>(&text)?.revision)
}

/// The highest revision that the store of `--restore-from` knows; 0 without one. Blocks.
fn revision_of_backups(config: &Config) -> i64 {
    let Some(location) = config.boot.restore_from.clone() else { return 0 };
    BackupStore::new(location, config).reserve(0, 0).unwrap_or_else(|error| {
        tracing::warn!(error, "cannot read the backup store, so the restore may repeat revisions");
        0
    })
}

/// The leftovers would take the disk space of the next attempt, and fail a join. Blocks.
fn remove_interrupted_restore(data_dir: &Path) -> anyhow::Result<()> {
    let is_empty = || fs::read_dir(data_dir).map_or(true, |mut entries| entries.next().is_none());
    if !is_empty() && StagedDir::check_is_free(data_dir).is_ok() {
        drop(StagedDir::begin(data_dir)?);
    }
    Ok(())
}

fn last_revision(snapshot: &Path) -> Option<i64> {
    let file = BackupFile::open(snapshot).ok()?;
    let written = file.rows().ok()?.map_while(Result::ok).map(|row| row.main_revision()).max();
    written.max(file.compacted_revision().ok()?)
}

/// Removes the files that a waiting member has written, because a restore needs an empty directory.
fn clear(data_dir: &Path) -> anyhow::Result<()> {
    ensure!(
        !has_had_member(data_dir)?,
        "{} has the data of a member; restore on an empty volume",
        data_dir.display()
    );
    if data_dir.join("member").exists() {
        // Opening fails if another process uses the directory, or if it has data without an identity.
        DataDir::open(data_dir)?.clear()?;
    }
    Ok(())
}
