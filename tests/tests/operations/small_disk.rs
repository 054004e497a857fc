//! Small and full disks: the member must release the space that it does not need.

use std::time::Duration;

use quorate_tests::{
    Client, Cluster, ClusterConfig, Server, Tmpfs, eventually, eventually_within, noise, pb,
};
use tonic::Code;

use super::snapshot::{restored, save, write};

/// Deadline for a member to stop, start or free space, with a margin for busy machines.
const WITHIN: Duration = Duration::from_secs(60);
/// Writes of 50 kB that must fit: twice as many as an earlier version could store.
const WRITES_MIN: usize = 200;
/// If writes are rejected for longer than this, the disk counts as full.
const FULL_AFTER: Duration = Duration::from_secs(4);
/// Far less than fits.
const SMALL_BYTES: i64 = 5 << 20;
const CALL: Duration = Duration::from_secs(10);

/// Writes 50 kB, in values as Kubernetes has them.
async fn put(client: &Client, number: usize) -> Result<i64, tonic::Status> {
    let put = |part| pb::PutRequest {
        key: format!("k/{number:05}/{part}").into(),
        value: noise(1_000),
        ..Default::default()
    };
    let op = |part| pb::RequestOp { request: Some(pb::Request::Put(put(part))) };
    let request = pb::TxnRequest { success: (0..50).map(op).collect(), ..Default::default() };
    client.txn(request).await.map(|answer| answer.header.unwrap().revision)
}

async fn count(client: &Client) -> Option<i64> {
    let (key, range_end) = ("k/".into(), "k0".into());
    let request = pb::RangeRequest { key, range_end, count_only: true, ..Default::default() };
    client.range(request).await.ok().map(|answer| answer.count)
}

/// The result of filling a disk.
struct Filled {
    /// Writes that were acknowledged.
    written: usize,
    /// Whether one more write timed out, so that its outcome is unknown.
    has_unknown_write: bool,
}

/// Writes until the disk is full. Before that, writes are briefly rejected while the member frees space. Those are
/// retried only until enough is written, because filling the last bytes is slow.
async fn fill(client: &Client) -> Filled {
    for number in 0..2_000 {
        if number >= WRITES_MIN
            && let Err(refusal) = put(client, number).await
        {
            let has_unknown_write = refusal.code() != Code::ResourceExhausted;
            return Filled { written: number, has_unknown_write };
        }
        let taken = eventually_within(WITHIN, "a write", async || put(client, number).await.ok());
        if tokio::time::timeout(FULL_AFTER, taken).await.is_err() {
            let refusal = put(client, number).await.expect_err("writes were rejected throughout");
            assert_eq!(refusal.code(), Code::ResourceExhausted, "{refusal}");
            return Filled { written: number, has_unknown_write: true };
        }
    }
    panic!("100 MB fit on the disk");
}

/// Regression: the disk stayed full forever. The raft log kept obsolete entries, SQLite's write-ahead file kept its
/// length, and truncating either needed free space.
pub async fn a_small_disk_that_the_member_filled_takes_writes_again_after_a_compaction(
    server: Server,
) {
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(1));
    let _disk = Tmpfs::mount(&cluster.members[0].data_dir(), "size=45m").unwrap();
    cluster.members[0].start();
    cluster.all_ready().await;
    let client = cluster.client().with_timeout(CALL);
    for _ in 0..2 {
        let Filled { written, has_unknown_write } = fill(&client).await;
        assert!(written >= WRITES_MIN, "only {written} times 50 kB on a disk of 45 MB");
        let (key, range_end) = ("k/".into(), "k0".into());
        let everything = pb::DeleteRangeRequest { key, range_end, ..Default::default() };
        let deleted = client.delete_range(everything).await.expect("a deletion fits");
        let is_whole = |times: usize| deleted.deleted == 50 * times as i64;
        assert!(
            is_whole(written) || (has_unknown_write && is_whole(written + 1)),
            "{} keys, {written} times 50 acknowledged",
            deleted.deleted
        );
        let revision = deleted.header.unwrap().revision;
        let compact = pb::CompactionRequest { revision, physical: true };
        client.with_timeout(WITHIN).compact(compact).await.expect("a compaction fits");
        eventually_within(WITHIN, "the database is small", async || {
            let size = super::sizes::file_bytes(&cluster, 0).await?;
            (size < SMALL_BYTES).then_some(())
        })
        .await;
        eventually_within(WITHIN, "the member accepts writes", async || put(&client, 0).await.ok())
            .await;
    }
    cluster.members[0].kill();
}

/// Regression: shutdown waited forever for free space, and startup could not create SQLite's shared-memory file.
pub async fn member_restarts_on_a_full_disk_and_resumes_when_space_is_freed(server: Server) {
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(1));
    let disk = Tmpfs::mount(&cluster.members[0].data_dir(), "size=45m").unwrap();
    cluster.members[0].start();
    cluster.all_ready().await;
    let client = cluster.client().with_timeout(CALL);
    put(&client, 0).await.unwrap();
    let ballast = disk.fill();
    let mut acknowledged = 1;
    while put(&client, acknowledged).await.is_ok() {
        acknowledged += 1;
    }
    let expected = Some(50 * acknowledged as i64);
    assert_eq!(count(&client).await, expected, "reads are served");
    cluster.members[0].terminate();
    let status = cluster.members[0].exits_within(WITHIN).await;
    assert!(status.success(), "{status}");

    // Shutdown has freed some space.
    disk.fill();
    cluster.members[0].start();
    let client = cluster.client().with_timeout(CALL);
    eventually("reads are served again", async || {
        count(&client).await.filter(|count| Some(*count) == expected)
    })
    .await;
    let refusal = put(&client, acknowledged).await.unwrap_err();
    assert_eq!(refusal.code(), Code::ResourceExhausted, "{refusal}");
    std::fs::remove_file(ballast).unwrap();
    eventually_within(WITHIN, "the member accepts writes", async || put(&client, 0).await.ok())
        .await;
    cluster.members[0].kill();
}

/// Regression: a snapshot needed a temporary file, and a commit of the writes that were only in the raft log.
pub async fn snapshot_on_a_full_disk_has_every_acknowledged_write(server: Server) {
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(1));
    let disk = Tmpfs::mount(&cluster.members[0].data_dir(), "size=45m").unwrap();
    cluster.members[0].start();
    cluster.all_ready().await;
    let client = cluster.client().with_timeout(CALL);
    put(&client, 0).await.unwrap();
    let ballast = disk.fill();
    let mut acknowledged = 1;
    while put(&client, acknowledged).await.is_ok() {
        acknowledged += 1;
    }
    let file = write(&cluster, "full.db", &save(&client).await);
    client.hash_kv(pb::HashKvRequest::default()).await.expect("a hash needs no disk space");
    let copy = restored(&server, &file).await;
    assert_eq!(count(&copy.client()).await, Some(50 * acknowledged as i64));

    std::fs::remove_file(ballast).unwrap();
    eventually_within(WITHIN, "the member accepts writes", async || put(&client, 0).await.ok())
        .await;
    cluster.members[0].kill();
}

/// An empty mount point must not become a new member, or a new log or database of the old one.
pub async fn member_refuses_a_missing_mount(server: Server) {
    for place in ["member", "member/snap", "member/wal"] {
        let mut cluster = Cluster::prepare(&server, ClusterConfig::of(1));
        let disk = Tmpfs::mount(&cluster.members[0].data_dir().join(place), "size=45m").unwrap();
        cluster.members[0].start();
        cluster.all_ready().await;
        let member = &mut cluster.members[0];
        member.kill();
        drop(disk);
        member.start();
        assert!(!member.exits_within(WITHIN).await.success());
        let log = member.log();
        assert!(log.contains(&format!("had a disk mounted at {place},")), "{log}");
    }
}
