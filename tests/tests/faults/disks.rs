//! Torn writes, corruption, full disks and read-only directories.

use std::fs::{self, OpenOptions};
use std::io::{Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use quorate_tests::{
    Client, Cluster, ClusterConfig, Member, MemberFlags, Port, Server, Tmpfs, WebRequest,
    eventually_within, fetch, noise, pb,
};

/// Deadline for a member to exit when it refuses to start.
const EXIT_TIMEOUT: Duration = Duration::from_secs(15);

fn put(number: usize) -> pb::PutRequest {
    let value = noise(500);
    pb::PutRequest { key: format!("k/{number:05}").into(), value, ..Default::default() }
}

async fn fill(client: &Client, count: usize) {
    for number in 0..count {
        client.put(put(number)).await.unwrap();
    }
}

async fn count(client: &Client) -> i64 {
    let (key, range_end) = ("k/".into(), "k0".into());
    let request = pb::RangeRequest { key, range_end, count_only: true, ..Default::default() };
    client.range(request).await.unwrap().count
}

/// The newest WAL segment and the offset where its data ends. Segments are preallocated with zeros.
fn end_of_log(member: &Member) -> (PathBuf, usize) {
    let directory = member.data_dir().join("member/wal");
    let mut files: Vec<PathBuf> = fs::read_dir(&directory)
        .unwrap_or_else(|error| panic!("{}: {error}", directory.display()))
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "wal"))
        .collect();
    files.sort();
    files
        .into_iter()
        .rev()
        .find_map(|path| {
            let bytes = fs::read(&path).unwrap();
            let end = bytes.iter().rposition(|byte| *byte != 0)? + 1;
            Some((path, end))
        })
        .expect("a log with entries")
}

fn overwrite(path: &Path, at: usize, bytes: &[u8]) {
    let mut file = OpenOptions::new().write(true).open(path).unwrap();
    file.seek(SeekFrom::Start(at as u64)).unwrap();
    file.write_all(bytes).unwrap();
}

pub async fn a_torn_end_of_the_log_is_dropped(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    fill(&cluster.client(), 200).await;
    cluster.members[0].kill();
    let (path, end) = end_of_log(&cluster.members[0]);
    // Simulate a torn write. It was never acknowledged, so the member may drop it, but nothing else. The last record
    // may end in zeros, so leave a gap after it.
    overwrite(&path, end + 64, &[0xAB; 300]);
    cluster.members[0].start();
    cluster.members[0].ready().await;
    assert_eq!(count(&cluster.client()).await, 200);
    fill(&cluster.client(), 210).await;
    cluster.members[0].kill();
    cluster.members[0].start();
    cluster.members[0].ready().await;
    assert_eq!(count(&cluster.client()).await, 210, "what came after the repair is kept");
}

pub async fn a_corrupt_middle_of_the_log_is_refused_with_advice(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    fill(&cluster.client(), 200).await;
    cluster.members[0].kill();
    let (path, end) = end_of_log(&cluster.members[0]);
    let before = fs::read(&path).unwrap()[end / 2];
    overwrite(&path, end / 2, &[!before]);
    let damaged = fs::read(&path).unwrap();
    cluster.members[0].clear_log();
    cluster.members[0].start();
    let status = cluster.members[0].exits_within(EXIT_TIMEOUT).await;
    assert!(!status.success(), "{status}");
    let log = cluster.members[0].log();
    let name = path.file_name().unwrap().to_string_lossy().into_owned();
    assert!(log.contains(&name), "the file is not named:\n{log}");
    assert!(fs::read(&path).unwrap() == damaged, "corruption was repaired silently");
    // With the bit flipped back, the log is intact again.
    overwrite(&path, end / 2, &[before]);
    cluster.members[0].start();
    cluster.members[0].ready().await;
    assert_eq!(count(&cluster.client()).await, 200);
}

/// A member that is alone in its cluster, with everything below `directory`.
fn alone(server: &Server, directory: &Path) -> Member {
    let flags = MemberFlags {
        initial_cluster: String::new(),
        state: "new",
        token: "alone".to_owned(),
        extra: Vec::new(),
    };
    let mut member = Member::new(server, "m1", directory, flags);
    member.flags_mut().initial_cluster = format!("m1={}", member.peer_url());
    member
}

pub async fn a_read_only_directory_is_named(server: Server) {
    let directory = tempfile::tempdir().unwrap();
    let mut member = alone(&server, directory.path());
    let _mount = Tmpfs::mount(&member.data_dir(), "ro,size=1m").unwrap();
    member.start();
    let status = member.exits_within(EXIT_TIMEOUT).await;
    assert!(!status.success(), "{status}");
    let data_dir = member.data_dir().display().to_string();
    assert!(member.log().contains(&data_dir), "the directory is not named:\n{}", member.log());
}

pub async fn a_full_disk_loses_nothing(server: Server) {
    let directory = tempfile::tempdir().unwrap();
    // Declared before the member, so that the disk is unmounted after the member is killed.
    let data_dir = directory.path().join("data");
    let _mount = Tmpfs::mount(&data_dir, "size=512m").unwrap();
    let mut member = alone(&server, directory.path());
    member.start();
    member.ready().await;
    let client = member.client().with_timeout(Duration::from_secs(10));
    fill(&client, 100).await;
    let ballast = data_dir.join("ballast");
    let mut file = fs::File::create(&ballast).unwrap();
    while file.write_all(&[1; 1 << 20]).is_ok() {}
    drop(file);

    // Some writes may still fit in preallocated space; then a write fails or the member exits.
    let mut acknowledged = 100;
    eventually_within(Duration::from_secs(60), "the full disk is noticed", async || {
        if member.exited().is_some() {
            return Some(());
        }
        let mut request = put(acknowledged);
        request.value = noise(1_000_000);
        match client.put(request).await {
            Ok(_) => {
                acknowledged += 1;
                None
            }
            Err(_) => Some(()),
        }
    })
    .await;
    fs::remove_file(&ballast).unwrap();
    member.kill();
    member.start();
    member.ready().await;
    let present = count(&member.client()).await;
    // The failed write may have been applied anyway.
    let expected = acknowledged as i64;
    assert!((expected..=expected + 1).contains(&present), "{present} of {expected} are there");
}

/// A backup that is twice as large as the free space succeeds, and leaves that space to the writes.
pub async fn backup_needs_no_disk_space(server: Server) {
    const LEFT_BYTES: u64 = 8 << 20;
    let directory = tempfile::tempdir().unwrap();
    let data_dir = directory.path().join("data");
    let _mount = Tmpfs::mount(&data_dir, "size=96m").unwrap();
    let mut member = alone(&server, directory.path());
    // Put the WAL on another disk, so that its segments do not affect the free space.
    let log = directory.path().join("log-files");
    member.flags_mut().extra.push(format!("--wal-dir={}", log.display()));
    member.start();
    member.ready().await;
    let client = member.client();
    for number in 0..16 {
        let mut request = put(number);
        request.value = noise(1_000_000);
        client.put(request).await.unwrap();
    }
    assert!(backup(&client).await.is_ok_and(|bytes| bytes > 16_000_000));
    // After this the values are in the main database file and need no more space.
    client.defragment(pb::Empty::default()).await.unwrap();

    let ballast = data_dir.join("ballast");
    let mut file = fs::File::create(&ballast).unwrap();
    let free = || {
        let room = rustix::fs::statvfs(&data_dir).unwrap();
        room.f_bavail * room.f_frsize
    };
    while free() > LEFT_BYTES {
        file.write_all(&[1; 1 << 20]).unwrap();
    }
    assert!(backup(&client).await.unwrap() > 16_000_000);
    fill(&client, 100).await;
    assert!(!member.log().contains("the disk is full"), "{}", member.log());
    drop(file);
    fs::remove_file(&ballast).unwrap();
    assert!(backup(&client).await.is_ok_and(|bytes| bytes > 16_000_000));
}

/// Takes a backup and returns its size in bytes.
async fn backup(client: &Client) -> Result<usize, tonic::Status> {
    let mut stream = client.snapshot().await?;
    let mut bytes = 0;
    while let Some(block) = stream.message().await? {
        bytes += block.blob.len();
    }
    Ok(bytes)
}

/// Only the leader's disk is full: the cluster must keep accepting writes.
pub async fn leader_with_a_full_disk_transfers_leadership(server: Server) {
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(3));
    let mounts: Vec<Tmpfs> = cluster
        .members
        .iter()
        .map(|member| Tmpfs::mount(&member.data_dir(), "size=96m").unwrap())
        .collect();
    for member in &mut cluster.members {
        member.start();
    }
    cluster.all_ready().await;
    let old = cluster.leader().await;
    let ballast = cluster.members[old].data_dir().join("ballast");
    let mut file = fs::File::create(&ballast).unwrap();
    while file.write_all(&[1; 1 << 16]).is_ok() {}
    drop(file);

    let other = cluster.members[(old + 1) % 3].client().with_timeout(Duration::from_secs(10));
    let old_id = cluster.members[old].client().status(pb::Empty {}).await.unwrap().leader;
    let mut number = 0;
    eventually_within(Duration::from_secs(60), "another member leads", async || {
        number += 1;
        let mut request = put(number);
        request.value = noise(50_000);
        // Writes may fail until leadership has moved.
        let _ = other.put(request).await;
        let leader = other.status(pb::Empty {}).await.ok()?.leader;
        (leader != 0 && leader != old_id).then_some(())
    })
    .await;
    eventually_within(Duration::from_secs(30), "writes go on", async || {
        other.put(put(number)).await.ok()
    })
    .await;
    let address = cluster.members[(old + 1) % 3].client_address();
    let named =
        format!("member {} cannot write, because its disk is full", cluster.members[old].name());
    for (path, text) in
        [("/status/", &*named), ("/metrics", "quorate_findings{kind=\"disk_full\"} 1")]
    {
        eventually_within(Duration::from_secs(30), text, async || {
            // The full member frees some space.
            let mut file = OpenOptions::new().append(true).open(&ballast).unwrap();
            while file.write_all(&[1; 1 << 16]).is_ok() {}
            fetch(WebRequest::get(&address, path)).await.ok()?.body.contains(text).then_some(())
        })
        .await;
    }

    fs::remove_file(&ballast).unwrap();
    let full = cluster.members[old].client().with_timeout(Duration::from_secs(10));
    eventually_within(Duration::from_secs(30), "the full member writes again", async || {
        full.put(put(number)).await.ok()
    })
    .await;
    for member in &mut cluster.members {
        member.kill();
    }
    drop(mounts);
}

/// Regression: the member with free space admitted puts until the others had used up their reserve. Nothing committed
/// after that, not even a deletion.
pub async fn two_full_disks_of_three_still_serve_deletions(server: Server) {
    const DEADLINE: Duration = Duration::from_secs(60);
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(3));
    let mount = |member: &Member| Tmpfs::mount(&member.data_dir(), "size=96m").unwrap();
    let mounts: Vec<Tmpfs> = cluster.members[..2].iter().map(mount).collect();
    for member in &mut cluster.members {
        member.start();
    }
    cluster.all_ready().await;

    let client = cluster.members[2].client().with_timeout(Duration::from_secs(10));
    let value = noise(100_000);
    let deadline = Instant::now() + DEADLINE;
    let mut refusals = 0;
    for number in 0.. {
        assert!(Instant::now() < deadline, "puts are not rejected for lack of space");
        match client.put(pb::PutRequest { value: value.clone(), ..put(number) }).await {
            Ok(_) => refusals = 0,
            Err(status) => refusals += u32::from(status.message().contains("space exceeded")),
        }
        if refusals == 1_000 {
            break;
        }
    }

    let revision = eventually_within(DEADLINE, "a deletion", async || {
        let (key, range_end) = ("k/".into(), "k0".into());
        let delete = pb::DeleteRangeRequest { key, range_end, ..Default::default() };
        Some(client.delete_range(delete).await.ok()?.header?.revision)
    })
    .await;
    client.compact(pb::CompactionRequest { revision, physical: false }).await.unwrap();
    eventually_within(DEADLINE, "writes resume", async || client.put(put(0)).await.ok()).await;
    for member in &mut cluster.members {
        member.kill();
    }
    drop(mounts);
}

/// A snapshot that does not fit fills the follower's disk only once, and is installed when there is free space.
pub async fn snapshot_that_does_not_fit_waits_for_disk_space(server: Server) {
    const KEYS: usize = 160;
    let config = ClusterConfig::of(3).flag("--snapshot-count=10");
    let mut cluster = Cluster::prepare(&server, config.flag("--snapshot-catchup-entries=5"));
    let data_dir = cluster.members[0].data_dir();
    let mount = Tmpfs::mount(&data_dir, "size=64m").unwrap();
    let log = data_dir.with_file_name("log-files");
    cluster.members[0].flags_mut().extra.push(format!("--wal-dir={}", log.display()));
    cluster.members.iter_mut().for_each(Member::start);
    cluster.all_ready().await;
    cluster.members[0].kill();
    let ballast = data_dir.join("ballast");
    fs::write(&ballast, vec![1; 54 << 20]).unwrap();
    let (client, limit) = (cluster.members[1].client(), Duration::from_secs(60));
    let value = noise(100_000);
    for number in 0..KEYS {
        let request = pb::PutRequest { value: value.clone(), ..put(number) };
        eventually_within(limit, "a put", async || client.put(request.clone()).await.ok()).await;
    }
    let sent = async |members: &[Member]| {
        let of = async |member: &Member| snapshot_failures(&member.client_address(), "send").await;
        Some(of(&members[1]).await? + of(&members[2]).await?)
    };
    eventually_within(limit, "the follower needs a snapshot", async || {
        client.put(put(0)).await.ok()?;
        sent(&cluster.members).await.filter(|failures| *failures > 0)
    })
    .await;

    // The client port opens only when the member has caught up.
    let metrics = Port::claim();
    cluster.members[0].flags_mut().extra.push(format!("--listen-metrics-urls={}", metrics.url()));
    cluster.members[0].start();
    let follower = &cluster.members[0];
    let before = eventually_within(limit, "a transfer fails", async || {
        snapshot_failures(&metrics.address(), "receive").await.filter(|failures| *failures > 0)?;
        sent(&cluster.members).await
    })
    .await;
    eventually_within(limit, "the leader retries", async || {
        sent(&cluster.members).await.filter(|failures| *failures >= before + 6)
    })
    .await;
    // An election may have interrupted another transfer.
    let received = snapshot_failures(&metrics.address(), "receive").await.unwrap();
    assert!(received <= 3, "the disk was filled {received} times");
    assert!(follower.log().contains("not enough disk space"), "{}", follower.log());

    fs::remove_file(&ballast).unwrap();
    cluster.members[0].ready().await;
    assert_eq!(count(&cluster.members[0].client()).await, KEYS as i64);
    cluster.members[0].kill();
    drop(mount);
}

/// A member's failed transfers in one direction, `send` or `receive`; `None` if it does not respond.
async fn snapshot_failures(address: &str, direction: &str) -> Option<u64> {
    let metrics = fetch(WebRequest::get(address, "/metrics")).await.ok()?.body;
    let name = format!("etcd_network_snapshot_{direction}_failures");
    let series = metrics.lines().filter(|line| line.starts_with(&name));
    Some(series.map(|line| line.rsplit(' ').next().unwrap().parse::<u64>().unwrap()).sum())
}
