//! Each member's incarnation is part of the replicated membership.

use std::sync::Arc;

use crate::common::{Recorder, cluster, config, leader, listen_at, put, start, until};
use api::etcdserverpb::PutRequest;
use quorate_raft::{Node, StartError};
use store::Op;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wiped_disk_is_refused_by_a_member_that_never_met_it() {
    let (plan, mut members) = cluster(3, 100_000, 100_000).await;
    for member in &members {
        put(&member.node, "k", "v").await;
    }
    for member in &members {
        until("all incarnations to be recorded", || member.node.incarnations_recorded() == 3).await;
    }
    let leading = members.remove(leader(&members).await);
    let (wiped, other) = (members.pop().expect("a follower"), members.pop().expect("the other"));
    for member in [&leading, &wiped, &other] {
        member.node.shutdown().await;
    }
    // Delete the other member's local pins, so that only the membership identifies data directories.
    std::fs::remove_file(other.directory.path().join("member/pins"))
        .expect("the member has pinned a peer");
    let (wiped_url, other_url, directory) = (wiped.url, other.url, other.directory);
    drop((wiped.node, other.node, wiped.directory));
    let listener = listen_at(&other_url).await;
    let hooks = Arc::<Recorder>::default();
    let other = Node::start(config(&plan, directory.path(), listener, &other_url), hooks)
        .await
        .expect("its own directory");
    let empty = start(&plan, listen_at(&wiped_url).await, wiped_url).await;
    // The empty disk must not count as the second vote of three.
    let request = PutRequest { key: "after".into(), ..PutRequest::default() };
    assert!(other.propose_op(Op::Put(request)).await.is_err(), "no quorum is left");
    assert_eq!(empty.node.status().leader, None);
    other.shutdown().await;
    empty.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn directory_with_another_incarnation_than_the_membership_does_not_start() {
    let (plan, mut members) = cluster(1, 100_000, 100_000).await;
    let member = members.pop().expect("one member");
    put(&member.node, "k", "v").await;
    member.node.shutdown().await;
    // Simulate an operator who writes an identity file by hand to replace a lost one.
    let path = member.directory.path().join("member/identity");
    let text = std::fs::read_to_string(&path).expect("an identity");
    let body: String = text
        .lines()
        .filter(|line| !line.starts_with("checksum"))
        .map(|line| match line.strip_prefix("incarnation ") {
            Some(_) => format!("incarnation {:032x}\n", 5),
            None => format!("{line}\n"),
        })
        .collect();
    let sealed = format!("{body}checksum {:08x}\n", crc32c::crc32c(body.as_bytes()));
    std::fs::write(&path, sealed).expect("a writable directory");
    let url = member.url.clone();
    let directory = member.directory;
    drop(member.node);
    let config = config(&plan, directory.path(), listen_at(&url).await, &url);
    match Node::start(config, Arc::<Recorder>::default()).await {
        Err(error @ StartError::IncarnationMismatch(_)) => {
            assert!(!error.to_string().contains('\n'), "{error}");
        }
        Err(error) => panic!("{error}"),
        Ok(_) => panic!("a foreign directory runs as the member"),
    }
}
