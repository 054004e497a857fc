//! `gateway start` distributes connections round-robin and skips unreachable members.

use quorate_tests::{Cluster, ClusterConfig, Server, Suite, cases, eventually, pb};
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;

use crate::proxies::proxy::{Proxy, endpoints};

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_each(),
        gateway_avoids_an_unreachable_member,
        a_gateway_without_members_closes_connections
    );
}

/// The ID of the member that serves a new connection.
async fn answered_by(proxy: &Proxy) -> Option<u64> {
    let status = proxy.client().status(pb::Empty {}).await.ok()?;
    status.header.map(|header| header.member_id)
}

/// Waits until new connections reach this many different members.
async fn answering(proxy: &Proxy, members: usize) {
    eventually(&format!("{members} members answer"), async || {
        let mut ids = Vec::new();
        for _ in 0..2 * members {
            ids.push(answered_by(proxy).await?);
        }
        ids.sort_unstable();
        ids.dedup();
        (ids.len() == members).then_some(())
    })
    .await;
}

async fn gateway_avoids_an_unreachable_member(server: Server) {
    let mut cluster = Cluster::start_steady(&server, ClusterConfig::of(3)).await;
    let words = ["gateway", "start", &endpoints(&cluster), "--retry-delay=200ms"];
    let proxy = Proxy::start(&server, &words).await;
    answering(&proxy, 3).await;
    let put = pb::PutRequest { key: "a".into(), value: "1".into(), ..Default::default() };
    proxy.client().put(put).await.unwrap();

    cluster.members[2].kill();
    // Enough connections for round-robin to reach every member.
    for _ in 0..6 {
        // Status also succeeds during an election, which a busy machine may cause.
        proxy.client().status(pb::Empty {}).await.unwrap();
    }
    proxy.has_logged("deactivated endpoint", 1).await;

    cluster.members[2].start();
    cluster.all_ready().await;
    answering(&proxy, 3).await;
    proxy.has_logged("\"activated\"", 1).await;
}

async fn a_gateway_without_members_closes_connections(server: Server) {
    let cluster = Cluster::prepare(&server, ClusterConfig::of(2));
    let proxy = Proxy::start(&server, &["gateway", "start", &endpoints(&cluster)]).await;
    for _ in 0..3 {
        let mut client = TcpStream::connect(proxy.port.address()).await.unwrap();
        assert_eq!(client.read(&mut [0]).await.unwrap(), 0, "the gateway closes the connection");
    }
    proxy.has_logged("deactivated endpoint", 2).await;
}
