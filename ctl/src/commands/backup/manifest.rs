//! The small object beside the data of a backup: its sum, and what the next backup starts from.

use std::collections::BTreeMap;

use backup::Change;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::entry::Entry;
use super::error::Error;
use super::samples::Samples;

/// Of names, manifest and data together.
pub const FORMAT: u32 = 1;

/// Far above any manifest that is written, which has at most 16 sample keys of 4 KiB.
pub const MANIFEST_BYTES_MAX: u64 = 4 << 20;

/// Revisions by which a history is recognised.
const TAIL_REVISIONS_MAX: usize = 32;

/// What is known of a backup beside its name.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Manifest {
    /// [`FORMAT`].
    pub format: u32,
    /// Of the data.
    pub sha256: String,
    /// The cluster's compaction revision, or 0.
    pub compacted: i64,
    /// Changes when users or roles do.
    pub auth: String,
    /// Changes when leases do.
    pub leases: String,
    /// The end of its history.
    pub tail: Tail,
    /// Some of its keys.
    #[serde(default, skip_serializing_if = "Samples::is_empty")]
    pub samples: Samples,
}

/// A CRC of each of the last revisions. A cluster can be restored or wiped and keep its id; then these differ.
#[derive(Clone, Debug, Default, Deserialize, Serialize, PartialEq, Eq)]
pub struct Tail(BTreeMap<i64, u32>);

impl Manifest {
    /// The object.
    pub fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("numbers and texts are JSON")
    }

    /// Reads the object of `entry`, unless it is damaged or of a later release.
    pub fn decode(entry: &Entry, bytes: &[u8]) -> Result<Self, Error> {
        if id(entry, bytes) != entry.id {
            let reason = "its manifest has a wrong SHA-256".to_owned();
            return Err(Error::Damaged { id: entry.id, reason });
        }
        let known = serde_json::from_slice(bytes).ok().filter(|it: &Self| it.format == FORMAT);
        known.ok_or_else(|| Error::Other(format!("{entry} needs a newer quoratectl")))
    }
}

impl Tail {
    /// Takes the next change.
    pub fn add(&mut self, change: &Change) {
        let crc = self.0.entry(change.pair.mod_revision).or_default();
        *crc = change.crc(*crc);
        if self.0.len() > TAIL_REVISIONS_MAX {
            self.0.pop_first();
        }
    }

    /// What a compaction leaves whole of it.
    pub fn after(&self, compacted: i64) -> Self {
        Self(self.0.clone().split_off(&(compacted + 1)))
    }

    /// Its oldest revision.
    pub fn first(&self) -> Option<i64> {
        self.0.keys().next().copied()
    }
}

/// The id of the backup with this name and manifest.
pub fn id(entry: &Entry, manifest: &[u8]) -> u64 {
    let sum = Sha256::new().chain_update(entry.stem()).chain_update(manifest).finalize();
    u64::from_be_bytes(sum[..8].try_into().expect("eight bytes"))
}

/// Stands for a list of leases.
pub fn leases_sum(leases: &BTreeMap<i64, i64>) -> String {
    let numbers = leases.iter().flat_map(|(id, ttl_s)| [id, ttl_s]);
    hex(numbers.fold(Sha256::new(), |sum, number| sum.chain_update(number.to_be_bytes())))
}

/// As `sha256sum` prints it.
pub fn hex(sum: Sha256) -> String {
    sum.finalize().iter().map(|byte| format!("{byte:02x}")).collect()
}
