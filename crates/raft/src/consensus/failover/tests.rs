use std::sync::atomic::Ordering;

use openraft::async_runtime::watch::WatchReceiver;
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::VoteRequest;

use crate::harness::{cluster, get, introduce, leader, put, until};
use crate::model::types::Vote;
use crate::peer::NetworkFactory;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn exited_leader_is_replaced_without_an_election_timeout() {
    let (_, mut members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    // No election timeout has any effect from here on.
    members.iter().for_each(|member| member.node.shared().raft.runtime_config().elect(false));
    let first = members.remove(leader(&members).await);
    put(&first.node, "a", "1").await;
    // The follower whose turn comes first does not start elections.
    members.sort_by_key(|member| member.node.member_id());
    members[0].node.stand_for_election(false);
    assert_eq!(get(&members[1].node, "a").await.as_deref(), Some("1"));
    let last = |node: &crate::Node| node.log().state().1;
    until("the whole log", || last(&members[1].node) == last(&first.node)).await;
    for member in &members {
        let allowed_in = &member.node.shared().failover.allowed_in;
        until("the leader's answer", || allowed_in.load(Ordering::Acquire) == first.node.term())
            .await;
    }
    first.node.kill().await;
    drop(first);
    until("a successor", || members[1].node.status().is_leader).await;
    put(&members[0].node, "b", "2").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn follower_rejects_votes_again_once_its_leader_proves_alive() {
    let (_, mut members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    members.iter().for_each(|member| member.node.stand_for_election(false));
    let leading = members.remove(leader(&members).await);
    put(&members[0].node, "a", "1").await;
    let follower = members[0].node.shared();
    assert!(!follower.is_bound_again());
    let vote = follower.raft.metrics().borrow_watched().vote;
    follower.run_failover_round(vote).await;
    until("a heartbeat", || follower.is_bound_again()).await;
    assert!(leading.node.status().is_leader);
    // Use a pre-vote, because it has no effect even if a late heartbeat lets it succeed.
    let rival = members[1].node.shared();
    let peer = rival.membership().get_node(&follower.local.member).cloned().expect("a member");
    let mut network =
        NetworkFactory(rival.pool.clone()).new_client(follower.local.member, &peer).await;
    let request = VoteRequest::new(Vote::new(leading.node.term() + 1, rival.local.member), None);
    for _ in 0..10 {
        until("a heartbeat", || follower.is_bound_again()).await;
        let answer = network.pre_vote(request.clone(), RPCOption::new(rival.request_timeout)).await;
        if answer.is_err_and(|error| error.to_string().contains("in contact with its leader")) {
            return;
        }
    }
    panic!("every vote request reached raft");
}
