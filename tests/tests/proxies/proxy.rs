//! One proxy process with its port and its log; killed when dropped.

use std::collections::BTreeSet;

use quorate_tests::{Client, Cluster, Port, Process, Server, eventually};
use tempfile::TempDir;
use tokio::net::TcpStream;

pub struct Proxy {
    process: Process,
    pub port: Port,
    _directory: TempDir,
}

impl Proxy {
    /// Starts a proxy with these arguments and a listen address, and waits until it listens.
    pub async fn start(server: &Server, words: &[&str]) -> Self {
        let port = Port::claim();
        let directory = tempfile::Builder::new().prefix("quorate-test-").tempdir().unwrap();
        let mut command = Process::command(&server.path);
        command.args(words).arg(format!("--listen-addr={}", port.address()));
        command.current_dir(directory.path());
        let mut process = Process::start(&mut command, &directory.path().join("log"));
        let connect = async || TcpStream::connect(port.address()).await.ok();
        process.wait_until("the proxy listens", connect).await;
        Self { process, port, _directory: directory }
    }

    pub fn client(&self) -> Client {
        Client::new(&self.port.url())
    }

    /// Waits until log lines with this text name exactly this many addresses; more fail the test. Concurrent
    /// connections may each log the same unreachable member.
    pub async fn has_logged(&self, text: &str, addresses: usize) {
        eventually(&format!("{text} of {addresses} addresses"), async || {
            let log = self.process.log();
            let lines = log.lines().filter(|line| line.contains(text));
            let named: BTreeSet<String> = lines.filter_map(address).collect();
            assert!(named.len() <= addresses, "{text} of {named:?}:\n{log}");
            (named.len() == addresses).then_some(())
        })
        .await;
    }
}

fn address(line: &str) -> Option<String> {
    let line: serde_json::Value = serde_json::from_str(line).ok()?;
    Some(line["address"].as_str()?.to_owned())
}

/// The members' client addresses as a flag.
pub fn endpoints(cluster: &Cluster) -> String {
    let addresses: Vec<String> =
        cluster.members.iter().map(|member| member.client_address()).collect();
    format!("--endpoints={}", addresses.join(","))
}
