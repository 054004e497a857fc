//! The systemd service that creates scheduled backups.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use super::options::Schedule;
use super::quoratectl::{PRIVATE_MODE, Quoratectl};
use crate::certificates::pem::fingerprint;
use crate::error::Error;
use crate::facts;
use crate::files::{self, FileError};
use crate::paths::Paths;
use crate::run::Unit;
use crate::service::Service;
use crate::settings::environment_file;

/// The unit file; `@NAMES@` are filled in.
const UNIT_TEMPLATE: &str = include_str!("backup.service.in");

/// Mode of the unit file.
const PUBLIC_MODE: u32 = 0o644;

/// Starts the service unless it already runs with this configuration. Returns the new `started_with`.
pub(super) fn run(
    unit: &Unit,
    quoratectl: &Quoratectl,
    schedule: &Schedule,
    started_with: &str,
) -> Result<String, Error> {
    let paths = &unit.paths;
    let service = unit.service.sibling(paths.backup_service());
    let mut variables = quoratectl.variables.clone();
    variables.insert("BACKUP_STORE".to_owned(), quoratectl.store.clone());
    let env = environment_file("Settings of scheduled backups.", &variables);
    let unit_file = unit_file(paths, &quoratectl.store, schedule, quoratectl.encrypt_to.as_deref());
    let carried = paths.bundled_quoratectl();
    let program = fs::metadata(&carried).map_err(FileError::of("read", &carried))?;
    let stamp = (program.len(), program.mtime(), program.ino());
    let wanted = fingerprint(&format!("{unit_file}{env}{stamp:?}{}", quoratectl.fingerprints));
    let is_same = wanted == started_with && files::read(&env_file(paths))?.as_ref() == Some(&env);
    if is_same && service.state()? == facts::Service::Up {
        return Ok(wanted);
    }
    if paths.backup_unit_file().exists() {
        service.reload_manager()?;
        service.stop()?;
    }
    // Run a copy: Juju overwrites the charm's files, which fails for a running executable.
    let copy = paths.quoratectl();
    let copied = fs::copy(&carried, &copy).and_then(|_| File::open(&copy)?.sync_all());
    copied.map_err(FileError::of("write", &copy))?;
    files::make_private_folder(&paths.backup_spool())?;
    files::write(&env_file(paths), &env, PRIVATE_MODE)?;
    files::write(&paths.backup_unit_file(), &unit_file, PUBLIC_MODE)?;
    service.reload_manager()?;
    service.start()?;
    Ok(wanted)
}

/// Removes the backup service that belongs to `member`, if any, and its credentials.
pub(crate) fn remove(paths: &Paths, member: &Service) -> Result<(), Error> {
    member.sibling(paths.backup_service()).uninstall(&paths.backup_unit_file())?;
    files::remove(&paths.quoratectl())?;
    Ok(files::remove(&paths.backup_settings())?)
}

fn env_file(paths: &Paths) -> PathBuf {
    paths.backup_settings().join("backup.env")
}

fn unit_file(paths: &Paths, store: &str, schedule: &Schedule, encrypt_to: Option<&str>) -> String {
    let Schedule { full_s, incremental_s, keep } = schedule;
    let encryption = encrypt_to.map(|keys| format!(" --encrypt-to {keys}")).unwrap_or_default();
    let flags = format!(
        "--full-every {full_s}s --incremental-every {incremental_s}s --keep {keep}{encryption}"
    );
    let spool = paths.backup_spool().display().to_string();
    let writable = if store.starts_with('/') { format!("{spool} {store}") } else { spool.clone() };
    // Like the action, the service must write to a directory that another user owns. The file system
    // is read-only for it outside of the writable paths.
    let capabilities = if store.starts_with('/') { "CAP_DAC_OVERRIDE" } else { "" };
    UNIT_TEMPLATE
        .replace("@CAPABILITIES@", capabilities)
        .replace("@UNIT@", paths.unit())
        .replace("@MEMBER@", &paths.service())
        .replace("@ENV@", &env_file(paths).to_string_lossy())
        .replace("@PROGRAM@", &paths.quoratectl().to_string_lossy())
        .replace("@SPOOL@", &spool)
        .replace("@SCHEDULE@", &flags)
        .replace("@WRITABLE@", &writable)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_service_that_writes_to_a_directory_overrides_its_permissions() {
        let schedule = Schedule { full_s: 60, incremental_s: 10, keep: 1 };
        let unit = |store| unit_file(&Paths::new("/", "/charm", "etcd-0"), store, &schedule, None);
        assert!(unit("/mnt/backups").contains("\nCapabilityBoundingSet=CAP_DAC_OVERRIDE\n"));
        assert!(unit("s3://bucket").contains("\nCapabilityBoundingSet=\n"));
    }
}
