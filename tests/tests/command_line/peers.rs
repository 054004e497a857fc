//! Members on one machine that use unix sockets as peer URLs.

use quorate_tests::{Client, Server, Suite, cases, eventually, pb};

use crate::command_line::place::MemberSetup;

const MEMBERS: [&str; 3] = ["a", "b", "c"];

pub fn add(suite: &mut Suite) {
    cases!(suite.on_ours(None), three_members_may_reach_each_other_by_unix_sockets);
}

async fn three_members_may_reach_each_other_by_unix_sockets(server: Server) {
    let places = MEMBERS.map(|_| MemberSetup::new());
    let url = |index: usize| format!("unix://{}", places[index].path("peer.sock").display());
    let all = [0, 1, 2].map(|index| format!("{}={}", MEMBERS[index], url(index))).join(",");
    let start = |index: usize| {
        let client = places[index].client.url();
        let words = [
            format!("--name={}", MEMBERS[index]),
            format!("--initial-cluster={all}"),
            format!("--initial-advertise-peer-urls={}", url(index)),
            format!("--listen-peer-urls={}", url(index)),
            format!("--listen-client-urls={client}"),
            format!("--advertise-client-urls={client}"),
            "--data-dir=data".to_owned(),
        ];
        places[index].start(&server, &words)
    };
    let mut members = [0, 1, 2].map(start);
    let clients = places.each_ref().map(|place| Client::new(&place.client.url()));
    written(&clients[0], "one").await;
    // A killed member leaves its socket file behind and must still restart and rejoin.
    members[0].kill();
    written(&clients[1], "two").await;
    members[0] = start(0);
    for client in &clients {
        eventually("every member has the key", async || {
            let request = pb::RangeRequest { key: "key".into(), ..Default::default() };
            let found = client.range(request).await.ok()?;
            (found.kvs.first()?.value == "two").then_some(())
        })
        .await;
    }
}

async fn written(client: &Client, value: &'static str) {
    eventually("a write succeeds", async || {
        let request =
            pb::PutRequest { key: "key".into(), value: value.into(), ..Default::default() };
        client.put(request).await.ok()
    })
    .await;
}
