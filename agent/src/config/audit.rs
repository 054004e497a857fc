//! The flags of the audit log.

use super::build::FlagReader;
use super::error::ConfigError;
use super::log;
use super::types::{LogOutput, LogRotation};

/// Where the audit log goes, and which reads and writes it includes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuditConfig {
    /// Never a file of the member's own log.
    pub output: LogOutput,
    /// Applies only if the output is a regular file.
    pub rotation: LogRotation,
    /// Reads, new watches and logins are audited too.
    pub includes_reads: bool,
    /// Empty for all keys.
    pub prefixes: Vec<String>,
    /// Empty for all callers.
    pub users: Vec<String>,
}

/// `None` if the audit log is disabled.
pub(super) fn audit(get: &FlagReader<'_>) -> Result<Option<AuditConfig>, ConfigError> {
    let flag = "audit-log";
    let (word, rotation_flag) = (get.text(flag)?, "audit-log-rotation-config-json");
    let config = AuditConfig {
        output: log::output(&word),
        rotation: LogRotation {
            fits_disk: !get.settings.is_given(rotation_flag),
            ..log::rotation_of(get, rotation_flag)?
        },
        includes_reads: get.bool("audit-log-reads")?,
        prefixes: get.list("audit-log-prefixes")?,
        users: get.list("audit-log-users")?,
    };
    if word.is_empty() {
        return Ok(None);
    }
    // Otherwise `--audit-log=true` would create a file of that name.
    if super::value::boolean(&word).is_ok() {
        let expected = "expected stderr, stdout, systemd/journal or a file path; empty disables it";
        return Err(get.settings.invalid(flag, expected.to_owned()));
    }
    if matches!(config.output, LogOutput::File(_))
        && log::log(get)?.outputs.contains(&config.output)
    {
        let expected =
            "expected a file that is not in --log-outputs, because each log rotates its own file";
        return Err(get.settings.invalid(flag, expected.to_owned()));
    }
    Ok(Some(config))
}
