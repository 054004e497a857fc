//! `--feature-gates=InitialCorruptCheck=true`: a member compares itself with the others before it
//! serves.

use std::collections::BTreeMap;
use std::time::Duration;

use api::Error;
use raft::Node;
use store::{HashKv, MemberId};
use thiserror::Error as ThisError;
use tokio::time::Instant;

use super::ask_all::ask_all;
use super::majority::{HashComparison, are_comparable, compare_hashes, voters};
use super::peer_hash::{self, HASH_TIMEOUT, Keyspace};

/// Minimum timeout for the other members' hashes.
const RESPONSE_TIMEOUT_MIN: Duration = Duration::from_secs(10);

/// The timeout as a multiple of this member's hashing time; the others are also serving clients.
const RESPONSE_TIMEOUT_FACTOR: u32 = 4;

/// Delay before retrying members that returned no hash.
const RETRY_DELAY: Duration = Duration::from_millis(500);

/// This member's data differs from that of other members.
#[derive(Debug, ThisError)]
#[error(
    "data inconsistency: the hash of this member ({own}) at {counter} {revision} differs from that of \
     {others}, and no majority shares it; replace this member, or start it without InitialCorruptCheck if \
     the other members are the corrupt ones; the data was not modified"
)]
pub struct HashMismatch {
    own: MemberId,
    others: String,
    counter: &'static str,
    revision: i64,
}

/// Compares hashes with every member that responds in time. As in etcd, members that are unreachable,
/// behind, or compacted further are skipped: only an actual mismatch keeps this member from serving.
///
/// # Errors
/// [`HashMismatch`], as [`anyhow::Error`]; and when the own data cannot be read.
pub async fn check(node: &Node) -> anyhow::Result<()> {
    let v2 = async {
        let Some(own) = peer_hash::of_v2(node.store()) else { return Ok(()) };
        compare(node, Keyspace::V2, own, RESPONSE_TIMEOUT_MIN).await
    };
    let v3 = async {
        let begin = Instant::now();
        let own = peer_hash::of_store(node.store().clone(), 0).await?;
        compare(node, Keyspace::V3, own, response_timeout(begin.elapsed())).await
    };
    tokio::try_join!(v2, v3).map(drop)
}

async fn compare(
    node: &Node,
    keyspace: Keyspace,
    own: HashKv,
    limit: Duration,
) -> anyhow::Result<()> {
    let hashes = gather(node, keyspace, own, limit).await;
    let others: Vec<String> = hashes
        .iter()
        .filter(|(_, digest)| digest.hash != own.hash)
        .map(|(id, _)| id.to_string())
        .collect();
    match compare_hashes(&voters(&node.members()), &hashes) {
        HashComparison::Differ(wrong) if !wrong.contains(&node.member_id()) => {
            tracing::error!(members = ?wrong, "data inconsistency: these members differ from the majority, which includes this member");
            Ok(())
        }
        HashComparison::Undecided(learners) if !learners.contains(&node.member_id()) => {
            tracing::error!(members = ?learners, "data inconsistency: these learners differ from this member and from the voters that respond");
            Ok(())
        }
        HashComparison::Differ(_) | HashComparison::Undecided(_) | HashComparison::NoMajority => {
            Err(HashMismatch {
                own: node.member_id(),
                others: others.join(", "),
                counter: if keyspace == Keyspace::V2 { "v2 index" } else { "revision" },
                revision: own.hash_revision,
            }
            .into())
        }
        HashComparison::Same => {
            let compared = hashes.len() - 1;
            tracing::info!(compared, ?keyspace, "initial corruption check passed");
            Ok(())
        }
    }
}

fn response_timeout(own_took: Duration) -> Duration {
    (RESPONSE_TIMEOUT_FACTOR * own_took).clamp(RESPONSE_TIMEOUT_MIN, HASH_TIMEOUT)
}

/// Collects comparable hashes. While hashes differ and none has a majority, retries the missing members:
/// one that is merely restarting may break the tie.
async fn gather(
    node: &Node,
    keyspace: Keyspace,
    own: HashKv,
    limit: Duration,
) -> BTreeMap<MemberId, HashKv> {
    let mut hashes = BTreeMap::from([(node.member_id(), own)]);
    let begin = Instant::now();
    loop {
        let members = node.members();
        let unknown = members.iter().map(|member| member.id).filter(|id| !hashes.contains_key(id));
        let left = limit.saturating_sub(begin.elapsed());
        let ask = |id| peer_hash::of_member(node, id, keyspace, own.hash_revision);
        for (member, answer) in ask_all(unknown.collect::<Vec<_>>(), left, ask).await {
            match answer.unwrap_or(Err(Error::Timeout)) {
                Ok(hash) if are_comparable(&hash, &own) => drop(hashes.insert(member, hash)),
                Ok(_) | Err(Error::Compacted | Error::FutureRevision) => {
                    tracing::info!(%member, "corruption check skipped a member that is at a different revision");
                }
                Err(error) => {
                    tracing::warn!(%member, ?keyspace, %error, "corruption check skipped a member that returned no hash")
                }
            }
        }
        let is_settled = compare_hashes(&voters(&members), &hashes).is_settled()
            || members.iter().all(|member| hashes.contains_key(&member.id));
        if is_settled || begin.elapsed() >= limit {
            return hashes;
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hash_timeout_is_a_multiple_of_the_local_hashing_time() {
        let seconds = Duration::from_secs;
        assert_eq!(response_timeout(Duration::ZERO), RESPONSE_TIMEOUT_MIN);
        assert_eq!(response_timeout(seconds(20)), seconds(80));
        assert_eq!(response_timeout(seconds(10_000)), HASH_TIMEOUT);
    }
}
