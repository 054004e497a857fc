//! Refreshes the unit's status after an action. Juju runs no hook on the unit for that, and the resulting change in the
//! peer relation triggers hooks on the other units.

use hooks::Unit;
use juju::{Hook, Level};

/// Does what the next `update-status` would do. The action has already succeeded, so errors are only logged.
pub(crate) fn refresh(unit: &Unit) {
    let mut unit = unit.clone();
    unit.environment.hook = Hook::UpdateStatus;
    if let Err(error) = hooks::reconcile(&unit) {
        unit.log(Level::Warning, &format!("cannot refresh the status after the action: {error}"));
    }
}

/// Like [`refresh`], for a member that had an alarm. The member clears the alarm itself shortly after space is freed.
pub(crate) fn refresh_after_alarm(unit: &Unit) {
    let agent = unit.agent();
    let has_alarm = || matches!(agent.status(), Ok(Some(status)) if !status.alarms.is_empty());
    if has_alarm() {
        unit.wait_for(unit.limits.settle_max, || (!has_alarm()).then_some(()));
        refresh(unit);
    }
}
