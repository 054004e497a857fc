use api::etcdserverpb::PutRequest;
use openraft::EntryPayload;
use openraft::raft::AppendEntriesRequest;
use store::{Command, Op};
use tokio::sync::oneshot;
use tokio::task::JoinSet;

use crate::consensus::group_commit::Proposal;
use crate::harness::{Member, PATIENCE, answered, cluster, get, introduce, leader, put, until};
use crate::log::from_position;
use crate::model::codec::log_id;
use crate::model::types::{Entry, Vote};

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

/// Queues a put for `term`. The receiver gets a value if the put is refused, and an error after any other end.
async fn queue(member: &Member, term: u64) -> oneshot::Receiver<()> {
    let shared = member.node.shared();
    let put = Op::Put(PutRequest { key: "queued".into(), ..Default::default() });
    let (sender, refused) = oneshot::channel();
    let proposal = Proposal {
        command: Command::new(shared.local.machine.waiters.next_id(), put),
        term,
        is_leaders_decision: false,
        refuse: Box::new(move || sender.send(()).unwrap_or_default()),
    };
    shared.group_commit.propose(proposal).await.expect("raft runs");
    refused
}

/// The proposer repeats a command once its term has ended, so a late first attempt would apply it twice.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leader_refuses_a_proposal_for_an_earlier_term() {
    let (_, members) = cluster(1, 100_000, 100_000).await;
    introduce(&members).await;
    let (member, term) = (&members[0], members[0].node.term());
    assert!(queue(member, term - 1).await.await.is_ok());
    assert_eq!(get(&member.node, "queued").await, None);
    assert!(queue(member, term).await.await.is_err());
    assert!(get(&member.node, "queued").await.is_some());
}

/// Another member may have the entry too, and commit it in a later term.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn proposal_that_the_next_leader_overwrites_is_not_reported_as_refused() {
    for _ in 0..ATTEMPTS_MAX {
        let (_, mut members) = cluster(2, 100_000, 100_000).await;
        introduce(&members).await;
        let deposed = members.remove(leader(&members).await);
        let (node, term) = (&deposed.node, deposed.node.term());
        let last = || from_position(node.log().state().1.expect("the log has entries"));
        members[0].node.kill().await;
        let before = last();
        let refused = queue(&deposed, term).await;
        until("an entry or a refusal", || last() > before || !refused.is_empty()).await;
        if !refused.is_empty() {
            // The leader noticed the loss of its quorum first.
            continue;
        }
        let log_id = log_id(term + 1, before.index + 1);
        let request = AppendEntriesRequest {
            vote: Vote::new_committed(term + 1, members[0].node.member_id().0),
            prev_log_id: Some(before),
            leader_commit: None,
            entries: vec![Entry { log_id, payload: EntryPayload::Blank }],
        };
        node.shared().raft.append_entries(request).await.expect("raft runs").expect("accepted");
        assert_eq!(last(), log_id);
        let ended = tokio::time::timeout(PATIENCE, refused).await.expect("the proposal ends");
        return assert!(ended.is_err(), "the proposal was refused");
    }
    panic!("the proposal never entered the log");
}
