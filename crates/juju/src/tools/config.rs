//! The application's configuration and resources.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;
use std::path::PathBuf;
use std::time::Duration;

use serde_json::{Map, Value};

use super::Tools;
use crate::error::Result;
use crate::values::Config;

/// Timeout for `resource-get`, which downloads the file from the controller.
const RESOURCE_TIME_MAX: Duration = Duration::from_secs(15 * 60);

impl Tools {
    /// The application's configuration: `config-get --format=json`. Options that are unset and have
    /// no default are not in it.
    pub fn config_get(&self) -> Result<Config> {
        let values: Option<Map<String, Value>> =
            self.call("config-get").arg("--format=json").json()?;
        Ok(Config::from_config(values.unwrap_or_default()))
    }

    /// The path of a resource's file: `resource-get NAME`. Juju downloads the file on the first call and after a new
    /// revision is attached, so a call can take up to 15 minutes. The path remains valid after the hook.
    /// `None` if no file is attached, in which case Juju prints no path or reports `not found`.
    pub fn resource_get(&self, name: &str) -> Result<Option<PathBuf>> {
        match self.call_within("resource-get", RESOURCE_TIME_MAX).name(name)?.bytes() {
            Ok(path) => Ok(Some(path.trim_ascii().to_vec())
                .filter(|path| !path.is_empty())
                .map(|path| PathBuf::from(OsString::from_vec(path)))),
            Err(error) if error.is_not_found() => Ok(None),
            Err(error) => Err(error),
        }
    }
}
