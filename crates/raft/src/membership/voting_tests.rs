//! Adding a member to an even number of voters: whichever member is lost meanwhile, two of three keep a quorum.

use std::sync::atomic::Ordering;
use std::time::Duration;

use api::Error;
use store::MemberId;
use tokio::net::TcpListener;
use tokio::sync::watch;

use super::joining_member_tests::Slow;
use crate::harness::{self as common, Member, Plan};
use crate::harness::{cluster, introduce, leader, listeners, publish, put, settled, until};
use crate::model::timers::LEARNER_SILENCE_MAX;
use crate::node::Node;
use crate::{JoinProgress, join};

/// Starts two members and reserves an address for a third. The members take a snapshot every `snapshot_count` entries
/// and purge the whole log behind it.
async fn two_and_an_address(snapshot_count: u64) -> (Vec<Member>, TcpListener, String) {
    let (_, members) = cluster(2, snapshot_count, 1).await;
    introduce(&members).await;
    until("both incarnations to be recorded", || {
        members.iter().all(|member| member.node.incarnations_recorded() == 2)
    })
    .await;
    let (listener, url) = listeners(1).await.pop().expect("an address");
    (members, listener, url)
}

/// How a member that was added by hand is started, with etcd's flags.
fn plan(members: &[Member], url: &str) -> Plan {
    let urls = members.iter().map(|member| member.url.clone()).chain([url.to_owned()]);
    let initial_members = urls.map(|url| (url.clone(), vec![url])).collect();
    Plan { initial_members, join: true, snapshot_count: LONG_LOG, catchup: LONG_LOG }
}

async fn start_added(members: &[Member], listener: TcpListener, url: String) -> Member {
    common::start(&plan(members, &url), listener, url).await
}

/// More entries than any test here writes.
const LONG_LOG: u64 = 100_000;

/// Few enough entries that a joining member needs a snapshot.
const SHORT_LOG: u64 = 10;

fn votes(node: &Node, id: MemberId) -> bool {
    node.members().iter().any(|member| member.id == id && member.votes)
}

/// One of two members dies permanently between the addition of a third member and that member's first start.
async fn go_on_without(is_leader_lost: bool) {
    let (mut members, listener, url) = two_and_an_address(LONG_LOG).await;
    let leading = leader(&members).await;
    let added = members[leading].node.member_add(vec![url.clone()], false).await;
    let added = added.expect("a new member").id;
    // Writes do not wait for a member that never starts.
    for member in &members {
        until("its vote", || votes(&member.node, added)).await;
        put(&member.node, "before", "v").await;
    }
    let lost = if is_leader_lost { leading } else { 1 - leading };
    let lost = members.remove(lost);
    lost.node.shutdown().await;
    drop(lost);
    let third = start_added(&members, listener, url).await;
    assert_eq!(third.node.member_id(), added);
    for member in members.iter().chain([&third]) {
        put(&member.node, "after", "v").await;
        assert_eq!(common::get(&member.node, "before").await.as_deref(), Some("v"));
    }
    until("the new member's incarnation to be recorded", || {
        members[0].node.incarnations_recorded() == 3
    })
    .await;
    for member in members.iter().chain([&third]) {
        assert_eq!(member.hooks.fatal(), None);
        member.node.shutdown().await;
    }
}

/// Regression test: the new member stayed a learner until it had caught up, and promoting it needed the lost
/// member.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn quorum_survives_follower_loss_before_the_third_member_starts() {
    go_on_without(false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn quorum_survives_leader_loss_before_the_third_member_starts() {
    go_on_without(true).await;
}

/// One of two members is lost while the new member installs a snapshot. The other has no quorum until that
/// finishes, and must not restart the transfer.
async fn go_on_after_a_snapshot(is_leader_lost: bool) {
    let (mut members, listener, url) = two_and_an_address(SHORT_LOG).await;
    for _ in 0..3 * SHORT_LOG {
        put(&members[0].node, "k", "v").await;
    }
    until("purged logs", || {
        let purged = |member: &Member| member.node.log().state().0.map_or(0, |purged| purged.index);
        members.iter().all(|member| purged(member) > SHORT_LOG)
    })
    .await;
    let leading = leader(&members).await;
    members[leading].node.member_add(vec![url.clone()], false).await.expect("a new member");
    let directory = tempfile::tempdir().expect("a temporary directory");
    let config = common::config(&plan(&members, &url), directory.path(), listener, &url);
    let (hooks, go_on) = Slow::new();
    let third = Node::start(config, hooks.clone()).await.expect("a fresh member");
    until("an installation", || hooks.has_begun.load(Ordering::Acquire)).await;
    let lost = members.remove(if is_leader_lost { leading } else { 1 - leading });
    lost.node.shutdown().await;
    drop(lost);
    let left = &members[0].node;
    until("quorum loss", || left.status().leader.is_none()).await;
    drop(go_on);
    for node in [left, &third] {
        put(node, "after", "v").await;
    }
    for node in [left, &third] {
        node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn quorum_survives_follower_loss_while_the_third_member_installs_a_snapshot() {
    go_on_after_a_snapshot(false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn quorum_survives_leader_loss_while_the_third_member_installs_a_snapshot() {
    go_on_after_a_snapshot(true).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn quorum_survives_member_loss_before_the_joining_member_catches_up() {
    let (mut members, listener, url) = two_and_an_address(LONG_LOG).await;
    let seeds = [members[0].url.clone(), members[1].url.clone()];
    let directory = tempfile::tempdir().expect("a temporary directory");
    let config = common::joining(directory.path(), listener, &url, "new", &seeds);
    let (progress, seen) = watch::channel(JoinProgress::Inspecting);
    join(&config, &progress).await.expect("the join request is accepted");
    let JoinProgress::Granted { member: id, .. } = seen.borrow().clone() else { panic!("granted") };
    let lost = members.remove(leader(&members).await);
    lost.node.shutdown().await;
    drop(lost);
    let third = common::start_with(config, directory, url).await;
    publish(&third.node, "new").await;
    settled(&members[0].node, 3).await;
    assert!(votes(&members[0].node, id));
    for member in members.iter().chain([&third]) {
        put(&member.node, "after", "v").await;
    }
    for member in members.iter().chain([&third]) {
        member.node.shutdown().await;
    }
}

/// Two members that have granted a join request, and the ID of the new member, which never starts.
async fn two_and_a_joining_member() -> (Vec<Member>, MemberId) {
    let (members, listener, url) = two_and_an_address(LONG_LOG).await;
    let seeds = [members[0].url.clone(), members[1].url.clone()];
    let directory = tempfile::tempdir().expect("a temporary directory");
    let config = common::joining(directory.path(), listener, &url, "new", &seeds);
    let (progress, seen) = watch::channel(JoinProgress::Inspecting);
    join(&config, &progress).await.expect("the join request is accepted");
    let JoinProgress::Granted { member: id, .. } = seen.borrow().clone() else { panic!("granted") };
    until("its vote", || members.iter().all(|member| votes(&member.node, id))).await;
    (members, id)
}

/// The new member votes from its admission, and must be removed if it never starts.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn joining_voter_that_never_starts_is_removed() {
    let (members, id) = two_and_a_joining_member().await;
    let long = LEARNER_SILENCE_MAX.saturating_mul(2);
    until("its removal", || {
        for controller in members.iter().map(|member| member.node.controller()) {
            if controller.shared.leads_since().is_some() {
                controller.shared.pretend_to_lead_for(long);
                controller.shared.local.pretend_silence(id.0, long);
            }
        }
        members.iter().all(|member| member.node.was_removed(id))
    })
    .await;
    until("the end of its join", || members[0].node.operation().is_none()).await;
    assert_eq!(members[0].node.voters(), 2);
    for member in &members {
        member.node.shutdown().await;
    }
}

/// The removal could not be committed, and the new member could no longer restore the quorum if it started after
/// all.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn late_joining_voter_is_kept_when_another_member_has_died() {
    let (mut members, id) = two_and_a_joining_member().await;
    let leading = members.remove(leader(&members).await);
    let controller = leading.node.controller();
    let alone = controller.changing.lock().await;
    members[0].node.shutdown().await;
    let long = LEARNER_SILENCE_MAX.saturating_mul(2);
    controller.shared.pretend_to_lead_for(long);
    controller.shared.local.pretend_silence(id.0, long);
    let driven = tokio::time::timeout(common::PATIENCE, controller.drive()).await;
    assert_eq!(driven, Ok(Err(Error::Unhealthy)));
    assert_eq!(controller.shared.membership().voter_ids().count(), 3, "its removal has begun");
    assert!(votes(&leading.node, id));
    drop(alone);
    leading.node.shutdown().await;
}

/// Adds a member that never starts.
async fn add(node: &Node, url: &str, is_learner: bool) -> Result<(), Error> {
    common::answered(async || match node.member_add(vec![url.to_owned()], is_learner).await {
        // An earlier attempt, whose response was lost, added the member.
        Err(Error::PeerUrlExist) => Ok(()),
        answer => answer.map(drop),
    })
    .await
}

/// etcd's rule: the live members, and those that have ever started, must each form a quorum of the cluster
/// including the new member. Regression test: all members had to be alive, so a dead one had to be removed first.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replacement_is_added_while_the_dead_member_is_still_one_of_five() {
    let (_, mut members) = cluster(5, LONG_LOG, 1).await;
    introduce(&members).await;
    let lost = async |members: &mut Vec<Member>| {
        let lost = members.remove((leader(members).await + 1) % members.len());
        lost.node.shutdown().await;
    };
    lost(&mut members).await;
    let urls: Vec<String> = listeners(5).await.into_iter().map(|(_, url)| url).collect();
    let node = &members[0].node;
    assert_eq!(add(node, &urls[0], true).await, Ok(()), "a learner: four of six");
    assert_eq!(add(node, &urls[1], true).await, Err(Error::TooManyLearners));
    assert_eq!(add(node, &urls[2], false).await, Ok(()), "a voter: four of six");
    assert_eq!(add(node, &urls[3], false).await, Ok(()), "four of seven, five have started");
    assert_eq!(add(node, &urls[4], false).await, Err(Error::Unhealthy), "four of eight");
    // None of the added members votes: a sixth voter would increase the quorum size.
    assert_eq!(node.voters(), 5);
    lost(&mut members).await;
    for member in &members {
        put(&member.node, "after", "v").await;
    }
    for member in &members {
        member.node.shutdown().await;
    }
}

/// Promoting a learner that died after catching up would make every write wait for it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dead_learner_is_not_promoted_if_that_would_lose_quorum() {
    let (_, mut members) = cluster(1, LONG_LOG, 1).await;
    let first = members.pop().expect("one");
    put(&first.node, "k", "v").await;
    publish(&first.node, "m0").await;
    let (listener, url) = listeners(1).await.pop().expect("an address");
    let learner = first.node.member_add(vec![url.clone()], true).await.expect("a learner").id;
    let second = start_added(std::slice::from_ref(&first), listener, url).await;
    let controller = first.node.controller();
    until("all of the log", || {
        let (matching, last) = controller.shared.progress_of(learner.0);
        matching == last
    })
    .await;
    second.node.shutdown().await;
    let limit = 2 * controller.shared.election_timeout + Duration::from_millis(100);
    until("its silence", || controller.shared.local.silence_of(learner.0) > limit).await;
    assert_eq!(first.node.member_promote(learner).await, Err(Error::LearnerNotReady));
    put(&first.node, "after", "v").await;
    first.node.shutdown().await;
}
