use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use super::{Instant, VoteWrite, is_election_pending};
use crate::harness::{Plan, config, get, introduce, leader, listeners, put, start_with};

/// Half the election timeout of the harness, and longer than openraft's limit for a vote request.
const SLOW_SYNC: Duration = Duration::from_millis(500);

#[test]
fn pre_votes_are_denied_for_a_bounded_time_after_a_vote() {
    let (began, ms) = (Instant::now(), Duration::from_millis);
    let is_pending = |took_ms: Option<u64>, at_ms| {
        let write = VoteWrite { began: Some(began), took: took_ms.map(ms), is_for_candidate: true };
        is_election_pending(write, began + ms(at_ms), ms(1000))
    };
    assert!(!is_election_pending(VoteWrite::default(), began, ms(1000)));
    assert!(is_pending(None, 60_000));
    for (took_ms, until_ms) in [(1, 201), (600, 1800), (30_000, 32_000)] {
        assert!(is_pending(Some(took_ms), until_ms - 1) && !is_pending(Some(took_ms), until_ms));
    }
}

/// Slows down every fsync of both followers, kills the leader, and writes through a survivor.
async fn slow_followers_elect_a_leader(pre_vote: bool) {
    let sockets = listeners(3).await;
    let initial_members = sockets.iter().map(|(_, url)| (url.clone(), vec![url.clone()])).collect();
    let plan = Plan { initial_members, join: false, snapshot_count: 100_000, catchup: 100_000 };
    let is_slow = Arc::new(AtomicBool::new(false));
    let mut members = Vec::new();
    for (listener, url) in sockets {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let mut config = config(&plan, directory.path(), listener, &url);
        config.pre_vote = pre_vote;
        let is_slow = is_slow.clone();
        // The observer runs on the log's thread before the write is reported: this is the slow disk.
        config.observers.log_synced = Some(Arc::new(move |_| {
            if is_slow.load(Ordering::Relaxed) {
                std::thread::sleep(SLOW_SYNC);
            }
        }));
        members.push(start_with(config, directory, url).await);
    }
    introduce(&members).await;
    let first = members.remove(leader(&members).await);
    is_slow.store(true, Ordering::Relaxed);
    first.node.kill().await;

    put(&members[0].node, "a", "1").await;
    assert_eq!(get(&members[1].node, "a").await.as_deref(), Some("1"));
    is_slow.store(false, Ordering::Relaxed);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_with_slow_disks_elect_a_leader() {
    slow_followers_elect_a_leader(true).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_with_slow_disks_elect_a_leader_without_pre_vote() {
    slow_followers_elect_a_leader(false).await;
}
