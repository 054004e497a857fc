//! Client for this unit's agent (the `quorate` process), over its admin socket.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use json_types::auth::StoreAuth;
use json_types::limits::{LimitChange, LimitList};
use json_types::operations::{CompactResponse, DefragmentResponse, DisarmResponse};
use json_types::recovery::{Recovered, RecoveryPlan};
use json_types::restore::{RestorePlan, Restored};
use json_types::usage::UsageReport;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::host::Host;
use super::unit::Unit;
use crate::model::agent::AgentStatus;
use crate::model::error::{AgentError, CommandError};
use crate::model::paths::Paths;

/// Exit code of `quorate admin` when nothing listens on the socket.
const EXIT_NOT_LISTENING: i32 = 3;

/// Timeout of an ordinary request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

/// Timeout of a leave request. The agent takes up to 60 s.
const LEAVE_MAX: Duration = Duration::from_secs(75);

/// Timeout of operations on the whole database.
const MAINTENANCE_TIMEOUT: Duration = Duration::from_secs(300);

/// Timeout of a recovery or a restore, which copy the database.
const RECOVERY_MAX: Duration = Duration::from_secs(3600);

/// Time that `quorate admin` gets beyond its own timeout before it is killed.
const SLACK: Duration = Duration::from_secs(5);

/// Sends requests to the agent by running `quorate admin`.
#[derive(Debug, Clone, Copy)]
pub struct Agent<'a>(&'a Unit);

impl Unit {
    /// A client for this unit's agent.
    pub fn agent(&self) -> Agent<'_> {
        Agent(self)
    }
}

impl Agent<'_> {
    /// Returns the agent's status, or `None` if the agent does not respond.
    ///
    /// # Errors
    ///
    /// When the `quorate` program is missing.
    pub fn status(&self) -> Result<Option<AgentStatus>, AgentError> {
        match self.ask(&["status"], REQUEST_TIMEOUT) {
            Ok(answer) => parsed(answer).map(Some),
            Err(AgentError::Command(CommandError::NotRun { program, source })) => {
                Err(CommandError::NotRun { program, source }.into())
            }
            Err(AgentError::NotResponding(_)) => Ok(None),
            Err(error) => Ok(self.0.tolerate(Err(error))),
        }
    }

    /// Removes this member from the cluster.
    ///
    /// # Errors
    ///
    /// Code `last-voter` for the only voter, `no-quorum` without a quorum.
    pub fn leave(&self) -> Result<(), AgentError> {
        self.ask(&["leave"], LEAVE_MAX).map(drop)
    }

    /// Removes another member, by name.
    ///
    /// # Errors
    ///
    /// Codes `not-found`, `unsafe`, `last-voter`, `no-quorum`.
    pub fn remove(&self, name: &str) -> Result<(), AgentError> {
        self.ask(&["remove", name, "--reason", "scale-in"], REQUEST_TIMEOUT).map(drop)
    }

    /// Acquires the lock `name` for `ttl`, or renews it if this member holds it. `quorate admin` calls such a lock a
    /// turn.
    ///
    /// # Errors
    ///
    /// Code `taken` when another member holds the lock.
    pub fn take_lock(&self, name: &str, ttl: Duration) -> Result<(), AgentError> {
        let ttl_s = ttl.as_secs().to_string();
        self.ask(&["lock", "take", name, "--ttl-s", &ttl_s], REQUEST_TIMEOUT).map(drop)
    }

    /// Releases the lock. If that fails, the lock expires after its TTL.
    pub fn release_lock(&self, name: &str) {
        self.0.tolerate(self.ask(&["lock", "release", name], REQUEST_TIMEOUT));
    }

    /// Compacts the history up to `revision`, or the current revision.
    pub fn compact(
        &self,
        revision: Option<u64>,
        is_physical: bool,
    ) -> Result<CompactResponse, AgentError> {
        let revision = revision.map(|revision| revision.to_string());
        let mut words = vec!["compact"];
        if let Some(revision) = &revision {
            words.extend(["--revision", revision]);
        }
        words.extend(is_physical.then_some("--physical"));
        parsed(self.ask(&words, MAINTENANCE_TIMEOUT)?)
    }

    /// Returns unused database space to the file system.
    pub fn defragment(&self) -> Result<DefragmentResponse, AgentError> {
        parsed(self.ask(&["defragment"], MAINTENANCE_TIMEOUT)?)
    }

    /// Reports the space that the v3 or v2 keys with `prefix` take, down to `depth` levels.
    pub fn usage(
        &self,
        prefix: &str,
        depth: Option<i64>,
        is_v2: bool,
    ) -> Result<UsageReport, AgentError> {
        let depth = depth.map(|depth| format!("--depth={depth}"));
        let mut words = vec!["usage"];
        words.extend(depth.as_deref());
        words.extend(is_v2.then_some("--v2"));
        words.extend(["--", prefix]);
        parsed(self.ask(&words, MAINTENANCE_TIMEOUT)?)
    }

    /// Lists the limits with their usage on this member.
    pub fn limits(&self) -> Result<LimitList, AgentError> {
        parsed(self.ask(&["limit", "list"], REQUEST_TIMEOUT)?)
    }

    /// Replaces all values of a limit. `kind` and the resources in `values` are named as in [`Self::limits`].
    pub fn set_limit(
        &self,
        kind: &str,
        name: &str,
        values: &[(&str, u64)],
        is_report_only: bool,
    ) -> Result<LimitChange, AgentError> {
        let mut flags = vec![format!("--{kind}={name}")];
        for (resource, limit) in values {
            flags.push(format!("--{}={limit}", resource.replace('_', "-")));
        }
        let mut words = vec!["limit", "set"];
        words.extend(flags.iter().map(String::as_str));
        words.extend(is_report_only.then_some("--report-only"));
        parsed(self.ask(&words, REQUEST_TIMEOUT)?)
    }

    /// Removes a limit. A target without a limit is no error.
    pub fn remove_limit(&self, kind: &str, name: &str) -> Result<LimitChange, AgentError> {
        parsed(self.ask(&["limit", "remove", &format!("--{kind}={name}")], REQUEST_TIMEOUT)?)
    }

    /// Clears all alarms.
    pub fn disarm(&self) -> Result<DisarmResponse, AgentError> {
        parsed(self.ask(&["disarm"], REQUEST_TIMEOUT)?)
    }

    /// Lists users and roles.
    ///
    /// # Errors
    ///
    /// When the request fails.
    pub fn auth(&self) -> Result<StoreAuth, AgentError> {
        parsed(self.ask(&["auth"], REQUEST_TIMEOUT)?)
    }

    /// Applies the changes to users and roles that `file` lists.
    ///
    /// # Errors
    ///
    /// At the first change that fails. Earlier changes stay.
    pub fn change_auth(&self, file: &Path) -> Result<(), AgentError> {
        let changes = format!("--changes={}", file.display());
        self.ask(&["auth", &changes], REQUEST_TIMEOUT).map(drop)
    }

    /// Archives the data of the stopped member, if `data_dir` has any. Nothing is deleted.
    ///
    /// # Errors
    ///
    /// When the member still runs, or its directory cannot be renamed.
    pub fn archive(&self, data_dir: &Path) -> Result<(), AgentError> {
        // A mount or link at `member` outlasts the archiving. The member's start reports data without an identity.
        if !matches!(data_dir.join("member/identity").try_exists(), Ok(false)) {
            let mut command = Command::new(self.0.paths.bundled_agent());
            command.env_clear().args(["archive", "--data-dir"]).arg(data_dir);
            self.0.host.checked(command, MAINTENANCE_TIMEOUT)?;
        }
        Ok(())
    }

    /// Compares the survivors after quorum loss, and changes nothing.
    ///
    /// # Errors
    ///
    /// Code `no-member` on a unit without data.
    pub fn recovery_plan(&self) -> Result<RecoveryPlan, AgentError> {
        parsed(self.ask(&["recover"], REQUEST_TIMEOUT)?)
    }

    /// Makes this member the only member of a new cluster. `token` is [`RecoveryPlan::confirmation`].
    ///
    /// # Errors
    ///
    /// Code `plan-changed`, the new verdict, or `failed`. The member then keeps its data.
    pub fn recover(&self, token: &str) -> Result<Recovered, AgentError> {
        parsed(self.ask(&["recover", "--confirm", token], RECOVERY_MAX)?)
    }

    /// Verifies the snapshot `file`, and changes nothing.
    ///
    /// # Errors
    ///
    /// When the file cannot be restored. Code `unknown-path` from a member up to 0.6.
    pub fn restore_plan(
        &self,
        file: &Path,
        skips_hash_check: bool,
    ) -> Result<RestorePlan, AgentError> {
        parsed(self.ask_restore(file, skips_hash_check, &[])?)
    }

    /// Makes this member the only member of a new cluster with the data in `file`. `token` is
    /// [`RestorePlan::confirmation`].
    ///
    /// # Errors
    ///
    /// Code `plan-changed`, or as [`Self::restore_plan`].
    pub fn restore(
        &self,
        file: &Path,
        skips_hash_check: bool,
        token: &str,
    ) -> Result<Restored, AgentError> {
        parsed(self.ask_restore(file, skips_hash_check, &["--confirm", token])?)
    }

    fn ask_restore(
        &self,
        file: &Path,
        skips_hash_check: bool,
        flags: &[&str],
    ) -> Result<Value, AgentError> {
        let file = file.display().to_string();
        let mut words = vec!["restore", &file];
        words.extend(skips_hash_check.then_some("--skip-hash-check"));
        words.extend(flags);
        self.ask(&words, RECOVERY_MAX)
    }

    fn ask(&self, words: &[&str], time_max: Duration) -> Result<Value, AgentError> {
        request(&*self.0.host, &self.0.paths, words, time_max)
    }
}

/// Requests the status of the agent with `paths`, outside a hook.
pub(super) fn request_status(
    host: &(dyn Host + 'static),
    paths: &Paths,
) -> Result<AgentStatus, AgentError> {
    parsed(request(host, paths, &["status"], REQUEST_TIMEOUT)?)
}

fn request(
    host: &(dyn Host + 'static),
    paths: &Paths,
    words: &[&str],
    time_max: Duration,
) -> Result<Value, AgentError> {
    let mut command = Command::new(paths.bundled_agent());
    command.env_clear().arg("admin").arg("--socket").arg(paths.admin_socket());
    command.args(["--timeout-s", &time_max.as_secs().to_string()]).args(words);
    let finished = host.output(command, time_max + SLACK)?;
    let answer = || {
        serde_json::from_str::<Value>(&finished.stdout)
            .map_err(|error| AgentError::InvalidResponse(format!("{error}: {}", finished.reason())))
    };
    match finished.code {
        Some(0) => answer(),
        Some(EXIT_NOT_LISTENING) => Err(AgentError::NotResponding(finished.reason())),
        _ if finished.stdout.trim().is_empty() => Err(AgentError::NoResponse(finished.reason())),
        _ => Err(AgentError::Refused(parsed(answer()?)?)),
    }
}

fn parsed<T: DeserializeOwned>(answer: Value) -> Result<T, AgentError> {
    serde_json::from_value(answer).map_err(|error| AgentError::InvalidResponse(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::fixture::scripted;

    #[test]
    fn unresponsive_agent_is_not_an_error() {
        let unit = scripted(|_| (3, String::new()));
        assert_eq!(unit.agent().status().unwrap(), None);
        assert!(matches!(unit.agent().leave(), Err(AgentError::NotResponding(_))));
    }

    /// Regression: the timeout of `quorate admin`, which prints no JSON, was reported as a parse error.
    #[test]
    fn timeout_is_neither_a_parse_error_nor_a_stopped_agent() {
        let unit = scripted(|_| (1, String::new()));
        assert!(matches!(unit.agent().leave(), Err(AgentError::NoResponse(_))));
    }

    #[test]
    fn only_a_member_with_an_identity_is_archived() {
        let (dir, unit) = (tempfile::tempdir().unwrap(), scripted(|_| (1, String::new())));
        std::fs::create_dir(dir.path().join("member")).unwrap();
        unit.agent().archive(dir.path()).unwrap();
        std::fs::write(dir.path().join("member/identity"), "damaged").unwrap();
        assert!(unit.agent().archive(dir.path()).is_err());
    }

    #[test]
    fn missing_program_is_an_error() {
        let unit = Unit {
            host: std::sync::Arc::new(juju::process::Processes),
            ..scripted(|_| (0, String::new()))
        };
        assert!(unit.agent().status().is_err());
    }

    #[test]
    fn rejected_request_carries_its_error_code() {
        let unit = scripted(|_| (1, r#"{"error":"only voter","code":"last-voter"}"#.to_owned()));
        let error = unit.agent().leave().unwrap_err();
        assert_eq!((error.code(), error.to_string().as_str()), ("last-voter", "only voter"));
    }
}
