//! `alarm-list` and `alarm-disarm`.

use hooks::Unit;
use hooks::model::agent::Alarm;
use juju::Parameters;

use crate::outcome::{Outcome, refused, results, status};
use crate::refresh::refresh;

/// Lists the active alarms and the member that raised each.
///
/// # Errors
///
/// When the member does not respond.
pub(crate) fn alarm_list(unit: &Unit, _parameters: &Parameters) -> Outcome {
    let alarms = status(unit)?.alarms;
    let output = if alarms.is_empty() { "no alarms".to_owned() } else { text(&alarms) };
    Ok(results([("output", output), ("alarms", alarms.len().to_string())]))
}

/// Clears all alarms.
///
/// # Errors
///
/// When the member does not respond, or there is no quorum.
pub(crate) fn alarm_disarm(unit: &Unit, _parameters: &Parameters) -> Outcome {
    let response = unit.agent().disarm().map_err(|error| refused(unit, "disarm", error))?;
    let alarms = response.disarmed;
    if !alarms.is_empty() {
        refresh(unit);
    }
    let output = if alarms.is_empty() {
        "no alarms were raised".to_owned()
    } else {
        format!("disarmed:\n{}", text(&alarms))
    };
    Ok(results([("output", output), ("disarmed", alarms.len().to_string())]))
}

/// Formats alarms like `etcdctl alarm list`.
fn text(alarms: &[Alarm]) -> String {
    let line = |alarm: &Alarm| format!("memberID:{} alarm:{}", alarm.member, alarm.alarm);
    alarms.iter().map(line).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn alarms_are_printed_one_per_line() {
        let alarm = |kind: &str| Alarm { member: "1".to_owned(), alarm: kind.to_owned() };
        let text = text(&[alarm("NOSPACE"), alarm("CORRUPT")]);
        assert_eq!(text, "memberID:1 alarm:NOSPACE\nmemberID:1 alarm:CORRUPT");
    }
}
