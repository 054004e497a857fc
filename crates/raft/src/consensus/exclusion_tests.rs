//! A removed member runs for another election timeout. Together with other removed members it could form a quorum of
//! the old membership in that time, as after `--force-new-cluster` on another member.

use api::Error;
use api::etcdserverpb::PutRequest;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::VoteRequest;
use store::{Op, Outcome};

use crate::Node;
use crate::harness::{Member, cluster, get, introduce, leader, listeners, until};
use crate::model::types::Vote;
use crate::peer::NetworkFactory;

/// Three members that start no elections by themselves. The leader is first, and all logs are equal.
async fn three() -> Vec<Member> {
    let (_, mut members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    members.iter().for_each(|member| member.node.stand_for_election(false));
    let leading = leader(&members).await;
    members.swap(0, leading);
    get(&members[0].node, "k").await;
    let last = |member: &Member| member.node.log().state().1;
    until("equal logs", || members.iter().all(|member| last(member) == last(&members[0]))).await;
    members
}

fn tell_of_removal(member: &Member) {
    member.node.shared().local.handle_removal_notice();
}

async fn stopped(member: &Member) {
    until("the removed member to stop", || member.hooks.fatal().is_some()).await;
}

async fn write(node: &Node) -> Outcome {
    node.propose_op(Op::Put(PutRequest { key: "lost".into(), ..PutRequest::default() })).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removed_follower_confirms_no_write_or_read() {
    let members = three().await;
    members[2].node.kill().await;
    tell_of_removal(&members[1]);
    tokio::select! {
        Ok(_) = write(&members[0].node) => panic!("a write was acknowledged"),
        Ok(()) = members[0].node.read_index() => panic!("a linearizable read was served"),
        () = stopped(&members[1]) => {}
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removed_member_does_not_use_the_quorum_of_the_others() {
    assert_serves_no_client(&three().await[1]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removed_only_voter_serves_no_client() {
    let (_, members) = cluster(1, 100_000, 100_000).await;
    introduce(&members).await;
    let (_learner, url) = listeners(1).await.remove(0);
    members[0].node.member_add(vec![url], true).await.expect("a new learner");
    assert_serves_no_client(&members[0]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removed_single_member_serves_no_client() {
    let (_, members) = cluster(1, 100_000, 100_000).await;
    get(&members[0].node, "k").await;
    assert_serves_no_client(&members[0]).await;
}

async fn assert_serves_no_client(removed: &Member) {
    let node = &removed.node;
    tell_of_removal(removed);
    assert_eq!(write(node).await.err(), Some(Error::HasLeft));
    assert!(!node.leads_undisputed(), "it would renew leases");
    let (_socket, new_url) = listeners(1).await.remove(0);
    tokio::select! {
        Ok(()) = node.read_index() => panic!("a linearizable read was served"),
        Ok(_) = node.call_leader(7, "abc".into()) => panic!("a lease could be renewed"),
        Ok(()) = node.member_update(node.member_id(), vec![new_url]) => panic!("the membership was changed"),
        () = stopped(removed) => {}
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removed_leader_commits_nothing_for_its_followers() {
    let members = three().await;
    members[2].node.kill().await;
    tell_of_removal(&members[0]);
    tokio::select! {
        Ok(_) = write(&members[1].node) => panic!("a write was acknowledged"),
        Ok(()) = members[1].node.read_index() => panic!("a linearizable read was served"),
        () = stopped(&members[0]) => {}
    }
}

/// Regression test: the removal only turned elections off, and the agent turned them on again.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removed_member_neither_requests_nor_grants_votes() {
    for removed in [None, Some(1), Some(2)] {
        let members = three().await;
        members[0].node.kill().await;
        removed.inspect(|at| tell_of_removal(&members[*at]));
        let (candidate, voter) = (members[1].node.shared(), members[2].node.member_id().0);
        let peer = candidate.membership().get_node(&voter).cloned().expect("a member");
        let mut network = NetworkFactory(candidate.pool.clone()).new_client(voter, &peer).await;
        let vote = Vote::new(members[1].node.term() + 1, candidate.local.member);
        let last = candidate.raft.data_metrics().borrow_watched().last_log;
        let followed = candidate.raft.metrics().borrow_watched().vote;
        // As after a leadership transfer, so that the old leader's lease does not matter.
        let request = VoteRequest {
            leadership_transfer_from: Some(followed),
            ..VoteRequest::new(vote, last)
        };
        let response = network.vote(request, RPCOption::new(candidate.request_timeout)).await;
        assert_eq!(response.is_ok_and(|it| it.vote_granted), removed.is_none(), "{removed:?}");
    }
}
