//! What `juju status` shows of the workload.

use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;

use super::{Scope, Tools, bounded, invalid};
use crate::call::one_line;
use crate::error::Result;
use crate::names::UnitName;

/// A status that a charm may set.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Status {
    /// The workload is running normally.
    Active,
    /// The charm is busy and needs no intervention.
    Maintenance,
    /// Another unit or application has to act.
    Waiting,
    /// An operator must act; the message says how.
    Blocked,
}

/// A status as reported by Juju.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct ReportedStatus {
    /// A [`Status`] by its name, or one that only Juju sets, such as `unknown`.
    pub status: String,
    /// The status message.
    pub message: String,
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Active => "active",
            Self::Maintenance => "maintenance",
            Self::Waiting => "waiting",
            Self::Blocked => "blocked",
        })
    }
}

impl Tools {
    /// Sets a status immediately: `status-set --application=True|False STATUS [-- MESSAGE]`. Only the Juju leader may
    /// set the application's status.
    ///
    /// The message is reduced to one line of at most [`MESSAGE_CHARS_MAX`](super::MESSAGE_CHARS_MAX) characters,
    /// because `juju status` shows it in a table.
    pub fn status_set(&self, scope: Scope, status: Status, message: &str) -> Result<()> {
        let application = match scope {
            Scope::Unit => "--application=False",
            Scope::App => "--application=True",
        };
        let call = self.call("status-set").args([application, &status.to_string()]);
        match bounded(&one_line(message)).as_str() {
            "" => call.done(),
            message => call.args(["--", message]).done(),
        }
    }

    /// The status of each unit, for the Juju leader: `status-get --include-data --format=json --application=true`.
    pub fn unit_statuses(&self) -> Result<BTreeMap<UnitName, ReportedStatus>> {
        #[derive(Default, Deserialize)]
        #[serde(default, rename_all = "kebab-case")]
        struct Answer {
            application_status: Application,
        }
        #[derive(Default, Deserialize)]
        #[serde(default)]
        struct Application {
            units: BTreeMap<UnitName, ReportedStatus>,
        }
        let flags = ["--include-data", "--format=json", "--application=true"];
        let answer: Option<Answer> = self.call("status-get").args(flags).json()?;
        Ok(answer.unwrap_or_default().application_status.units)
    }

    /// Sets the version of the workload at once: `application-version-set -- VERSION`.
    ///
    /// # Errors
    ///
    /// [`Error::Invalid`](crate::Error::Invalid) also when it is empty or has several lines.
    pub fn application_version_set(&self, version: &str) -> Result<()> {
        let tool = "application-version-set";
        if version.is_empty() || one_line(version) != version {
            return Err(invalid(
                tool,
                format!(
                    "`{}` is not a valid version: it must be one non-empty line",
                    one_line(version)
                ),
            ));
        }
        self.call(tool).args(["--", version]).done()
    }
}
