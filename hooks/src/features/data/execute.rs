//! Claims the data directory.

use juju::Level;

use crate::machine::disks::disk_usage;
use crate::machine::unit::Unit;
use crate::model::data::DataDirClaim;
use crate::model::error::Error;
use crate::model::facts::{Facts, ServiceState};
use crate::model::stored_state::StoredState;

/// Claims the data directory for this application. Data left by another application is archived before anything uses the
/// directory.
pub(crate) fn execute(
    unit: &Unit,
    facts: &Facts,
    claim: &DataDirClaim,
    stored: &mut StoredState,
) -> Result<(), Error> {
    let data = &claim.data;
    if claim.is_foreign {
        if facts.service == ServiceState::Up {
            unit.service().stop()?;
        }
        let archive = data.archive(facts.now_s);
        let line = format!(
            "{} holds data of {} ({}), which this application does not use: archived in {}; delete that directory to free disk \
space",
            data.path.display(),
            data.owner_text(),
            disk_usage(&data.path),
            archive.display()
        );
        // Log first: if the hook is killed after the rename, the next run no longer sees the foreign data.
        unit.log(Level::Warning, &line);
        data.move_to_archive(&archive)?;
    }
    data.mark(&claim.owner)?;
    stored.data_dir = Some(data.path.clone());
    stored.is_marked = true;
    Ok(unit.save(stored)?)
}
