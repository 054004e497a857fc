//! The operator's control over a change of release: a check before it, and pauses between units.
//!
//! With option `pause-after-unit-refresh`, the voter with the highest number changes its release first. The other units
//! keep their release, but still follow option changes. Three keys in the units' peer databags coordinate them:
//!
//! | key | value |
//! |---|---|
//! | `release` | the release that this unit runs |
//! | `paused-release` | the release that this unit waits to run |
//! | `resumed` | `RELEASE NUMBER`: the units from this number up may run that release; written by `resume-refresh` |

use std::collections::BTreeMap;

use juju::{Changes, Scope, Status, UnitName};

use crate::machine::unit::Unit;
use crate::model::agent::is_ready;
use crate::model::databag::{Entries, reported_status};
use crate::model::error::Error;
use crate::model::facts::Facts;
use crate::model::health::{UnitView, judge};
use crate::model::options::{OptionError, Pause};
use crate::model::plan::Progress;
use crate::model::status::ReleaseText;

const RELEASE: &str = "release";
const PAUSED: &str = "paused-release";
const RESUMED: &str = "resumed";

/// Whether option `pause-after-unit-refresh` lets this unit change its release.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum PauseVerdict {
    Proceed,
    /// Keep running release `kept`, with this status message.
    Paused {
        kept: String,
        message: String,
    },
}

/// Judges the change to release `wanted`. An invalid option pauses every unit, because the operator may have meant a
/// pause.
pub(crate) fn pause_verdict(facts: &Facts, wanted: &str) -> PauseVerdict {
    let Some(running) = &facts.stored.running else { return PauseVerdict::Proceed };
    if running.release == wanted {
        return PauseVerdict::Proceed;
    }
    let kept = running.release.clone();
    match &facts.pause {
        Err(error) => return PauseVerdict::Paused { kept, message: error.to_string() },
        Ok(Pause::None) => return PauseVerdict::Proceed,
        Ok(Pause::First | Pause::All) => {}
    }
    let bags = staying(facts);
    let Some(highest_unit) = voters(facts).keys().map(|unit| unit.number()).max() else {
        return PauseVerdict::Proceed;
    };
    let resumed = bags.values().filter_map(|bag| resumed_from(bag, wanted));
    let resumed = resumed.min();
    let lowest_allowed = resumed.map_or(highest_unit, |from| from.min(highest_unit));
    // Replicas restart without the lock, so they go last.
    let has_turn = if facts.is_replica(&facts.unit) {
        resumed == Some(0)
    } else {
        facts.unit.number() >= lowest_allowed
    };
    if has_turn {
        return PauseVerdict::Proceed;
    }
    let text =
        ReleaseText::Paused { release: wanted, app: facts.unit.app(), number: lowest_allowed };
    PauseVerdict::Paused { kept, message: text.to_string() }
}

/// Entries for this unit's peer databag. A permission for another release is removed, so that it cannot skip the pause
/// when that release is chosen again.
pub(crate) fn entries(own: &BTreeMap<String, String>, progress: &Progress) -> Entries {
    let paused = if progress.is_paused { progress.wanted.clone() } else { String::new() };
    let mut entries = Entries::from([(RELEASE, progress.running.clone()), (PAUSED, paused)]);
    if resumed_from(own, &progress.wanted).is_none() {
        entries.insert(RESUMED, String::new());
    }
    entries
}

/// Permission for paused units to continue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Resumption {
    /// The release that the units change to.
    pub release: String,
    /// The units that continue, highest number first. Never empty.
    pub units: Vec<UnitName>,
    /// The units from this number up may run the release.
    from: u32,
}

/// Why a refresh cannot be resumed.
#[derive(Debug, thiserror::Error)]
pub enum ResumeError {
    /// Option `pause-after-unit-refresh` is invalid.
    #[error(transparent)]
    InvalidOption(#[from] OptionError),
    /// No unit waits for a release.
    #[error("no refresh is paused: see juju status")]
    NotPaused,
    /// A unit neither runs the release nor waits for its turn.
    #[error("{unit} does not run release {release} yet: see juju status, and try again")]
    UnitBehind {
        /// The first such unit.
        unit: UnitName,
        /// The release that the paused units wait for.
        release: String,
    },
    /// The cluster is not known to be healthy.
    #[error("{problem}; to continue anyway, set pause-after-unit-refresh=none")]
    Unhealthy {
        /// The worst problem, as action `pre-refresh-check` lists it.
        problem: String,
    },
}

impl Resumption {
    /// Decides which units continue.
    ///
    /// # Errors
    ///
    /// One line if nothing is paused, or the units that went first do not run the release in a healthy cluster.
    pub fn decide(facts: &Facts) -> Result<Self, ResumeError> {
        let pause = facts.pause.clone()?;
        let (all, bags) = (staying(facts), voters(facts));
        // A replica that is down would stay paused, so replicas have a turn only when no voter waits.
        let waiting = if bags.values().any(|bag| bag.contains_key(PAUSED)) { &bags } else { &all };
        let mut paused = waiting.iter().filter_map(|(unit, bag)| Some((*unit, bag.get(PAUSED)?)));
        let (next, release) = paused.next_back().ok_or(ResumeError::NotPaused)?;
        for (unit, bag) in &bags {
            let runs_release = bag.get(RELEASE) == Some(release);
            let awaits_turn = unit.number() <= next.number() && bag.get(PAUSED) == Some(release);
            if !runs_release && !awaits_turn {
                return Err(ResumeError::UnitBehind {
                    unit: (*unit).clone(),
                    release: release.clone(),
                });
            }
        }
        if let Some(problem) = cluster_problem(facts) {
            return Err(ResumeError::Unhealthy { problem });
        }
        let mut units = vec![next.clone()];
        if pause == Pause::All && bags.contains_key(next) {
            return Ok(Self { release: release.clone(), units, from: next.number() });
        }
        units.extend(paused.rev().map(|(unit, _)| unit.clone()));
        Ok(Self { release: release.clone(), units, from: 0 })
    }

    /// Publishes the permission. The caller must reconcile the unit afterwards.
    pub fn publish(&self, unit: &Unit, facts: &Facts) -> Result<(), Error> {
        let Some(peer) = &facts.peer else { return Ok(()) };
        let value = format!("{} {}", self.release, self.from);
        let changes = Changes::from([(RESUMED.to_owned(), Some(value))]);
        Ok(unit.tools.relation_set(&peer.id, Scope::Unit, &changes)?)
    }
}

/// The databags of the units that are not being removed, including this unit's.
fn staying(facts: &Facts) -> BTreeMap<&UnitName, &BTreeMap<String, String>> {
    let bags =
        facts.peer.iter().flat_map(|peer| peer.units.iter().chain([(&facts.unit, &peer.own)]));
    bags.filter(|(unit, _)| facts.stays(unit)).collect()
}

/// [`staying`] without the replicas, which hold up no refresh.
fn voters(facts: &Facts) -> BTreeMap<&UnitName, &BTreeMap<String, String>> {
    let mut bags = staying(facts);
    bags.retain(|unit, _| !facts.is_replica(unit));
    bags
}

fn resumed_from(bag: &BTreeMap<String, String>, release: &str) -> Option<u32> {
    let (resumed, number) = bag.get(RESUMED)?.split_once(' ')?;
    if resumed != release {
        return None;
    }
    number.parse().ok()
}

/// Every reason not to start a refresh now, each with its remedy.
pub fn obstacles(facts: &Facts) -> Vec<String> {
    let mut lines: Vec<String> = cluster_problem(facts).into_iter().collect();
    let members = facts.agent.as_ref().map(|agent| agent.members.as_slice()).unwrap_or_default();
    if !members.is_empty() {
        for (unit, is_dying) in facts.goal.iter().flatten() {
            let has_joined =
                members.iter().any(|one| one.name == unit.member_name() && !one.is_plain_learner());
            if *is_dying {
                lines.push(format!("{unit} is being removed: wait until it is gone"));
            } else if !has_joined {
                lines.push(format!("{unit} has not joined yet: wait until it is active"));
            }
        }
    }
    let bags = voters(facts);
    let mut releases: Vec<_> = bags.values().filter_map(|bag| bag.get(RELEASE)).collect();
    releases.dedup();
    if releases.len() > 1 || bags.values().any(|bag| bag.contains_key(PAUSED)) {
        lines.push("the previous refresh has not finished: see juju status".to_owned());
    }
    if lines.is_empty() {
        let busy = bags.iter().filter(|(_, bag)| reported_status(bag) != Some(Status::Active));
        lines.extend(busy.map(|(unit, _)| format!("{unit} is not active: see juju status")));
    }
    lines
}

/// The cluster's worst problem as this unit's member sees it.
fn cluster_problem(facts: &Facts) -> Option<String> {
    let Some(agent) = facts.agent.as_ref().filter(|agent| is_ready(Some(agent))) else {
        return Some("this unit's member is not serving: run action health".to_owned());
    };
    let (health, reasons) = judge(agent, Some(&UnitView::of(facts, agent)));
    reasons.first().map(|reason| format!("the cluster is {health}: {reason}"))
}
