//! Storage attached to the unit.

use std::path::PathBuf;

use serde::Deserialize;

use super::Tools;
use crate::error::Result;
use crate::names::StorageId;

#[derive(Deserialize)]
struct Storage {
    location: PathBuf,
}

impl Tools {
    /// This unit's storages of one name: `storage-list --format=json NAME`.
    pub fn storage_list(&self, name: &str) -> Result<Vec<StorageId>> {
        let call = self.call("storage-list").arg("--format=json").name(name)?;
        Ok(call.json::<Option<_>>()?.unwrap_or_default())
    }

    /// A storage's mount point: `storage-get --format=json -s ID`.
    pub fn storage_location(&self, storage: &StorageId) -> Result<PathBuf> {
        let call = self.call("storage-get").arg("--format=json").option("-s", Some(storage));
        Ok(call.json::<Storage>()?.location)
    }
}
