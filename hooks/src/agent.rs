//! Client for this unit's agent (the `quorate` process), over its admin socket.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::command::{self, CommandError};
use crate::health::Health;
use crate::paths::Paths;
use crate::recovery_plan::{Recovered, RecoveryPlan};

/// Exit code of `quorate admin` when nothing listens on the socket.
const EXIT_NOT_LISTENING: i32 = 3;

/// The version that releases 0.1 to 0.3 all report.
const UNNUMBERED: &str = "0.1.0";

/// Timeout of an ordinary request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

/// Timeout of a leave request. The agent takes up to 60 s.
const LEAVE_MAX: Duration = Duration::from_secs(75);

/// Timeout of operations on the whole database.
const MAINTENANCE_TIMEOUT: Duration = Duration::from_secs(300);

/// Timeout of a recovery, which copies the database.
const RECOVERY_MAX: Duration = Duration::from_secs(3600);

/// Time that `quorate admin` gets beyond its own timeout before it is killed.
const SLACK: Duration = Duration::from_secs(5);

/// Sends requests to the agent by running `quorate admin`.
#[derive(Debug, Clone)]
pub struct Agent {
    program: PathBuf,
    socket: PathBuf,
}

/// The agent's report on itself and its cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct AgentStatus {
    /// Name of the member.
    pub name: String,
    /// The agent's Quorate version.
    pub version: String,
    /// The etcd version that the agent is compatible with; empty if not reported.
    pub etcd_version: String,
    /// Start time of the process in Unix seconds; 0 if not reported.
    pub began_s: u64,
    /// Lifecycle state of the member.
    pub state: State,
    /// One line that explains why the member is still in `state`; may be empty.
    pub reason: String,
    /// Cluster ID as 16 hex digits; `None` before the member has joined a cluster.
    pub cluster_id: Option<String>,
    /// The cluster's IDs before recovery from quorum loss; empty if not reported.
    pub recovered_from: Vec<String>,
    /// Member ID as 16 hex digits; `None` before the member has joined.
    pub member_id: Option<String>,
    /// The raft leader, if known.
    pub leader: Option<String>,
    /// True for the raft leader.
    pub is_leader: bool,
    /// True for a learner, which does not vote.
    pub is_learner: bool,
    /// True when the member serves requests that need a quorum.
    pub is_ready: bool,
    /// Revision of the store.
    pub revision: u64,
    /// The member list as this member knows it.
    pub members: Vec<Member>,
    /// The health verdict; `None` if not reported.
    pub health: Option<Health>,
    /// One line for each problem behind the verdict.
    pub advice: Vec<String>,
    /// Active alarms.
    pub alarms: Vec<Alarm>,
    /// Bytes that count towards the quota.
    pub in_use_bytes: u64,
    /// Quota in bytes, above which writes are rejected; 0 if disabled or not reported.
    pub quota_bytes: u64,
    /// While the quota is exceeded, the prefixes that take the most space; empty if not reported.
    pub largest_prefixes: Vec<PrefixSize>,
    /// When the agent last read its TLS files, in Unix milliseconds; `None` if not reported. Their contents at that
    /// time are either in use or listed in `certificate_problems`.
    pub certificates_read_ms: Option<u64>,
    /// Errors in replaced TLS files. The agent keeps using the previous contents.
    pub certificate_problems: Vec<String>,
    /// One line while the members run different Quorate versions; `None` from releases before 0.4.
    pub version_notice: Option<String>,
}

impl AgentStatus {
    /// Returns the current cluster ID if the cluster was recovered from cluster `known`.
    pub fn successor_of(&self, known: &str) -> Option<&String> {
        self.cluster_id.as_ref().filter(|_| self.recovered_from.iter().any(|id| id == known))
    }

    /// The version published to clients.
    pub fn workload_version(&self) -> &str {
        if self.etcd_version.is_empty() { &self.version } else { &self.etcd_version }
    }

    /// The release and its etcd compatibility level: `0.4.0 etcd 3.7`. Juju shows 15 characters.
    pub fn shown_version(&self) -> String {
        let version = if self.version == UNNUMBERED { "<=0.3" } else { self.version.as_str() };
        let mut level = self.etcd_version.split('.');
        match (level.next().filter(|major| !major.is_empty()), level.next()) {
            (Some(major), Some(minor)) => format!("{version} etcd {major}.{minor}"),
            _ => version.to_owned(),
        }
    }

    /// Each member's Quorate version: `etcd-0=0.4.0, etcd-1=0.3 or older, etcd-2=unknown`.
    pub fn member_versions(&self) -> String {
        let entry = |member: &Member| {
            // An agent before 0.4 knows only its own version.
            let is_own = Some(&member.id) == self.member_id.as_ref();
            let fallback =
                if is_own && self.version == UNNUMBERED { "0.3 or older" } else { "unknown" };
            let name = if member.name.is_empty() { &member.id } else { &member.name };
            format!("{name}={}", member.version.as_deref().unwrap_or(fallback))
        };
        self.members.iter().map(entry).collect::<Vec<_>>().join(", ")
    }
}

/// Lifecycle state of an agent.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum State {
    /// Sending join requests.
    Joining,
    /// Has a member ID but does not serve yet.
    Starting,
    /// Serving as a member.
    Member,
    /// About to leave.
    Leaving,
    /// Has left the cluster at its own request.
    Left,
    /// Cannot start.
    Refused,
    /// A state that only a newer agent knows.
    #[default]
    #[serde(other)]
    Unknown,
}

impl State {
    /// The state's name in the databag.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Joining => "joining",
            Self::Starting => "starting",
            Self::Member => "member",
            Self::Leaving => "leaving",
            Self::Left => "left",
            Self::Refused => "refused",
            Self::Unknown => "unknown",
        }
    }
}

/// A member of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct Member {
    /// Member ID as 16 hex digits.
    pub id: String,
    /// Empty until the member has started.
    pub name: String,
    /// URLs at which other members reach this member.
    pub peer_urls: Vec<String>,
    /// URLs at which clients reach this member.
    pub client_urls: Vec<String>,
    /// True for a learner, which does not vote.
    pub is_learner: bool,
    /// True for the raft leader.
    pub is_leader: bool,
    /// `None` when the reporting member does not know.
    pub is_alive: Option<bool>,
    /// The Quorate version, escaped by the agent; `None` when the reporting member does not know.
    pub version: Option<String>,
}

/// An active alarm.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct Alarm {
    /// ID of the member that raised the alarm.
    pub member: String,
    /// `NOSPACE` or `CORRUPT`.
    pub alarm: String,
}

/// A key prefix and the space that it takes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct PrefixSize {
    /// Escaped by the agent.
    pub prefix: String,
    /// True for a directory of the v2 API.
    pub is_v2: bool,
    /// Bytes that count towards the quota.
    pub bytes: u64,
}

/// A request to the agent failed.
#[derive(Debug, thiserror::Error)]
pub enum AgentError {
    /// Nothing listens on the admin socket: the service is down or has not started yet.
    #[error("the agent is not responding: {0}")]
    NotResponding(String),
    /// The agent rejected the request.
    #[error("{error}")]
    Refused {
        /// Error code in kebab-case.
        code: String,
        /// One-line error message.
        error: String,
        /// The complete JSON response.
        answer: Value,
    },
    /// The response cannot be parsed.
    #[error("cannot parse the agent's response: {0}")]
    InvalidResponse(String),
    /// `quorate admin` could not be run.
    #[error(transparent)]
    Command(#[from] CommandError),
}

impl AgentError {
    /// The error code of a rejected request; empty for other errors.
    pub fn code(&self) -> &str {
        match self {
            Self::Refused { code, .. } => code,
            _ => "",
        }
    }

    /// The member that holds the lock, for code `taken`; empty otherwise.
    pub fn holder(&self) -> &str {
        match self {
            Self::Refused { answer, .. } => {
                answer.get("holder").and_then(Value::as_str).unwrap_or_default()
            }
            _ => "",
        }
    }
}

impl Agent {
    /// Creates a client for the agent of the unit with these paths.
    pub fn new(paths: &Paths) -> Self {
        Self { program: paths.bundled_agent(), socket: paths.admin_socket() }
    }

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
            Err(_) => Ok(None),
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
        self.ask(&["turn", "take", name, "--ttl-s", &ttl_s], REQUEST_TIMEOUT).map(drop)
    }

    /// Releases the lock.
    ///
    /// # Errors
    ///
    /// When the request fails. The lock then expires after its TTL.
    pub fn release_lock(&self, name: &str) -> Result<(), AgentError> {
        self.ask(&["turn", "release", name], REQUEST_TIMEOUT).map(drop)
    }

    /// Compacts the history up to `revision`, or the current revision.
    ///
    /// # Errors
    ///
    /// When the request fails.
    pub fn compact(&self, revision: Option<u64>, is_physical: bool) -> Result<Value, AgentError> {
        let revision = revision.map(|revision| revision.to_string());
        let mut words = vec!["compact"];
        if let Some(revision) = &revision {
            words.extend(["--revision", revision]);
        }
        words.extend(is_physical.then_some("--physical"));
        self.ask(&words, MAINTENANCE_TIMEOUT)
    }

    /// Returns unused database space to the file system.
    ///
    /// # Errors
    ///
    /// When the request fails.
    pub fn defragment(&self) -> Result<Value, AgentError> {
        self.ask(&["defragment"], MAINTENANCE_TIMEOUT)
    }

    /// Reports the space that the v3 or v2 keys with `prefix` take, down to `depth` levels.
    ///
    /// # Errors
    ///
    /// When the request fails.
    pub fn usage(
        &self,
        prefix: &str,
        depth: Option<i64>,
        is_v2: bool,
    ) -> Result<Value, AgentError> {
        let depth = depth.map(|depth| format!("--depth={depth}"));
        let mut words = vec!["usage"];
        words.extend(depth.as_deref());
        words.extend(is_v2.then_some("--v2"));
        words.extend(["--", prefix]);
        self.ask(&words, MAINTENANCE_TIMEOUT)
    }

    /// Clears all alarms.
    ///
    /// # Errors
    ///
    /// When the request fails.
    pub fn disarm(&self) -> Result<Value, AgentError> {
        self.ask(&["disarm"], REQUEST_TIMEOUT)
    }

    /// Lists users and roles, or applies the changes in a file.
    ///
    /// # Errors
    ///
    /// When the request fails; code `unknown-path` for a release without this call.
    pub fn auth(&self, changes: Option<&Path>) -> Result<Value, AgentError> {
        let file = changes.map(|file| format!("--changes={}", file.display()));
        let words: Vec<_> = std::iter::once("auth").chain(file.as_deref()).collect();
        self.ask(&words, REQUEST_TIMEOUT)
    }

    /// Archives the data of the stopped member, if `data_dir` has any. Nothing is deleted.
    ///
    /// # Errors
    ///
    /// When the member still runs, or its directory cannot be renamed.
    pub fn archive(&self, data_dir: &Path) -> Result<(), AgentError> {
        // A mount or link at `member` outlasts the archiving. The member's start reports data without an identity.
        if !matches!(data_dir.join("member/identity").try_exists(), Ok(false)) {
            let mut command = Command::new(&self.program);
            command.env_clear().args(["archive", "--data-dir"]).arg(data_dir);
            command::run_checked(command, MAINTENANCE_TIMEOUT)?;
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

    fn ask(&self, words: &[&str], time_max: Duration) -> Result<Value, AgentError> {
        let mut command = Command::new(&self.program);
        command.env_clear().arg("admin").arg("--socket").arg(&self.socket);
        command.args(["--timeout-s", &time_max.as_secs().to_string()]).args(words);
        let finished = command::run(command, time_max + SLACK)?;
        let answer = || {
            serde_json::from_str::<Value>(&finished.stdout).map_err(|error| {
                AgentError::InvalidResponse(format!("{error}: {}", finished.reason()))
            })
        };
        match finished.code {
            Some(0) => answer(),
            Some(EXIT_NOT_LISTENING) => Err(AgentError::NotResponding(finished.reason())),
            _ => Err(refusal(answer()?)),
        }
    }
}

fn parsed<T: DeserializeOwned>(answer: Value) -> Result<T, AgentError> {
    serde_json::from_value(answer).map_err(|error| AgentError::InvalidResponse(error.to_string()))
}

fn refusal(answer: Value) -> AgentError {
    let text = |key: &str| answer.get(key).and_then(Value::as_str).unwrap_or_default().to_owned();
    AgentError::Refused { code: text("code"), error: text("error"), answer }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    fn agent(script: &str) -> (tempfile::TempDir, Agent) {
        let dir = tempfile::tempdir().unwrap();
        let program = dir.path().join("quorate");
        std::fs::write(&program, format!("#!/bin/sh\n{script}\n")).unwrap();
        std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).unwrap();
        let agent = Agent { program, socket: dir.path().join("admin.sock") };
        (dir, agent)
    }

    #[test]
    fn unresponsive_agent_is_not_an_error() {
        let (_dir, agent) = agent("echo 'quorate: nobody listens' >&2; exit 3");
        assert_eq!(agent.status().unwrap(), None);
        assert!(matches!(agent.leave(), Err(AgentError::NotResponding(_))));
    }

    #[test]
    fn only_a_member_with_an_identity_is_archived() {
        let (dir, agent) = agent("exit 1");
        std::fs::create_dir(dir.path().join("member")).unwrap();
        agent.archive(dir.path()).unwrap();
        std::fs::write(dir.path().join("member/identity"), "damaged").unwrap();
        assert!(agent.archive(dir.path()).is_err());
    }

    #[test]
    fn missing_program_is_an_error() {
        let (dir, agent) = agent("");
        std::fs::remove_file(dir.path().join("quorate")).unwrap();
        assert!(agent.status().is_err());
    }

    #[test]
    fn rejected_request_carries_its_error_code() {
        let (_dir, agent) = agent(r#"echo '{"error":"only voter","code":"last-voter"}'; exit 1"#);
        let error = agent.leave().unwrap_err();
        assert_eq!((error.code(), error.to_string().as_str()), ("last-voter", "only voter"));
    }

    #[test]
    fn unknown_values_from_a_newer_agent_are_tolerated() {
        let json = r#"{"name":"a","state":"dreaming","news":1,"cluster_id":null,"members":[{"id":"1","is_alive":null}]}"#;
        let status: AgentStatus = serde_json::from_str(json).unwrap();
        assert_eq!(status.state, State::Unknown);
        assert_eq!(status.members[0].is_alive, None);
    }

    #[test]
    fn agent_before_0_4_knows_only_its_own_version() {
        let json = r#"{"version":"0.1.0","etcd_version":"3.7.1","member_id":"1","members":[{"id":"1","name":"a"},{"id":"2"}]}"#;
        let mut status: AgentStatus = serde_json::from_str(json).unwrap();
        assert_eq!(status.shown_version(), "<=0.3 etcd 3.7");
        assert_eq!(status.member_versions(), "a=0.3 or older, 2=unknown");
        status.version = "0.4.0".to_owned();
        status.members[0].version = Some("0.4.0".to_owned());
        assert_eq!(status.shown_version(), "0.4.0 etcd 3.7");
        assert_eq!(status.member_versions(), "a=0.4.0, 2=unknown");
    }

    #[test]
    fn recovered_cluster_is_recognized_by_its_previous_id() {
        let json = r#"{"cluster_id":"0b","recovered_from":["09","0a"]}"#;
        let status: AgentStatus = serde_json::from_str(json).unwrap();
        assert_eq!(status.successor_of("0a").map(String::as_str), Some("0b"));
        assert_eq!(status.successor_of("0c"), None);
        assert_eq!(AgentStatus::default().successor_of("0a"), None);
    }

    #[test]
    fn the_command_line_is_the_documented_one() {
        let (dir, agent) = agent(r#"printf '%s\n' "$*" > "$0.args"; echo '{"revision":7}'"#);
        agent.compact(Some(7), true).unwrap();
        let line = std::fs::read_to_string(dir.path().join("quorate.args")).unwrap();
        assert!(line.ends_with("--timeout-s 300 compact --revision 7 --physical\n"), "{line}");
        assert!(line.starts_with("admin --socket /"), "{line}");
    }
}
