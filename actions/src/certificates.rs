//! `renew-certificates`.

use hooks::Unit;
use hooks::certificates::renew::{RenewOutcome, renew};
use juju::Parameters;

use crate::outcome::{Failure, Outcome, results};

/// Requests new certificates for this unit. With `authority`, also replaces the application's built-in CA.
///
/// # Errors
///
/// When TLS is off, or this unit cannot replace the CA.
pub fn renew_certificates(unit: &Unit, parameters: &Parameters) -> Outcome {
    let bad = |error: juju::Error| Failure::new(error.to_string());
    let has_new_authority = parameters.bool("authority").map_err(bad)?.unwrap_or(false);
    let (state, output) = match renew(unit, has_new_authority)? {
        RenewOutcome::Refused(line) => return Err(Failure::new(line)),
        RenewOutcome::Done => ("renewed", "this unit uses its new certificates"),
        RenewOutcome::Asked => (
            "requested",
            "new certificates requested; the unit will use them as soon as they are issued",
        ),
    };
    Ok(results([("output", output.to_owned()), ("state", state.to_owned())]))
}
