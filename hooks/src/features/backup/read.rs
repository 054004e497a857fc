//! Validates the `backup-*` options. They are separate from the member's options, so changing them never restarts the
//! member.

use std::path::Path;

use juju::{Config, SecretView};

use super::BackupOptionError;
use crate::machine::secrets::foreign_secret;
use crate::machine::unit::Unit;
use crate::model::options::values::{int, text};

/// Longest interval, in seconds.
const INTERVAL_S_MAX: u64 = 365 * 86_400;

/// Maximum of `backup-keep`.
const KEEP_MAX: i64 = 10_000;

/// Backup intervals and retention.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Schedule {
    pub(super) full_s: u64,
    pub(super) incremental_s: u64,
    pub(super) keep: i64,
}

impl Schedule {
    /// `None` when backups are created only on request.
    pub(super) fn read(config: &Config) -> Result<Option<Self>, BackupOptionError> {
        if ["", "0"].contains(&text(config, "backup-full-every", "24h")?.as_str()) {
            return Ok(None);
        }
        let keep = int(config, "backup-keep", 7)?;
        if !(1..=KEEP_MAX).contains(&keep) {
            return Err(BackupOptionError::KeepOutOfRange { keep, keep_max: KEEP_MAX });
        }
        Ok(Some(Self {
            full_s: interval_s(config, "backup-full-every", "24h")?,
            incremental_s: interval_s(config, "backup-incremental-every", "1m")?,
            keep,
        }))
    }
}

fn interval_s(config: &Config, name: &str, default: &str) -> Result<u64, BackupOptionError> {
    let given = text(config, name, default)?;
    let seconds = duration::parse(&given).and_then(|ns| u64::try_from(ns / 1_000_000_000).ok());
    seconds
        .filter(|s| (1..=INTERVAL_S_MAX).contains(s))
        .ok_or_else(|| BackupOptionError::InvalidInterval { name: name.to_owned(), given })
}

/// Reads `backup-directory`. The directory is never created here, because its absence may mean a missing mount.
pub(super) fn directory(config: &Config) -> Result<Option<String>, BackupOptionError> {
    let given = text(config, "backup-directory", "")?;
    if given.is_empty() {
        return Ok(None);
    }
    // The path is written into a systemd unit file.
    let is_plain = |c: char| c.is_alphanumeric() || "/._-+".contains(c);
    if !given.starts_with('/') || given.contains("..") || !given.chars().all(is_plain) {
        return Err(BackupOptionError::InvalidDirectory { given });
    }
    if !Path::new(&given).is_dir() {
        return Err(BackupOptionError::MissingDirectory { given });
    }
    Ok(Some(given))
}

/// Reads `backup-user` as `name:password`. Error messages never include the value.
pub(super) fn user(config: &Config, unit: &Unit) -> Result<Option<String>, BackupOptionError> {
    let mut given = text(config, "backup-user", "")?;
    if given.starts_with("secret:") {
        given = user_in_secret(&given, unit).ok_or(BackupOptionError::UnusableUserSecret)?;
    }
    if given.is_empty() {
        return Ok(None);
    }
    let has_both =
        given.split_once(':').is_some_and(|(name, rest)| !name.is_empty() && !rest.is_empty());
    if has_both && !given.contains(char::is_control) {
        Ok(Some(given))
    } else {
        Err(BackupOptionError::InvalidUser)
    }
}

fn user_in_secret(uri: &str, unit: &Unit) -> Option<String> {
    let secret = foreign_secret(unit, uri, SecretView::Peek)?;
    let line = |key| Some(secret.get(key)?.trim_end_matches(['\r', '\n']));
    Some(format!("{}:{}", line("username")?, line("password")?))
}

#[cfg(test)]
mod tests {

    use serde_json::{Map, Value};

    use super::*;

    fn config(name: &str, value: impl Into<Value>) -> Config {
        Config::from_config(Map::from_iter([(name.to_owned(), value.into())]))
    }

    #[test]
    fn schedule_is_parsed_or_the_invalid_option_is_named() {
        let full = |given| Schedule::read(&config("backup-full-every", given));
        assert_eq!(
            full("\u{feff}2d\r\n"),
            Ok(Some(Schedule { full_s: 172_800, incremental_s: 60, keep: 7 }))
        );
        assert_eq!(full("1h30m").unwrap().unwrap().full_s, 5400);
        assert_eq!(full("0"), Ok(None));
        for bad in ["24", "h", "-1h", "0s", "366d", "999999999999999999d", "0 3 * * *"] {
            assert!(
                full(bad).unwrap_err().to_string().starts_with("option backup-full-every is"),
                "{bad}"
            );
        }
        assert!(
            Schedule::read(&config("backup-keep", 0)).unwrap_err().to_string().contains("from 1")
        );
    }

    #[test]
    fn backup_directory_must_be_absolute_and_exist() {
        let refusal =
            |given| directory(&config("backup-directory", given)).unwrap_err().to_string();
        for bad in ["backups", "s3://bucket", "/a b", "/a\nUser=x", "/%h"] {
            assert!(refusal(bad).contains("absolute path"), "{bad}");
        }
        assert!(refusal("/no/such/place").contains("create or mount"));
    }

    #[test]
    fn a_user_comes_from_the_option_or_from_a_secret() {
        let user = |given, code| {
            user(
                &config("backup-user", given),
                &crate::tests::fixture::scripted(move |_| {
                    (code, r#"{"username":"u","password":"p"}"#.into())
                }),
            )
        };
        assert_eq!(user("root:a:b", 1), Ok(Some("root:a:b".to_owned())));
        assert!(!user("hunter2", 1).unwrap_err().to_string().contains("hunter2"));
        let uri = "secret:cs0f2ovmp25c77tq1nk0";
        assert!(user(uri, 1).unwrap_err().to_string().contains("grant-secret"));
        assert_eq!(user(uri, 0), Ok(Some("u:p".to_owned())));
    }
}
