//! Three members, each of which rejoins by itself after its container and data were removed.

use std::cell::Cell;
use std::fs;
use std::time::Duration;

use quorate_tests::{Client, eventually_within, pb};

use crate::docker::host::{self, Host, WAIT_TIMEOUT};

const WRITE_EVERY: Duration = Duration::from_millis(100);

/// Added to deploy/compose.yaml: the test's network and names.
pub const OVERRIDE: &str = r#"
services:
  etcd1: {container_name: "${ID}-etcd1", dns: 127.0.0.1}
  etcd2: {container_name: "${ID}-etcd2", dns: 127.0.0.1}
  etcd3: {container_name: "${ID}-etcd3", dns: 127.0.0.1}
networks:
  default: {name: "${ID}", external: true}
"#;

pub async fn three_members_rejoin_with_the_same_command() {
    let mut host = Host::new().await;
    let clients = [1, 2, 3].map(|n| {
        host.port(&format!("PEER{n}"));
        let port = host.port(&format!("CLIENT{n}"));
        Client::new(&format!("http://{}:{port}", host.ip))
    });
    host.sh(&[1, 2, 3].map(run_line).join("\n")).await;
    for n in 1..=3 {
        replace(&host, &clients, n, &run_line(n)).await;
    }
    assert_eq!(host.uid("etcd1").await, "65532");
}

fn run_line(n: usize) -> String {
    let initial_members = [1, 2, 3].map(|n| format!("etcd{n}=http://$HostIP:$PEER{n}")).join(",");
    let others = others(n).map(|n| format!("http://$HostIP:$CLIENT{n}")).join(",");
    format!(
        "docker run -dit --name=$ID-etcd{n} -e ETCD_NAME=etcd{n} \
         -e ETCD_ADVERTISE_CLIENT_URLS=http://$HostIP:$CLIENT{n} \
         -e ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379 \
         -e ETCD_INITIAL_ADVERTISE_PEER_URLS=http://$HostIP:$PEER{n} \
         -e ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380 -e ETCD_INITIAL_CLUSTER_TOKEN=etcd-cluster-1 \
         -e ETCD_INITIAL_CLUSTER={initial_members} -e ETCD_OTHER_PEERS_CLIENT_URLS={others} \
         -p $HostIP:$CLIENT{n}:2379 -p $HostIP:$PEER{n}:2380 balon/docker-rejoinable-etcd:$ID"
    )
}

pub async fn three_members_of_compose_replace_one() {
    let mut host = Host::new().await;
    let ports = [1, 2, 3].map(|n| host.port(&format!("QUORATE_PORT_{n}")));
    let clients = ports.map(|port| Client::new(&format!("http://127.0.0.1:{port}")));
    fs::write(host.path("override.yaml"), OVERRIDE).expect("it is writable");
    let compose = format!(
        r#"QUORATE_IMAGE=$IMAGE {} -p $ID -f "$DEPLOY/compose.yaml" -f override.yaml"#,
        host::compose().expect("else it is skipped")
    );
    host.sh(&format!("{compose} up -d")).await;
    let again = format!("docker volume rm ${{ID}}_etcd2; {compose} up -d");
    let keys = replace(&host, &clients, 2, &again).await;

    let before = voters(&clients[0]).await;
    host.sh(&format!("{compose} down; {compose} up -d")).await;
    assert_eq!(voters(&clients[0]).await, before);
    assert_eq!(count(&clients[0], 2).await, keys);
}

/// Removes member `n` and runs the script `again`, while writing to the other two. Returns the number of keys written.
async fn replace(host: &Host, clients: &[Client; 3], n: usize, again: &str) -> i64 {
    let before = voters(&clients[n - 1]).await;
    let survivors = others(n).map(|n| &clients[n - 1]);
    host.sh(&format!("docker rm -fv $ID-etcd{n}")).await;
    // The removed member may have been the leader. After the election, no write may fail.
    for client in survivors {
        voters(client).await;
    }
    let is_back = Cell::new(false);
    let come_back = async {
        host.sh(again).await;
        let after = voters(&clients[n - 1]).await;
        is_back.set(true);
        after
    };
    let (after, keys) = tokio::join!(come_back, write_until(&is_back, survivors, n));
    let changed: Vec<_> = (1..=3).filter(|n| before[n - 1] != after[n - 1]).collect();
    assert_eq!(changed, [n], "the members whose ID changed");
    assert_eq!(count(&clients[n - 1], n).await, keys);
    keys
}

async fn write_until(is_done: &Cell<bool>, clients: [&Client; 2], round: usize) -> i64 {
    let (mut pace, mut keys) = (tokio::time::interval(WRITE_EVERY), 0);
    while !is_done.get() {
        pace.tick().await;
        for client in clients {
            let put =
                pb::PutRequest { key: format!("{round}/{keys}").into(), ..Default::default() };
            client.put(put).await.expect("the other two go on writing");
            keys += 1;
        }
    }
    keys
}

async fn count(client: &Client, round: usize) -> i64 {
    let (key, range_end) = (format!("{round}/").into(), format!("{round}0").into());
    let range = pb::RangeRequest { key, range_end, ..Default::default() };
    client.range(range).await.expect("a voter answers").count
}

/// The ids in the order of the names, once this member has a quorum and knows three started voters.
async fn voters(client: &Client) -> Vec<u64> {
    eventually_within(WAIT_TIMEOUT, "three voters", async || {
        let list = client.member_list(pb::MemberListRequest { linearizable: true }).await;
        let mut members = list.ok()?.members;
        members.sort_by(|a, b| a.name.cmp(&b.name));
        let all_vote = members.iter().all(|it| !it.is_learner && !it.client_urls.is_empty());
        (members.len() == 3 && all_vote).then(|| members.iter().map(|it| it.id).collect())
    })
    .await
}

fn others(n: usize) -> [usize; 2] {
    [n % 3 + 1, (n + 1) % 3 + 1]
}
