//! Detection of silent database corruption, and the CORRUPT alarm.

use std::time::Duration;

use quorate_tests::{
    Client, Cluster, ClusterConfig, Member, Server, WebRequest, eventually, fetch, pb,
};
use store::{Change, Revision, v2};
use tonic::Code;

use crate::forged::forge;

const CORRUPT: i32 = 2;
/// The text clients match on.
const CORRUPT_ERROR: &str = "etcdserver: corrupt cluster";

async fn put(client: &Client, key: &str, value: &str) -> i64 {
    let request = pb::PutRequest {
        key: key.to_owned().into(),
        value: value.to_owned().into(),
        ..Default::default()
    };
    eventually(&format!("a put of {key} succeeds"), async || client.put(request.clone()).await.ok())
        .await
        .header
        .unwrap()
        .revision
}

fn get(key: &str) -> pb::RangeRequest {
    pb::RangeRequest { key: key.to_owned().into(), ..Default::default() }
}

async fn fill(client: &Client, count: usize) {
    for number in 0..count {
        put(client, &format!("k{number}"), "value").await;
    }
}

/// Stops the member, removes the row written at `revision`, and restarts the member. No checksum shows such a loss, which a
/// fault of the member itself could cause.
async fn damage(member: &mut Member, revision: i64) {
    stop(member).await;
    forge(member, |_| vec![Change::RowsRemoved(vec![Revision::new(revision, 0)])]);
    member.start();
}

async fn stop(member: &mut Member) {
    member.terminate();
    member.exits_within(Duration::from_secs(15)).await;
}

async fn id(client: &Client) -> u64 {
    client.status(pb::Empty {}).await.unwrap().header.unwrap().member_id
}

async fn corrupt_members(client: &Client) -> Vec<u64> {
    let ask = pb::AlarmRequest { alarm: CORRUPT, ..Default::default() };
    let alarms = client.alarm(ask).await.map(|answer| answer.alarms).unwrap_or_default();
    alarms.iter().map(|alarm| alarm.member_id).collect()
}

async fn named(client: &Client, ids: &[u64]) {
    eventually("the CORRUPT alarm is raised", async || {
        (corrupt_members(client).await == ids).then_some(())
    })
    .await;
}

async fn refuses(client: &Client) {
    let put = pb::PutRequest { key: "x".into(), ..Default::default() };
    let grant = pb::LeaseGrantRequest { ttl: 60, id: 0 };
    let serializable = pb::RangeRequest { serializable: true, ..get("k1") };
    for answer in [
        client.put(put).await.map(drop),
        client.range(get("k1")).await.map(drop),
        client.range(serializable).await.map(drop),
        client.lease_grant(grant).await.map(drop),
    ] {
        let status = answer.expect_err("it must not serve");
        assert_eq!((status.code(), status.message()), (Code::DataLoss, CORRUPT_ERROR));
    }
}

async fn ready(member: &Member, path: &str) -> (u16, String) {
    let page = fetch(WebRequest::get(&member.client_address(), path)).await.unwrap();
    (page.status.as_u16(), page.body)
}

fn checked_often() -> ClusterConfig {
    ClusterConfig::of(3).flag("--corrupt-check-time=300ms")
}

pub async fn corrupt_follower_is_fenced_while_the_others_serve(server: Server) {
    let mut cluster = Cluster::start(&server, checked_often()).await;
    fill(&cluster.client(), 20).await;
    let follower = cluster.follower().await;
    damage(&mut cluster.members[follower], 7).await;
    let client = cluster.members[follower].client();
    let corrupt = eventually("the member", async || match client.status(pb::Empty {}).await {
        Ok(status) => Some(status.header.unwrap().member_id),
        Err(_) => None,
    })
    .await;
    named(&client, &[corrupt]).await;
    refuses(&client).await;
    let (status, body) = ready(&cluster.members[follower], "/readyz").await;
    assert_eq!(status, 503);
    assert!(body.contains("[-]data_corruption failed: alarm activated: CORRUPT"), "{body}");

    // The other members keep serving and stay healthy for a load balancer.
    for (index, member) in
        cluster.members.iter().enumerate().filter(|(index, _)| *index != follower)
    {
        let client = member.client();
        named(&client, &[corrupt]).await;
        put(&client, "k", &index.to_string()).await;
        let (status, body) = ready(member, "/readyz").await;
        assert_eq!(status, 200, "{body}");
        let (status, body) = ready(member, "/health").await;
        assert_eq!(status, 200, "{body}");
    }

    // The alarm survives a restart, until an operator clears it.
    stop(&mut cluster.members[follower]).await;
    cluster.members[follower].start();
    eventually("the member is still fenced after a restart", async || {
        let status =
            client.range(pb::RangeRequest { serializable: true, ..get("k1") }).await.err()?;
        (status.code() == Code::DataLoss).then_some(())
    })
    .await;
}

pub async fn a_member_with_other_v2_keys_is_fenced(server: Server) {
    let mut cluster = Cluster::start(&server, checked_often()).await;
    quorate_tests::v2::write(&cluster.members[0], "PUT keys/a?value=right").await;
    let follower = cluster.follower().await;
    let member = &mut cluster.members[follower];
    quorate_tests::v2::write(member, "GET keys/a?quorum=true").await;
    let corrupt = id(&member.client()).await;
    stop(member).await;
    forge(member, |_| {
        let wrong = v2::New { value: "wrong".into(), ..v2::New::default() };
        let write = v2::Write::Set(v2::Path::parse("/a").unwrap(), wrong);
        let applied = v2::Tree::default().apply(&v2::Request { at: v2::UnixNanos(5), write });
        applied.unwrap().into_iter().map(|applied| Change::V2(applied.into())).collect()
    });
    member.start();
    named(&member.client(), &[corrupt]).await;
}

/// The corrupt member has the last acknowledged write, and the only other live member does not.
pub async fn corrupt_member_campaigns_when_no_other_can_win(server: Server) {
    let mut cluster = Cluster::start(&server, checked_often()).await;
    fill(&cluster.client(), 20).await;
    let follower = cluster.follower().await;
    let corrupt = id(&cluster.members[follower].client()).await;
    damage(&mut cluster.members[follower], 7).await;
    let leader = cluster.leader().await;
    named(&cluster.members[leader].client(), &[corrupt]).await;
    let leader = cluster.leader().await;
    let late = 3 - leader - follower;

    cluster.members[late].kill();
    let acknowledged = put(&cluster.members[leader].client(), "k", "v").await;
    cluster.members[leader].kill();
    cluster.members[late].start();
    let client = cluster.members[late].client();
    assert!(put(&client, "k", "w").await > acknowledged);
    eventually("a leader that is not corrupt", async || {
        let status = client.status(pb::Empty {}).await.ok()?;
        (status.leader != corrupt && status.leader != 0).then_some(())
    })
    .await;
}

/// The only other member left is so far behind that it needs a snapshot.
pub async fn a_corrupt_leader_sends_no_snapshot(server: Server) {
    let shape = checked_often().flag("--snapshot-count=5").flag("--snapshot-catchup-entries=2");
    let mut cluster = Cluster::start(&server, shape).await;
    fill(&cluster.client(), 20).await;
    let follower = cluster.follower().await;
    let corrupt = id(&cluster.members[follower].client()).await;
    damage(&mut cluster.members[follower], 7).await;
    named(&cluster.members[follower].client(), &[corrupt]).await;
    let leader = cluster.leader().await;
    let late = 3 - leader - follower;

    cluster.members[late].kill();
    for number in 0..40 {
        put(&cluster.members[leader].client(), "k", &number.to_string()).await;
    }
    cluster.members[leader].kill();
    cluster.members[late].start();
    eventually("the corrupt leader asks for an operator", async || {
        cluster.members[follower].log().contains("corrupt_leader").then_some(())
    })
    .await;
    cluster.members[leader].start();
    let client = cluster.members[late].client();
    let found = eventually("a read", async || client.range(get("k5")).await.ok()).await;
    assert_eq!(found.kvs[0].value, "value");
}

/// Two members disagree while the third, which could break the tie, is restarting.
pub async fn a_member_that_restarts_is_waited_for_when_two_differ(server: Server) {
    let mut cluster = Cluster::start(&server, checked_often()).await;
    fill(&cluster.client(), 20).await;
    let follower = cluster.follower().await;
    let corrupt = id(&cluster.members[follower].client()).await;
    let leader = cluster.leader().await;
    let away = 3 - leader - follower;
    cluster.members[away].kill();
    damage(&mut cluster.members[follower], 7).await;
    cluster.members[follower].ready().await;
    cluster.members[away].start();
    for member in &cluster.members {
        named(&member.client(), &[corrupt]).await;
    }
    put(&cluster.members[away].client(), "k", "v").await;
}

pub async fn corrupt_leader_transfers_leadership(server: Server) {
    let mut cluster = Cluster::start(&server, checked_often()).await;
    fill(&cluster.client(), 20).await;
    let victim = cluster.follower().await;
    let client = cluster.members[victim].client();
    let corrupt = id(&client).await;
    // Before the next hash check, the member is stopped, damaged, restarted and made leader.
    damage(&mut cluster.members[victim], 7).await;
    let leader = cluster.leader().await;
    let target = pb::MoveLeaderRequest { target_id: corrupt };
    // The member may already be fenced; then it does not campaign, or transfers leadership back.
    let _ = cluster.members[leader].client().move_leader(target).await;
    named(&client, &[corrupt]).await;
    eventually("another leader", async || {
        let status = client.status(pb::Empty {}).await.ok()?;
        (status.leader != corrupt && status.leader != 0).then_some(())
    })
    .await;
    refuses(&client).await;
    let other = (victim + 1) % 3;
    put(&cluster.members[other].client(), "k", "v").await;
}

pub async fn hashes_are_compared_after_a_compaction(server: Server) {
    let shape = ClusterConfig::of(3)
        .flag("--feature-gates=CompactHashCheck=true")
        .flag("--compact-hash-check-time=200ms");
    let mut cluster = Cluster::start(&server, shape).await;
    fill(&cluster.client(), 20).await;
    let follower = cluster.follower().await;
    let corrupt = id(&cluster.members[follower].client()).await;
    damage(&mut cluster.members[follower], 7).await;
    cluster.members[follower].ready().await;
    let other = cluster.members[(follower + 1) % 3].client();
    assert!(corrupt_members(&other).await.is_empty(), "nothing has been compacted yet");
    other.compact(pb::CompactionRequest { revision: 15, physical: false }).await.unwrap();
    named(&other, &[corrupt]).await;
    refuses(&cluster.members[follower].client()).await;
    put(&other, "k", "v").await;
}

pub async fn without_a_majority_hash_the_whole_cluster_is_fenced(server: Server) {
    let shape = ClusterConfig::of(2).flag("--corrupt-check-time=300ms");
    let mut cluster = Cluster::start(&server, shape).await;
    fill(&cluster.client(), 20).await;
    damage(&mut cluster.members[1], 7).await;
    for client in cluster.clients() {
        named(&client, &[0]).await;
        refuses(&client).await;
    }
    // As in etcd, an operator can clear the alarm. The next hash check raises it again.
    let take_back = pb::AlarmRequest { action: 2, member_id: 0, alarm: CORRUPT };
    cluster.client().alarm(take_back).await.unwrap();
    named(&cluster.client(), &[0]).await;
}

pub async fn a_corrupt_member_does_not_start_with_the_initial_check(server: Server) {
    let shape = ClusterConfig::of(3).flag("--feature-gates=InitialCorruptCheck=true");
    let mut cluster = Cluster::start(&server, shape).await;
    fill(&cluster.client(), 20).await;
    let follower = cluster.follower().await;
    // An uncorrupted member passes the initial corruption check.
    stop(&mut cluster.members[follower]).await;
    cluster.members[follower].start();
    cluster.members[follower].ready().await;

    let member = &mut cluster.members[follower];
    damage(member, 7).await;
    let status = member.exits_within(Duration::from_secs(30)).await;
    assert!(!status.success());
    let log = member.log();
    assert!(log.contains("replace this member"), "{log}");
    put(&cluster.members[(follower + 1) % 3].client(), "k", "v").await;
}

pub async fn identical_members_raise_no_alarm(server: Server) {
    let shape = ClusterConfig::of(3)
        .flag("--corrupt-check-time=50ms")
        .flag("--feature-gates=CompactHashCheck=true,InitialCorruptCheck=true")
        .flag("--compact-hash-check-time=50ms");
    let mut cluster = Cluster::start(&server, shape).await;
    for round in 0..12_i64 {
        let client = cluster.members[(round % 3) as usize].client();
        for number in 0..40 {
            put(&client, &format!("k{}", number % 7), &format!("{round}/{number}")).await;
        }
        let delete = pb::DeleteRangeRequest { key: "k3".into(), ..Default::default() };
        let revision = client.delete_range(delete).await.unwrap().header.unwrap().revision;
        let compact =
            pb::CompactionRequest { revision: revision - round, physical: round % 2 == 0 };
        client.compact(compact).await.unwrap();
        if round % 4 == 3 {
            let away = cluster.follower().await;
            cluster.members[away].kill();
            cluster.members[away].start();
            cluster.members[away].ready().await;
        }
    }
    for client in cluster.clients() {
        assert_eq!(corrupt_members(&client).await, Vec::<u64>::new());
    }
}
