use super::snapshot_index;
use crate::harness::{cluster, get, introduce, leader, put, until};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_gives_up_what_all_have_and_keeps_what_one_lacks() {
    let (_, mut members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    members.iter().for_each(|member| member.node.stand_for_election(false));
    let leading = members.remove(leader(&members).await);
    let node = &leading.node;
    put(node, "a", "1").await;
    let common = node.status().applied_index;
    let purged = || {
        node.shared().snapshot_trigger.hurry();
        node.log().state().0.map_or(0, |position| position.index)
    };
    until("the purge", || purged() >= common).await;

    members[0].node.kill().await;
    let held = members[0].node.log().state().1.expect("entries").index;
    // The second snapshot begins after the purge that follows the first.
    for value in ["2", "3"] {
        put(node, "a", value).await;
        let applied = node.status().applied_index;
        until("a snapshot", || purged() > held || snapshot_index(node.shared()) >= Some(applied))
            .await;
    }
    assert!(purged() <= held);
    assert_eq!(get(&members[1].node, "a").await.as_deref(), Some("3"));
}
