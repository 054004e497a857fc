//! `quorate snapshot`: restoring data directories from backups, and snapshot status.

use std::path::Path;
use std::time::Duration;

use quorate_tests::{
    Cluster, ClusterConfig, Kind, Process, Server, etcdctl, eventually, eventually_within, pb,
};

use super::contents::{Contents, fill, names};
use super::snapshot::{
    BIG_BYTES, all, put, refusal, restored, revision, said, save, serves, tool_of, write,
};

const ROOT: &str = "--user=root:rootpw";
const TOKEN: &str = "restored";
/// Deadline for a member to exit.
const LIMIT: Duration = Duration::from_secs(20);

pub async fn everything(ours: Server, reference: Server) {
    let etcd = Cluster::start(&reference, ClusterConfig::of(1)).await;
    let (client, url) = (etcd.client(), etcd.members[0].client_url());
    let oldest = fill(&client, &url).await;
    let before = Contents::of(&client, &url, oldest).await;
    let file = write(&etcd, "all.db", &save(&client).await);

    let quorate = restored(&ours, &file).await;
    let (client, url) = (quorate.client(), quorate.members[0].client_url());
    before.assert_same(&Contents::of(&client, &url, oldest).await);
    assert!(client.range(at("a", oldest - 1)).await.is_err(), "it is compacted there");
    assert_eq!(put(&client, "next", "1", 0).await, before.revision + 1);

    // Restore in the other direction.
    let file = write(&quorate, "back.db", &save(&client).await);
    let again = restored(&reference, &file).await;
    let here = Contents::of(&client, &url, oldest).await;
    here.assert_same(&Contents::of(&again.client(), &again.members[0].client_url(), oldest).await);
}

fn at(key: &str, revision: i64) -> pb::RangeRequest {
    pb::RangeRequest { key: key.to_owned().into(), revision, ..Default::default() }
}

pub async fn users(ours: Server, reference: Server) {
    let etcd = Cluster::start(&reference, ClusterConfig::of(1).flag("--bcrypt-cost=4")).await;
    let tool = etcdctl().expect("skipped without it");
    let endpoint = format!("--endpoints={}", etcd.members[0].client_url());
    for line in ["put a 1", "user add root:rootpw", "user grant-role root root", "auth enable"] {
        said(&tool, &std::iter::once(&*endpoint).chain(line.split(' ')).collect::<Vec<_>>()).await;
    }
    let file = etcd.directory().join("users.db");
    let file = file.to_str().unwrap();
    said(&tool, &["snapshot", "save", file, &endpoint, ROOT]).await;

    let quorate = restored(&ours, file).await;
    let endpoint = format!("--endpoints={}", quorate.members[0].client_url());
    let get = |user| ["get", "a", "--print-value-only", &endpoint, user];
    assert_eq!(said(&tool, &get(ROOT)).await, "1\n");
    let text = refusal(&tool, &get("--user=root:wrong")).await;
    assert!(text.contains("etcdserver: authentication failed"), "{text}");
}

pub async fn status(ours: Server, reference: Server) {
    let etcd = Cluster::start(&reference, ClusterConfig::of(1)).await;
    put(&etcd.client(), "a", vec![7; BIG_BYTES], 0).await;
    let file = write(&etcd, "status.db", &save(&etcd.client()).await);
    let (_, their_keys) = super::snapshot::status(&tool_of(&reference), &file).await;
    assert_eq!(super::snapshot::status(&ours.path, &file).await.1, 1);
    // Before 3.6, etcd's tool counts the pairs of all buckets.
    assert!(their_keys == 1 || !reference.at_least(3, 6), "{their_keys}");
    for format in ["simple", "json", "table"] {
        let args = ["snapshot", "status", &file, "-w", format];
        let (here, there) =
            (said(&ours.path, &args).await, said(&tool_of(&reference), &args).await);
        let there = with_one_key(&there, their_keys);
        // Since 3.6 the storage version follows the other fields.
        for (here, there) in here.lines().zip(there.lines()) {
            assert!(here.starts_with(there.trim_end_matches('}')), "{here}\n{there}");
        }
        assert_eq!(here.lines().count(), there.lines().count());
    }
}

/// Replaces the key count in an output of `snapshot status`. It follows the revision, which is 2.
fn with_one_key(output: &str, count: i64) -> String {
    output
        .replace(&format!(", 2, {count}, "), ", 2, 1, ")
        .replace(&format!(r#""totalKey":{count},"#), r#""totalKey":1,"#)
        .replace(&format!(" 2 | {count:>10} |"), &format!(" 2 | {:>10} |", 1))
}

/// The restore arguments for one member of a cluster that is not started yet.
fn words(cluster: &Cluster, member: usize, file: &str) -> Vec<String> {
    let listed: Vec<String> = cluster
        .members
        .iter()
        .map(|member| format!("{}={}", member.name(), member.peer_url()))
        .collect();
    let member = &cluster.members[member];
    vec![
        "snapshot".to_owned(),
        "restore".to_owned(),
        file.to_owned(),
        format!("--name={}", member.name()),
        format!("--data-dir={}", member.data_dir().display()),
        format!("--initial-cluster={}", listed.join(",")),
        format!("--initial-advertise-peer-urls={}", member.peer_url()),
        format!("--initial-cluster-token={TOKEN}"),
    ]
}

async fn restore(ours: &Server, words: &[String]) -> String {
    said(&ours.path, &words.iter().map(String::as_str).collect::<Vec<_>>()).await
}

async fn refused(ours: &Server, words: &[String]) -> String {
    refusal(&ours.path, &words.iter().map(String::as_str).collect::<Vec<_>>()).await
}

/// A member with some keys, and a backup of it.
async fn backup(ours: &Server) -> (Cluster, String) {
    let cluster = Cluster::start(ours, ClusterConfig::of(1)).await;
    for number in 0..50 {
        put(&cluster.client(), &format!("k{number}"), format!("{number}"), 0).await;
    }
    let file = write(&cluster, "backup.db", &save(&cluster.client()).await);
    (cluster, file)
}

pub async fn members_restored_one_by_one_form_a_cluster(ours: Server) {
    let (old, file) = backup(&ours).await;
    let mut cluster = Cluster::prepare(&ours, ClusterConfig::of(3));
    for member in &mut cluster.members {
        member.flags_mut().token = TOKEN.to_owned();
    }
    for number in 0..2 {
        restore(&ours, &words(&cluster, number, &file)).await;
    }
    let text = refused(&ours, &words(&cluster, 0, &file)).await;
    assert!(text.contains("belongs to a member already"), "{text}");
    for member in &mut cluster.members[..2] {
        member.start();
    }
    for member in &mut cluster.members[..2] {
        serves(member).await;
    }
    // A member with an empty directory must be rejected: its state could replace the restored data.
    cluster.members[2].start();
    let status = cluster.members[2].exits_within(LIMIT).await;
    let log = cluster.members[2].log();
    assert!(!status.success() && log.contains("has already been bootstrapped"), "{log}");

    std::fs::remove_dir_all(cluster.members[2].data_dir()).unwrap();
    restore(&ours, &words(&cluster, 2, &file)).await;
    cluster.members[2].start();
    serves(&mut cluster.members[2]).await;
    for client in cluster.clients() {
        assert!(all(&client, 1_000_000_051).await.kvs == all(&old.client(), 51).await.kvs);
    }
    assert_eq!(put(&cluster.client(), "next", "1", 0).await, 1_000_000_052);
    let members = cluster.client().member_list(pb::MemberListRequest::default()).await.unwrap();
    assert_eq!(members.members.len(), 3);
}

pub async fn a_restored_revision_can_be_raised(ours: Server) {
    let (old, file) = backup(&ours).await;
    let mut cluster = Cluster::prepare(&ours, ClusterConfig::of(1));
    let mut words = words(&cluster, 0, &file);
    words.push("--bump-revision=1000".to_owned());
    let text = refused(&ours, &words).await;
    assert!(text.contains("--mark-compacted"), "{text}");
    words.push("--mark-compacted".to_owned());
    restore(&ours, &words).await;
    cluster.members[0].start();
    serves(&mut cluster.members[0]).await;
    let client = cluster.client();
    assert_eq!(revision(&client).await, 1051);
    assert!(all(&client, 0).await.kvs == all(&old.client(), 0).await.kvs);
    let refused = client.range(at("k1", 1050)).await.unwrap_err();
    assert!(refused.message().contains("compacted"), "{refused}");
    assert_eq!(put(&client, "next", "1", 0).await, 1052);
    joins(&mut cluster).await;
}

/// Restores a new cluster from one stopped member's database; other members then join.
pub async fn one_of_three(ours: Server, reference: Server) {
    let mut etcd = Cluster::start(&reference, ClusterConfig::of(3)).await;
    let follower = etcd.follower().await;
    let member = &mut etcd.members[follower];
    put(&member.client(), "a", "1", 0).await;
    let before = all(&member.client(), 0).await.kvs;
    member.terminate();
    member.exits_within(LIMIT).await;
    let database = member.data_dir().join("member/snap/db");
    let mut cluster = Cluster::prepare(&ours, ClusterConfig::of(1));
    let mut words = words(&cluster, 0, database.to_str().unwrap());
    words.push("--skip-hash-check".to_owned());
    restore(&ours, &words).await;
    cluster.members[0].start();
    serves(&mut cluster.members[0]).await;
    assert!(all(&cluster.client(), 0).await.kvs == before);
    joins(&mut cluster).await;
}

/// As with etcd's `member/snap/db`, a stopped member's database is a backup without a checksum. It needs its history files.
pub async fn a_copied_database_is_restored(ours: Server) {
    let (mut old, _) = backup(&ours).await;
    let before = all(&old.client(), 0).await.kvs;
    old.members[0].terminate();
    old.members[0].exits_within(LIMIT).await;
    let database = old.members[0].database();
    let bytes = std::fs::read(&database).unwrap();

    let mut cluster = Cluster::prepare(&ours, ClusterConfig::of(1));
    for name in ["copy.db", "state-00000001.db"] {
        let mut alone = words(&cluster, 0, &write(&old, name, &bytes));
        alone.push("--skip-hash-check".to_owned());
        let text = refused(&ours, &alone).await;
        assert!(text.contains("together with the directory history-N"), "{text}");
    }
    let mut whole = words(&cluster, 0, database.to_str().unwrap());
    std::fs::write(&database, &bytes[..bytes.len() / 2]).unwrap();
    refused(&ours, &[&whole[..], &["--skip-hash-check".to_owned()]].concat()).await;
    std::fs::write(&database, &bytes).unwrap();
    let text = refused(&ours, &whole).await;
    assert!(text.contains("--skip-hash-check"), "{text}");
    whole.push("--skip-hash-check".to_owned());
    restore(&ours, &whole).await;
    assert!(!cluster.members[0].data_dir().join("unfinished").exists());
    cluster.members[0].start();
    serves(&mut cluster.members[0]).await;
    assert!(all(&cluster.client(), 0).await.kvs == before);
}

/// Restored data is in no raft log, so a joining member must receive it as a snapshot.
async fn joins(cluster: &mut Cluster) {
    let client = cluster.client();
    let joining_member = cluster.joining_member("m2");
    let peer_urls = vec![cluster.members[joining_member].peer_url()];
    let request = pb::MemberAddRequest { peer_urls, is_learner: false };
    eventually("a member can be added", async || client.member_add(request.clone()).await.ok())
        .await;
    cluster.set_initial_cluster(joining_member, &[0, joining_member]);
    cluster.members[joining_member].start();
    serves(&mut cluster.members[joining_member]).await;
    let joined = cluster.members[joining_member].client();
    assert!(all(&joined, 0).await.kvs == all(&client, 0).await.kvs);
}

/// Stops the program as soon as it has begun to write.
async fn kill_while_it_writes(ours: &Server, words: &[String], data_dir: &Path) {
    let log = data_dir.with_file_name("restore.log");
    let mut restore = Process::start(Process::command(&ours.path).args(words), &log);
    writes_in(data_dir).await;
    restore.kill();
}

/// Waits until the restore has written part of the new database.
pub async fn writes_in(data_dir: &Path) {
    let history = data_dir.join("unfinished/member/snap/history-incoming-00000001/0000000001.rows");
    eventually("something is written", async || {
        std::fs::metadata(&history).ok().filter(|file| file.len() > 0)
    })
    .await;
}

pub async fn a_restore_that_is_killed_leaves_nothing_to_start(ours: Server) {
    assert_eq!(ours.kind, Kind::Ours);
    let (old, _) = backup(&ours).await;
    for number in 0..40 {
        put(&old.client(), &format!("big{number}"), quorate_tests::noise(BIG_BYTES), 0).await;
    }
    let file = write(&old, "big.db", &save(&old.client()).await);
    let mut cluster = Cluster::prepare(&ours, ClusterConfig::of(1));
    let data_dir = cluster.members[0].data_dir();
    let words = words(&cluster, 0, &file);

    // A damaged file is detected before anything is written.
    let mut damaged = std::fs::read(&file).unwrap();
    damaged[BIG_BYTES] ^= 1;
    let mut with_damage = words.clone();
    with_damage[2] = write(&old, "damaged.db", &damaged);
    let text = refused(&ours, &with_damage).await;
    assert!(text.contains("is damaged: its SHA-256 is") && !data_dir.exists(), "{text}");

    kill_while_it_writes(&ours, &words, &data_dir).await;
    assert_eq!(names(&data_dir), ["unfinished"]);
    cluster.members[0].start();
    assert!(!cluster.members[0].exits_within(LIMIT).await.success());
    let log = cluster.members[0].log();
    assert!(log.contains("holds a restore that was interrupted"), "{log}");

    restore(&ours, &words).await;
    assert_eq!(names(&data_dir), ["member"]);
    cluster.members[0].start();
    eventually_within(LIMIT, "the restored member serves", async || {
        cluster.client().range(at("k1", 0)).await.ok()
    })
    .await;
    assert!(all(&cluster.client(), 0).await.kvs == all(&old.client(), 0).await.kvs);
}
