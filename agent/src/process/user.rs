//! Giving up root in the container image.
//!
//! The image starts as root because commands written for etcd's image bring directories and keys that
//! only root can use. A member that needs none of those starts again as the owner of its data directory.
//! No owner or mode of anything that exists is ever changed.

use std::convert::Infallible;
use std::fs::{self, DirBuilder, Metadata};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, lchown};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;
use std::{env, io};

use anyhow::{Context, Result, bail, ensure};

use crate::config::{
    CertificateSource, Config, Discovery, IMAGE_CONFIG_FILE, LogOutput, Side, TokenSettings,
    WitnessLocation,
};

/// Set by the image: user and group for a data directory that is yet to be made. 0 keeps root.
const VARIABLE: &str = "QUORATE_UID";
/// Ports below this may require root.
const PORT_MIN: u16 = 1024;
/// Deeper than anything that a member writes into its directory.
const DEPTH_MAX: usize = 6;
const OTHERS_ENTER: u32 = 0o001;
const OTHERS_WRITE: u32 = 0o002;

/// Re-executes this process as an unprivileged user, if the image asks for that, or if it is about to import another
/// user's etcd data. If it has to stay root,
/// adds the reason to the warnings.
pub fn drop_root(config: &mut Config) {
    let Some(uid) = env::var(VARIABLE).ok().or_else(|| etcd_user(config)) else { return };
    if uid.is_empty() || uid == "0" || !rustix::process::geteuid().is_root() {
        return;
    }
    let Err(reason) = exec_as_user(config, &uid);
    config.warnings.push(format!(
        "running as root: {reason:#}; chown the member's files to a non-root user and select that user with \
         --user or runAsUser, or set {VARIABLE}=0"
    ));
}

/// The owner of etcd's database in the data directory. A member that stayed root would add files that this user cannot
/// open to the imported directory.
fn etcd_user(config: &Config) -> Option<String> {
    if !storage::DataDir::holds_etcd_data(&config.data_dir) {
        return None;
    }
    Some(fs::symlink_metadata(config.data_dir.join("member/snap/db")).ok()?.uid().to_string())
}

fn exec_as_user(config: &Config, uid: &str) -> Result<Infallible> {
    let uid = uid.parse().with_context(|| format!("{VARIABLE} is not a numeric user ID"))?;
    if let Some(what) = may_need_root(config) {
        bail!("{what} may need root");
    }
    let owner = owner(&std::path::absolute(&config.data_dir)?, uid)?;
    let mut args = env::args_os();
    let mut command = Command::new(env::current_exe()?);
    command.arg0(args.next().unwrap_or_default()).args(args).uid(owner.uid()).gid(owner.gid());
    Err(command.exec()).with_context(|| format!("cannot switch to user {}", owner.uid()))
}

/// Returns a use of something outside the data directory that may need root. That a key is readable today
/// proves nothing: the renewed key may be readable by root only.
fn may_need_root(config: &Config) -> Option<&'static str> {
    let (urls, boot) = (&config.urls, &config.boot);
    let listens =
        [&urls.listen_peer, &urls.listen_client, &urls.listen_client_http, &urls.listen_metrics];
    let is_privileged = listens
        .into_iter()
        .flatten()
        .any(|url| url.socket_path().is_some() || url.port() < PORT_MIN);
    let has_config_file = env::var_os("ETCD_CONFIG_FILE").is_some()
        || Path::new(IMAGE_CONFIG_FILE).exists()
        || env::args_os().any(|word| word.to_string_lossy().contains("-config-file"));
    let is_open = |path: &Path| fs::metadata(path).is_ok_and(|it| it.mode() & OTHERS_WRITE != 0);
    let admin_directory = config.admin_socket.as_deref().and_then(Path::parent);
    let uses = [
        (has_key_files(config), "reading certificates and keys"),
        (has_config_file, "--config-file"),
        (config.auth.root_password.iter().any(|it| it.file.is_some()), "ETCD_ROOT_PASSWORD_FILE"),
        (config.initial_snapshot.is_some(), "ETCD_START_FROM_SNAPSHOT"),
        (is_privileged, "a unix socket or a port below 1024"),
        (!admin_directory.is_none_or(is_open), "--admin-socket"),
        (config.wal_dir.is_some(), "--wal-dir"),
        (config.memory_lock, "--memory-mlock"),
        (config.log.outputs.iter().any(|it| matches!(it, LogOutput::File(_))), "a log file"),
        (config.join.as_ref().is_some_and(|join| join.file.is_some()), "--join-seeds-file"),
        (matches!(boot.witness, Some(WitnessLocation::File(_))), "--witness"),
        (config.backups.is_some(), "--backup-to"),
        (boot.restore_from.is_some(), "--restore-from"),
        (boot.restore_file.is_some(), "--restore-file"),
        (boot.initial_backup.is_some(), "--initial-backup"),
    ];
    uses.into_iter().find_map(|(is_used, what)| is_used.then_some(what))
}

fn has_key_files(config: &Config) -> bool {
    let has_files = |side: &Side| {
        matches!(side.shown, Some(CertificateSource::Files(_)))
            || side.outgoing.is_some()
            || side.trusted_ca.is_some()
            || side.revoked.is_some()
    };
    config.certificates.client.iter().chain(&config.certificates.peer).any(has_files)
        || matches!(config.auth.tokens, TokenSettings::Jwt(_))
        || matches!(&config.discovery, Some(Discovery::Keys(keys))
            if keys.pair.is_some() || keys.trusted_ca.is_some())
}

/// The directory whose owner the member becomes: the data directory, or the one it will be made in.
fn owner(data_dir: &Path, uid: u32) -> Result<Metadata> {
    let mut nearest = data_dir
        .ancestors()
        .find(|path| path.exists())
        .context("the root directory does not exist")?;
    let metadata = fs::metadata(nearest)?;
    // Create the directory for the user only within the image: data on a root-owned volume stays root's.
    let is_of_image = metadata.uid() == 0 && metadata.dev() == fs::metadata("/")?.dev();
    if nearest != data_dir && is_of_image {
        make(data_dir, uid)
            .with_context(|| format!("cannot create {} for user {uid}", data_dir.display()))?;
        nearest = data_dir;
    }
    let owner = fs::metadata(nearest)?;
    ensure!(owner.uid() != 0, "{} belongs to root", nearest.display());
    for above in nearest.canonicalize()?.ancestors().chain(nearest.ancestors()) {
        let metadata = fs::metadata(above)?;
        let is_open = metadata.uid() == owner.uid() || metadata.mode() & OTHERS_ENTER != 0;
        ensure!(is_open, "{} is not accessible to user {}", above.display(), owner.uid());
    }
    if nearest == data_dir {
        ensure_owned(data_dir, owner.uid(), DEPTH_MAX)?;
    }
    Ok(owner)
}

fn make(data_dir: &Path, uid: u32) -> io::Result<()> {
    data_dir.parent().map(fs::create_dir_all).transpose()?;
    DirBuilder::new().mode(0o700).create(data_dir)?;
    lchown(data_dir, Some(uid), Some(uid))
}

/// A restore by root leaves root's files in a user's directory.
fn ensure_owned(directory: &Path, uid: u32, depth: usize) -> Result<()> {
    for entry in fs::read_dir(directory).with_context(|| directory.display().to_string())? {
        let entry = entry?;
        if linux::files::is_system_entry(&entry.file_name().to_string_lossy()) {
            continue;
        }
        let (path, metadata) = (entry.path(), entry.metadata()?);
        ensure!(metadata.uid() == uid, "{} does not belong to user {uid}", path.display());
        if metadata.is_dir() && depth > 0 {
            ensure_owned(&path, uid, depth - 1)?;
        }
    }
    Ok(())
}
