//! The variables and paths of Bitnami's etcd image, so that its deployments work with this image.
//!
//! Variables count everywhere, also with a configuration file: ignoring a password would leave the store open. Paths
//! and listen addresses count only in the container image, so that a member on a host never takes another program's
//! files.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use super::auth::RootPassword;
use super::error::ConfigError;
use super::settings::{Settings, Source};
use super::types::{Config, ProxyMode};
use super::{ReadFile, environment};

/// The variable with the password of the user root.
pub const ROOT_PASSWORD: &str = "ETCD_ROOT_PASSWORD";
/// The configuration file that applies in the image when none is named.
pub const IMAGE_CONFIG_FILE: &str = "/opt/bitnami/etcd/conf/etcd.yaml";

/// Set by the chart.
const FOLLOW_PASSWORD: &str = "QUORATE_FOLLOW_ROOT_PASSWORD";
const ALLOW_NONE: &str = "ALLOW_NONE_AUTHENTICATION";
const FROM_SNAPSHOT: &str = "ETCD_START_FROM_SNAPSHOT";
const SNAPSHOT_NAME: &str = "ETCD_INIT_SNAPSHOT_FILENAME";
const SNAPSHOT_DIRECTORY: &str = "ETCD_INIT_SNAPSHOTS_DIR";
const DISASTER_RECOVERY: &str = "ETCD_DISASTER_RECOVERY";

/// Variables that draw no "unrecognized" warning. The last four only steer Bitnami's own scripts.
const KNOWN: [&str; 9] = [
    ROOT_PASSWORD,
    FROM_SNAPSHOT,
    SNAPSHOT_NAME,
    SNAPSHOT_DIRECTORY,
    DISASTER_RECOVERY,
    "ETCD_ON_K8S",
    "ETCD_CLUSTER_DOMAIN",
    "ETCD_SNAPSHOTS_DIR",
    "ETCD_SNAPSHOT_HISTORY_LIMIT",
];

/// Set by the container image, and by nothing else.
const IMAGE_VARIABLE: &str = "QUORATE_UID";
/// The image does not contain this directory, so it exists only if a volume is mounted there or below.
const VOLUME: &str = "/bitnami/etcd";
/// The image contains this directory, so only the list of mounts shows a volume there.
const OWN_VOLUME: &str = "/var/lib/quorate";
const MOUNTS: &str = "/proc/self/mounts";
const SNAPSHOT_DIRECTORY_DEFAULT: &str = "/init-snapshot";
const CLIENT_URL_DEFAULTS: [(&str, &str); 2] = [
    ("listen-client-urls", "http://0.0.0.0:2379"),
    ("advertise-client-urls", "http://127.0.0.1:2379"),
];

/// Whether `name` is one of Bitnami's variables, or its `_FILE` form.
pub(super) fn is_known(name: &str) -> bool {
    KNOWN.contains(&name.strip_suffix("_FILE").unwrap_or(name))
}

/// Reads Bitnami's settings from a process's environment and files.
pub(super) struct Bitnami<'a> {
    pub(super) environment: &'a [(String, String)],
    pub(super) read_file: ReadFile<'a>,
}

impl Bitnami<'_> {
    /// [`IMAGE_CONFIG_FILE`], if it applies. A file that exists and cannot be read applies too, and fails the start.
    pub(super) fn config_file(&self) -> Option<String> {
        (self.is_in_image() && self.exists(IMAGE_CONFIG_FILE)).then(|| IMAGE_CONFIG_FILE.to_owned())
    }

    /// Adds the image's defaults for settings that are not given.
    ///
    /// # Errors
    /// If a variable asks for something that is not supported, or names a file that cannot be read.
    pub(super) fn add_defaults(&self, settings: &mut Settings) -> Result<(), ConfigError> {
        if !self.is_in_image() {
            return Ok(());
        }
        self.refuse_configuration_keys()?;
        // A deployment that has not decided about authentication keeps etcd's default, loopback.
        let has_decided = self.value(ROOT_PASSWORD)?.is_some() || self.is_on(ALLOW_NONE)?;
        if has_decided && !settings.are_from_file() {
            for (flag, url) in CLIENT_URL_DEFAULTS {
                if !settings.is_given(flag) {
                    settings.insert(flag, url.to_owned(), Source::Image(flag));
                }
            }
        }
        // etcd's default directory wins if it exists: a member must never lose sight of its data.
        let etcd_default = format!("{}.etcd", settings.text("name").unwrap_or("default"));
        let has_data_dir = settings.text("data-dir").is_some_and(|path| !path.is_empty());
        if !has_data_dir
            && !self.exists(&etcd_default)
            && let Some(directory) = self.directory_on_volume()
        {
            settings.insert("data-dir", directory, Source::Image("data-dir"));
        }
        Ok(())
    }

    /// The data directory on a mounted volume, if the container has one at a known place.
    fn directory_on_volume(&self) -> Option<String> {
        if self.exists(VOLUME) {
            return Some(format!("{VOLUME}/data"));
        }
        let mounts = (self.read_file)(MOUNTS.as_ref()).ok()?;
        let mut mount_points = mounts.lines().filter_map(|mount| mount.split(' ').nth(1));
        mount_points.any(|path| path == OWN_VOLUME).then(|| OWN_VOLUME.to_owned())
    }

    /// Applies the variables that have no flag.
    ///
    /// # Errors
    /// If they are invalid or contradict each other. No error contains the password.
    pub(super) fn complete(&self, config: &mut Config) -> Result<(), ConfigError> {
        let password = self.root_password()?;
        if config.proxy.mode != ProxyMode::Off {
            let ignored = format!("{ROOT_PASSWORD} is ignored by a proxy; set it on the members");
            config.warnings.extend(password.map(|_| ignored));
            return Ok(());
        }
        let needs_password =
            self.is_in_image() && self.value(ALLOW_NONE)?.is_some() && !self.is_on(ALLOW_NONE)?;
        if needs_password && password.is_none() {
            return Err(ConfigError::Rule(format!(
                "{ALLOW_NONE} is not yes, and there is no root password; set {ROOT_PASSWORD} or \
                 {ROOT_PASSWORD}_FILE, or set {ALLOW_NONE}=yes"
            )));
        }
        config.auth.root_password = password;
        config.initial_snapshot = self.initial_snapshot()?;
        if self.is_on(DISASTER_RECOVERY)? {
            config.warnings.push(format!(
                "{DISASTER_RECOVERY} has no effect; to recover from backups automatically, set \
                 --restore-from and --quorum-loss-policy auto"
            ));
        }
        Ok(())
    }

    fn root_password(&self) -> Result<Option<RootPassword>, ConfigError> {
        let Some(text) = self.value(ROOT_PASSWORD)? else { return Ok(None) };
        let file = self.variable(&format!("{ROOT_PASSWORD}_FILE")).map(PathBuf::from);
        let suffix = if file.is_some() { "_FILE" } else { "" };
        let place = format!("environment variable {ROOT_PASSWORD}{suffix}");
        let mut password = RootPassword::new(text, file)
            .map_err(|error| ConfigError::Unavailable { place, reason: error.to_string() })?;
        password.is_followed = self.is_on(FOLLOW_PASSWORD)?;
        Ok(Some(password))
    }

    fn initial_snapshot(&self) -> Result<Option<PathBuf>, ConfigError> {
        if !self.is_on(FROM_SNAPSHOT)? {
            return Ok(None);
        }
        let name = self.value(SNAPSHOT_NAME)?.ok_or_else(|| {
            ConfigError::Rule(format!("{FROM_SNAPSHOT} names no snapshot; set {SNAPSHOT_NAME}"))
        })?;
        let directory = self.value(SNAPSHOT_DIRECTORY)?;
        Ok(Some(Path::new(directory.as_deref().unwrap_or(SNAPSHOT_DIRECTORY_DEFAULT)).join(name)))
    }

    /// `ETCD_CFG_*` variables may hold TLS settings, so ignoring them could expose the member.
    fn refuse_configuration_keys(&self) -> Result<(), ConfigError> {
        let mut names = self.environment.iter().map(|(name, _)| name);
        match names.find(|name| name.starts_with("ETCD_CFG_") && self.variable(name).is_some()) {
            None => Ok(()),
            Some(name) => Err(ConfigError::Unavailable {
                place: format!("environment variable {name}"),
                reason:
                    "ETCD_CFG_ variables are not supported; set the flag's own ETCD_ variable, or \
                         use --config-file"
                        .to_owned(),
            }),
        }
    }

    /// The content of the file that `NAME_FILE` names, else the variable `NAME`. Trailing line ends are dropped.
    fn value(&self, name: &str) -> Result<Option<String>, ConfigError> {
        let Some(path) = self.variable(&format!("{name}_FILE")) else {
            return Ok(self.variable(name).map(str::to_owned));
        };
        let reason = match (self.read_file)(Path::new(path)) {
            Ok(text) => match environment::text(&text) {
                "" => format!("{path} is empty; write the value into the file"),
                text => return Ok(Some(text.to_owned())),
            },
            Err(error) => {
                format!("cannot read {path}: {error}; check the path and its permissions")
            }
        };
        Err(ConfigError::Unavailable { place: format!("environment variable {name}_FILE"), reason })
    }

    fn is_on(&self, name: &str) -> Result<bool, ConfigError> {
        let word = self.value(name)?.unwrap_or_default().to_ascii_lowercase();
        Ok(matches!(word.as_str(), "yes" | "true" | "1"))
    }

    fn variable(&self, name: &str) -> Option<&str> {
        let (_, value) = self.environment.iter().find(|(known, _)| known == name)?;
        Some(environment::text(value)).filter(|value| !value.is_empty())
    }

    fn is_in_image(&self) -> bool {
        self.environment.iter().any(|(name, _)| name == IMAGE_VARIABLE)
    }

    /// Reading a directory fails too, but with another error than reading a missing path.
    fn exists(&self, path: &str) -> bool {
        let error = (self.read_file)(Path::new(path)).err();
        error.is_none_or(|error| error.kind() != ErrorKind::NotFound)
    }
}
