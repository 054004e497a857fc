//! Sends every request in the table to etcd and to Quorate.

use quorate_tests::{
    Cluster, ClusterConfig, Server, Suite, WebRequest, cases, eventually, fetch, readable_diff,
};

use crate::v2::ask::{answer, index, shown};
use crate::v2::rows::ROWS;

/// The newest real etcd with a v2 API of its own.
pub fn reference() -> Option<Server> {
    let has_v2 = |server: &Server| server.at_least(3, 4) && !server.at_least(3, 6);
    Server::references().into_iter().find(has_v2)
}

pub fn add(suite: &mut Suite) {
    let skip = reference().is_none().then(|| "no etcd 3.4 or 3.5 installed".to_owned());
    cases!(suite.on_ours(skip), responses_match_etcd);
}

/// Starts one member with the v2 API, at the same initial index as etcd.
pub async fn one(server: &Server, begin: Option<u64>) -> (Cluster, String, u64) {
    let cluster = Cluster::start(server, ClusterConfig::of(1).flag("--enable-v2=true")).await;
    let address = cluster.members[0].client_address();
    // etcd writes its name and the cluster version to its own part of the tree.
    let version = format!(r#""etcdcluster":"{}.{}.0""#, server.version.major, server.version.minor);
    eventually("the cluster has its version", async || {
        let page = fetch(WebRequest::get(&address, "/version")).await.ok()?;
        page.body.contains(&version).then_some(())
    })
    .await;
    let own = index(&answer(&address, "GET /").await);
    let begin = begin.unwrap_or(own);
    for _ in own + 1..begin {
        answer(&address, "PUT /own value=1").await;
    }
    if own < begin {
        answer(&address, "DELETE /own").await;
    }
    assert_eq!(index(&answer(&address, "GET /").await), begin);
    (cluster, address, begin)
}

async fn responses_match_etcd(ours: Server) {
    let reference = reference().unwrap();
    let (expected, begin) = transcript(&reference, None).await;
    let (actual, _) = transcript(&ours, Some(begin)).await;
    if expected != actual {
        panic!("{} and ours differ:\n{}", reference.label(), readable_diff(&expected, &actual));
    }
}

async fn transcript(server: &Server, begin: Option<u64>) -> (String, u64) {
    let (_cluster, address, begin) = one(server, begin).await;
    let mut text = String::new();
    for line in ROWS.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let page = answer(&address, line).await;
        text.push_str(&format!("{line}\n{}\n", shown(&page).trim_end()));
    }
    (text, begin)
}
