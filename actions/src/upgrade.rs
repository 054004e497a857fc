//! `pre-refresh-check` and `resume-refresh`.

use hooks::Unit;
use hooks::features::release::refresh::{Resumption, obstacles};
use hooks::model::health::voters;
use hooks::model::options::Pause;
use juju::Parameters;

use crate::outcome::{Failure, Outcome, results};
use crate::refresh::refresh;

/// The smallest cluster that keeps its quorum while one member restarts.
const VOTERS_MIN: usize = 3;

/// Checks that the members can restart one at a time, and changes nothing.
///
/// # Errors
///
/// When the cluster is unhealthy, units are joining or leaving, or an earlier refresh has not finished.
pub(crate) fn pre_refresh_check(unit: &Unit, _parameters: &Parameters) -> Outcome {
    let facts = hooks::observe(unit)?;
    let obstacles = obstacles(&facts);
    if let Some(first) = obstacles.first() {
        let results = results([("output", obstacles.join("\n"))]);
        return Err(Failure { message: format!("not ready for a refresh: {first}"), results });
    }
    let release = facts.stored.running.map(|running| running.release).unwrap_or_default();
    let mut lines = vec![format!("ready for a refresh from release {release}")];
    if facts.agent.is_some_and(|agent| voters(&agent).count() < VOTERS_MIN) {
        lines.push("with fewer than three voters, each restart interrupts clients".to_owned());
    }
    let pause = match facts.pause.map_err(|error| Failure::new(error.to_string()))? {
        Pause::None => "the refresh will not pause; see option pause-after-unit-refresh",
        Pause::First => "the refresh will pause after the first unit, until action resume-refresh",
        Pause::All => "the refresh will pause after each unit, until action resume-refresh",
    };
    lines.push(pause.to_owned());
    lines.push("run action create-backup, and note the charm's revision for a rollback".to_owned());
    Ok(results([("output", lines.join("\n")), ("release", release)]))
}

/// Lets the next paused unit, or all of them, change their release.
///
/// # Errors
///
/// When no refresh is paused, or the units that went first do not run the release in a healthy cluster.
pub(crate) fn resume_refresh(unit: &Unit, _parameters: &Parameters) -> Outcome {
    let facts = hooks::observe(unit)?;
    let resumption = Resumption::decide(&facts).map_err(|error| Failure::new(error.to_string()))?;
    resumption.publish(unit, &facts)?;
    refresh(unit);
    let units: Vec<String> = resumption.units.iter().map(ToString::to_string).collect();
    let (release, units) = (resumption.release, units.join(", "));
    let output = format!("the refresh to release {release} continues with {units}");
    Ok(results([("output", output), ("release", release), ("units", units)]))
}
