//! A member that is started with a low limit of open files.

use quorate_tests::{Client, Process, Server, Suite, cases, eventually, pb};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpSocket;

use crate::command_line::place::MemberSetup;

const HARD_LIMIT: usize = 256;

pub fn add(suite: &mut Suite) {
    cases!(suite.on_ours(None), leaked_connections_keep_out_neither_the_log_nor_other_clients);
}

async fn leaked_connections_keep_out_neither_the_log_nor_other_clients(server: Server) {
    let place = MemberSetup::new();
    let limited = format!("ulimit -Sn 100 && ulimit -Hn {HARD_LIMIT} && exec \"$0\" \"$@\"");
    let mut command = Process::command("sh");
    command.args(["-c", &limited]).arg(&server.path).args(place.flags());
    let member = Process::start_without_stdout(&mut command, &place.path("log"));
    let client = Client::new(&place.client.url());
    let put = |bytes| {
        client.put(pb::PutRequest {
            key: "a".into(),
            value: vec![b'v'; bytes].into(),
            ..Default::default()
        })
    };
    eventually("the member serves", async || put(1).await.ok()).await;
    let limits = std::fs::read_to_string(format!("/proc/{}/limits", member.pid())).unwrap();
    let line = limits.lines().find_map(|line| line.strip_prefix("Max open files")).unwrap();
    assert_eq!(line.split_whitespace().next(), Some(HARD_LIMIT.to_string().as_str()));

    let mut idle = Vec::new();
    for _ in 0..HARD_LIMIT {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 66], 0).into()).unwrap();
        let member_address = place.client.address().parse().unwrap();
        let mut stream = socket.connect(member_address).await.unwrap();
        stream.write_all(b"GET /version HTTP/1.1\r\nHost: member\r\n\r\n").await.unwrap();
        idle.push(stream);
    }
    let is_full = || member.log().contains("client connection limit reached");
    eventually("the limit is reached", async || is_full().then_some(())).await;
    // The first log segments have 1 MiB, so these need new files.
    for _ in 0..6 {
        put(1_000_000).await.unwrap();
    }
    assert!(member.log().contains("127.0.0.66"), "the warning names the address");
    let new_member = Client::new(&place.client.url());
    let read = pb::RangeRequest { key: "b".into(), ..Default::default() };
    eventually("new clients are served", async || new_member.range(read.clone()).await.ok()).await;
    drop(idle);
}
