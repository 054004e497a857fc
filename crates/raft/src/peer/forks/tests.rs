use std::path::Path;
use std::process::Command;
use std::time::Duration;

use bytes::Bytes;
use tempfile::TempDir;

use openraft::raft::VoteRequest;

use super::*;
use crate::harness::{
    Member, Plan, cluster, config, get, introduce, leader, listen_at, put, start_with, until,
};
use crate::model::codec::Wire;
use crate::model::codec::log_id;
use crate::peer::frame::Kind;

/// A committed log whose entries have these terms.
fn history(terms: &[u64]) -> LogHistory {
    let mut history = LogHistory::default();
    for (index, term) in (0..).zip(terms.iter().copied()) {
        history.append(LogPosition { term, index }, None);
        history.commit(LogPosition { term, index });
    }
    history
}

fn hear(status: &mut ForkStatus, role: QuorumRole, leads: bool, peer: LogHistory) -> Option<u64> {
    let report = HistoryReport { leads, history: peer };
    status.compare((&history(&[0, 1, 1]), role), MemberId(2), &report)
}

#[test]
fn election_is_declined_if_the_log_lacks_a_committed_entry() {
    let forks = ForkDetector::default();
    assert!(!forks.declines_election(None));
    forks.note_commit(Some(log_id(2, 150)));
    forks.note_commit(Some(log_id(1, 100)));
    let declines = |(term, index)| forks.declines_election(Some(log_id(term, index)));
    // The first log is a deposed leader's, with uncommitted entries.
    assert_eq!([(1, 200), (2, 149), (2, 150), (3, 151)].map(declines), [true, true, false, false]);
}

#[test]
fn leader_yields_to_another_of_its_term_only_next_to_a_log_that_agrees() {
    let forks = ForkDetector::default();
    let (own, rival) = (Vote::new_committed(3, 1), Vote::new_committed(3, 2));
    let (compared, of_earlier_release) = (4, 5);
    forks.peer_commits.lock().insert(compared, 10);
    assert_eq!(forks.resolve_rejection(compared, own, rival), Vote::new(4, NO_MEMBER));
    assert_eq!(forks.resolve_rejection(of_earlier_release, own, rival), rival);
    let successor = Vote::new_committed(4, 2);
    assert_eq!(forks.resolve_rejection(compared, own, successor), successor);
}

#[test]
fn only_a_leader_fences_and_only_a_member_without_quorum() {
    for role in [QuorumRole::Leader, QuorumRole::Follower, QuorumRole::None] {
        for leads in [true, false] {
            let mut status = ForkStatus::default();
            assert_eq!(hear(&mut status, role, leads, history(&[0, 1, 2])), Some(2));
            assert_eq!(status.fenced_at.is_some(), leads && role == QuorumRole::None);
            assert!(status.advice().is_some());
        }
    }
}

#[test]
fn a_fence_is_lifted_only_by_a_leader_that_provably_has_the_same_history() {
    let (mut status, role) = (ForkStatus::default(), QuorumRole::None);
    hear(&mut status, role, true, history(&[0, 1, 2]));
    let mut forgetful = LogHistory::default();
    forgetful.purge(LogPosition { term: 9, index: 99 });
    assert_eq!(hear(&mut status, role, true, forgetful), Some(2));
    assert_eq!(hear(&mut status, role, false, history(&[0, 1])), None, "may elect this member");
    assert_eq!(status.fenced_at, Some(2));
    assert_eq!(hear(&mut status, role, true, history(&[0, 1, 1, 3])), None);
    assert_eq!(status, ForkStatus::default());
}

/// A member that is not running.
struct Stopped {
    directory: TempDir,
    url: String,
}

impl Stopped {
    /// Kills the member, so that no leadership transfer happens.
    async fn from(member: Member) -> Self {
        member.node.kill().await;
        member.node.log().close();
        member.node.backend().close();
        Self { directory: copy(member.directory.path()), url: member.url }
    }

    /// Starts a copy, so the same state can be started again later.
    async fn start(&self, plan: &Plan) -> Member {
        let directory = copy(self.directory.path());
        let config = config(plan, directory.path(), listen_at(&self.url).await, &self.url);
        start_with(config, directory, self.url.clone()).await
    }
}

fn copy(from: &Path) -> TempDir {
    let to = tempfile::tempdir().unwrap();
    let copied = Command::new("cp").arg("-a").arg(from.join(".")).arg(to.path()).status();
    assert!(copied.unwrap().success());
    to
}

/// Three stopped members with the same data.
async fn stopped_cluster() -> (Plan, [Stopped; 3]) {
    let (plan, members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    let mut stopped = Vec::new();
    for member in members {
        stopped.push(Stopped::from(member).await);
    }
    (plan, stopped.try_into().ok().unwrap())
}

/// `b` votes twice from the same disk state, so both sides may use the same terms at the same indexes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_minority_of_a_fork_is_fenced_and_keeps_its_data() {
    let (plan, [a, b, c]) = stopped_cluster().await;
    let (first, voter) = (a.start(&plan).await, b.start(&plan).await);
    put(&first.node, "k", "acknowledged").await;
    let a = Stopped::from(first).await;
    Stopped::from(voter).await;
    let majority = [b.start(&plan).await, c.start(&plan).await];
    for _ in 0..5 {
        put(&majority[0].node, "k", "other").await;
    }

    let minority = a.start(&plan).await;
    let (id, revision) = (minority.node.member_id(), minority.node.store().current_revision());
    until("the fence", || minority.node.forks().borrow().fenced_at.is_some()).await;
    until("the majority to detect the fork", || {
        majority.iter().all(|it| it.node.forks().borrow().peers.contains_key(&id))
    })
    .await;
    assert_eq!(get(&majority[1].node, "k").await.as_deref(), Some("other"));
    assert!(majority.iter().all(|it| it.node.forks().borrow().fenced_at.is_none()));
    assert!(minority.node.store().current_revision() <= revision + 1);

    let note = || minority.node.shared().local.data_dir.note(Note::History).unwrap();
    until("the fence is on disk", || !note().contains(r#""fenced_at":null"#)).await;
    for member in majority {
        Stopped::from(member).await;
    }
    let restarted = Stopped::from(minority).await.start(&plan).await;
    assert!(restarted.node.forks().borrow().fenced_at.is_some());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_that_lost_acknowledged_entries_catches_up() {
    let (plan, mut members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    let follower = (leader(&members).await + 1) % 3;
    let old = Stopped::from(members.remove(follower)).await;
    let running = old.start(&plan).await;
    put(&running.node, "k", "acknowledged").await;
    put(&running.node, "k", "acknowledged").await;
    Stopped::from(running).await;

    let reverted = old.start(&plan).await;
    assert_eq!(get(&reverted.node, "k").await.as_deref(), Some("acknowledged"));
    assert_eq!(*reverted.node.forks().borrow(), ForkStatus::default());
}

/// Without the guard, a rolled-back `b` and a lagging `c` could elect each other although `a` is there.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_candidate_that_lacks_what_a_reachable_voter_has_committed_gets_no_vote() {
    let (plan, [a, _, _]) = stopped_cluster().await;
    let member = a.start(&plan).await;
    let shared = member.node.shared();
    let last = shared.local.forks.history.lock().last().unwrap();
    let peer = shared.membership().voter_ids().find(|id| *id != shared.local.member).unwrap();
    let refuses = |index| {
        shared.local.traffic(peer).answered();
        let last = Some(crate::model::codec::log_id(last.term, index));
        shared
            .lacks_committed_entries(&VoteRequest::new(crate::model::types::Vote::new(9, 1), last))
    };
    assert!(!refuses(last.index));
    let mut history = shared.local.forks.report().history;
    history.purge(LogPosition { index: last.index + 2, ..last });
    shared.local.check_history(peer, &HistoryReport { leads: false, history }).unwrap();
    assert!(refuses(last.index + 1) && !refuses(last.index + 2));
}

/// A member sends an empty echo when it has replaced a stalled connection.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_empty_echo_keeps_the_peers_history_report() {
    let (_plan, members) = cluster(2, 100_000, 100_000).await;
    put(&members[0].node, "k", "committed").await;
    let (sender, receiver) = (members[0].node.shared(), members[1].node.shared());
    let link = sender.pool.requests(receiver.local.member);
    for payload in [sender.local.log_summary().to_bytes(), Bytes::new()] {
        link.request(Kind::Echo, payload, Duration::from_secs(60)).await.unwrap();
        assert!(receiver.local.forks.peer_commits.lock().contains_key(&sender.local.member));
    }
}
