//! Backups: a member's snapshot is in etcd's format, and etcd can restore it.

use std::path::{Path, PathBuf};
use std::process::Output;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::{Method, StatusCode};
use quorate_tests::{
    Client, Cluster, ClusterConfig, Kind, MESSAGE_TIMEOUT, Member, Server, WebRequest, etcdctl,
    eventually, fetch, pb,
};
use serde_json::Value;
use tokio::process::Command;
use tokio::task::JoinSet;
use tonic::{Code, Streaming};

/// Timeout for etcd's tools.
const TOOL_TIMEOUT: Duration = Duration::from_secs(30);
/// Length of the SHA-256 checksum at the end of a snapshot.
const DIGEST_BYTES: usize = 32;
/// Larger than a page of any size, near the largest request.
pub(super) const BIG_BYTES: usize = 1_400_000;

/// The restore tool for a server: Quorate's own binary, or etcd's tool beside the server or on the PATH.
pub(super) fn tool_of(reference: &Server) -> PathBuf {
    if reference.kind == Kind::Ours {
        return reference.path.clone();
    }
    let beside = |name| reference.path.with_file_name(name);
    let known = [beside("etcdutl"), beside("etcdctl")];
    known.into_iter().find(|path| path.is_file()).or_else(etcdctl).expect("etcdctl beside etcd")
}

async fn run(tool: &Path, args: &[&str]) -> Output {
    let child = Command::new(tool).args(args).env("ETCDCTL_API", "3").kill_on_drop(true).output();
    tokio::time::timeout(TOOL_TIMEOUT, child).await.expect("the tool ends").expect("it starts")
}

/// Runs a tool that must succeed, and returns its output.
pub(super) async fn said(tool: &Path, args: &[&str]) -> String {
    let output = run(tool, args).await;
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{args:?}: {errors}");
    String::from_utf8(output.stdout).unwrap()
}

/// Runs a tool that must fail, and returns its error output.
pub(super) async fn refusal(tool: &Path, args: &[&str]) -> String {
    let output = run(tool, args).await;
    assert!(!output.status.success(), "{args:?} is refused");
    String::from_utf8(output.stderr).unwrap()
}

async fn message(stream: &mut Streaming<pb::SnapshotResponse>) -> Option<pb::SnapshotResponse> {
    tokio::time::timeout(MESSAGE_TIMEOUT, stream.message()).await.expect("in time").expect("good")
}

/// Downloads a snapshot with its checksum, as etcdctl saves it.
pub(super) async fn save(client: &Client) -> Vec<u8> {
    let mut stream = client.snapshot().await.expect("the stream opens");
    let mut saved = Vec::new();
    let mut remaining = Vec::new();
    while let Some(block) = message(&mut stream).await {
        assert!(block.blob.len() <= 32 << 10 && block.header.is_none());
        saved.extend_from_slice(&block.blob);
        remaining.push((block.remaining_bytes, saved.len() as u64));
    }
    let file_bytes = (saved.len() - DIGEST_BYTES) as u64;
    assert_eq!(remaining.pop(), Some((0, saved.len() as u64)), "the digest comes last");
    assert!(remaining.iter().all(|(remaining, seen)| remaining + seen == file_bytes));
    saved
}

/// Writes a file into the cluster's directory.
pub(super) fn write(cluster: &Cluster, name: &str, saved: &[u8]) -> String {
    let path = cluster.directory().join(name);
    std::fs::write(&path, saved).unwrap();
    path.to_str().unwrap().to_owned()
}

/// Restores a snapshot with the server's own tool, keeping its revisions, and starts the server on the result.
pub(super) async fn restored(reference: &Server, file: &str) -> Cluster {
    let mut cluster = Cluster::prepare(reference, ClusterConfig::of(1));
    let member = &mut cluster.members[0];
    let (peer, directory) = (member.peer_url(), member.data_dir());
    let mut args = vec![
        "snapshot".to_owned(),
        "restore".to_owned(),
        file.to_owned(),
        format!("--name={}", member.name()),
        format!("--data-dir={}", directory.display()),
        format!("--initial-cluster={}={peer}", member.name()),
        format!("--initial-advertise-peer-urls={peer}"),
    ];
    if reference.kind == Kind::Ours {
        args.push("--bump-revision=0".to_owned());
    }
    said(&tool_of(reference), &Vec::from_iter(args.iter().map(String::as_str))).await;
    member.start();
    serves(member).await;
    cluster
}

/// Waits until the member responds, even if only with an authentication error.
pub(super) async fn serves(member: &mut Member) {
    let client = member.client();
    let name = member.name().to_owned();
    eventually("a restored member serves", async || {
        if let Some(status) = member.exited() {
            panic!("{name} ended with {status}: {}", member.log());
        }
        let request = pb::RangeRequest { key: "ready".into(), ..Default::default() };
        match client.range(request).await {
            Ok(_) => Some(()),
            Err(status) => (status.code() == Code::InvalidArgument).then_some(()),
        }
    })
    .await;
}

/// `snapshot status`: the revision and the key count. etcd's tool before 3.6 counts the pairs of all buckets.
pub(super) async fn status(tool: &Path, file: &str) -> (i64, i64) {
    let text = said(tool, &["snapshot", "status", file, "-w", "json"]).await;
    let status: Value = serde_json::from_str(&text).unwrap();
    (status["revision"].as_i64().unwrap(), status["totalKey"].as_i64().unwrap())
}

pub(super) async fn put(client: &Client, key: &str, value: impl Into<Bytes>, lease: i64) -> i64 {
    let (key, value) = (Bytes::copy_from_slice(key.as_bytes()), value.into());
    let request = pb::PutRequest { key, value, lease, ..Default::default() };
    client.put(request).await.expect("nothing is refused").header.unwrap().revision
}

pub(super) async fn delete(client: &Client, key: &str) -> i64 {
    let key = Bytes::copy_from_slice(key.as_bytes());
    let request = pb::DeleteRangeRequest { key, ..Default::default() };
    client.delete_range(request).await.expect("nothing is refused").header.unwrap().revision
}

/// Every key at a revision, 0 for now.
pub(super) async fn all(client: &Client, revision: i64) -> pb::RangeResponse {
    let everything = Bytes::from_static(b"\0");
    let request = pb::RangeRequest {
        key: everything.clone(),
        range_end: everything,
        revision,
        ..Default::default()
    };
    client.range(request).await.unwrap_or_else(|error| panic!("at {revision}: {error}"))
}

pub(super) async fn revision(client: &Client) -> i64 {
    all(client, 0).await.header.unwrap().revision
}

/// Writes, overwrites and deletes until it is told to stop; notes the last revision acknowledged.
async fn keep_writing(
    client: Client,
    number: usize,
    acknowledged: Arc<AtomicI64>,
    stop: Arc<AtomicBool>,
) {
    for round in 0.. {
        if stop.load(Ordering::Relaxed) {
            return;
        }
        let key = format!("load/{number}/{}", round % 50);
        let revision = if round % 7 == 6 {
            delete(&client, &key).await
        } else {
            put(&client, &key, format!("{number} {round}").repeat(20), 0).await
        };
        acknowledged.fetch_max(revision, Ordering::Relaxed);
    }
}

pub async fn under_load(ours: Server, reference: Server) {
    let cluster = Cluster::start(&ours, ClusterConfig::of(1)).await;
    let client = cluster.client();
    for number in 0..3 {
        put(&client, &format!("big/{number}"), vec![number as u8; BIG_BYTES + number], 0).await;
    }
    put(&client, "empty", "", 0).await;
    let mut leases = Vec::new();
    for ttl in [600, 1_000_000] {
        let request = pb::LeaseGrantRequest { ttl, ..Default::default() };
        let lease = client.lease_grant(request).await.unwrap().id;
        put(&client, &format!("leased/{ttl}"), "v", lease).await;
        leases.push(lease);
    }

    let (acknowledged, stop) = (Arc::new(AtomicI64::new(0)), Arc::new(AtomicBool::new(false)));
    let mut writers = JoinSet::new();
    for number in 0..4 {
        let (acknowledged, stop) = (acknowledged.clone(), stop.clone());
        writers.spawn(keep_writing(cluster.members[0].client(), number, acknowledged, stop));
    }
    eventually("some hundred writes", async || {
        (acknowledged.load(Ordering::Relaxed) > 400).then_some(())
    })
    .await;
    let before = acknowledged.load(Ordering::Relaxed);
    let saved = save(&client).await;
    stop.store(true, Ordering::Relaxed);
    while let Some(writer) = writers.join_next().await {
        writer.unwrap();
    }

    let file = write(&cluster, "load.db", &saved);
    let etcd = restored(&reference, &file).await;
    let theirs = etcd.client();
    let frozen = revision(&theirs).await;
    assert!(before <= frozen, "{before} was acknowledged before, the file ends at {frozen}");
    assert!(frozen <= revision(&client).await);
    for revision in [frozen, frozen - 1, frozen - 99, before / 2, 5, 2] {
        let (here, there) = (all(&client, revision).await, all(&theirs, revision).await);
        assert!(here.kvs == there.kvs, "at {revision}: {} and {}", here.count, there.count);
        assert!(here.count > 0);
    }
    for lease in leases {
        let ask = pb::LeaseTimeToLiveRequest { id: lease, keys: true };
        let here = client.lease_time_to_live(ask.clone()).await.unwrap();
        let there = theirs.lease_time_to_live(ask).await.unwrap();
        assert_eq!((here.granted_ttl, &here.keys), (there.granted_ttl, &there.keys));
        assert!(here.keys.len() == 1 && there.ttl > 0);
    }
    assert_eq!(put(&theirs, "load/next", "v", 0).await, frozen + 1);
}

/// The workload for both servers. It ends with a compaction at a revision that wrote a key.
async fn play(client: &Client, stage: usize) {
    match stage {
        0 => {}
        1 => {
            put(client, "a", "1", 0).await;
            put(client, "a", "2", 0).await;
            put(client, "b", "1", 0).await;
            delete(client, "b").await;
            put(client, "c", "1", 0).await;
            put(client, "c", "2", 0).await;
        }
        _ => {
            client.compact(pb::CompactionRequest { revision: 6, physical: true }).await.unwrap();
        }
    }
}

pub async fn compared_with_etcd(ours: Server, reference: Server) {
    let tool = tool_of(&reference);
    let ours = Cluster::start(&ours, ClusterConfig::of(1)).await;
    let theirs = Cluster::start(&reference, ClusterConfig::of(1)).await;
    // 3.5 also stores the term and the voters, and 3.6 the storage version.
    let newer_pairs = if reference.at_least(3, 5) { 1 } else { 3 };
    let lineage_pairs = 1;
    for stage in 0..3 {
        let (mut files, clients) = (Vec::new(), [ours.client(), theirs.client()]);
        for client in &clients {
            play(client, stage).await;
            files.push(write(&ours, &format!("{stage}-{}.db", files.len()), &save(client).await));
        }
        let (here, there) = (status(&tool, &files[0]).await, status(&tool, &files[1]).await);
        assert_eq!(here.0, there.0, "stage {stage}");
        // In a new store, 3.4 has not stored the consistent index either; 3.6 stores more.
        if (stage > 0 || newer_pairs == 1) && !reference.at_least(3, 6) {
            assert_eq!(here.1, there.1 + newer_pairs + lineage_pairs, "stage {stage}");
        }
    }
}

pub async fn empty(ours: Server, reference: Server) {
    let cluster = Cluster::start(&ours, ClusterConfig::of(1)).await;
    let file = write(&cluster, "empty.db", &save(&cluster.client()).await);
    let etcd = restored(&reference, &file).await;
    assert_eq!(all(&etcd.client(), 0).await.count, 0);
    assert_eq!(put(&etcd.client(), "a", "1", 0).await, 2);
}

pub async fn compacted(ours: Server, reference: Server) {
    let cluster = Cluster::start(&ours, ClusterConfig::of(1)).await;
    let client = cluster.client();
    for number in 0..200 {
        put(&client, &format!("k{:02}", number % 40), format!("{number}"), 0).await;
    }
    for number in 0..20 {
        delete(&client, &format!("k{number:02}")).await;
    }
    // The compaction is not physical, so compacted rows may still be present.
    client.compact(pb::CompactionRequest { revision: 210, physical: false }).await.unwrap();
    let file = write(&cluster, "compacted.db", &save(&client).await);
    let etcd = restored(&reference, &file).await;
    let theirs = etcd.client();
    for revision in [210, 211, 221] {
        assert_eq!(all(&client, revision).await.kvs, all(&theirs, revision).await.kvs);
    }
    let below = pb::RangeRequest { key: "k30".into(), revision: 209, ..Default::default() };
    let refused = theirs.range(below).await.unwrap_err();
    assert_eq!(refused.message(), "etcdserver: mvcc: required revision has been compacted");
    assert_eq!(revision(&theirs).await, 221);

    // Only the compaction metadata remains.
    let everything = pb::DeleteRangeRequest {
        key: Bytes::from_static(b"\0"),
        range_end: Bytes::from_static(b"\0"),
        ..Default::default()
    };
    client.delete_range(everything).await.unwrap();
    client.compact(pb::CompactionRequest { revision: 222, physical: true }).await.unwrap();
    let file = write(&cluster, "nothing.db", &save(&client).await);
    let etcd = restored(&reference, &file).await;
    let nothing = all(&etcd.client(), 0).await;
    assert_eq!((nothing.count, nothing.header.unwrap().revision), (0, 222));
    assert_eq!(put(&etcd.client(), "k00", "1", 0).await, 223);
    assert_eq!(all(&etcd.client(), 0).await.kvs[0].version, 1);
}

const ROOT: &str = "--user=root:rootpw";
const ALICE: &str = "--user=alice:secret";

/// Makes users, one with a role, and turns authentication on.
async fn secure(tool: &Path, url: &str) {
    for line in [
        "put a 1",
        "put z 1",
        "user add root:rootpw",
        "user add alice:secret",
        "role add reader",
        "role grant-permission reader readwrite a c",
        "user grant-role alice reader",
        "user grant-role root root",
        "auth enable",
    ] {
        let endpoint = format!("--endpoints={url}");
        let args: Vec<&str> = std::iter::once(&*endpoint).chain(line.split(' ')).collect();
        said(tool, &args).await;
    }
}

pub async fn users(ours: Server, reference: Server) {
    let cluster = Cluster::start(&ours, ClusterConfig::of(1).flag("--bcrypt-cost=4")).await;
    let tool = etcdctl().expect("skipped without it");
    let url = cluster.members[0].client_url();
    secure(&tool, &url).await;
    let endpoint = format!("--endpoints={url}");
    let file = cluster.directory().join("users.db");
    let file = file.to_str().unwrap();
    let save = ["snapshot", "save", file, &endpoint];
    let text = refusal(&tool, &[&save[..], &[ALICE]].concat()).await;
    assert!(text.contains("etcdserver: permission denied"), "{text}");
    let text = refusal(&tool, &save).await;
    assert!(text.contains("etcdserver: user name is empty"), "{text}");
    said(&tool, &[&save[..], &[ROOT]].concat()).await;

    let etcd = restored(&reference, file).await;
    let endpoint = format!("--endpoints={}", etcd.members[0].client_url());
    let get = |user, key| ["get", key, "--print-value-only", &endpoint, user];
    assert_eq!(said(&tool, &get(ALICE, "a")).await, "1\n");
    let text = refusal(&tool, &get(ALICE, "z")).await;
    assert!(text.contains("etcdserver: permission denied"), "{text}");
    let text = refusal(&tool, &get("--user=alice:wrong", "a")).await;
    assert!(text.contains("etcdserver: authentication failed"), "{text}");
    said(&tool, &["put", "b", "2", &endpoint, ALICE]).await;
    let users = said(&tool, &["user", "list", &endpoint, ROOT]).await;
    assert_eq!(users, "alice\nroot\n");
    said(&tool, &["auth", "disable", &endpoint, ROOT]).await;
}

/// Counts the threads of a process that write a snapshot.
fn snapshot_threads(pid: u32) -> usize {
    let threads = std::fs::read_dir(format!("/proc/{pid}/task")).unwrap();
    let names = threads.filter_map(|entry| std::fs::read(entry.ok()?.path().join("comm")).ok());
    names.filter(|name| name == b"snapshot\n").count()
}

pub async fn abandoned_backup_frees_its_slot(ours: Server) {
    let cluster = Cluster::start(&ours, ClusterConfig::of(1)).await;
    let member = &cluster.members[0];
    let pid = member.pid().unwrap();
    // More data than the connection's flow-control windows hold.
    for number in 0..8 {
        put(&member.client(), &format!("k{number}"), vec![7; BIG_BYTES], 0).await;
    }
    let mut slow = Vec::new();
    for _ in 0..2 {
        let mut stream = member.client().snapshot().await.unwrap();
        let first = message(&mut stream).await.unwrap();
        assert!(first.remaining_bytes > 8 * BIG_BYTES as u64);
        assert_eq!(first.version, "3.7.0", "the storage version");
        slow.push(stream);
    }
    assert_eq!(snapshot_threads(pid), 2);
    // Two snapshots can run at once. The third starts when one of them ends, and completes.
    let mut third = JoinSet::new();
    let client = member.client();
    third.spawn(async move { save(&client).await });
    put(&member.client(), "k0", "1", 0).await;
    assert_eq!(snapshot_threads(pid), 2);
    slow.pop();
    let saved = third.join_next().await.unwrap().unwrap();
    assert!(saved.len() > 8 * BIG_BYTES);
    drop(slow);
    eventually("the snapshots have ended", async || (snapshot_threads(pid) == 0).then_some(()))
        .await;
    assert!(save(&member.client()).await.len() > 8 * BIG_BYTES);
}

/// The blobs of all lines.
fn decoded(body: &str) -> Vec<u8> {
    let mut saved = Vec::new();
    for line in body.lines() {
        let line: Value = serde_json::from_str(line).unwrap();
        let blob = line["result"]["blob"].as_str().unwrap_or_else(|| panic!("{line}"));
        saved.extend(STANDARD.decode(blob).unwrap());
    }
    saved
}

pub async fn a_backup_through_the_gateway_has_the_same_bytes(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let client = cluster.client();
    put(&client, "a", vec![7; 100_000], 0).await;
    let mut request =
        WebRequest::get(&cluster.members[0].client_address(), "/v3/maintenance/snapshot");
    request = request.method(Method::POST);
    request.body = Bytes::from_static(b"{}");
    // The cluster version may be agreed on in between.
    eventually("the same bytes as over gRPC", async || {
        let page = fetch(request.clone()).await.unwrap();
        assert_eq!(page.status, StatusCode::OK);
        let lines = page.body.lines().count();
        assert!(lines > 4, "{lines} lines for more than 100 kB");
        (decoded(&page.body) == save(&client).await).then_some(())
    })
    .await;
}

pub async fn learner_serves_backups(ours: Server) {
    let mut cluster = Cluster::start(&ours, ClusterConfig::of(1)).await;
    let client = cluster.client();
    put(&client, "a", "1", 0).await;
    let joining_member = cluster.joining_member("m2");
    let peer_urls = vec![cluster.members[joining_member].peer_url()];
    let request = pb::MemberAddRequest { peer_urls, is_learner: true };
    eventually("a learner can be added", async || client.member_add(request.clone()).await.ok())
        .await;
    cluster.set_initial_cluster(joining_member, &[0, joining_member]);
    cluster.members[joining_member].start();
    let learner = cluster.members[joining_member].client();
    eventually("the learner has the key", async || {
        let request =
            pb::RangeRequest { key: "a".into(), serializable: true, ..Default::default() };
        let answer = learner.range(request).await.ok()?;
        (answer.count == 1).then_some(())
    })
    .await;
    let saved = save(&learner).await;
    let key = b"\0\0\0\0\0\0\0\x02_\0\0\0\0\0\0\0\0";
    assert!(saved.windows(key.len()).any(|window| window == key), "the first write is in it");
}
