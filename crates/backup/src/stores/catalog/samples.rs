//! Keys by which a history is recognised after a compaction has removed its last backed-up revisions.

use crate::format::increment::Change;
use base64::prelude::{BASE64_STANDARD, Engine};
use serde::{Deserialize, Serialize};

const SAMPLES_MAX: usize = 16;
/// Longer keys are not sampled, so that a manifest stays small.
const KEY_BYTES_MAX: usize = 4096;

/// Keys that exist at a backup's last revision. Samples in the first half stay until their key is deleted, so that half
/// collects long-lived keys. The second half holds recent keys, because a script that fills a new cluster may repeat
/// the oldest keys exactly.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct Samples(pub(crate) Vec<Sample>);

#[derive(Clone, Debug, Deserialize, Serialize, PartialEq)]
pub(crate) struct Sample {
    /// In base64.
    pub key: String,
    pub create_revision: i64,
    pub crc: u32,
}

impl Samples {
    /// Updates the samples with the next change.
    pub fn add(&mut self, change: &Change) {
        if change.pair.key.len() > KEY_BYTES_MAX {
            return;
        }
        let key = BASE64_STANDARD.encode(&change.pair.key);
        if change.is_deletion {
            return self.0.retain(|sample| sample.key != key);
        }
        let new = Sample { key, create_revision: change.pair.create_revision, crc: change.crc(0) };
        match self.0.iter_mut().find(|sample| sample.key == new.key) {
            Some(sample) => *sample = new,
            None => self.0.push(new),
        }
        if self.0.len() > SAMPLES_MAX {
            self.0.remove(SAMPLES_MAX / 2);
        }
    }

    /// Whether both have a key with the same value and revisions.
    pub fn overlap(&self, other: &Self) -> bool {
        self.0.iter().any(|sample| other.0.contains(sample))
    }

    /// Whether there are no samples.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
