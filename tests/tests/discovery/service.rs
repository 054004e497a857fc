//! A discovery service, and members configured only with a discovery token.

use http::{Method, StatusCode};
use quorate_tests::{Cluster, ClusterConfig, Page, Server, WebRequest, fetch};

/// `quorate discovery`, with one replica.
pub async fn ours() -> Cluster {
    let server = Server::ours().unwrap();
    let mut service = Cluster::prepare(&server, ClusterConfig::of(1));
    service.members[0].start_as("discovery");
    service.members[0].start();
    service.all_ready().await;
    service
}

/// Requests a token for a cluster of `size` members from `/new`.
pub async fn token(service: &Cluster, size: usize) -> String {
    let page = ask(service, Method::GET, &format!("/new?size={size}")).await;
    assert_eq!(page.status, StatusCode::OK, "{}", page.body);
    page.body
}

pub async fn ask(service: &Cluster, method: Method, path: &str) -> Page {
    let address = service.members[0].client_address();
    fetch(WebRequest::get(&address, path).method(method)).await.unwrap()
}

/// Prepares members without `--initial-cluster`, not started yet.
pub fn strangers(server: &Server, count: usize, flags: &[String]) -> Cluster {
    let shape = flags.iter().fold(ClusterConfig::of(count), |shape, flag| shape.flag(flag));
    let mut cluster = Cluster::prepare(server, shape);
    for member in &mut cluster.members {
        member.flags_mut().initial_cluster.clear();
    }
    cluster
}

pub fn start(cluster: &mut Cluster) {
    cluster.members.iter_mut().for_each(quorate_tests::Member::start);
}
