//! The database sizes that members report.

use quorate_tests::{
    Client, Cluster, ClusterConfig, Server, WebRequest, eventually, fetch, noise, pb,
};

const ROUNDS: usize = 100;
/// A value size at which each row once took its own overflow page.
const VALUE_BYTES: usize = 1_100;
/// The largest ratio of a defragmented file to the size in use.
const SHARE_MAX: i64 = 2;

async fn write(client: &Client) -> i64 {
    let put = |number| pb::PutRequest {
        key: format!("k{number:03}").into(),
        value: noise(VALUE_BYTES),
        ..Default::default()
    };
    let op = |number| pb::RequestOp { request: Some(pb::Request::Put(put(number))) };
    let request = pb::TxnRequest { success: (0..100).map(op).collect(), ..Default::default() };
    client.txn(request).await.unwrap().header.unwrap().revision
}

/// The size of a member's database file.
pub async fn file_bytes(cluster: &Cluster, member: usize) -> Option<i64> {
    let address = cluster.members[member].client_address();
    let page = fetch(WebRequest::get(&address, "/metrics")).await.ok()?.body;
    page.lines().find_map(|line| line.strip_prefix("quorate_database_file_bytes ")?.parse().ok())
}

/// Regression: the size included SQLite's write-ahead file, whose length depends on recent load.
pub async fn members_with_the_same_history_report_the_same_size_which_defragmenting_keeps_small(
    server: Server,
) {
    let cluster = Cluster::start_steady(&server, ClusterConfig::of(3)).await;
    let client = cluster.client();
    let mut revision = 0;
    for _ in 0..ROUNDS {
        revision = write(&client).await;
    }
    let in_use = client.status(pb::Empty {}).await.unwrap().db_size_in_use;
    assert!(in_use > (ROUNDS * 100 * VALUE_BYTES) as i64);
    // A member's size lags until its last writes have reached the database. It must never be too large.
    eventually("the members report about the same size", async || {
        let mut all = Vec::new();
        for member in 0..cluster.members.len() {
            let status = cluster.members[member].client().status(pb::Empty {}).await.ok()?;
            let size = file_bytes(&cluster, member).await?;
            assert!(size * 10 <= in_use * 13, "{size} for {in_use} in use");
            all.push((status.db_size_in_use == in_use).then_some(size)?);
        }
        let (least, most) = (*all.iter().min()?, *all.iter().max()?);
        (least > in_use && most - least <= most / 20).then_some(())
    })
    .await;

    client.compact(pb::CompactionRequest { revision, physical: true }).await.unwrap();
    for member in 0..cluster.members.len() {
        let client = cluster.members[member].client();
        eventually("the database has shrunk to the size of its data", async || {
            client.defragment(pb::Empty {}).await.ok()?;
            let status = client.status(pb::Empty {}).await.ok()?;
            let is_small = file_bytes(&cluster, member).await? <= SHARE_MAX * status.db_size_in_use;
            (is_small && status.db_size_in_use < in_use / 50).then_some(())
        })
        .await;
    }
}
