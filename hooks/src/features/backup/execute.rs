//! The systemd service that creates scheduled backups.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use super::quoratectl::Quoratectl;
use super::read::Schedule;
use crate::machine::files::{self, PRIVATE_MODE, PUBLIC_MODE};
use crate::machine::unit::Unit;
use crate::model::error::{Error, FileError};
use crate::model::facts::ServiceState;
use crate::model::paths::Paths;
use crate::model::pem::fingerprint;
use crate::model::settings::environment_file;
use crate::model::stored_state::BackupState;

/// The unit file; `@NAMES@` are filled in.
const UNIT_TEMPLATE: &str = include_str!("backup.service.in");

/// Starts the service unless it already runs with this configuration.
pub(super) fn run(
    unit: &Unit,
    quoratectl: &Quoratectl<'_>,
    schedule: &Schedule,
    state: &mut BackupState,
) -> Result<(), Error> {
    let paths = &unit.paths;
    let service = unit.service_named(paths.backup_service());
    let mut variables = quoratectl.variables.clone();
    variables.insert("BACKUP_STORE".to_owned(), quoratectl.store.clone());
    let env = environment_file("Settings of scheduled backups.", &variables);
    let unit_file = unit_file(paths, &quoratectl.store, schedule, quoratectl.encrypt_to.as_deref());
    let carried = paths.bundled_quoratectl();
    let program = fs::metadata(&carried).map_err(FileError::of("read", &carried))?;
    let stamp = (program.len(), program.mtime(), program.ino());
    let wanted = fingerprint(&format!("{unit_file}{env}{stamp:?}{}", quoratectl.fingerprints));
    let is_same =
        wanted == state.started_with && files::read(&env_file(paths))?.as_ref() == Some(&env);
    if is_same && service.state()? == ServiceState::Up {
        return Ok(());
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
    if wanted != state.started_with {
        *state = BackupState {
            started_with: wanted,
            is_local: state.is_local,
            ..BackupState::default()
        };
    }
    Ok(())
}

/// Removes the service and forgets its checks.
pub(super) fn end(unit: &Unit, state: &mut BackupState) -> Result<(), Error> {
    *state = BackupState::default();
    unit.uninstall_backups(&unit.paths)
}

fn env_file(paths: &Paths) -> PathBuf {
    paths.backup_settings().join("backup.env")
}

fn unit_file(paths: &Paths, store: &str, schedule: &Schedule, encrypt_to: Option<&str>) -> String {
    let Schedule { full_s, incremental_s, keep } = schedule;
    let encryption = encrypt_to.map(|keys| format!(" --encrypt-to {keys}")).unwrap_or_default();
    let sharing =
        if paths.local_backups() == std::path::Path::new(store) { "" } else { " --only-leader" };
    let flags = format!(
        "--full-every {full_s}s --incremental-every {incremental_s}s --keep {keep}{encryption}{sharing}"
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
