//! Claims the data directory, and waits for its storage.

use juju::{Hook, Level};

use super::decide::{awaited_storage, is_storage_present};
use crate::machine::disks::disk_usage;
use crate::machine::restart;
use crate::machine::unit::Unit;
use crate::model::data::{DataDirClaim, Disk};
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

/// After a reboot, waits for storage that is mounted late and for the member that then starts by itself. Only the start
/// hook waits, because no other hook follows it for minutes. Returns true if the storage has appeared.
pub(crate) fn wait_for_storage(unit: &Unit, facts: &Facts) -> Result<bool, Error> {
    if facts.hook != Hook::Start {
        return Ok(false);
    }
    let Some(disk) = awaited_storage(facts) else {
        return Ok(false);
    };
    let is_there = || {
        let disk = Disk::read(disk.id.clone(), disk.location.clone()).ok()?;
        is_storage_present(facts, &disk).then_some(())
    };
    if unit.wait_for(unit.limits.storage_max, is_there).is_none() {
        return Ok(false);
    }
    restart::wait_ready(unit, unit.limits.ready_max)?;
    Ok(true)
}
