//! `rollback-release`.

use hooks::Unit;
use hooks::features::release::rollback::{RollbackOutcome, roll_back_release};
use juju::Parameters;

use crate::outcome::{Failure, Outcome, results};
use crate::refresh::refresh;

/// Rolls this unit back to the previous release.
///
/// # Errors
///
/// When there is no previous release, when it cannot read the member's database, when it does not become ready (the
/// current release is started again), or when another member is restarting.
pub(crate) fn rollback_release(unit: &Unit, _parameters: &Parameters) -> Outcome {
    let outcome = roll_back_release(unit)?;
    refresh(unit);
    match outcome {
        RollbackOutcome::Refused(line) => Err(Failure::new(line)),
        RollbackOutcome::Done { from, to } => Ok(results([
            (
                "output",
                format!(
                    "rolled back to release {to}; release {from} is not used again until bin-source, \
                     source-sum or the resource changes"
                ),
            ),
            ("from", from),
            ("to", to),
        ])),
    }
}
