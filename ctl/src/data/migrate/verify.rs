//! Whether the target holds what the source held at the same revision.

use api::Error;
use api::etcdserverpb::{HashKvRequest, RangeRequest, RangeResponse};
use api::mvccpb::KeyValue;
use backup::progress;
use prost::Message;
use tokio::{join, try_join};

use super::side::{AttemptError, ClusterClient, START_OVER, ZERO, probe, successor};
use crate::model::quote::quoted;

/// The number of keys in the first page, and the maximum per page. Pages are large because etcd walks its whole index
/// for each.
const PAGE_KEYS_MIN: usize = 8;
const PAGE_KEYS_MAX: usize = 20_000;

/// The target size of a page. The key limit is estimated from the previous page.
const PAGE_BYTES: usize = 6 << 20;

/// Compares source and target at the target's revision, and returns that revision.
pub async fn position(source: &ClusterClient, target: &ClusterClient) -> Result<i64, AttemptError> {
    let (revision, head) = (target.revision().await?, source.revision().await?);
    if revision > head {
        return Err(AttemptError::diverged(&format!(
            "the target is at revision {revision}, the source at {head}"
        )));
    }
    read(source, &probe(revision)).await?;
    if !have_same_hash(source, target, revision).await {
        compare_keys(source, target, revision).await?;
    }
    Ok(revision)
}

/// Compares `HashKV` results. The hash covers all retained history, so it matches only if both clusters were compacted
/// at the same revision.
async fn have_same_hash(source: &ClusterClient, target: &ClusterClient, revision: i64) -> bool {
    let request = HashKvRequest { revision };
    matches!(join!(source.ask(&request), target.ask(&request)), (Ok(one), Ok(other)) if one.hash == other.hash)
}

async fn compare_keys(
    source: &ClusterClient,
    target: &ClusterClient,
    revision: i64,
) -> Result<(), AttemptError> {
    let limit = PAGE_KEYS_MIN as i64;
    let mut page =
        RangeRequest { key: ZERO, range_end: ZERO, revision, limit, ..Default::default() };
    let bar = progress::endless("keys compared");
    loop {
        let (wanted, found) = try_join!(read(source, &page), read(target, &page))?;
        if let Some(key) = first_difference(&wanted.kvs, &found.kvs) {
            return Err(AttemptError::diverged(&format!(
                "key {} differs at revision {revision}",
                quoted(key)
            )));
        }
        if !wanted.more && !found.more {
            return Ok(());
        }
        let Some(last) = wanted.kvs.last() else {
            return Ok(());
        };
        let count = wanted.kvs.len();
        bar.inc(count as u64);
        let fitting = PAGE_BYTES / wanted.encoded_len().div_ceil(count);
        page.limit = fitting.min(4 * count).clamp(PAGE_KEYS_MIN, PAGE_KEYS_MAX) as i64;
        page.key = successor(&last.key);
    }
}

fn first_difference<'a>(one: &'a [KeyValue], other: &'a [KeyValue]) -> Option<&'a [u8]> {
    let same = one.iter().zip(other).take_while(|(a, b)| a == b).count();
    one.get(same).into_iter().chain(other.get(same)).map(|pair| &pair.key[..]).min()
}

async fn read(side: &ClusterClient, request: &RangeRequest) -> Result<RangeResponse, AttemptError> {
    side.ask_unless(request, Error::Compacted).await?.ok_or_else(|| {
        let (name, revision) = (side.name, request.revision);
        AttemptError::fatal(format!(
            "{name} has compacted revision {revision}, the target's current revision ({START_OVER})"
        ))
    })
}
