//! Reads the state of storage `data`.

use crate::machine::unit::Unit;
use crate::model::data::{Disk, Storage};
use crate::model::error::Error;

/// Name of the storage in the metadata.
const NAME: &str = "data";

/// Reads this unit's storage, in Juju and on the machine.
pub(crate) fn read(unit: &Unit) -> Result<Storage, Error> {
    let Some(id) = unit.tools.storage_list(NAME)?.into_iter().next() else {
        return Ok(Storage::None);
    };
    // Juju lists storage before it is available.
    Ok(match unit.tolerate(unit.tools.storage_location(&id)) {
        Some(location) => Storage::Attached(Disk::read(id, location)?),
        None => Storage::Attaching(id),
    })
}
