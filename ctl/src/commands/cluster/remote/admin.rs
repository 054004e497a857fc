//! The member's admin socket (docs/reference/admin.md). Fields with a default are missing in earlier releases.

use std::collections::BTreeMap;

use health::Impairment;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

use super::command::Command;
use super::{DATA, Remote};
use crate::commands::cluster::file::Host;
use crate::commands::tls::member::{Member, PEER_PORT};
use crate::commands::tls::pki::ROOT;
use crate::model::failure::Failure;

pub(super) const STATUS_TIMEOUT_S: u32 = 10;
const CHANGE_TIMEOUT_S: u32 = 90;
const RECOVERY_TIMEOUT_S: u32 = 600;

/// The response of `quorate admin status`.
#[derive(Clone, Debug, Default, Deserialize)]
pub struct Status {
    pub state: MemberState,
    pub reason: String,
    pub cluster_id: Option<String>,
    pub is_ready: bool,
    pub is_learner: bool,
    pub is_leader: bool,
    pub revision: i64,
    pub members: Vec<ListedMember>,
    pub health: Option<String>,
    pub advice: Vec<String>,
    pub in_use_bytes: u64,
    pub certificates_read_ms: Option<u64>,
    pub last_backup: Option<LastBackup>,
    #[serde(default)]
    pub recovered_from: Vec<String>,
    #[serde(default)]
    pub findings: Vec<Notice>,
    #[serde(default)]
    pub waits: Vec<Notice>,
    #[serde(default)]
    pub certificate_problems: Vec<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MemberState {
    #[default]
    Joining,
    Starting,
    Member,
    Leaving,
    Left,
    Refused,
    /// A state that only a newer release knows.
    #[serde(other)]
    Unknown,
}

/// An entry of the cluster's member list.
#[derive(Clone, Debug, Default, Deserialize)]
pub struct ListedMember {
    pub id: String,
    pub name: String,
    pub peer_urls: Vec<String>,
    pub is_learner: bool,
    #[serde(default)]
    pub is_leader: bool,
    pub is_alive: Option<bool>,
    pub version: Option<String>,
    #[serde(default)]
    pub impairments: Vec<Impairment>,
}

/// A problem and its remedy.
#[derive(Clone, Debug, Deserialize)]
pub struct Notice {
    pub message: String,
}

/// The newest backup of the whole cluster.
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct LastBackup {
    pub revision: i64,
    pub age_s: u32,
    pub interval_s: u32,
}

/// The response of `quorate admin auth`.
#[derive(Deserialize)]
struct Auth {
    enabled: bool,
    users: BTreeMap<String, IgnoredAny>,
}

#[derive(Serialize)]
#[serde(tag = "op", rename_all = "kebab-case")]
enum AuthChange {
    AddUser { user: &'static str },
    GrantRole { user: &'static str, role: &'static str },
    Enable,
}

/// A request that removes a member.
pub enum Removal<'a> {
    Leave,
    OtherMember { id: &'a str },
}

/// The response of `quorate admin recover`.
#[derive(Deserialize)]
pub struct RecoveryPlan {
    pub verdict: RecoveryVerdict,
    pub advice: String,
    pub members: Vec<ComparedMember>,
    pub may_lose: Option<Loss>,
    pub confirmation: Option<String>,
}

#[derive(PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RecoveryVerdict {
    RecoverHere,
    #[serde(other)]
    NotHere,
}

#[derive(Deserialize)]
pub struct ComparedMember {
    #[serde(flatten)]
    pub listed: ListedMember,
    pub state: Reachability,
}

#[derive(PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reachability {
    Unreachable,
    #[serde(other)]
    Responds,
}

/// The writes that a recovery may lose.
#[derive(Deserialize)]
pub struct Loss {
    pub after_revision: Option<i64>,
    pub held_by: Vec<Holder>,
}

#[derive(Deserialize)]
pub struct Holder {
    pub name: String,
}

pub(super) fn admin(timeout_s: u32, words: &[&str]) -> Command {
    let (socket, timeout_s) = (format!("{DATA}/admin.sock"), timeout_s.to_string());
    Command::new(&["quorate", "admin", "--socket", &socket, "--timeout-s", &timeout_s]).args(words)
}

impl Remote {
    /// Whether authentication is enabled; `None` if the member does not respond.
    pub(super) async fn has_authentication(&self) -> Result<Option<bool>, Failure> {
        let [output] = self.query([admin(STATUS_TIMEOUT_S, &["auth"])]).await?;
        if !output.is_success() {
            return Ok(None);
        }
        Ok(Some(self.parse::<Auth>("the users", &output.stdout)?.enabled))
    }

    pub async fn enable_authentication(&self) -> Result<(), Failure> {
        let response = self.run(admin(CHANGE_TIMEOUT_S, &["auth"])).await?;
        let auth: Auth = self.parse("the users", &response)?;
        if auth.enabled {
            return Ok(());
        }
        let mut changes = Vec::new();
        if !auth.users.contains_key(ROOT) {
            changes.push(AuthChange::AddUser { user: ROOT });
        }
        changes.extend([AuthChange::GrantRole { user: ROOT, role: ROOT }, AuthChange::Enable]);
        let changes = serde_json::to_string(&changes).expect("the changes are plain JSON");
        let change = admin(CHANGE_TIMEOUT_S, &["auth", "--changes", "/dev/stdin"]);
        self.run(change.input(&changes)).await.map(drop)
    }

    pub async fn remove_member(&self, removal: &Removal<'_>) -> Result<(), Failure> {
        let command = match removal {
            Removal::Leave => admin(CHANGE_TIMEOUT_S, &["leave"]),
            Removal::OtherMember { id } => {
                admin(CHANGE_TIMEOUT_S, &["remove", id, "--reason", "scale-in"])
            }
        };
        self.run(command).await.map(drop)
    }

    pub async fn recovery_plan(&self) -> Result<RecoveryPlan, Failure> {
        self.parse("the recovery plan", &self.run(admin(CHANGE_TIMEOUT_S, &["recover"])).await?)
    }

    pub async fn recover(&self, plan: &RecoveryPlan) -> Result<(), Failure> {
        let Some(token) = &plan.confirmation else {
            return Err(self.failure("the recovery plan has no confirmation token"));
        };
        let recover = admin(RECOVERY_TIMEOUT_S, &["recover", "--confirm", token]);
        self.run(recover.long_running()).await.map(drop)
    }
}

impl MemberState {
    pub fn name(self) -> &'static str {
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

impl Status {
    /// The list's entry for the member at this address.
    pub fn listed(&self, member: &Member) -> Option<&ListedMember> {
        self.members.iter().find(|listed| listed.is_at(member))
    }

    /// Whether the member's cluster has this ID, or had it before a recovery.
    pub fn continues(&self, cluster_id: &str) -> bool {
        self.cluster_id.iter().chain(&self.recovered_from).any(|id| id == cluster_id)
    }
}

impl ListedMember {
    /// Whether this entry has the member's peer URL.
    pub fn is_at(&self, member: &Member) -> bool {
        self.peer_urls.iter().any(|url| url.eq_ignore_ascii_case(&member.url(PEER_PORT)))
    }

    /// The host of an entry that no file names, if its name and URL have our form.
    pub fn host(&self) -> Option<Host> {
        let url = self.peer_urls.first()?.strip_prefix("https://")?;
        let address = url.strip_suffix(&format!(":{PEER_PORT}"))?.trim_matches(['[', ']']);
        Host::new(if self.name.is_empty() { address } else { &self.name }, address, address).ok()
    }
}
