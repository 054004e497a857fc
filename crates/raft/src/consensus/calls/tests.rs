use std::time::Duration;

use api::Error;
use futures::FutureExt;

use super::is_for_the_next;
use crate::Node;
use crate::harness::{cluster, introduce, leader, until};
use crate::model::operation::RemovalReason;
use crate::peer::LinkError;

/// Regression test: a client lost its lease when the leader failed, because the member that forwarded the renewal
/// returned an error immediately.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn forwarded_request_is_served_by_the_next_leader() {
    let (_, mut members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    let first = members.remove(leader(&members).await);
    let asked = &members[0].node;
    until("a leader that the follower knows", || {
        asked.status().leader == Some(first.node.member_id())
    })
    .await;
    first.node.kill().await;
    let answer = asked.call_leader(7, "abc".into()).await.expect("the next leader's answer");
    let expected = format!("{} asked 7: 3", asked.member_id());
    assert_eq!(String::from_utf8_lossy(&answer), expected);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leadership_is_disputed_once_a_transfer_starts() {
    let (_, mut members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    let leading = members.remove(leader(&members).await);
    // Leadership goes to a dead member, so that no other member leads for a while.
    let gone = members.pop().expect("a follower");
    gone.node.kill().await;
    until("a recent response from a quorum", || leading.node.leads_undisputed()).await;
    let given = leading.node.shared().transfer(gone.node.member_id(), Duration::ZERO).await;
    assert_eq!(given, Err(Error::TransferTookTooLong));
    assert!(!leading.node.leads_undisputed());
}

/// Regression test: the client got a lost-connection error and could not retry, because the member had exited.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn self_removal_succeeds_even_if_the_response_is_lost() {
    let answer =
        without_response(async |node| node.member_remove(node.member_id()).boxed().await).await;
    assert_eq!(answer, Ok(()));
}

/// Regression test: `quorate admin remove` repeated the request until the member exited.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn self_removal_by_the_admin_command_succeeds_even_if_the_response_is_lost() {
    let remove = async |node: &Node| {
        node.remove_member(node.member_id(), RemovalReason::Operator).boxed().await
    };
    assert_eq!(without_response(remove).await, Ok(()));
}

/// Calls `remove` on a follower, whose leader removes the follower and dies without a response.
async fn without_response<T>(remove: impl AsyncFnOnce(&Node) -> T) -> T {
    let (_, mut members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    let leading = members.remove(leader(&members).await).node;
    let (asked, controller) = (&members[0].node, leading.controller());
    let round_trip = || asked.call_leader(7, "abc".into()).boxed();
    round_trip().await.expect("an answer");
    let _never_answered = controller.changing.lock().await;
    let removing = async {
        // This follows the removal request on the same connection.
        round_trip().await.expect("an answer");
        controller.remove_from_membership(asked.member_id().0).await.expect("a quorum");
        until("the removal notice", || asked.was_removed(asked.member_id())).await;
        leading.kill().await;
    };
    tokio::join!(biased; remove(asked), removing).0
}

#[test]
fn membership_change_is_forwarded_again_only_if_it_has_not_started() {
    let not_sent = LinkError::NotSent(std::io::ErrorKind::ConnectionRefused.into());
    let not_begun = [not_sent, LinkError::Failed(Error::NotLeader)];
    assert!(not_begun.iter().all(|error| is_for_the_next(true, error)));
    let unknown = [LinkError::Unknown("lost"), LinkError::Failed(Error::LeaderChanged)];
    assert!(unknown.iter().all(|error| !is_for_the_next(true, error)));
    assert!(unknown.iter().all(|error| is_for_the_next(false, error)));
    let answered = LinkError::Failed(Error::MemberNotFound);
    assert!(!is_for_the_next(true, &answered) && !is_for_the_next(false, &answered));
}
