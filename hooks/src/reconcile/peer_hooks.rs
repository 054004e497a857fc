//! Keys in this unit's peer databag that trigger hooks on other units for events that Juju does not report. Each key
//! changes only with its event.
//!
//! | key | changes |
//! |---|---|
//! | `status` | when this unit's hook ends in a new status, from which the Juju leader derives the application status |
//! | `began` | when this unit's member is back after a restart, which other units may have seen as an outage |
//! | `remedy` | when this unit is blocked with another remedy, which the application status repeats |
//! | `failure-seen` | in this unit's first hook after the Juju leader has listed it in [`FAILED_HOOKS`] |

use std::collections::BTreeMap;

use health::Verdict;
use juju::{Status, UnitName};

use crate::model::agent::{AgentStatus, is_ready};
use crate::model::databag::{DEGRADED, Entries};
use crate::model::facts::PeerRelation;
use crate::model::health::judge;
use crate::model::plan::StatusMessage;
use crate::model::status::split_remedy;

/// Key in the application's databag: a number for each unit whose failed hook the application status may show.
///
/// Juju tells the leader nothing when such a unit recovers. A new number gives the unit a hook, which it can run only after
/// it has recovered, and in which it copies the number to [`FAILURE_SEEN`]. That gives the leader a hook.
const FAILED_HOOKS: &str = "failed-hooks";

/// Key in a unit's databag: its last number in [`FAILED_HOOKS`].
const FAILURE_SEEN: &str = "failure-seen";

/// The values of these keys for the databag of `unit`.
pub fn entries(
    unit: &UnitName,
    peer: &PeerRelation,
    agent: Option<&AgentStatus>,
    (status, message): &StatusMessage,
) -> Entries {
    let remedy = if *status == Status::Blocked { split_remedy(message).1 } else { "" };
    let mut entries = Entries::from([
        ("status", status_text(*status, agent).to_owned()),
        ("remedy", remedy.trim_start_matches([':', ';', ' ']).to_owned()),
    ]);
    let failed: BTreeMap<String, u64> =
        serde_json::from_str(peer.app(FAILED_HOOKS).unwrap_or_default()).unwrap_or_default();
    if let Some(number) = failed.get(&unit.to_string()) {
        entries.insert(FAILURE_SEEN, number.to_string());
    }
    if let Some(agent) = agent.filter(|agent| is_ready(Some(agent)) && agent.began_s > 0) {
        entries.insert("began", agent.began_s.to_string());
    }
    entries
}

/// The Juju leader's entry for the application's databag: for each of the `failed` units, a number that it has not seen.
pub(super) fn failed_hooks<'a>(
    peer: &PeerRelation,
    failed: impl Iterator<Item = &'a UnitName>,
) -> (&'static str, String) {
    let seen = |unit| peer.units.get(unit)?.get(FAILURE_SEEN)?.parse::<u64>().ok();
    let numbers: BTreeMap<String, u64> =
        failed.map(|unit| (unit.to_string(), seen(unit).unwrap_or(0).wrapping_add(1))).collect();
    if numbers.is_empty() {
        return (FAILED_HOOKS, String::new());
    }
    (FAILED_HOOKS, serde_json::json!(numbers).to_string())
}

/// The status name without its message. A message that changed in every hook would trigger hooks forever.
fn status_text(status: Status, agent: Option<&AgentStatus>) -> &'static str {
    match status {
        Status::Active if agent.is_some_and(|agent| judge(agent, None).0 != Verdict::Healthy) => {
            DEGRADED
        }
        Status::Active => "active",
        Status::Blocked => "blocked",
        Status::Waiting => "waiting",
        Status::Maintenance => "maintenance",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::agent::Member;
    use crate::model::databag::reported_status;

    #[test]
    fn status_round_trips_through_the_databag() {
        let well = AgentStatus { is_ready: true, ..AgentStatus::default() };
        let silent = Member { is_alive: Some(false), ..Member::default() };
        let missing = AgentStatus { members: vec![silent], ..well.clone() };
        for (status, agent, expected) in [
            (Status::Active, &well, "active"),
            (Status::Active, &missing, "degraded"),
            (Status::Blocked, &well, "blocked"),
            (Status::Waiting, &missing, "waiting"),
            (Status::Maintenance, &well, "maintenance"),
        ] {
            let word = status_text(status, Some(agent));
            assert_eq!(word, expected);
            let bag = BTreeMap::from([("status".to_owned(), word.to_owned())]);
            assert_eq!(reported_status(&bag), Some(status));
        }
        assert_eq!(reported_status(&BTreeMap::new()), None);
    }
}
