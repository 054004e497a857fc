//! The flags of the member's own scheduled backups.

use std::path::PathBuf;

use super::build::FlagReader;
use super::error::ConfigError;
use super::paths;

/// How the member starts `quoratectl backup run`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupConfig {
    /// A directory or a bucket URL.
    pub store: String,
    /// Further arguments, which `quoratectl` checks.
    pub flags: Vec<String>,
    /// Where the runner reaches the member: beside the admin socket.
    pub socket: PathBuf,
}

/// `None` without `--backup-to`.
pub(super) fn backups(get: &FlagReader<'_>) -> Result<Option<BackupConfig>, ConfigError> {
    let (store, text) = (get.text("backup-to")?, get.text("backup-flags")?);
    if store.is_empty() {
        return Ok(None);
    }
    let Some(admin_socket) = get.path("admin-socket")?.map(paths::of_socket) else {
        let expected = "needs --admin-socket, beside which the backups get a socket of their own";
        return Err(get.settings.invalid("backup-to", expected.to_owned()));
    };
    // A value may contain spaces and commas, as a cron expression does.
    let text = format!(" {}", text.trim());
    let mut words = text.split(" --");
    if words.next().is_some_and(|before| !before.trim().is_empty()) {
        let expected = "expected flags such as --keep=14 --full-every=12h";
        return Err(get.settings.invalid("backup-flags", expected.to_owned()));
    }
    let flags = Vec::from_iter(words.map(|word| format!("--{}", word.trim())));
    if !flags.iter().any(|flag| flag.starts_with("--spool-dir=")) {
        let expected = "expected --spool-dir=DIRECTORY, outside --data-dir, for temporary files";
        return Err(get.settings.invalid("backup-flags", expected.to_owned()));
    }
    Ok(Some(BackupConfig { store, flags, socket: admin_socket.with_added_extension("backup") }))
}

#[cfg(test)]
mod tests {
    use crate::tests::client::config;

    #[test]
    fn a_flag_keeps_the_spaces_and_commas_of_its_value() {
        let flags = "--backup-flags=--spool-dir=/s  --full-every=0,30 * * * * --only-leader";
        let given = ["--backup-to=/b", "--admin-socket=/run/q.sock", flags];
        let backups = config("/data".as_ref(), &given).backups.expect("a store is given");
        assert_eq!(backups.flags, ["--spool-dir=/s", "--full-every=0,30 * * * *", "--only-leader"]);
        assert_eq!(backups.socket.to_str(), Some("/run/q.sock.backup"));
    }
}
