//! What etcd has only in its WAL and raft snapshot: unapplied entries, v2 keys and rejected member changes.

use std::fs;
use std::time::Duration;

use quorate_tests::v2::{ALL_FIELDS, as_root, is_protected, keys, protect, write};
use quorate_tests::{Cluster, ClusterConfig, Member, Server, etcdctl, eventually, pb};

use super::contents::{Contents, fill};
use super::snapshot::{put, refusal, restored, said, save, serves};

const LIMIT: Duration = Duration::from_secs(20);

async fn ctl(member: &Member, line: &str) -> String {
    let line = format!("--endpoints={} --command-timeout=30s {line}", member.client_url());
    said(&etcdctl().unwrap(), &Vec::from_iter(line.split(' '))).await
}

/// One of two members is killed, and its database is replaced by one from before all writes. etcd commits the database
/// at every compaction, so only that leaves every kind of entry unapplied.
pub async fn unapplied(ours: Server, reference: Server) {
    let mut etcd = Cluster::start(&reference, ClusterConfig::of(2).flag("--bcrypt-cost=4")).await;
    put(&etcd.client(), "first", "1", 0).await;
    let database = etcd.members[0].data_dir().join("member/snap/db");
    let early = save(&etcd.client()).await;
    let (client, member) = (etcd.client(), &etcd.members[0]);
    let oldest = fill(&client, &member.client_url()).await;
    for line in [
        "user add root:pw",
        "user grant-role root root",
        "auth enable",
        "--user=ann:secret put b by-ann",
    ] {
        ctl(member, line).await;
    }
    let line = format!("--endpoints={} --user=ann:secret put x denied", member.client_url());
    refusal(&etcdctl().unwrap(), &Vec::from_iter(line.split(' '))).await;
    // etcd 3.4 and 3.5 grant this without credentials.
    if let Ok(lease) = client.lease_grant(pb::LeaseGrantRequest { ttl: 700, id: 77 }).await {
        ctl(member, &format!("--user=root:pw put leased v --lease={:x}", lease.id)).await;
    }
    ctl(member, "--user=root:pw auth disable").await;
    let before = Contents::of(&client, &member.client_url(), oldest).await;
    etcd.members.iter_mut().for_each(Member::kill);
    fs::write(&database, &early[..early.len() - 32]).unwrap();

    let mut cluster = Cluster::prepare(&ours, ClusterConfig::of(1));
    let member = &mut cluster.members[0];
    let (peer, directory) = (member.peer_url(), member.data_dir().display().to_string());
    let restore = async |flags: &str| {
        let line = format!(
            "snapshot restore {} --skip-hash-check --name=m1 --initial-cluster=m1={peer} \
             --initial-advertise-peer-urls={peer} {flags}",
            database.display()
        );
        said(&ours.path, &Vec::from_iter(line.split(' '))).await
    };
    let bumped =
        restore(&format!("--data-dir={directory}-2 --bump-revision=5000 --mark-compacted")).await;
    assert!(bumped.contains(&format!("revision {} ", before.revision + 5000)), "{bumped}");
    restore(&format!("--data-dir={directory} --bump-revision=0")).await;
    member.start();
    serves(member).await;
    before.assert_same(&Contents::of(&member.client(), &member.client_url(), oldest).await);
}

/// A client that waits for the first v2 key would miss it if the index fell.
async fn v2_without_keys(ours: &Server, reference: &Server) {
    let mut cluster = Cluster::start(reference, ClusterConfig::of(1).flag("--enable-v2")).await;
    let index = async |member: &Member| {
        let headers = as_root(member, "GET keys/").await.headers;
        headers["x-etcd-index"].to_str().unwrap().parse::<u64>().unwrap()
    };
    let member = &mut cluster.members[0];
    let before = index(member).await;
    member.kill();
    member.run_as(ours);
    member.start();
    serves(member).await;
    let imported = index(member).await;
    assert!(imported >= before, "{before}, then {imported}");
    write(member, "PUT keys/a?value=1").await;
    assert_eq!(index(member).await, imported + 1);
}

pub async fn v2(ours: Server, reference: Server) {
    v2_without_keys(&ours, &reference).await;
    let shape = ClusterConfig::of(1)
        .flag("--enable-v2")
        .flag("--snapshot-count=25")
        .flag("--bcrypt-cost=4");
    let mut cluster = Cluster::start(&reference, shape).await;
    let (client, member) = (cluster.client(), &mut cluster.members[0]);
    write(
        member,
        "PUT keys/app/a?value=1&ttl=900; PUT keys/_h/a?value=%00; PUT keys/d?dir=true&ttl=800",
    )
    .await;
    protect(member).await;
    let has_snapshot = || super::contents::names(&member.data_dir().join("member/snap")).len() > 1;
    eventually("etcd writes a raft snapshot", async || {
        put(&client, "filler", "", 0).await;
        has_snapshot().then_some(())
    })
    .await;
    // The accepted changes raise the v2 index, and the rejected one does not.
    let add = |url: String| pb::MemberAddRequest { peer_urls: vec![url], is_learner: true };
    client.member_add(add(member.peer_url())).await.unwrap_err();
    let port = quorate_tests::Port::claim();
    let learner = client.member_add(add(port.url())).await;
    ctl(member, &format!("member remove {:x}", learner.unwrap().member.unwrap().id)).await;
    write(member, "PUT keys/brief?ttl=1; POST keys/queue?value=job").await;
    eventually("the key expires", async || {
        (as_root(member, "GET keys/brief").await.status == 404).then_some(())
    })
    .await;
    let index = as_root(member, "PUT keys/cas?value=1").await.headers["x-etcd-index"].clone();
    write(member, &format!("PUT keys/cas?value=2&prevIndex={}", index.to_str().unwrap())).await;
    for rejected in ["PUT keys/cas?value=3&prevValue=1", "DELETE keys/?recursive=true"] {
        assert!(as_root(member, rejected).await.status.is_client_error());
    }
    write(member, "PUT keys/app/a?refresh=true&ttl=600; DELETE keys/d?dir=true; POST keys/queue")
        .await;
    let state = async |member: &Member| {
        let users = as_root(member, "GET auth/users/ann").await.body;
        (keys(member, "/", ALL_FIELDS).await, keys(member, "/_h", ALL_FIELDS).await, users)
    };
    let before = state(member).await;

    member.kill();
    member.run_as(&ours);
    member.start();
    serves(member).await;
    assert_eq!(state(member).await, before);
    assert!(is_protected(member).await);
}

/// etcd keeps the bucket with v2 data of a Quorate snapshot, and its own snapshots must not bring that data back.
pub async fn v2_through_etcd(ours: Server, reference: Server) {
    let first = Cluster::start(&ours, ClusterConfig::of(1)).await;
    write(&first.members[0], "PUT keys/a?value=1").await;
    let revision = put(&first.client(), "a", "1", 0).await;
    let file = super::snapshot::write(&first, "ours.db", &save(&first.client()).await);
    let mut etcd = restored(&reference, &file).await;
    assert_eq!(put(&etcd.client(), "b", "2", 0).await, revision + 1);
    let file = super::snapshot::write(&first, "etcd.db", &save(&etcd.client()).await);
    let second = restored(&ours, &file).await;
    assert_eq!(as_root(&second.members[0], "GET keys/a").await.status, 404);

    let member = &mut etcd.members[0];
    member.terminate();
    member.exits_within(LIMIT).await;
    member.run_as(&ours);
    member.start();
    serves(member).await;
    assert!(member.log().contains("are left out, because"), "{}", member.log());
}
