//! The health findings in Juju's terms: with the affected units and the Juju remedy for each problem.

use std::fmt;

use health::{Finding, Quorum, Verdict};
use juju::UnitName;

use super::agent::{AgentStatus, unit_text};
use super::facts::Facts;

/// Why the cluster is unhealthy. Variants are ordered worst first.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    /// These units were removed, and the remaining voters are too few for a quorum.
    QuorumLost(Vec<String>),
    /// There is no quorum now; these units are unreachable and can still come back.
    NoQuorum(Vec<String>),
    /// The units' data differs, and no majority agrees.
    ClusterCorrupt,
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
    /// These units still have the data of a cluster that was replaced.
    NotRejoined(Vec<String>),
    /// The agent's own advice, for a problem that has no Juju remedy.
    Other(String),
}

impl Reason {
    /// True if some client requests are rejected until the operator acts.
    pub fn is_refusing(&self) -> bool {
        !matches!(
            self,
            Self::Unreachable(_) | Self::Removed(_) | Self::NotRejoined(_) | Self::Other(_)
        )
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
            Self::ClusterCorrupt => f.write_str(
                "alarm CORRUPT, no majority agrees: save all data, remove the wrong units, run alarm-disarm",
            ),
            Self::Corrupt(units) => {
                let units = units.join(", ");
                write!(f, "alarm CORRUPT, the data of {units} differs: save it, then remove that unit")
            }
            Self::NoSpace { is_alarm: true } => write!(f, "alarm NOSPACE, no writes: {remedy}"),
            Self::NoSpace { is_alarm: false } => write!(f, "quota exceeded, no writes: {remedy}"),
            Self::Other(advice) => f.write_str(advice),
            Self::Unreachable(units) => {
                write!(f, "{}, or juju remove-unit --force", unreachable_text(units))
            }
            Self::NotRejoined(units) => write!(
                f,
                "waiting for {} to rejoin: start, or juju remove-unit --force",
                units.join(", ")
            ),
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

/// What Juju adds to a member's view of its cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UnitView {
    /// The units that are gone, but still have a member.
    pub removed: Vec<String>,
    /// The units that stay, and have not followed a restore or a rebuild.
    pub not_rejoined: Vec<String>,
}

impl UnitView {
    /// Compares the units with the members that `agent` knows.
    pub fn of(facts: &Facts, agent: &AgentStatus) -> Self {
        let members: Vec<UnitName> =
            agent.members.iter().filter_map(|one| UnitName::from_member_name(&one.name)).collect();
        let mut not_rejoined = Vec::new();
        for peer in facts.peer.iter() {
            for (unit, bag) in
                peer.units.iter().filter(|(unit, _)| facts.stays(unit) && !members.contains(unit))
            {
                let is_replaced =
                    |id: &String| !peer.is_current(bag) || agent.recovered_from.contains(id);
                not_rejoined.extend(
                    bag.get("cluster-id").is_some_and(is_replaced).then(|| unit.to_string()),
                );
            }
        }
        let removed = members.iter().filter(|unit| facts.is_gone(unit));
        Self { removed: removed.map(ToString::to_string).collect(), not_rejoined }
    }
}

/// The verdict of a member that serves or has served, and the reasons for it. The findings are derived from the fields
/// that every release reports.
pub fn judge(agent: &AgentStatus, units: Option<&UnitView>) -> (Verdict, Vec<Reason>) {
    let findings = health::findings(observed(agent));
    let voters = agent.members.iter().filter(|one| !one.is_learner).count();
    let split = |missed: &[String]| -> (Vec<String>, Vec<String>) {
        missed
            .iter()
            .cloned()
            .partition(|unit| units.is_some_and(|units| units.removed.contains(unit)))
    };
    let mut reasons = Vec::new();
    for finding in &findings {
        match finding {
            Finding::NoQuorum(missed) => reasons.push(match split(missed) {
                (removed, _) if !removed.is_empty() && voters - removed.len() <= voters / 2 => {
                    Reason::QuorumLost(removed)
                }
                (_, silent) => Reason::NoQuorum(silent),
            }),
            Finding::ClusterCorrupt => reasons.push(Reason::ClusterCorrupt),
            Finding::Corrupt(units) => reasons.push(Reason::Corrupt(units.clone())),
            Finding::NoSpace { alarms, .. } => {
                reasons.push(Reason::NoSpace { is_alarm: !alarms.is_empty() })
            }
            Finding::UnreachableVoters(missed) if agent.is_ready => {
                let (removed, silent) = split(missed);
                reasons.extend((!silent.is_empty()).then_some(Reason::Unreachable(silent)));
                reasons.extend((!removed.is_empty()).then_some(Reason::Removed(removed)));
            }
            _ => {}
        }
    }
    // Release 0.1 reports no verdict, and neither does a member that is starting or leaving.
    let mut verdict = agent.health.unwrap_or_else(|| Verdict::of(&findings));
    if reasons.is_empty() && verdict != Verdict::Healthy {
        reasons.push(Reason::Other(agent.advice.join("; ")));
    }
    if let Some(units) =
        units.filter(|units| !units.not_rejoined.is_empty() && verdict != Verdict::Down)
    {
        reasons.push(Reason::NotRejoined(units.not_rejoined.clone()));
        verdict = Verdict::Degraded;
    }
    (verdict, reasons)
}

/// The status as input to the findings, with unit names for members.
fn observed(agent: &AgentStatus) -> health::Facts<String> {
    let unit = |id: &str| {
        unit_text(agent.members.iter().find(|one| one.id == id).map_or("", |one| &one.name), id)
    };
    let raised = |kind: &'static str| {
        agent.alarms.iter().filter(move |one| one.alarm == kind).map(|one| one.member.as_str())
    };
    let is_member = |id: &str| u64::from_str_radix(id, 16) != Ok(0);
    let missed = agent.members.iter().filter(|one| one.is_alive == Some(false) && !one.is_learner);
    health::Facts {
        quorum: if agent.is_ready { Quorum::Available } else { Quorum::Lost },
        unreachable_voters: missed.map(|one| unit_text(&one.name, &one.id)).collect(),
        corrupt: raised("CORRUPT").map(|id| is_member(id).then(|| unit(id))).collect(),
        no_space: raised("NOSPACE").map(unit).collect(),
        quotas: vec![(String::new(), agent.quota_usage())],
        ..health::Facts::default()
    }
}

/// True if so many voters' units were removed that waiting cannot bring a quorum back.
pub fn is_quorum_lost(facts: &Facts, agent: &AgentStatus) -> bool {
    matches!(judge(agent, Some(&UnitView::of(facts, agent))).1.first(), Some(Reason::QuorumLost(_)))
}
