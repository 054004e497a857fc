//! Checks a startup decision or a recovery plan against the facts that it states itself. These rules also hold in a fork.

use raft::{RecoveryPlan, RecoveryVerdict};

use crate::events::Decision;

/// Only a valid directory takes part in raft as it is, and only an empty one begins a cluster.
pub fn check_startup(label: &str, decision: &Decision) -> Result<(), String> {
    let Decision { directory, action } = decision;
    let needed = match action.as_str() {
        "Resume" | "Recover" => "Valid",
        "Bootstrap" | "Propose" | "Begin" | "Recreate" | "Restore" => "New",
        _ => return Ok(()),
    };
    if directory != needed {
        return Err(format!("{label} decides to {action}, and its data directory is {directory}"));
    }
    Ok(())
}

/// A plan names a survivor with the newest log.
pub fn check_plan(plan: &RecoveryPlan) -> Result<(), String> {
    let chosen = match plan.verdict() {
        RecoveryVerdict::RecoverHere => plan.own,
        RecoveryVerdict::RecoverOn(member) => member,
        _ => return Ok(()),
    };
    let newest = plan.members.iter().filter_map(|(_, condition)| condition.last_entry()).max();
    for (member, condition) in &plan.members {
        if member.id == chosen && condition.last_entry() != newest {
            return Err(format!(
                "a recovery plan chooses {}, which is {condition:?}, although a log ends at {newest:?}",
                member.name
            ));
        }
    }
    Ok(())
}
