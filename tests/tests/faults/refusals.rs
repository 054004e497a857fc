//! Starts that must fail, with one line that says why.

use std::net::TcpListener;
use std::time::Duration;

use quorate_tests::{Cluster, ClusterConfig, Member, MemberFlags, Process, Server};

/// Deadline for a member to exit when it refuses to start.
const EXIT_TIMEOUT: Duration = Duration::from_secs(15);

/// Runs the binary with these arguments, expects it to fail, and returns its error output.
async fn fails(server: &Server, arguments: &[&str], environment: &[(&str, &str)]) -> String {
    let directory = tempfile::tempdir().unwrap();
    let mut command = Process::command(&server.path);
    command.args(arguments).envs(environment.iter().copied()).current_dir(directory.path());
    let mut process = Process::start(&mut command, &directory.path().join("log"));
    let status = process.exits_within(EXIT_TIMEOUT).await;
    let said = process.log();
    assert!(!status.success(), "{arguments:?} {environment:?}: {said}");
    said
}

pub async fn wrong_flags_and_variables_are_named(server: Server) {
    let wrong = [
        ("--heartbeat-interval=abc", "heartbeat-interval"),
        ("--election-timeout=", "election-timeout"),
        ("--quota-backend-bytes=lots", "quota-backend-bytes"),
        ("--snapshot-count=-1", "snapshot-count"),
        ("--listen-client-urls=nonsense", "listen-client-urls"),
        ("--listen-peer-urls=ftp://127.0.0.1:1", "listen-peer-urls"),
        ("--initial-cluster-state=maybe", "initial-cluster-state"),
        ("--auto-compaction-mode=sometimes", "auto-compaction-mode"),
        ("--frobnicate=1", "frobnicate"),
    ];
    for (flag, name) in wrong {
        let said = fails(&server, &[flag], &[]).await;
        assert!(said.contains(name), "{flag} is not named: {said}");
    }
    let said = fails(&server, &[], &[("ETCD_ELECTION_TIMEOUT", "abc")]).await;
    let named = said.contains("ETCD_ELECTION_TIMEOUT") || said.contains("election-timeout");
    assert!(named, "the variable is not named: {said}");
    // Setting both a flag and its environment variable is an error.
    let said = fails(&server, &["--name=a"], &[("ETCD_NAME", "b")]).await;
    assert!(said.contains("ETCD_NAME"), "the conflict is not named: {said}");
    // The election timeout must span several heartbeats.
    let said = fails(&server, &["--heartbeat-interval=1000", "--election-timeout=1000"], &[]).await;
    assert!(said.contains("election"), "{said}");
}

/// Regression: with a mistyped name, a member waited forever in a cluster that did not list it.
pub async fn member_missing_from_initial_cluster_is_rejected(server: Server) {
    let anywhere = [
        "--name=a",
        "--listen-client-urls=http://127.0.0.1:0",
        "--advertise-client-urls=http://127.0.0.1:1",
        "--listen-peer-urls=http://127.0.0.1:0",
        "--initial-advertise-peer-urls=http://127.0.0.1:2",
    ];
    let wrong = [
        ("--initial-cluster=b=http://127.0.0.1:2", "couldn't find local name \"a\""),
        ("--initial-cluster=a=http://127.0.0.1:3", "--initial-advertise-peer-urls"),
        ("--initial-cluster=a=http://127.0.0.1:2,b=http://127.0.0.1:2", "duplicate"),
    ];
    for (cluster, words) in wrong {
        let said = fails(&server, &[&anywhere[..], &[cluster]].concat(), &[]).await;
        assert!(said.contains(words), "{cluster}: {said}");
    }
}

pub async fn a_port_in_use_is_named(server: Server) {
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(1));
    let addresses = [cluster.members[0].client_address(), cluster.members[0].peer_address()];
    for address in addresses {
        let holder = TcpListener::bind(&address).unwrap();
        cluster.members[0].clear_log();
        cluster.members[0].start();
        let status = cluster.members[0].exits_within(EXIT_TIMEOUT).await;
        assert!(!status.success(), "{status}");
        let log = cluster.members[0].log();
        assert!(log.contains(&address), "{address} is not named:\n{log}");
        drop(holder);
    }
    // The failed starts have damaged nothing.
    cluster.members[0].start();
    cluster.members[0].ready().await;
}

pub async fn a_second_process_on_a_data_directory_is_refused(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let directory = cluster.members[0].data_dir().parent().unwrap().to_owned();
    let flags = MemberFlags {
        initial_cluster: String::new(),
        state: "new",
        token: "another".to_owned(),
        extra: Vec::new(),
    };
    let mut second = Member::new(&server, "m1", &directory, flags);
    second.flags_mut().initial_cluster = format!("m1={}", second.peer_url());
    second.start();
    let status = second.exits_within(EXIT_TIMEOUT).await;
    assert!(!status.success(), "{status}");
    let data_dir = second.data_dir().display().to_string();
    assert!(second.log().contains(&data_dir), "the directory is not named:\n{}", second.log());
    cluster.members[0].ready().await;
}
