//! A start on the data directory of an etcd that was stopped.

use std::path::Path;
use std::time::Duration;

use quorate_tests::{Cluster, ClusterConfig, Member, Server, eventually, pb};

use super::contents::{Contents, fill, names};
use super::restore::writes_in;
use super::snapshot::{BIG_BYTES, all, put, said, save, serves, tool_of, write};

/// Deadline for a member to exit when it refuses to start.
const LIMIT: Duration = Duration::from_secs(20);

pub async fn killed(ours: Server, reference: Server) {
    goes_on(ours, reference, true).await;
}

pub async fn stopped(ours: Server, reference: Server) {
    goes_on(ours, reference, false).await;
}

/// etcd stops right after its last writes, and Quorate starts with the same flags and directory.
async fn goes_on(ours: Server, reference: Server, is_killed: bool) {
    let logs = tempfile::tempdir().unwrap();
    let mut shape = ClusterConfig::of(1);
    if !is_killed {
        shape = shape.flag(format!("--wal-dir={}", logs.path().join("etcd").display()));
    }
    let mut cluster = Cluster::start(&reference, shape).await;
    let (client, url) = (cluster.client(), cluster.members[0].client_url());
    let oldest = fill(&client, &url).await;
    let before = Contents::of(&client, &url, oldest).await;
    let identity = member(&cluster).await;
    // If etcd is killed, these writes are only in its WAL.
    let mut last = before.revision;
    for number in 0..30 {
        last = put(&client, "last", format!("{number}"), 0).await;
    }
    let mut status = client.status(pb::Empty {}).await.unwrap();
    let member = &mut cluster.members[0];
    if is_killed {
        member.kill();
    } else {
        member.terminate();
        member.exits_within(LIMIT).await;
    }

    member.run_as(&ours);
    let audit_log = logs.path().join("audit.log");
    member.set_env("ETCD_AUDIT_LOG", audit_log.to_str().unwrap());
    let audited =
        || std::fs::read_to_string(&audit_log).unwrap().matches("ClusterImported").count();
    for start in 0..2 {
        let member = &mut cluster.members[0];
        member.clear_log();
        member.start();
        serves(member).await;
        let is_imported = member.log().contains("imported the etcd data");
        assert_eq!(is_imported, start == 0, "{}", member.log());
        let client = cluster.client();
        let found = client.range(pb::RangeRequest { key: "last".into(), ..Default::default() });
        let found = found.await.unwrap();
        assert_eq!((found.header.unwrap().revision, &found.kvs[0].value[..]), (last, &b"29"[..]));
        assert_eq!((found.kvs[0].mod_revision, found.kvs[0].version), (last, 30));
        assert_eq!(self::member(&cluster).await, identity);
        let earlier = std::mem::replace(&mut status, client.status(pb::Empty {}).await.unwrap());
        let cluster_id = |status: &pb::StatusResponse| status.header.as_ref().unwrap().cluster_id;
        assert_eq!(cluster_id(&status), cluster_id(&earlier));
        assert!(status.raft_term >= earlier.raft_term, "{earlier:?}, then {status:?}");
        assert!(status.raft_index >= earlier.raft_index, "{earlier:?}, then {status:?}");
        // As before the last writes.
        before.assert_same(&Contents::up_to(&client, &url, oldest, before.revision).await);
        eventually("the import is audited once", async || (audited() == 1).then_some(())).await;
        cluster.members[0].kill();
    }
    let left = names(&cluster.members[0].data_dir());
    let kept =
        left.iter().find(|name| name.starts_with("member.etcd-")).expect("etcd's data is archived");
    assert!(left.len() == 2 && left.contains(&"member".to_owned()), "{left:?}");

    // Roll back to etcd.
    let data_dir = cluster.members[0].data_dir();
    let back = cluster.directory().join("back");
    std::fs::create_dir(&back).unwrap();
    std::fs::rename(data_dir.join(kept), back.join("member")).unwrap();
    std::fs::remove_dir_all(&data_dir).unwrap();
    std::fs::rename(&back, &data_dir).unwrap();
    cluster.members[0].run_as(&reference);
    cluster.members[0].start();
    serves(&mut cluster.members[0]).await;
    assert_eq!(put(&cluster.client(), "last", "etcd", 0).await, last + 1);
}

pub async fn interrupted(ours: Server, reference: Server) {
    let mut cluster = Cluster::start(&reference, ClusterConfig::of(1)).await;
    for number in 0..40 {
        put(&cluster.client(), &format!("big{number}"), quorate_tests::noise(BIG_BYTES), 0).await;
    }
    let before = all(&cluster.client(), 0).await.kvs;
    let member = &mut cluster.members[0];
    member.kill();
    member.run_as(&ours);
    member.start();
    writes_in(&member.data_dir()).await;
    member.kill();
    assert_eq!(names(&member.data_dir()), ["member", "unfinished"]);
    member.start();
    serves(member).await;
    assert!(all(&cluster.client(), 0).await.kvs == before);
    let left = names(&cluster.members[0].data_dir());
    assert!(left.len() == 2 && left[1].starts_with("member.etcd-"), "{left:?}");
}

/// Id, name and URLs of the only member.
async fn member(cluster: &Cluster) -> (u64, String, Vec<String>) {
    let list = cluster.client().member_list(pb::MemberListRequest::default()).await.unwrap();
    assert_eq!(list.members.len(), 1);
    let member = list.members[0].clone();
    (member.id, member.name, member.peer_urls)
}

pub async fn restored(ours: Server, reference: Server) {
    let etcd = Cluster::start(&reference, ClusterConfig::of(1)).await;
    let (client, url) = (etcd.client(), etcd.members[0].client_url());
    let oldest = fill(&client, &url).await;
    let before = Contents::of(&client, &url, oldest).await;
    let file = write(&etcd, "backup.db", &save(&client).await);

    let mut cluster = Cluster::prepare(&ours, ClusterConfig::of(1));
    let member = &mut cluster.members[0];
    restore_with_tool(&reference, member, file.clone()).await;
    member.start();
    serves(member).await;
    let url = member.client_url();
    before.assert_same(&Contents::of(&cluster.client(), &url, oldest).await);
    assert_eq!(put(&cluster.client(), "next", "1", 0).await, before.revision + 1);

    // etcd derives the same cluster ID for a second restore, under which the revision would fall.
    let first = cluster.client().status(pb::Empty {}).await.unwrap().header.unwrap();
    let member = &mut cluster.members[0];
    member.kill();
    std::fs::remove_dir_all(member.data_dir()).unwrap();
    restore_with_tool(&reference, member, file).await;
    member.start();
    serves(member).await;
    let second = cluster.client().status(pb::Empty {}).await.unwrap().header.unwrap();
    assert_ne!(second.cluster_id, first.cluster_id);
    assert_eq!(put(&cluster.client(), "next", "2", 0).await, before.revision + 1);
}

async fn restore_with_tool(reference: &Server, member: &mut Member, file: String) {
    let (peer, data_dir) = (member.peer_url(), member.data_dir());
    let args = [
        "snapshot".to_owned(),
        "restore".to_owned(),
        file,
        format!("--name={}", member.name()),
        format!("--data-dir={}", data_dir.display()),
        format!("--initial-cluster={}={peer}", member.name()),
        format!("--initial-advertise-peer-urls={peer}"),
        format!("--initial-cluster-token={}", member.flags_mut().token),
    ];
    said(&tool_of(reference), &args.each_ref().map(String::as_str)).await;
}

/// `quoratectl takeover` starts the other members only once the first one serves.
pub async fn below_the_cluster_size(ours: Server, reference: Server) {
    for (is_restored, is_marked) in [(false, false), (true, false), (true, true)] {
        let mut cluster = Cluster::start(&reference, ClusterConfig::of(1)).await;
        let last = put(&cluster.client(), "a", "1", 0).await;
        let file = write(&cluster, "backup.db", &save(&cluster.client()).await);
        let member = &mut cluster.members[0];
        member.kill();
        // With the same token, etcdctl 3.4 keeps the old record of this member. A takeover uses a new one.
        if is_marked {
            member.flags_mut().token = "takeover".to_owned();
        }
        if is_restored {
            std::fs::remove_dir_all(member.data_dir()).unwrap();
            restore_with_tool(&reference, member, file).await;
        }
        if is_marked {
            std::fs::write(member.data_dir().join("member/has-served"), "").unwrap();
        }
        member.run_as(&ours);
        member.start_as("boot");
        member.set_env("ETCD_CLUSTER_SIZE", "3");
        member.start();
        if is_restored && !is_marked {
            let waits = async || member.log().contains("has enough voters").then_some(());
            eventually("the restored member waits for a majority", waits).await;
        } else {
            serves(member).await;
            assert_eq!(put(&cluster.client(), "a", "2", 0).await, last + 1);
        }
    }
}

/// Everything below a directory, with the sizes of the files.
fn tree(directory: &Path) -> Vec<(String, u64)> {
    let mut found = Vec::new();
    for name in names(directory) {
        let path = directory.join(&name);
        let below = if path.is_dir() { tree(&path) } else { Vec::new() };
        found.push((name, std::fs::metadata(&path).unwrap().len()));
        found.extend(below);
    }
    found
}

pub async fn refused(ours: Server, reference: Server) {
    let mut cluster = Cluster::start(&reference, ClusterConfig::of(3)).await;
    put(&cluster.client(), "a", "1", 0).await;
    let start = ["--data-dir", cluster.members[0].data_dir().to_str().unwrap()].map(str::to_owned);
    let check: Vec<&str> =
        std::iter::once("check").chain(start.iter().map(String::as_str)).collect();
    let text = super::snapshot::refusal(&ours.path, &check).await;
    assert!(text.contains("is in use by a running etcd"), "{text}");

    for member in &mut cluster.members {
        member.kill();
    }
    let member = &mut cluster.members[0];
    let before = tree(&member.data_dir());
    member.run_as(&ours);
    member.clear_log();
    member.start();
    assert!(!member.exits_within(LIMIT).await.success());
    let log = member.log();
    assert!(log.contains("holds the data of m1, one of the 3 members"), "{log}");
    assert!(
        log.contains("quorate snapshot restore") && log.contains("quoratectl migrate"),
        "{log}"
    );
    assert_eq!(tree(&member.data_dir()), before);

    member.start_as("boot");
    member.start();
    assert_eq!(member.exits_within(LIMIT).await.code(), Some(65), "{}", member.log());
    assert_eq!(tree(&member.data_dir()), before);
}
