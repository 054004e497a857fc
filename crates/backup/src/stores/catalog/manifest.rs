//! A backup's manifest: the checksum of its data, and the state from which the next backup starts.

use std::collections::BTreeMap;

use crate::format::increment::Change;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::encoding::Encoding;
use super::entry::Entry;
use super::provenance::Provenance;
use super::samples::Samples;
use super::v2_mark::V2Mark;
use crate::stores::error::Error;

/// The format version, covering object names, manifest and data.
pub const FORMAT: u32 = 1;

/// The format version of a compressed or encrypted backup.
pub const FORMAT_ENCODED: u32 = 2;

/// Far above any manifest that is written, which has at most 16 sample keys of 4 KiB for each of 16 public keys.
pub const MANIFEST_BYTES_MAX: u64 = 4 << 20;

/// How many recent revisions are checksummed to identify a history.
const TAIL_REVISIONS_MAX: usize = 32;

/// A backup's metadata beyond what its name encodes.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct Manifest {
    /// [`FORMAT`] or [`FORMAT_ENCODED`].
    pub format: u32,
    /// The SHA-256 of the data object, in hexadecimal.
    pub sha256: String,
    /// How the data is stored.
    #[serde(default, skip_serializing_if = "Encoding::is_plain")]
    pub encoding: Encoding,
    /// The size of the decoded data, unless it is stored plain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plain_bytes: Option<u64>,
    /// Replaces `tail` and `samples` in an encrypted backup: both, encrypted, by the label of each public key.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub sealed: BTreeMap<String, String>,
    /// The cluster's compaction revision, or 0.
    pub compacted: i64,
    /// A fingerprint that changes when users or roles change.
    pub auth: String,
    /// A checksum of the limits; absent if `auth` covers them, or the server has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limits: Option<u32>,
    /// A checksum of the lease IDs and their granted TTLs.
    pub leases: String,
    /// Checksums of the backup's last revisions.
    pub tail: Tail,
    /// Sampled keys, which identify the history after a compaction.
    #[serde(default, skip_serializing_if = "Samples::is_empty")]
    pub samples: Samples,
    /// How far the chain has the v2 data; absent if the server or the writer does not support that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub v2: Option<V2Mark>,
    /// Only in an unscheduled chain, whose full backup a compaction has forced: the time of the last regular full
    /// backup, in milliseconds since the Unix epoch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub regular_full_ms: Option<i64>,
    /// The cluster's members, token and ancestors.
    #[serde(default, skip_serializing_if = "Provenance::is_empty")]
    pub provenance: Provenance,
}

/// A CRC of each of the last revisions. Detects a cluster that was restored or wiped but kept its ID.
#[derive(Clone, Debug, Default, Deserialize, Serialize, PartialEq, Eq)]
pub struct Tail(BTreeMap<i64, u32>);

impl Manifest {
    /// Serializes the manifest as JSON.
    pub fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("numbers and strings serialize to JSON")
    }

    /// Parses the manifest of `entry`. Fails if it is damaged or was written by a newer release.
    pub fn decode(entry: &Entry, bytes: &[u8]) -> Result<Self, Error> {
        if id(entry, bytes) != entry.id {
            let reason = "its manifest has a wrong SHA-256".to_owned();
            return Err(Error::Damaged { id: entry.id, reason });
        }
        let known = serde_json::from_slice(bytes)
            .ok()
            .filter(|it: &Self| [FORMAT, FORMAT_ENCODED].contains(&it.format));
        known.ok_or_else(|| Error::Other(format!("{entry} needs a newer quoratectl")))
    }
}

impl Tail {
    /// Adds the next change, in revision order.
    pub fn add(&mut self, change: &Change) {
        let crc = self.0.entry(change.pair.mod_revision).or_default();
        *crc = change.crc(*crc);
        if self.0.len() > TAIL_REVISIONS_MAX {
            self.0.pop_first();
        }
    }

    /// The part of the tail that a compaction at `compacted` leaves intact.
    pub fn after(&self, compacted: i64) -> Self {
        Self(self.0.clone().split_off(&(compacted + 1)))
    }

    /// The oldest revision in the tail.
    pub fn first(&self) -> Option<i64> {
        self.0.keys().next().copied()
    }
}

/// The id of the backup with this name and manifest.
pub fn id(entry: &Entry, manifest: &[u8]) -> u64 {
    let sum = Sha256::new().chain_update(entry.stem()).chain_update(manifest).finalize();
    u64::from_be_bytes(sum[..8].try_into().expect("eight bytes"))
}

/// A checksum of lease IDs and their TTLs.
pub fn leases_sum(leases: &BTreeMap<i64, i64>) -> String {
    let numbers = leases.iter().flat_map(|(id, ttl_s)| [id, ttl_s]);
    hex(numbers.fold(Sha256::new(), |sum, number| sum.chain_update(number.to_be_bytes())))
}

/// Formats a digest in hexadecimal, as `sha256sum` does.
pub fn hex(sum: Sha256) -> String {
    base16ct::lower::encode_string(&sum.finalize())
}
