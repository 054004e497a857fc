use std::io;

use store::Reply;
use store::v2::{New, Path, Request, UnixNanos, Write};

use super::*;
use crate::harness::{Member, answered, cluster, introduce, leader, put, until};

fn set() -> Op {
    let path = Path::parse("/a").expect("a path");
    Op::V2(Request { at: UnixNanos(1), write: Write::Set(path, New::default()) })
}

fn index(member: &Member) -> Index {
    member.node.store().read(|store| store.v2().index())
}

async fn write_v2(member: &Member) -> Result<Index, Error> {
    match answered(async || member.node.propose_op(set()).await).await? {
        Reply::V2(Ok(event)) => Ok(event.index()),
        other => panic!("a write is answered by an event, not by {other:?}"),
    }
}

#[test]
fn member_that_rejects_the_query_does_not_support_the_command() {
    let unknown = Error::Internal("question 206 is not known to this release".to_owned());
    assert_eq!(verdict(Ok(answer(&[CommandKind::V2 as u8]))), Ok(()));
    assert_eq!(verdict(Ok(answer(&[200]))), Err(Error::NotCapable));
    assert_eq!(verdict(Err(LinkError::Failed(unknown))), Err(Error::NotCapable));
    let lost = LinkError::NotSent(io::ErrorKind::NotConnected.into());
    assert!(matches!(verdict(Err(lost)), Err(Error::Unavailable(_))));
}

/// A member that is down might run release 0.1, which is ruled out once a v2 key exists.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_first_v2_key_needs_every_member() {
    let (_, mut members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    let follower = (leader(&members).await + 1) % 3;
    assert_eq!(write_v2(&members[follower]).await, Ok(Index(1)));
    until("the key everywhere", || members.iter().all(|member| index(member) == Index(1))).await;
    let stopped = members.remove(follower);
    stopped.node.kill().await;
    for (number, member) in members.iter().enumerate() {
        assert_eq!(write_v2(member).await, Ok(Index(number as u64 + 2)));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_every_member_there_is_no_first_v2_key() {
    let (_, mut members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    let stopped = members.remove((leader(&members).await + 1) % 3);
    stopped.node.kill().await;
    let refused = write_v2(&members[0]).await;
    assert!(matches!(refused, Err(Error::Unavailable(_))), "{refused:?}");
    put(&members[0].node, "k", "v3 still works").await;
    assert_eq!(index(&members[0]), Index(0));
}
