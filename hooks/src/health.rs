//! The agent's health verdict in Juju's terms: with the affected units and the Juju remedy for each problem.

use std::fmt;

use juju::UnitName;
use serde::Deserialize;

use crate::agent::{AgentStatus, Member};
use crate::facts::Goal;

/// Overall health of the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Health {
    /// All voters are reachable, and all requests are served.
    Healthy,
    /// There is no quorum: writes and linearizable reads fail.
    Down,
    /// There is a quorum, but something needs the operator's attention. Also any verdict that only a newer agent knows.
    #[serde(other)]
    Degraded,
}

impl fmt::Display for Health {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Healthy => "healthy",
            Self::Degraded => "degraded",
            Self::Down => "down",
        })
    }
}

/// Why the cluster is unhealthy. Variants are ordered worst first.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    /// These units were removed, and the remaining voters are too few for a quorum.
    QuorumLost(Vec<String>),
    /// There is no quorum now; these units are unreachable and can still come back.
    NoQuorum(Vec<String>),
    /// These units' data differs from that of the other members.
    Corrupt(Vec<String>),
    /// Writes are rejected because the quota is exceeded, whether or not NOSPACE has been raised yet.
    NoSpace {
        /// True if the NOSPACE alarm is active.
        is_alarm: bool,
    },
    /// These units are unreachable, but the others form a quorum.
    Unreachable(Vec<String>),
    /// These units were removed and their members are unreachable. The Juju leader removes the members.
    Removed(Vec<String>),
    /// The agent's own advice, for a problem that has no Juju remedy.
    Other(String),
}

impl Reason {
    /// True if some client requests are rejected until the operator acts.
    pub fn is_refusing(&self) -> bool {
        !matches!(self, Self::Unreachable(_) | Self::Removed(_) | Self::Other(_))
    }
}

/// One line with the affected units and the remedy.
impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let remedy = "delete keys and run compact, or raise quota-backend-bytes";
        match self {
            Self::QuorumLost(removed) => write!(
                f,
                "quorum lost, {} removed: run action rebuild-cluster, or action restore",
                removed.join(", ")
            ),
            Self::NoQuorum(silent) if silent.is_empty() => f.write_str(
                "no quorum: wait for a leader election, or start the units that are down",
            ),
            Self::NoQuorum(silent) => write!(f, "no quorum, {}", unreachable_text(silent)),
            Self::Corrupt(units) => {
                let units = units.join(", ");
                write!(f, "alarm CORRUPT, the data of {units} differs: remove that unit")
            }
            Self::NoSpace { is_alarm: true } => write!(f, "alarm NOSPACE, no writes: {remedy}"),
            Self::NoSpace { is_alarm: false } => write!(f, "quota exceeded, no writes: {remedy}"),
            Self::Other(advice) => f.write_str(advice),
            Self::Unreachable(units) => {
                write!(f, "{}, or juju remove-unit --force", unreachable_text(units))
            }
            Self::Removed(units) if units.len() == 1 => {
                write!(f, "{} was removed, its member is being removed", units[0])
            }
            Self::Removed(units) => {
                write!(f, "{} were removed, their members are being removed", units.join(", "))
            }
        }
    }
}

fn unreachable_text(units: &[String]) -> String {
    let (verb, them) = if units.len() == 1 { ("is", "it") } else { ("are", "them") };
    format!("{} {verb} unreachable: start {them}", units.join(", "))
}

/// The verdict of a member that serves or has served, and the reasons for it. Units missing from `goal` count as removed.
pub fn judge(agent: &AgentStatus, goal: Option<&Goal>) -> (Health, Vec<Reason>) {
    let missed: Vec<&Member> =
        agent.members.iter().filter(|one| is_unreachable_voter(one)).collect();
    let (removed, silent): (Vec<&Member>, Vec<&Member>) =
        missed.iter().partition(|one| is_removed(agent, one, goal));
    let units = |members: &[&Member]| members.iter().map(|one| unit(one)).collect::<Vec<_>>();
    let raised = |kind: &str| -> Vec<String> {
        let raised = agent.alarms.iter().filter(|alarm| alarm.alarm == kind);
        raised.map(|alarm| unit_of(agent, &alarm.member)).collect()
    };
    let (corrupt, is_alarm) = (raised("CORRUPT"), !raised("NOSPACE").is_empty());
    let is_used_up = agent.quota_bytes > 0 && agent.in_use_bytes >= agent.quota_bytes;
    let voters = agent.members.iter().filter(|one| !one.is_learner).count();
    let is_lost = !removed.is_empty() && voters - removed.len() <= voters / 2;
    let reasons = [
        (!agent.is_ready).then(|| match is_lost {
            true => Reason::QuorumLost(units(&removed)),
            false => Reason::NoQuorum(units(&silent)),
        }),
        (!corrupt.is_empty()).then_some(Reason::Corrupt(corrupt)),
        (is_alarm || is_used_up).then_some(Reason::NoSpace { is_alarm }),
        (agent.is_ready && !silent.is_empty()).then(|| Reason::Unreachable(units(&silent))),
        (agent.is_ready && !removed.is_empty()).then(|| Reason::Removed(units(&removed))),
    ];
    let mut reasons: Vec<Reason> = reasons.into_iter().flatten().collect();
    // Release 0.1 reports no verdict, and neither does a member that is starting or leaving.
    let health = agent.health.unwrap_or(match (agent.is_ready, reasons.is_empty()) {
        (false, _) => Health::Down,
        (true, false) => Health::Degraded,
        (true, true) => Health::Healthy,
    });
    if reasons.is_empty() && health != Health::Healthy {
        reasons.push(Reason::Other(agent.advice.join("; ")));
    }
    (health, reasons)
}

/// True if so many voters' units were removed that waiting cannot bring a quorum back.
pub fn is_quorum_lost(agent: &AgentStatus, goal: Option<&Goal>) -> bool {
    matches!(judge(agent, goal).1.first(), Some(Reason::QuorumLost(_)))
}

/// True for an unreachable voter. A learner does not affect the quorum.
fn is_unreachable_voter(member: &Member) -> bool {
    member.is_alive == Some(false) && !member.is_learner
}

/// True for a member of this application whose unit is no longer in Juju's `goal-state`.
fn is_removed(agent: &AgentStatus, member: &Member, goal: Option<&Goal>) -> bool {
    let own = UnitName::from_member_name(&agent.name);
    let (Some(goal), Some(own)) = (goal, own) else { return false };
    let unit = UnitName::from_member_name(&member.name);
    unit.is_some_and(|unit| unit.app() == own.app() && !goal.contains_key(&unit))
}

/// The member's unit name, or else its member name or ID.
fn unit(member: &Member) -> String {
    match UnitName::from_member_name(&member.name) {
        Some(unit) => unit.to_string(),
        None if member.name.is_empty() => member.id.clone(),
        None => member.name.clone(),
    }
}

fn unit_of(agent: &AgentStatus, id: &str) -> String {
    agent.members.iter().find(|member| member.id == id).map_or_else(|| id.to_owned(), unit)
}
