//! What this unit's agent (the `quorate` process) reports.

pub use json_types::status::{
    Alarm, Member, PrefixSize, ReportedFinding, State, Status as AgentStatus,
};
use juju::UnitName;

/// True if the status is that of a member that serves, with a quorum.
pub fn is_ready(status: Option<&AgentStatus>) -> bool {
    status.is_some_and(|status| status.state == State::Member && status.is_ready)
}

/// The unit name of a member, or else its member name or ID.
pub fn unit_text(name: &str, id: &str) -> String {
    match UnitName::from_member_name(name) {
        Some(unit) => unit.to_string(),
        None if name.is_empty() => id.to_owned(),
        None => name.to_owned(),
    }
}
