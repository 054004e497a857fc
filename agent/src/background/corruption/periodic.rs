//! `--corrupt-check-time`: the leader compares everything every so often.

use std::sync::Arc;
use std::time::Duration;

use api::Error;

use super::comparison::HashCheck;
use super::peer_hash;
use crate::member::Member;

/// Compares while this member leads, until the node stops. `None` is never.
pub async fn run(member: Arc<Member>, every: Option<Duration>) {
    let Some(every) = every else { return };
    let mut leadership = member.node.leadership();
    while leadership.wait_for(|leadership| leadership.is_self).await.is_ok() {
        let lost = leadership.wait_for(|leadership| !leadership.is_self);
        if tokio::time::timeout(every, lost).await.is_ok() {
            continue;
        }
        if let Err(error) = compare(&member).await {
            tracing::warn!(%error, "periodic corruption check failed; retrying later");
        }
    }
}

async fn compare(member: &Member) -> Result<(), Error> {
    if member.node.members().len() < 2 {
        return Ok(());
    }
    // Hash only committed data, which the other members have or will have shortly.
    member.node.read_index().await?;
    HashCheck::compare_v2(member).await?;
    let own = peer_hash::of_store(member.store.clone(), 0).await?;
    let mut check = HashCheck::new(member, own);
    check.ask(member).await;
    check.conclude(member).await
}
