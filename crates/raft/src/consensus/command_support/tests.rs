use std::io;

use storage::Note;
use store::Reply;
use store::v2::{New, Path, Request, UnixNanos, Write};

use super::*;
use crate::harness::{
    Member, answered, cluster, config, introduce, leader, listen_at, put, start_with, until,
};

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
    let own = |kind: u8| is_confirmation(Ok(answer(&PeerReleases::default(), &[kind])));
    assert_eq!(own(CommandKind::V2 as u8), Ok(true));
    assert_eq!(own(200), Err(Error::NotCapable));
    assert_eq!(is_confirmation(Err(LinkError::Failed(unknown))), Err(Error::NotCapable));
    let lost = LinkError::NotSent(io::ErrorKind::NotConnected.into());
    assert_eq!(is_confirmation(Err(lost)), Ok(false));
}

#[test]
fn silent_member_must_have_been_seen_and_never_last_as_the_first_release() {
    let (later, first) = (Some(Release::Later), Some(Release::First));
    for (seen, expected) in [([None, None], false), ([None, later], true), ([later, first], false)]
    {
        let answers = seen.map(|release| {
            let releases = PeerReleases::default();
            if let Some(release) = release {
                releases.record(7, release);
            }
            Ok(answer(&releases, &[CommandKind::V2 as u8, 7, 0, 0, 0, 0, 0, 0, 0]))
        });
        assert_eq!(is_remembered_as_later(Vec::from(answers)), expected, "{seen:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn first_v2_key_is_written_without_a_known_member_after_a_restart() {
    let (plan, mut members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    until("the releases on disk", || {
        members.iter().all(|member| {
            let note = member.node.shared().local.data_dir.note(Note::Releases);
            note.is_ok_and(|lines| lines.lines().count() == 4)
        })
    })
    .await;
    members.remove(leader(&members).await).node.kill().await;
    let mut stopped = Vec::new();
    for member in members {
        member.node.shutdown().await;
        stopped.push((member.directory, member.url));
    }
    let mut survivors = Vec::new();
    for (directory, url) in stopped {
        let config = config(&plan, directory.path(), listen_at(&url).await, &url);
        survivors.push(start_with(config, directory, url).await);
    }
    put(&survivors[0].node, "k", "v").await;
    assert_eq!(write_v2(&survivors[0]).await, Ok(Index(1)));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn member_that_has_never_started_does_not_prevent_the_first_v2_key() {
    // Without `introduce`, no member has published its name.
    let (_, mut members) = cluster(3, 100_000, 100_000).await;
    let absent = members.remove((leader(&members).await + 1) % 3);
    absent.node.kill().await;
    put(&members[0].node, "k", "v").await;
    // Rules out that a remembered handshake lets the write pass.
    members[0].node.shared().local.releases.record(absent.node.member_id().0, Release::First);
    assert_eq!(write_v2(&members[0]).await, Ok(Index(1)));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rollback_that_another_member_has_seen_prevents_the_first_v2_key() {
    let (_, mut members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    let stopped = members.remove((leader(&members).await + 1) % 3);
    stopped.node.kill().await;
    put(&members[0].node, "k", "v3 still works").await;
    members[1].node.shared().local.releases.record(stopped.node.member_id().0, Release::First);
    let refused = write_v2(&members[0]).await;
    assert!(matches!(refused, Err(Error::Unavailable(_))), "{refused:?}");
    assert_eq!(index(&members[0]), Index(0));
}

#[test]
fn earlier_releases_deny_support_for_limits() {
    let own = answer(&PeerReleases::default(), &[limits::LIMITS]);
    assert_eq!(limits::own_support(Ok(own)), Some(true));
    let as_command_kind =
        Bytes::from(vec![u8::from(CommandKind::is_known(limits::ENFORCES_LIMITS))]);
    assert_eq!(limits::own_support(Ok(as_command_kind)), Some(false));
    let failed = |error| limits::own_support(Err(LinkError::Failed(error)));
    assert_eq!(failed(Error::Internal("question 206 is not known".to_owned())), Some(false));
    assert_eq!(failed(Error::Stopped), None);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopped_member_prevents_only_the_first_limit_and_only_after_a_rollback() {
    let (_, mut members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    let stopped = members.remove((leader(&members).await + 1) % 3);
    stopped.node.kill().await;
    let (node, id) = (&members[0].node, stopped.node.member_id().0);
    put(node, "k", "v").await;
    assert_eq!(node.check_limit_support().await, Ok(()));

    members[1].node.shared().local.releases.record_limit_support(id, false);
    let refused = node.check_limit_support().await.expect_err("rolled back");
    assert!(refused.text().contains(&format!("({id:x})")), "{refused:?}");

    let limit = api::limits::Limit::from_text("keys=1/prefix=a").expect("a limit");
    node.propose_op(Op::Limit(Box::new(limit))).await.expect("set");
    assert_eq!(node.check_limit_support().await, Ok(()));
}
