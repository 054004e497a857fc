//! The member's admin socket (docs/reference/admin.md).

use json_types::auth::StoreAuth;
use json_types::error::ErrorResponse;
use json_types::error_code;
use json_types::recovery::{MemberLog, RecoveryPlan};
use json_types::restore::{RestorePlan, Restored};
pub use json_types::status::{Member as ListedMember, State as MemberState, Status};
use serde::Serialize;
use serde::de::{DeserializeOwned, Error as _};
use serde_json::Value;

use super::command::Command;
use super::data::STAGED_SNAPSHOT;
use super::{DATA, Remote};
use crate::deploy::hosts::file::Host;
use crate::deploy::tls::member::{Member, PEER_PORT};
use crate::deploy::tls::pki::ROOT;
use crate::model::failure::Failure;

pub(super) const STATUS_TIMEOUT_S: u32 = 10;
const CHANGE_TIMEOUT_S: u32 = 90;
const RECOVERY_TIMEOUT_S: u32 = 600;

const STATUS_FIELDS: RequiredFields = RequiredFields {
    response: &[
        "state",
        "is_ready",
        "is_learner",
        "is_leader",
        "revision",
        "members",
        "in_use_bytes",
    ],
    each_member: &["id", "name", "peer_urls", "is_learner"],
};
const RECOVERY_PLAN_FIELDS: RequiredFields = RequiredFields {
    response: &["verdict", "advice", "members"],
    each_member: &["id", "name", "peer_urls", "is_learner", "state"],
};

/// The fields on which decisions rest.
struct RequiredFields {
    response: &'static [&'static str],
    each_member: &'static [&'static str],
}

/// Unlike [`json_types::auth::Change`], adds a user without a `password` field.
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

/// A member's response to the request for the plan of a restore.
pub enum Planned {
    Plan(Box<RestorePlan>),
    /// Why the member cannot restore in its present state.
    NotNow(String),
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
        Ok(Some(self.parse::<StoreAuth>("the users", &output.stdout)?.enabled))
    }

    pub async fn enable_authentication(&self) -> Result<(), Failure> {
        let response = self.run(admin(CHANGE_TIMEOUT_S, &["auth"])).await?;
        let auth: StoreAuth = self.parse("the users", &response)?;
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
        let response = self.run(admin(CHANGE_TIMEOUT_S, &["recover"])).await?;
        parse_requiring(RECOVERY_PLAN_FIELDS, &response)
            .map_err(|error| self.failure(format!("cannot parse the recovery plan: {error}")))
    }

    /// Has the member verify the staged snapshot.
    pub async fn restore_plan(&self) -> Result<Planned, Failure> {
        let plan = admin(RECOVERY_TIMEOUT_S, &["restore", STAGED_SNAPSHOT]);
        let [output] = self.query([plan.long_running()]).await?;
        if output.is_success() {
            return Ok(Planned::Plan(self.parse("the plan of the restore", &output.stdout)?));
        }
        let Ok(ErrorResponse { code, .. }) = serde_json::from_str(&output.stdout) else {
            let cause = output.cause();
            return Err(
                self.failure(format!("{cause}; a restore needs a member of release 0.7 or later"))
            );
        };
        if [error_code::NO_MEMBER, error_code::FAILED_PRECONDITION].contains(&code.as_str()) {
            return Ok(Planned::NotNow(output.cause()));
        }
        Err(self.failure(output.cause()))
    }

    pub async fn restore(&self, plan: &RestorePlan) -> Result<Restored, Failure> {
        let words = ["restore", STAGED_SNAPSHOT, "--confirm", &plan.confirmation];
        let response = self.run(admin(RECOVERY_TIMEOUT_S, &words).long_running()).await?;
        self.parse("the result of the restore", &response)
    }

    pub async fn recover(&self, plan: &RecoveryPlan) -> Result<(), Failure> {
        let Some(token) = &plan.confirmation else {
            return Err(self.failure("the recovery plan has no confirmation token"));
        };
        let recover = admin(RECOVERY_TIMEOUT_S, &["recover", "--confirm", token]);
        self.run(recover.long_running()).await.map(drop)
    }
}

/// Parses the response of `quorate admin status`.
pub(super) fn parse_status(text: &str) -> serde_json::Result<Status> {
    parse_requiring(STATUS_FIELDS, text)
}

/// The shared types have a default for every field, so they would accept any JSON object.
fn parse_requiring<T: DeserializeOwned>(
    required: RequiredFields,
    text: &str,
) -> serde_json::Result<T> {
    let object: Value = serde_json::from_str(text)?;
    require(&object, required.response)?;
    for member in object["members"].as_array().into_iter().flatten() {
        require(member, required.each_member)?;
    }
    serde_json::from_value(object)
}

fn require(object: &Value, fields: &[&'static str]) -> serde_json::Result<()> {
    for &field in fields {
        if object.get(field).is_none() {
            return Err(serde_json::Error::missing_field(field));
        }
    }
    Ok(())
}

/// Finds a host's member in a response.
pub trait MemberList {
    /// The list's entry for the member at this address.
    fn listed(&self, member: &Member) -> Option<&ListedMember>;
}

impl MemberList for Status {
    fn listed(&self, member: &Member) -> Option<&ListedMember> {
        self.members.iter().find(|listed| listed.is_at(member))
    }
}

/// Relates a member in a response to its host.
pub trait MemberEntry {
    fn name(&self) -> &str;

    fn peer_urls(&self) -> &[String];

    /// Whether this entry has the member's peer URL.
    fn is_at(&self, member: &Member) -> bool {
        self.peer_urls().iter().any(|url| url.eq_ignore_ascii_case(&member.url(PEER_PORT)))
    }

    /// The host of an entry that no file names, if its name and URL have our form.
    fn host(&self) -> Option<Host> {
        let url = self.peer_urls().first()?.strip_prefix("https://")?;
        let address = url.strip_suffix(&format!(":{PEER_PORT}"))?.trim_matches(['[', ']']);
        let name = if self.name().is_empty() { address } else { self.name() };
        Host::new(name, address, address).ok()
    }
}

impl MemberEntry for ListedMember {
    fn name(&self) -> &str {
        &self.name
    }

    fn peer_urls(&self) -> &[String] {
        &self.peer_urls
    }
}

impl MemberEntry for MemberLog {
    fn name(&self) -> &str {
        &self.name
    }

    fn peer_urls(&self) -> &[String] {
        &self.peer_urls
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Checks that `response` is accepted with two complete members, and rejected if the second lacks any one field.
    fn assert_requires_member_fields<T>(
        parse: impl Fn(&str) -> serde_json::Result<T>,
        mut response: Value,
        member: &Value,
    ) {
        let error_of =
            |response: &Value| parse(&response.to_string()).err().map(|error| error.to_string());
        assert_eq!(error_of(&response).as_deref(), Some("missing field `members`"));
        response["members"] = json!([member, member]);
        assert_eq!(error_of(&response), None);
        for field in member.as_object().unwrap().keys() {
            let mut incomplete = response.clone();
            incomplete["members"][1].as_object_mut().unwrap().remove(field);
            assert_eq!(error_of(&incomplete), Some(format!("missing field `{field}`")));
        }
    }

    #[test]
    fn status_without_a_required_member_field_is_rejected() {
        let status = json!({
            "state": "member", "is_ready": true, "is_learner": false, "is_leader": true,
            "revision": 7, "in_use_bytes": 4096,
        });
        let member = json!({
            "id": "1", "name": "a", "peer_urls": ["https://a:2380"], "is_learner": false,
        });
        assert_requires_member_fields(parse_status, status, &member);
    }

    #[test]
    fn recovery_plan_without_a_required_member_field_is_rejected() {
        let plan = json!({"verdict": "recover-here", "advice": ""});
        let member = json!({
            "id": "1", "name": "a", "peer_urls": ["https://a:2380"], "is_learner": false,
            "state": "running",
        });
        let parse = |text: &str| parse_requiring::<RecoveryPlan>(RECOVERY_PLAN_FIELDS, text);
        assert_requires_member_fields(parse, plan, &member);
    }
}
