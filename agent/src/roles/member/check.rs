//! `quorate check`: tests whether a member could start with its settings. It opens and closes the same
//! resources as a real start, and leaves nothing behind.

use std::io;
use std::path::Path;

use anyhow::Context;
use json_types::phrases::CANNOT_CONVERT;
use raft::{StartError, StartFault};
use storage::DataDirError;

use super::{importing, peer_urls, seeds, settings};
use crate::admin;
use crate::config::{Config, Url};
use crate::logging::Log;
use crate::member::identify::auth::Authenticator;
use crate::member::record::audit::AuditLog;
use crate::process::mlock;
use crate::roles::bind::{self, CLIENTS, PEERS};
use transport::threads;

/// The name of the runtime directory (`/run`, also within a container or another root). It is emptied at
/// boot, and the service manager creates its subdirectories.
const MADE_FOR_SERVICES: &str = "run";

/// Setting this variable to `false` skips the checks of the sockets and the audit log. The charm does so: a hook
/// checks only the settings, at any time. A stopping member may still hold its ports, and systemd creates the
/// audit log's directory.
const SOCKETS: &str = "QUORATE_CHECK_SOCKETS";

/// Setting this variable to `false` checks only the settings. The chart's hook does so while a Secret does not exist yet.
pub const FILES: &str = "QUORATE_CHECK_FILES";

/// Whether the variable turns its part of the check off.
pub fn is_off(variable: &str) -> bool {
    std::env::var_os(variable).is_some_and(|value| value == "false")
}

/// As [`super::check`], without the certificate checks.
///
/// # Errors
/// The error that a real start would fail with.
pub fn all_but_certificates(config: &Config) -> anyhow::Result<Vec<String>> {
    Log::check(&config.log)?;
    if config.memory_lock {
        mlock::lock()?;
    }
    Authenticator::new(&config.auth).context("--auth-token")?;
    let of_etcd = importing::describe_pending_import(config)?;
    let runtime = threads::runtime().context("cannot start the member's threads")?;
    let is_running = of_etcd.is_none() && {
        let mut config = config.clone();
        runtime.block_on(peer_urls::reconcile(&mut config))?;
        is_running(&config)?
    };
    let mut notes = Vec::new();
    if !is_off(SOCKETS) {
        AuditLog::check(config)?;
        notes = runtime.block_on(check_sockets(config, is_running))?;
    }
    if is_running {
        let data_dir = config.data_dir.display();
        notes.push(format!("a member is running in {data_dir}: stop it before starting another"));
    }
    notes.extend(of_etcd);
    notes.extend(config.join.as_ref().and_then(seeds::complaint));
    Ok(notes)
}

/// Whether a member uses the data directory now. The settings are checked for its next start then.
fn is_running(config: &Config) -> anyhow::Result<bool> {
    let raft = settings::raft(config, Vec::new(), None, raft::Observers::default());
    match raft::check(&raft) {
        Ok(()) => Ok(false),
        Err(StartError::DataDir(DataDirError::InUse { .. })) => Ok(true),
        Err(error @ StartError::Refused { fault: StartFault::NoSpace, .. }) => {
            Err(error).context(CANNOT_CONVERT)
        }
        Err(error) => Err(error).context("cannot start"),
    }
}

/// Opens every socket as a real start does. If a member is running, "address in use" is not an error.
async fn check_sockets(config: &Config, is_running: bool) -> anyhow::Result<Vec<String>> {
    let urls = &config.urls;
    let lists = [
        (CLIENTS, &urls.listen_client),
        (CLIENTS, &urls.listen_client_http),
        (CLIENTS, &urls.listen_metrics),
        (PEERS, &urls.listen_peer),
    ];
    let mut notes = Vec::new();
    // Keep the sockets open until the end, to detect two lists that name the same address.
    let mut opened = Vec::new();
    for (purpose, list) in lists {
        let is_here =
            |url: &&Url| url.socket_path().is_none_or(|path| is_due(path, config, &mut notes));
        let here: Vec<Url> = list.iter().filter(is_here).cloned().collect();
        if !is_running {
            let bound = bind::open(purpose, &here, urls).await?;
            opened.extend(bound.into_iter().map(|bound| bound.socket));
            continue;
        }
        // With --socket-reuse-port this process would be given connections of the running member.
        if urls.reuse_port {
            continue;
        }
        for url in &here {
            let bound = bind::open(purpose, std::slice::from_ref(url), urls).await;
            bound.map(drop).or_else(|error| unless_in_use(error, is_running))?;
        }
    }
    if let Some(path) = config.admin_socket.as_deref()
        && is_due(path, config, &mut notes)
    {
        let bound = admin::listen(path).await.map_err(anyhow::Error::from);
        bound.map(drop).or_else(|error| unless_in_use(error, is_running))?;
    }
    Ok(notes)
}

/// Whether to test this socket now. False if its directory is only created at service start.
fn is_due(path: &Path, config: &Config, notes: &mut Vec<String>) -> bool {
    let directory = path.parent().filter(|directory| !directory.as_os_str().is_empty());
    let Some(directory) = directory.filter(|directory| !directory.exists()) else { return true };
    if directory.iter().any(|folder| folder == MADE_FOR_SERVICES) {
        let directory = directory.display();
        notes.push(format!("{directory} does not exist: the service manager must create it"));
        return false;
    }
    directory != config.data_dir
}

fn unless_in_use(error: anyhow::Error, is_running: bool) -> anyhow::Result<()> {
    let is_in_use = error
        .downcast_ref::<io::Error>()
        .is_some_and(|error| error.kind() == io::ErrorKind::AddrInUse);
    if is_running && is_in_use { Ok(()) } else { Err(error) }
}
