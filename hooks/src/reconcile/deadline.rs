//! When the unit needs its next hook, although Juju may run none. Pure functions.
//!
//! There are two reasons. Some work is due at a known time, such as the end of `tls-grace`. Other changes come at an
//! unknown time and trigger no hook: the member joins or finds a quorum, a lock is released, a disk is mounted. The unit
//! watches for those at growing intervals.

use std::collections::BTreeMap;

use health::Verdict;
use juju::{Status, UnitName};

use crate::model::agent::{AgentStatus, Member, State};
use crate::model::databag::reported_status;
use crate::model::facts::Facts;
use crate::model::health::judge;
use crate::model::plan::Outcome;

/// The longest delay of a timer, in seconds. It is the default interval of `update-status`. It also bounds how late a
/// timer can be: each `systemctl daemon-reload` starts the delay again.
const DELAY_MAX_S: u64 = 300;

/// Work that is due later than this many seconds gets no timer yet, because Juju runs `update-status` at least hourly.
const HORIZON_S: u64 = 2 * 3600;

/// The pause between two looks at a transition is the time that it has lasted, divided by this.
const TRANSITION_DIVISOR: u64 = 8;

/// Whether the unit must look again for a change that triggers no hook.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Watch {
    #[default]
    Nothing,
    /// A problem that may last until an operator repairs it. The pause doubles.
    Problem,
    /// A transition that ends by itself, usually within seconds.
    Transition,
}

/// The result of a reconcile: what its next hook is needed for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Deadline {
    pub(crate) watch: Watch,
    /// The earliest time at which work is due, in Unix seconds.
    pub(crate) due_s: Option<u64>,
}

impl Deadline {
    /// Seconds until the next hook; `None` if Juju's own hooks suffice. `watched_s` is how long the unit has watched.
    pub(crate) fn delay_s(self, now_s: u64, watched_s: u64) -> Option<u64> {
        let pause_s = match self.watch {
            Watch::Nothing => None,
            Watch::Problem => Some(watched_s),
            Watch::Transition => Some(watched_s / TRANSITION_DIVISOR),
        };
        let until_due_s = self.due_s.map(|due_s| due_s.saturating_sub(now_s));
        let until_due_s = until_due_s.filter(|delay_s| *delay_s <= HORIZON_S);
        let earliest_s = pause_s.into_iter().chain(until_due_s).min()?;
        Some(earliest_s.clamp(1, DELAY_MAX_S))
    }
}

/// What a unit that shows `status` must watch for. It must not be leaving.
pub(crate) fn watch(facts: &Facts, outcome: &Outcome, status: Status) -> Watch {
    if matches!(status, Status::Waiting | Status::Maintenance) {
        return Watch::Transition;
    }
    let Some(agent) = &outcome.agent else { return Watch::Problem };
    // A blocked status hides that the member has just been started.
    if outcome.service.is_some() && !agent.is_ready {
        return Watch::Transition;
    }
    if agent.is_ready && is_membership_changing(facts, agent) {
        return Watch::Transition;
    }
    if status == Status::Blocked || judge(agent, None).0 != Verdict::Healthy {
        return Watch::Problem;
    }
    // The application's status repeats the other unit's message, whose changes trigger no hook.
    if facts.is_juju_leader && is_another_unit_inactive(facts) {
        return Watch::Problem;
    }
    Watch::Nothing
}

/// True while the member list differs from what the units have published.
fn is_membership_changing(facts: &Facts, agent: &AgentStatus) -> bool {
    let is_changing = |member: &Member| member.is_learner || is_leaving(facts, member);
    if agent.members.iter().any(is_changing) {
        return true;
    }
    let Some(peer) = &facts.peer else { return false };
    staying_databags(facts).any(|bag| peer.is_current(bag) && is_unlisted_member(bag, agent))
}

/// True for a member of this application whose unit is gone or dying.
fn is_leaving(facts: &Facts, member: &Member) -> bool {
    let Some(unit) = UnitName::from_member_name(&member.name) else { return false };
    if unit.app() != facts.unit.app() {
        return false;
    }
    let is_expected = facts.expected_units().is_none_or(|units| units.contains(&unit));
    !is_expected || !facts.stays(&unit)
}

/// True if the databag describes a member that `agent` does not list, or lists at another address.
fn is_unlisted_member(bag: &BTreeMap<String, String>, agent: &AgentStatus) -> bool {
    if bag.get("state").is_none_or(|state| state != State::Member.as_str()) {
        return false;
    }
    let (Some(id), Some(url)) = (bag.get("member-id"), bag.get("peer-url")) else { return false };
    !agent.members.iter().any(|member| member.id == *id && member.peer_urls.contains(url))
}

fn is_another_unit_inactive(facts: &Facts) -> bool {
    staying_databags(facts).filter_map(reported_status).any(|status| status != Status::Active)
}

fn staying_databags(facts: &Facts) -> impl Iterator<Item = &BTreeMap<String, String>> {
    let units = facts.peer.iter().flat_map(|peer| &peer.units);
    units.filter(|(unit, _)| facts.stays(unit)).map(|(_, bag)| bag)
}
