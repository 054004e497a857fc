//! Keys by which a history is recognised after a compaction has removed its last backed-up revisions.

use crate::Change;
use api::etcdserverpb::RangeRequest;
use base64::prelude::{BASE64_STANDARD, Engine};
use serde::{Deserialize, Serialize};

use super::error::Error;
use super::session::Session;

const SAMPLES_MAX: usize = 16;
/// Longer keys are not sampled, so that a manifest stays small.
const KEY_BYTES_MAX: usize = 4096;

/// Keys that exist at a backup's last revision. Samples in the first half stay until their key is deleted, so that half
/// collects long-lived keys. The second half holds recent keys, because a script that fills a new cluster may repeat
/// the oldest keys exactly.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct Samples(Vec<Sample>);

#[derive(Clone, Debug, Deserialize, Serialize, PartialEq)]
struct Sample {
    /// In base64.
    key: String,
    create_revision: i64,
    crc: u32,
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

    /// Whether the cluster matches at least one of these samples, taken at revision `taken`, and contradicts none.
    /// Reads at revision `at`; 0 is the newest.
    pub async fn are_found(&self, session: &Session, taken: i64, at: i64) -> Result<bool, Error> {
        let mut has_any = false;
        for sample in &self.0 {
            let Ok(key) = BASE64_STANDARD.decode(&sample.key) else { return Ok(false) };
            let request = RangeRequest { key: key.into(), revision: at, ..RangeRequest::default() };
            let pair = session.ask(&request).await?.message.kvs.pop();
            // A key that was deleted since, or created again, proves nothing.
            let Some(pair) = pair.filter(|pair| pair.create_revision <= taken) else { continue };
            let found = Change { is_deletion: false, pair };
            if found.pair.create_revision != sample.create_revision
                || found.pair.mod_revision <= taken && found.crc(0) != sample.crc
            {
                return Ok(false);
            }
            has_any = true;
        }
        Ok(has_any)
    }
}
