//! Status texts about storage.

use std::fmt;
use std::path::Path;

use juju::{StorageId, UnitName};

/// Why the member's data is not available.
#[derive(Debug, Clone, Copy)]
pub(crate) enum DataText<'a> {
    NotMounted { storage: &'a StorageId, location: &'a Path },
    Attaching { storage: &'a StorageId },
    Detached { unit: &'a UnitName },
}

impl fmt::Display for DataText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::NotMounted { storage, location } => write!(
                f,
                "waiting for storage {storage} at {}: if this lasts, check its mount",
                location.display()
            ),
            Self::Attaching { storage } => {
                write!(f, "waiting for Juju to attach storage {storage}")
            }
            Self::Detached { unit } => write!(
                f,
                "the storage with this member's data is not attached: juju attach-storage {unit} STORAGE"
            ),
        }
    }
}
