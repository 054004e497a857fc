//! Migrates from a snapshot with every kind of revision, and back again.

use futures::future::join_all;
use quorate_tests::{Client, Cluster, Server, pb};

use crate::migrate::contents::{assert_same, churn, delete, grant, put, revision, txn, write};
use crate::migrate::tool::{Run, ctl, seeded, single, start};

pub async fn a_busy_cluster_moves_to_ours_and_back(server: Server) {
    let first = Cluster::start(&server, single()).await;
    let client = first.client();
    churn(&client).await;
    write(&client, [put("leased", grant(&client, 900).await)]).await;
    ctl(&first, "compaction 100; user add ann:secret; role add r; user grant-role ann r").await;

    let meanwhile = "user add bob:secret; role add s; role grant-permission r read a c";
    let second = migrate(&first, &Server::ours().unwrap(), meanwhile).await;
    let meanwhile = "user delete ann; role grant-permission r write a c; role delete s";
    migrate(&second, &server, meanwhile).await;
}

async fn migrate(source: &Cluster, server: &Server, meanwhile: &str) -> Cluster {
    let client = source.client();
    let (mut target, mut run) = seeded(source, server).await;
    churn(&client).await;
    // Plain puts, some to the same key: the tool may send these to etcd in any order.
    join_all((0..300).map(|n| write(&client, [put(&format!("hot/{}", n % 7), 0)]))).await;
    awkward(&client).await;
    start(&mut target).await;
    tokio::join!(run.says("caught up; to switch"), churn(&client));
    ctl(source, meanwhile).await;
    grant(&client, 700).await;
    write(&client, [put("late", grant(&client, 800).await)]).await;

    let said = Run::migrate(source, &target, "--finish").succeeds().await;
    assert!(said.contains(&format!("finished at revision {}", revision(source).await)), "{said}");
    assert!(run.succeeds().await.contains("taken over"));
    assert_same(source, &target, 100).await;
    target
}

/// Revisions that cannot be replayed with one operation for each event.
async fn awkward(client: &Client) {
    let lease = grant(client, 600).await;
    let many = |from: i64, count| {
        (from..from + count).map(move |n| put(&format!("many/{n:03}"), n % 2 * lease))
    };
    write(client, many(0, 128)).await;
    write(client, [128, 228, 328].map(|from| pb::Request::Txn(txn(many(from, 100))))).await;
    client.lease_revoke(pb::LeaseIdRequest { id: lease }).await.unwrap();
    write(client, [delete("many/", "many/101"), delete("many/110", "many0"), put("many/105", 0)])
        .await;
    write(client, [put("twice", 0), delete("twice", "")].map(|it| pb::Request::Txn(txn([it]))))
        .await;
    write(client, [put("x", 0), put("y", 0), put("z", 0)]).await;
    write(client, [delete("x", "\0"), put("y", 0)]).await;
    let big =
        pb::PutRequest { key: "big".into(), value: vec![7; 1 << 20].into(), ..Default::default() };
    client.put(big).await.unwrap();
}
