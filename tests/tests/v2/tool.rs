//! etcdctl with `ETCDCTL_API=2`.

use std::process::Output;
use std::time::Duration;

use quorate_tests::{Server, Suite, cases, etcdctl, readable_diff};
use tokio::process::Command;

use crate::v2::compare::{one, reference};

/// The etcdctl commands to compare. The index in an error is the v2 store's, so it is equal on both servers.
const COMMANDS: &[&str] = &[
    "set /a 1",
    "get /a",
    "get /none",
    "mk /b 2",
    "mk /b 2",
    "mk --in-order /q 1",
    "mkdir /d",
    "set /d/x 3",
    "set --ttl 100 /d/y 4",
    "ls --sort /",
    "ls --sort --recursive -p /",
    "update /a 5",
    "set --swap-with-value 1 /a 6",
    "set --swap-with-value 5 /a 6",
    "-o extended get /a",
    "updatedir --ttl 100 /d",
    "watch --after-index 4 /a",
    "rmdir /d",
    "rm /d",
    "rm --recursive /d",
    "rm /a",
    "rm /a",
    "member remove 12",
];

pub fn add(suite: &mut Suite) {
    let skip = match (reference(), etcdctl()) {
        (None, _) => Some("no etcd 3.4 or 3.5 installed".to_owned()),
        (_, None) => Some("there is no etcdctl".to_owned()),
        _ => None,
    };
    cases!(suite.on_ours(skip.clone()), etcdctl_v2_output_matches_etcd);
    cases!(suite.on_ours(skip), etcdctl_2_finds_the_members);
}

async fn run(address: &str, words: &str) -> Output {
    let mut command = Command::new(etcdctl().unwrap());
    command.env("ETCDCTL_API", "2").kill_on_drop(true);
    command.args(["--endpoints", &format!("http://{address}")]).args(words.split(' '));
    tokio::time::timeout(Duration::from_secs(30), command.output()).await.unwrap().unwrap()
}

async fn transcript(server: &Server, begin: Option<u64>) -> (String, u64) {
    let (_cluster, address, begin) = one(server, begin).await;
    let mut text = String::new();
    for words in COMMANDS {
        let output = run(&address, words).await;
        let said = [output.stdout, output.stderr].concat();
        let said = String::from_utf8_lossy(&said).into_owned();
        // Raft log positions differ between the servers.
        let said = said.lines().filter(|line| !line.starts_with("Raft-"));
        let said: Vec<&str> = said.collect();
        text.push_str(&format!("$ {words}\n{}\n= {:?}\n", said.join("\n"), output.status.code()));
    }
    (text, begin)
}

async fn etcdctl_v2_output_matches_etcd(ours: Server) {
    let reference = reference().unwrap();
    let (expected, begin) = transcript(&reference, None).await;
    let (actual, _) = transcript(&ours, Some(begin)).await;
    if expected != actual {
        panic!("{} and ours differ:\n{}", reference.label(), readable_diff(&expected, &actual));
    }
}

async fn etcdctl_2_finds_the_members(ours: Server) {
    let (_cluster, address, _) = one(&ours, None).await;
    let list = run(&address, "member list").await;
    let list = String::from_utf8_lossy(&list.stdout).into_owned();
    assert!(list.contains(": name=m1 ") && list.ends_with("isLeader=true\n"), "{list}");
    let health = run(&address, "cluster-health").await;
    let text = String::from_utf8_lossy(&health.stdout).into_owned();
    assert!(health.status.success() && text.ends_with("cluster is healthy\n"), "{text}");
}
