//! Imports an etcd data directory at startup. etcd's own files are kept.

use anyhow::Context;
use backup::{EtcdDir, Owner};
use storage::DataDir;

use super::settings::{self, texts};
use crate::config::Config;
use crate::member::lifecycle::{Lifecycle, State};

/// Imports the data directory if it is etcd's, and returns whether it was. If the future is dropped,
/// the next start does the import.
///
/// # Errors
/// If etcd's data cannot be imported; the directory is then unchanged.
pub async fn import(config: &Config, lifecycle: &Lifecycle) -> anyhow::Result<bool> {
    let path = config.data_dir.clone();
    let is_resumed = host::task::spawn_blocking(move || EtcdDir::resume(&path)).await?;
    if is_resumed.context(START_CONTEXT)? {
        let data_dir = config.data_dir.display();
        tracing::info!(%data_dir, "finished an interrupted import of an etcd data directory");
        return Ok(true);
    }
    let Some(mut found) = find(config)? else { return Ok(false) };
    if config.web.is_v2_requested {
        found.keep_v2_index();
    }
    let found_text = found.to_string();
    tracing::info!(found = found_text, "found an etcd data directory; importing it");
    lifecycle.enter(State::Starting, format!("importing the data of {found_text}"));
    let (wal_dir, now_s) = (config.wal_dir.clone(), host::unix_time_s());
    let owner = owner(config)?;
    wal_dir.iter().try_for_each(|wal_dir| owner.provide(wal_dir)).context(IMPORT_CONTEXT)?;
    let client_urls = texts(&config.urls.advertise_client);
    let import = move || found.import(wal_dir.as_deref(), &client_urls, now_s);
    let importing = host::task::spawn_blocking(move || owner.run(import));
    let imported = importing.await?.context(IMPORT_CONTEXT)?;
    tracing::info!(
        revision = imported.revision,
        from_log = imported.replayed,
        kept = %imported.kept.display(),
        "imported the etcd data; delete the archived etcd files once you no longer need to roll back \
         (see \"Delete an archive\" in docs/reference/storage.md)"
    );
    for warning in imported.warnings {
        tracing::warn!("{warning}");
    }
    Ok(true)
}

/// Describes what a start would do with etcd data in the data directory; `None` if there is none.
/// Read-only.
///
/// # Errors
/// As [`import`].
pub fn describe_pending_import(config: &Config) -> anyhow::Result<Option<String>> {
    let data_dir = config.data_dir.display();
    if EtcdDir::is_interrupted(&config.data_dir).context(START_CONTEXT)? {
        return Ok(Some(format!(
            "{data_dir} contains an interrupted import: the next start finishes it"
        )));
    }
    let found = find(config)?;
    Ok(found.map(|found| {
        let warnings: String =
            found.warnings().iter().map(|warning| format!("; {warning}")).collect();
        format!("{data_dir} contains {found}: the next start imports it{warnings}")
    }))
}

/// Detects etcd data in the data directory by reading its WAL. Read-only.
///
/// # Errors
/// When it cannot be imported.
fn find(config: &Config) -> anyhow::Result<Option<EtcdDir>> {
    if !DataDir::holds_etcd_data(&config.data_dir) {
        return Ok(None);
    }
    let peer_urls = texts(&config.urls.advertise_peer);
    let find = || EtcdDir::find(&config.data_dir, config.wal_dir.as_deref(), &peer_urls);
    let Some(found) = owner(config)?.run(find).context(IMPORT_CONTEXT)? else { return Ok(None) };
    // A playbook may have copied one member's restored directory to every host.
    let members = found.members();
    if members.len() > 1 {
        let raft = settings::raft(config, Vec::new(), None, raft::Observers::default());
        raft::check_name(&raft, found.member_id(), &members).context(IMPORT_CONTEXT)?;
    }
    Ok(Some(found))
}

/// The user whose etcd data it is. Root reads and converts it as that user.
fn owner(config: &Config) -> anyhow::Result<Owner> {
    Owner::of(&config.data_dir.join("member")).context(IMPORT_CONTEXT)
}

const IMPORT_CONTEXT: &str = "cannot import the etcd data";
/// A neutral error prefix, because most unreadable directories have nothing to do with etcd.
const START_CONTEXT: &str = "cannot start";
