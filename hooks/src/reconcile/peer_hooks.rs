//! Keys in this unit's peer databag that trigger hooks on other units for events that Juju does not report. Each key
//! changes only with its event.
//!
//! | key | changes |
//! |---|---|
//! | `status` | when this unit's hook ends in a new status, from which the Juju leader derives the application status |
//! | `began` | when this unit's member is back after a restart, which other units may have seen as an outage |

use health::Verdict;
use juju::Status;

use crate::model::agent::{AgentStatus, is_ready};
use crate::model::databag::{DEGRADED, Entries};
use crate::model::health::judge;

/// The values of `status` and `began` for this unit's databag.
pub fn entries(agent: Option<&AgentStatus>, status: Status) -> Entries {
    let mut entries = Entries::from([("status", status_text(status, agent).to_owned())]);
    if let Some(agent) = agent.filter(|agent| is_ready(Some(agent)) && agent.began_s > 0) {
        entries.insert("began", agent.began_s.to_string());
    }
    entries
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
    use std::collections::BTreeMap;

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
