//! The application's status, which the Juju leader derives from those of the units.
//!
//! Juju keeps that status until the leader sets another, and runs no hook when a unit's status changes. So it has only
//! what changes together with a key of [`super::peer_hooks`].

use std::collections::BTreeMap;

use juju::{Status, UnitName};

use super::report::rank;
use crate::model::databag::status_of;
use crate::model::plan::StatusMessage;
use crate::model::status::{StatusWidth, UnitText, with_unit_prefix};

/// What is known of another unit's status.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OtherUnit {
    /// The status name that Juju currently reports. During a hook it may be transient.
    pub status: String,
    /// The status message.
    pub message: String,
    /// The status in which the unit's last hook ended; `None` if not published.
    pub ended: Option<Status>,
}

impl OtherUnit {
    /// True while Juju reports that a hook of the unit has failed.
    pub(super) fn has_failed_hook(&self) -> bool {
        self.status == "error"
    }

    /// What the application shows for this unit; `None` if it is active, or Juju does not know its status.
    fn shown(&self, unit: &UnitName) -> Option<StatusMessage> {
        if self.has_failed_hook() {
            return Some((Status::Blocked, with_unit_prefix(unit, &self.message)));
        }
        let now = status_of(&self.status)?;
        // The hook that runs there may end as the previous one did, and the leader would not be told.
        let ended = self.ended.unwrap_or(now);
        let message = match (now, ended) {
            (Status::Active, _) | (_, Status::Active) => return None,
            (Status::Blocked, Status::Blocked) => with_unit_prefix(unit, &self.message),
            (_, Status::Blocked) => UnitText::OtherBlocked { unit }.to_string(),
            (_, Status::Waiting | Status::Maintenance) => {
                UnitText::OtherNotReady { unit }.to_string()
            }
        };
        Some((ended, message))
    }
}

/// The status of a unit whose hook has failed or that is blocked, or else the leader's own unless that is active, or else
/// that of the worst other unit.
pub fn application_status(
    (leader, (status, message)): (&UnitName, &StatusMessage),
    others: &BTreeMap<UnitName, OtherUnit>,
) -> StatusMessage {
    let failed = others.iter().find(|(_, other)| other.has_failed_hook());
    if let Some(failure) = failed.and_then(|(unit, other)| other.shown(unit)) {
        return failure;
    }
    let shown = others.iter().filter_map(|(unit, other)| other.shown(unit));
    let worst = shown.min_by_key(|(status, _)| std::cmp::Reverse(rank(*status)));
    match (*status, worst) {
        (Status::Active, None) => (Status::Active, StatusWidth::of_unit(leader).fit(message)),
        (Status::Active, Some(worst))
        | (Status::Waiting | Status::Maintenance, Some(worst @ (Status::Blocked, _))) => worst,
        _ => (*status, with_unit_prefix(leader, message)),
    }
}
