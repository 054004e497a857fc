//! Replays revisions with more changes than fit in one transaction. A watch shows only a request's effects, so the
//! original short request is inferred from the target's contents at the previous revision.

use std::collections::BTreeSet;

use api::etcdserverpb::{LeaseTimeToLiveRequest, RangeRequest, RequestOp, TxnRequest};
use api::mvccpb::KeyValue;

use super::revision::{Revision, delete, is_put, nested, operation};
use super::side::{AttemptError, ClusterClient, ZERO, successor};

/// The lease whose revocation makes exactly this revision.
pub async fn revoked_lease(
    target: &ClusterClient,
    revision: &Revision,
) -> Result<Option<i64>, AttemptError> {
    if revision.0.iter().any(is_put) {
        return Ok(None);
    }
    let first = RangeRequest { key: revision.0[0].key.clone(), ..Default::default() };
    let id = target.ask(&first).await?.kvs.first().map_or(0, |pair| pair.lease);
    if id == 0 {
        return Ok(None);
    }
    let mut attached = target.ask(&LeaseTimeToLiveRequest { id, keys: true }).await?.keys;
    attached.sort_unstable();
    Ok(attached.iter().eq(revision.0.iter().map(|change| &change.key)).then_some(id))
}

/// Builds one transaction for the revision: adjacent deletions become range deletions, and operations are nested if
/// there are still too many.
pub async fn transaction(
    target: &ClusterClient,
    revision: &Revision,
    ops_max: usize,
) -> Result<TxnRequest, AttemptError> {
    let puts = revision.0.iter().filter(|change| is_put(change));
    let puts: BTreeSet<&[u8]> = puts.map(|change| &change.key[..]).collect();
    let (mut later_puts, mut operations) = (puts.clone(), Vec::new());
    for run in revision.0.chunk_by(|a, b| !is_put(a) && !is_put(b) && a.key < b.key) {
        if is_put(&run[0]) {
            later_puts.remove(&run[0].key[..]);
            operations.push(operation(&run[0]));
            continue;
        }
        // Only an open-ended range deletion may be followed by a put of one of its keys.
        let open = run.iter().position(|change| later_puts.contains(&change.key[..]));
        operations.extend(ranges(target, &run[..open.unwrap_or(run.len())], &puts).await?);
        operations.extend(open.map(|at| delete(run[at].key.clone(), ZERO)));
    }
    if revision.repeats_a_key() {
        // A put and a later deletion of the same key are accepted only in separate nested transactions.
        operations = operations.chunks(1).map(nested).collect();
    }
    if operations.len() >= ops_max {
        operations = operations.chunks(ops_max / 2).map(nested).collect();
    }
    Ok(revision.once(operations))
}

/// Builds range deletions for exactly the ascending keys in `run`. A range that would cover other keys is split in
/// half.
async fn ranges(
    target: &ClusterClient,
    run: &[KeyValue],
    puts: &BTreeSet<&[u8]>,
) -> Result<Vec<RequestOp>, AttemptError> {
    let (mut pieces, mut operations) = (vec![run], Vec::new());
    while let Some(piece) = pieces.pop() {
        let [first, .., last] = piece else {
            operations.extend(piece.iter().map(operation));
            continue;
        };
        let (key, range_end) = (first.key.clone(), successor(&last.key));
        let range = RangeRequest { key, range_end, count_only: true, ..Default::default() };
        let has_put = puts.range(&first.key[..]..=&last.key[..]).next().is_some();
        if !has_put && target.ask(&range).await?.count == piece.len() as i64 {
            operations.push(delete(range.key, range.range_end));
        } else {
            let (early, late) = piece.split_at(piece.len() / 2);
            pieces.extend([late, early]);
        }
    }
    Ok(operations)
}
