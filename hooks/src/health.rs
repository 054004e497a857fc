//! How healthy the cluster is, as one member sees it, and for each reason who is meant and what to do, in
//! Juju's terms.

use std::fmt;

use juju::UnitName;

use crate::agent::{AgentStatus, Member};
use crate::facts::Goal;

/// How healthy it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Health {
    /// Everybody answers, and every request is served.
    Healthy,
    /// A majority answers, and something needs a person: a unit, or space.
    Degraded,
    /// No majority answers: nothing is written, and nothing read that has to be current.
    Down,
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

/// Why it is not healthy. The worst comes first.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    /// These units were removed, and the remaining voters are too few for a quorum.
    QuorumLost(Vec<String>),
    /// There is no quorum now; these units are unreachable and can still come back.
    NoMajority(Vec<String>),
    /// The data of these differ from the others'.
    Corrupt(Vec<String>),
    /// Writes are refused for want of space, with the alarm NOSPACE or before it.
    NoSpace {
        /// True when the alarm is on.
        is_alarm: bool,
    },
    /// These do not answer; the others are a majority.
    Silent(Vec<String>),
    /// Nor do these, whose units were removed: the Juju leader takes their members out.
    Removed(Vec<String>),
}

impl Reason {
    /// True when clients are refused something until a person has acted.
    pub fn is_refusing(&self) -> bool {
        !matches!(self, Self::Silent(_) | Self::Removed(_))
    }
}

/// Who is meant and what to do, in one line.
impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let remedy = "delete keys and run compact, or raise quota-backend-bytes";
        match self {
            Self::QuorumLost(removed) => write!(
                f,
                "quorum lost, {} removed: run quorate recover (docs/recovery.md) or action restore",
                removed.join(", ")
            ),
            Self::NoMajority(silent) if silent.is_empty() => {
                f.write_str("no majority answers: wait for an election, or bring units back")
            }
            Self::NoMajority(silent) => write!(f, "no majority, {}", silence(silent)),
            Self::Corrupt(units) => {
                let units = units.join(", ");
                write!(f, "alarm CORRUPT, the data of {units} differ: remove that unit")
            }
            Self::NoSpace { is_alarm: true } => write!(f, "alarm NOSPACE, no writes: {remedy}"),
            Self::NoSpace { is_alarm: false } => write!(f, "quota used up, no writes: {remedy}"),
            Self::Silent(units) => write!(f, "{}, or juju remove-unit --force", silence(units)),
            Self::Removed(units) if units.len() == 1 => {
                write!(f, "{} was removed, its member is being taken out", units[0])
            }
            Self::Removed(units) => {
                write!(f, "{} were removed, their members are being taken out", units.join(", "))
            }
        }
    }
}

fn silence(units: &[String]) -> String {
    let (verb, them) = if units.len() == 1 { ("does", "it") } else { ("do", "them") };
    format!("{} {verb} not answer: bring {them} back", units.join(", "))
}

/// How healthy it is and why, of a member that serves or has served. Units that are not in `goal` were
/// removed.
pub fn judge(agent: &AgentStatus, goal: Option<&Goal>) -> (Health, Vec<Reason>) {
    let missed: Vec<&Member> = agent.members.iter().filter(|one| is_missed(one)).collect();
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
            false => Reason::NoMajority(units(&silent)),
        }),
        (!corrupt.is_empty()).then_some(Reason::Corrupt(corrupt)),
        (is_alarm || is_used_up).then_some(Reason::NoSpace { is_alarm }),
        (agent.is_ready && !silent.is_empty()).then(|| Reason::Silent(units(&silent))),
        (agent.is_ready && !removed.is_empty()).then(|| Reason::Removed(units(&removed))),
    ];
    let reasons: Vec<Reason> = reasons.into_iter().flatten().collect();
    let health = match (agent.is_ready, reasons.is_empty()) {
        (false, _) => Health::Down,
        (true, false) => Health::Degraded,
        (true, true) => Health::Healthy,
    };
    (health, reasons)
}

/// One that has no vote yet is on its way, and nobody's loss.
fn is_missed(member: &Member) -> bool {
    member.is_alive == Some(false) && !member.is_learner
}

/// True for a member of the same application whose unit Juju does not count any more.
fn is_removed(agent: &AgentStatus, member: &Member, goal: Option<&Goal>) -> bool {
    let own = UnitName::from_member_name(&agent.name);
    let (Some(goal), Some(own)) = (goal, own) else { return false };
    let unit = UnitName::from_member_name(&member.name);
    unit.is_some_and(|unit| unit.app() == own.app() && !goal.contains_key(&unit))
}

/// The unit of a member; its name or id when it has none.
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
