//! Asking several members at the same time.

use std::future::Future;
use std::time::Duration;

use futures::future::join_all;
use store::MemberId;

/// Calls `ask` for all members concurrently. A member that does not respond within `limit` yields `None`.
pub async fn ask_all<A, F: Future<Output = A>>(
    ids: impl IntoIterator<Item = MemberId>,
    limit: Duration,
    ask: impl Fn(MemberId) -> F,
) -> Vec<(MemberId, Option<A>)> {
    let asked = ids.into_iter().map(|id| {
        let answer = tokio::time::timeout(limit, ask(id));
        async move { (id, answer.await.ok()) }
    });
    join_all(asked).await
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;

    /// The initial check once asked one after the other: a member whose two neighbours were switched
    /// off waited ten minutes before it served.
    #[tokio::test(start_paused = true)]
    async fn unresponsive_members_share_one_timeout() {
        const LIMIT: Duration = Duration::from_secs(10);
        let begin = Instant::now();
        let answers = ask_all((1..=5).map(MemberId), LIMIT, |id| async move {
            match id.0 {
                1 | 2 | 4 => std::future::pending().await,
                _ => tokio::time::sleep(LIMIT / 2).await,
            }
            id.0
        })
        .await;
        assert_eq!(begin.elapsed(), LIMIT);
        let known: Vec<Option<u64>> = answers.into_iter().map(|(_, answer)| answer).collect();
        assert_eq!(known, [None, None, Some(3), None, Some(5)]);
    }
}
