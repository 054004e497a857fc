//! The charm's part when a member replaces the cluster, by a restore or by a recovery from quorum loss.
//!
//! The member does the work, and the other members archive their data and join by themselves. The charm delivers the
//! file to restore ([`delivery`]) and announces the cluster that the member serves ([`announcement`]). It never undoes a
//! restore, and never archives the replaced data: only a member can tell whether the successor has its writes.

mod announcement;
mod delivery;
mod error;

use juju::Level;

use crate::machine::unit::Unit;
use crate::model::data::DataDirClaim;
use crate::model::error::Error;
use crate::model::facts::Facts;

pub use announcement::announce_when_serving;
pub use delivery::Delivery;
pub use error::RestoreError;

/// Announces the member's cluster if it has replaced the application's, and removes the file of an action that was
/// killed. Returns true if it has changed this unit's databag in `facts`.
///
/// # Errors
///
/// When a hook tool fails.
pub(crate) fn reconcile(
    unit: &Unit,
    facts: &mut Facts,
    claim: &DataDirClaim,
) -> Result<bool, Error> {
    delivery::remove_leftover(unit, &claim.data.path);
    if claim.is_foreign {
        return Ok(false);
    }
    let Some(agent) = announcement::unannounced(facts).cloned() else { return Ok(false) };
    let cluster_id = agent.cluster_id.as_deref().unwrap_or_default();
    unit.log(
        Level::Warning,
        &format!("the application follows this unit's member to cluster {cluster_id}"),
    );
    announcement::announce(unit, facts, &agent)?;
    Ok(true)
}
