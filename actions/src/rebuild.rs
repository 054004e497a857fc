//! `rebuild-cluster`: recovery from quorum loss.

use hooks::Unit;
use hooks::features::backup::restore::announce_when_serving;
use hooks::model::agent::unit_text;
use hooks::model::error::AgentError;
use hooks::model::facts::Goal;
use json_types::error::ErrorResponse;
use json_types::error_code;
use json_types::recovery::{
    MemberLog, MemberName, PlanVerdict, Recovered, RecoveryPlan, SurvivorState,
};
use juju::{Parameters, UnitName};

use crate::confirmation::{Confirmation, Unconfirmed};
use crate::outcome::{Failure, Outcome, refused, results};
use crate::refresh::refresh;

/// Where to read on when the agent cannot recover while it runs.
const BY_HAND: &str = "see \"With Juju\" in docs/guide/recovery.md";

/// Ends the token while the unreachable units may have a quorum. With it the operator states that they are stopped.
const OTHERS_STOPPED: &str = "-others-are-stopped";

/// Whether this unit may carry out the recovery plan.
enum RebuildVerdict {
    Confirmed,
    RolledBackDisk,
    Unconfirmed(Unconfirmed),
    WrongUnit,
}

/// Whether the unreachable voters could be serving behind a network partition.
#[derive(Debug, PartialEq, Eq)]
enum QuorumElsewhere {
    Impossible,
    /// These units, separated by commas, are enough for a quorum.
    Possible(String),
}

/// Shows the recovery plan. With the plan's token in `confirm`, makes this unit's member the only member of a new
/// cluster, which the other units join.
///
/// # Errors
///
/// Unless the cluster was rebuilt. The failure's results carry the plan.
pub(crate) fn rebuild_cluster(unit: &Unit, parameters: &Parameters) -> Outcome {
    let agent = unit.agent();
    let plan = agent.recovery_plan().map_err(|error| no_plan(unit, error))?;
    let own = &unit.environment.unit;
    let mut facts = hooks::observe(unit)?;
    let token =
        confirmed(&plan, own, facts.goal.as_ref(), parameters.string("confirm")?, facts.now_s)?;
    unit.show_progress("copying the database into a new cluster");
    let recovered = agent.recover(token).map_err(|error| refused(unit, "rebuild", error));
    let is_serving = recovered.as_ref().ok().map(|recovered| {
        unit.show_progress("starting the member of the new cluster");
        announce_when_serving(unit, &mut facts, &recovered.cluster_id)
    });
    refresh(unit);
    let Recovered { cluster_id, last_revision, revision, archive, .. } = recovered?;
    if is_serving.transpose()? != Some(true) {
        return Err(Failure::new(format!(
            "the member was recovered as cluster {cluster_id} but does not serve: see journalctl -u {}, and \
             \"If the lost members come back\" in docs/guide/recovery.md",
            unit.paths.service()
        )));
    }
    let output = format!(
        "rebuilt as cluster {cluster_id} with all writes up to revision {last_revision}, and continues at \
         revision {revision}; the other units rejoin automatically; replace lost units with juju \
         remove-unit --force and juju add-unit; this unit's previous data is archived in {archive}"
    );
    Ok(results([
        ("output", output),
        ("cluster-id", cluster_id),
        ("last-revision", last_revision.to_string()),
        ("revision", revision.to_string()),
        ("old-data", archive),
    ]))
}

fn no_plan(unit: &Unit, error: AgentError) -> Failure {
    match error {
        AgentError::Refused(ErrorResponse { code, .. }) if code == error_code::NO_MEMBER => {
            Failure::new(format!(
                "this unit has no running member with data: run the action on another unit; if none has one, \
                 {BY_HAND}, or run action restore"
            ))
        }
        AgentError::Refused(ErrorResponse { error, .. }) => Failure::new(format!(
            "this unit's release cannot recover while it runs ({error}): {BY_HAND}"
        )),
        error => refused(unit, "compare the survivors", error),
    }
}

/// Returns the agent's token if the operator has confirmed this plan on the right unit.
fn confirmed<'a>(
    plan: &'a RecoveryPlan,
    own: &UnitName,
    goal: Option<&Goal>,
    confirm: Option<&str>,
    now_s: u64,
) -> Result<&'a str, Failure> {
    let mut lines: Vec<String> = plan.members.iter().map(|one| member_line(one, goal)).collect();
    let (Some(newest), Some(token), Some(loss)) =
        (&plan.recover_on, &plan.confirmation, &plan.may_lose)
    else {
        let results =
            results([("output", lines.join("\n")), ("verdict", plan.verdict.as_str().to_owned())]);
        return Err(Failure {
            message: format!("nothing was changed: {}", obstacle(plan)),
            results,
        });
    };
    let elsewhere = quorum_elsewhere(plan, goal);
    let suffix = match elsewhere {
        QuorumElsewhere::Possible(_) => OTHERS_STOPPED,
        QuorumElsewhere::Impossible => "",
    };
    // The member's token covers the cluster and the survivors, but does not expire.
    let confirmation = Confirmation { subject: format!("rebuild {token}"), suffix };
    let expected = confirmation.token(now_s);
    let target = unit_text(&newest.name, &newest.id);
    let command = format!("juju run {target} rebuild-cluster --wait 30m confirm={expected}");
    let command = match &elsewhere {
        QuorumElsewhere::Possible(units) => {
            format!("{command} (only after you have checked that {units} are stopped)")
        }
        QuorumElsewhere::Impossible => {
            format!("{command} (only if the lost units cannot be started)")
        }
    };
    let message = match rebuild_verdict(plan, newest, own, confirmation.check(confirm, now_s)) {
        RebuildVerdict::Confirmed => return Ok(token),
        RebuildVerdict::RolledBackDisk => {
            format!(
                "nothing was changed: {target} has the newest log, but on a disk that was rolled back: {BY_HAND}"
            )
        }
        RebuildVerdict::WrongUnit => {
            format!("nothing was changed: {target} has the newest log: run {command}")
        }
        RebuildVerdict::Unconfirmed(unconfirmed) => unconfirmed.message(&command),
    };
    let held_by: Vec<String> =
        loss.held_by.iter().map(|member| unit_text(&member.name, &member.id)).collect();
    let holders =
        if held_by.is_empty() { "a rolled-back disk".to_owned() } else { held_by.join(", ") };
    let revision = loss.after_revision.map(|revision| format!(" (revision {revision})"));
    let may_lose = format!(
        "writes after log index {}{} that only {holders} had",
        loss.after_index,
        revision.unwrap_or_default()
    );
    lines.push(match elsewhere {
        QuorumElsewhere::Possible(units) => format!(
            "{units} may still have quorum and accept writes behind a network partition: run action health \
             there, and do not rebuild if they serve; of the reachable units, {target} has the newest log"
        ),
        QuorumElsewhere::Impossible => format!("quorum is lost, and {target} has the newest log"),
    });
    lines.push(format!("a rebuild loses the {may_lose}"));
    let results = results([
        ("output", lines.join("\n")),
        ("verdict", plan.verdict.as_str().to_owned()),
        ("unit", target),
        ("may-lose", may_lose),
        ("confirm", expected),
    ]);
    Err(Failure { message, results })
}

/// `newest` is the survivor with the newest log, and `checked` is the result for the operator's token.
fn rebuild_verdict(
    plan: &RecoveryPlan,
    newest: &MemberName,
    own: &UnitName,
    checked: Result<(), Unconfirmed>,
) -> RebuildVerdict {
    let is_rolled_back =
        |one: &MemberLog| one.id == newest.id && one.state == SurvivorState::RolledBack;
    if plan.members.iter().any(is_rolled_back) {
        return RebuildVerdict::RolledBackDisk;
    }
    if let Err(unconfirmed) = checked {
        return RebuildVerdict::Unconfirmed(unconfirmed);
    }
    if unit_text(&newest.name, &newest.id) != own.to_string() {
        return RebuildVerdict::WrongUnit;
    }
    RebuildVerdict::Confirmed
}

/// Counts the unreachable voters whose units Juju is not removing. This unit cannot tell whether they are down or
/// partitioned, and a rebuild replaces their data either way.
fn quorum_elsewhere(plan: &RecoveryPlan, goal: Option<&Goal>) -> QuorumElsewhere {
    let voters = || plan.members.iter().filter(|one| !one.is_learner);
    let stays = |unit: &String| {
        let Some(goal) = goal else { return true };
        goal.iter().any(|(listed, is_dying)| !is_dying && listed.to_string() == *unit)
    };
    let unreachable = voters().filter(|one| one.state == SurvivorState::Unreachable);
    let units: Vec<String> =
        unreachable.map(|member| unit_text(&member.name, &member.id)).filter(stays).collect();
    let quorum = health::quorum_size(voters().count());
    if units.len() < quorum {
        return QuorumElsewhere::Impossible;
    }
    QuorumElsewhere::Possible(units.join(", "))
}

/// Why there is nothing to confirm.
fn obstacle(plan: &RecoveryPlan) -> String {
    match plan.verdict {
        PlanVerdict::AlreadyRecovered => {
            "the cluster was already rebuilt, and this unit joins it automatically".to_owned()
        }
        PlanVerdict::Undecided => {
            format!(
                "a member with data does not report its log: retry when it has started, or {BY_HAND}"
            )
        }
        _ => plan.advice.clone(),
    }
}

fn member_line(member: &MemberLog, goal: Option<&Goal>) -> String {
    let (unit, state) = (unit_text(&member.name, &member.id), member.state.as_str());
    let is_removed = goal.is_some_and(|goal| !goal.keys().any(|one| one.to_string() == unit));
    match member.last_term.zip(member.last_index) {
        Some((term, index)) => format!("{unit}: {state}, log ends at term {term}, index {index}"),
        None if is_removed => format!("{unit}: {state}, unit removed"),
        None if member.state == SurvivorState::Unreachable => {
            format!("{unit}: {state}; start it first if its disk still exists")
        }
        None => format!("{unit}: {state}"),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const NOW_S: u64 = 100_000;

    /// Of four members, etcd-1 has the newest log, and etcd-2 and etcd-3 are down.
    fn plan() -> RecoveryPlan {
        let plan = json!({
            "verdict": "recover-here",
            "recover_on": {"id": "1", "name": "etcd-1"},
            "members": [
                {"id": "0", "name": "etcd-0", "state": "running", "last_term": 2, "last_index": 8},
                {"id": "1", "name": "etcd-1", "state": "running", "last_term": 2, "last_index": 9},
                {"id": "2", "name": "etcd-2", "state": "unreachable", "last_term": null},
                {"id": "3", "name": "etcd-3", "state": "unreachable"},
            ],
            "may_lose": {"after_index": 9, "after_revision": 4,
                "held_by": [{"name": "etcd-2"}, {"name": "etcd-3"}]},
            "confirmation": "1234",
        });
        serde_json::from_value(plan).unwrap()
    }

    fn ask(plan: &RecoveryPlan, own: &str, confirm: Option<&str>) -> Result<String, Failure> {
        let goal = ["etcd/0", "etcd/1", "etcd/2"].map(|unit| (unit.parse().unwrap(), false)).into();
        confirmed(plan, &own.parse().unwrap(), Some(&goal), confirm, NOW_S).map(str::to_owned)
    }

    /// The token of [`plan`] when it is shown at `shown_s`.
    fn token(shown_s: u64) -> String {
        Confirmation { subject: "rebuild 1234".into(), suffix: "" }.token(shown_s)
    }

    #[test]
    fn only_the_plans_token_on_the_newest_survivor_confirms() {
        assert_eq!(ask(&plan(), "etcd/1", Some(&token(NOW_S))).unwrap(), "1234");
        for (own, confirm, why) in [
            ("etcd/1", None, "review the plan"),
            ("etcd/1", Some(""), "parameter confirm"),
            ("etcd/1", Some("yes"), "parameter confirm"),
            ("etcd/1", Some("etcd-1-1234"), "parameter confirm"),
            ("etcd/1", Some(token(NOW_S - 3600).as_str()), "has expired"),
            ("etcd/0", Some(token(NOW_S).as_str()), "etcd/1 has the newest log"),
        ] {
            let message = ask(&plan(), own, confirm).unwrap_err().message;
            assert!(message.contains(why), "{message}");
            let command = format!("etcd/1 rebuild-cluster --wait 30m confirm={} ", token(NOW_S));
            assert!(message.contains(&command), "{message}");
        }
    }

    #[test]
    fn plan_shows_each_log_and_what_may_be_lost() {
        let results = ask(&plan(), "etcd/0", None).unwrap_err().results;
        let expected = "etcd/0: running, log ends at term 2, index 8\n\
            etcd/1: running, log ends at term 2, index 9\n\
            etcd/2: unreachable; start it first if its disk still exists\n\
            etcd/3: unreachable, unit removed\n\
            quorum is lost, and etcd/1 has the newest log\n\
            a rebuild loses the writes after log index 9 (revision 4) that only etcd/2, etcd/3 had";
        assert_eq!(results["output"], expected);
    }

    #[test]
    fn nothing_is_confirmed_with_a_quorum_or_a_rolled_back_disk() {
        let healthy = RecoveryPlan { confirmation: None, advice: "a quorum".into(), ..plan() };
        let message = |plan| ask(plan, "etcd/1", Some(&token(NOW_S))).unwrap_err().message;
        assert_eq!(message(&healthy), "nothing was changed: a quorum");
        let mut rolled_back = plan();
        rolled_back.members[1].state = SurvivorState::RolledBack;
        assert!(message(&rolled_back).ends_with("docs/guide/recovery.md"));
    }

    #[test]
    fn unreachable_majority_that_juju_still_lists_needs_its_own_token() {
        let mut plan = plan();
        plan.members[0] = MemberLog { name: "etcd-0".into(), ..plan.members[2].clone() };
        assert_eq!(ask(&plan, "etcd/1", Some(&token(NOW_S))).unwrap(), "1234", "2 of 4 voters");
        assert_ne!(
            quorum_elsewhere(&plan, None),
            QuorumElsewhere::Impossible,
            "without goal-state, every unit counts"
        );
        plan.members[3].is_learner = true;
        let Failure { message, results } = ask(&plan, "etcd/1", Some(&token(NOW_S))).unwrap_err();
        assert!(message.contains("checked that etcd/0, etcd/2 are stopped"), "{message}");
        assert!(results["output"].contains("etcd/0, etcd/2 may still have quorum"));
        assert!(!results["output"].contains("quorum is lost"));
        assert_eq!(results["confirm"], token(NOW_S) + "-others-are-stopped");
        assert_eq!(ask(&plan, "etcd/1", Some(results["confirm"].as_str())).unwrap(), "1234");
    }
}
