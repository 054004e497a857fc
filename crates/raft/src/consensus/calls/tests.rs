use std::time::Duration;

use api::Error;

use super::is_for_the_next;
use crate::harness::{cluster, introduce, leader, until};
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
    let (_, mut members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    let leading = members.remove(leader(&members).await).node;
    let (asked, controller) = (&members[0].node, leading.controller());
    let round_trip = async || asked.call_leader(7, "abc".into()).await.expect("an answer");
    round_trip().await;
    let _never_answered = controller.changing.lock().await;
    let removing = async {
        // This follows the removal request on the same connection.
        round_trip().await;
        controller.remove_from_membership(asked.member_id().0).await.expect("a quorum");
        until("the removal notice", || asked.shared().local.is_removed()).await;
        leading.kill().await;
    };
    let (answer, ()) = tokio::join!(biased; asked.member_remove(asked.member_id()), removing);
    assert_eq!(answer, Ok(()));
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
