use api::etcdserverpb::PutRequest;
use store::Op;
use tokio::task::JoinSet;

use crate::harness::{Member, answered, cluster, get, introduce, leader, put, until};

/// The number of concurrent writes.
const WRITES: i64 = 200;

/// Maximum attempts. On a CPU-starved machine an election may take longer than the request timeout.
const ATTEMPTS_MAX: usize = 3;

/// Regression test: such writes waited until their clients timed out.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_in_flight_to_a_dying_leader_are_applied_once_by_the_next() {
    for _ in 0..ATTEMPTS_MAX {
        let (_, mut members) = cluster(3, 100_000, 100_000).await;
        introduce(&members).await;
        let first = members.remove(leader(&members).await);
        let asked = &members[0];
        let before = asked.node.store().current_revision();
        let acknowledged = write_while_it_dies(asked, &first).await;
        let written = || asked.node.store().current_revision() - before;
        if acknowledged == WRITES {
            return assert_eq!(written(), WRITES);
        }
        assert!((acknowledged..=WRITES).contains(&written()), "{acknowledged}, {}", written());
    }
    panic!("writes were lost in every attempt");
}

async fn write_while_it_dies(asked: &Member, leading: &Member) -> i64 {
    until("a leader that the follower knows", || {
        asked.node.status().leader == Some(leading.node.member_id())
    })
    .await;
    let mut writes = JoinSet::new();
    for number in 0..WRITES {
        let (key, value) = (number.to_string().into(), "v".into());
        let request = PutRequest { key, value, ..PutRequest::default() };
        let node = asked.node.clone();
        writes.spawn(async move { node.propose_op(Op::Put(request)).await });
    }
    tokio::task::yield_now().await;
    leading.node.kill().await;
    let outcomes = writes.join_all().await;
    outcomes.iter().filter(|outcome| outcome.is_ok()).count() as i64
}

/// After each burst the leader expects as many proposals again, and they do not arrive.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bursts_of_every_size_are_written() {
    let (_, members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    let mut revisions = std::collections::BTreeSet::new();
    for size in [300, 1, 40, 5, 3, 2, 1] {
        let writes = members.iter().cycle().take(size).map(|member| put(&member.node, "k", "v"));
        revisions.extend(futures::future::join_all(writes).await);
    }
    assert_eq!(revisions.len(), 352);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_decision_of_a_former_leader_is_not_forwarded_to_its_successor() {
    let (_, members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    let put = |key: &'static str| Op::Put(PutRequest { key: key.into(), ..Default::default() });
    let (first, term) = answered(async || {
        let node = &members[leader(&members).await].node;
        let term = node.term();
        node.propose_as_leader(put("in time"), term).await.map(|_| (node, term))
    })
    .await
    .expect("the leader proposes in its own term");
    let _ = first.shared().resign(&[]).await;
    until("the next term", || first.term() > term).await;

    for member in &members {
        let late = member.node.propose_as_leader(put("late"), term).await;
        assert_eq!(late, Err(api::Error::NotLeader));
    }
    assert!(get(first, "in time").await.is_some());
    assert_eq!(get(first, "late").await, None);
}
