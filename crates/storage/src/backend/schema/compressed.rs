//! Long records as zstd frames. No `KeyValue` begins like a frame, so a row needs no flag.

#[cfg(test)]
mod tests;

use std::borrow::Cow;

use crate::backend::error::damaged;
use crate::compression;

/// The zstd level. Every byte of a row is written twice, so this pays for itself better than a faster level.
const LEVEL: i32 = 1;

/// The record as it is stored.
pub(super) fn stored(record: &[u8]) -> Cow<'_, [u8]> {
    if compression::looks_random(record) {
        return record.into();
    }
    compression::compress(record, LEVEL).map_or(record.into(), Cow::Owned)
}

/// The inverse of [`stored`], for a row of the revision `main` whose checksum has been verified.
pub(crate) fn plain(main: i64, stored: &[u8]) -> rusqlite::Result<Cow<'_, [u8]>> {
    if !compression::is_frame(stored) {
        return Ok(stored.into());
    }
    let record = compression::decompress(stored);
    let reason = || format!("a row of revision {main} cannot be decompressed");
    record.map(Cow::Owned).map_err(|_| damaged(3, &reason()))
}
