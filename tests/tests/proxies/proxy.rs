//! One proxy process with its port and its log; killed when dropped.

use std::collections::BTreeSet;
use std::fs::File;
use std::process::Stdio;

use quorate_tests::{Client, Cluster, Port, Server, eventually};
use tempfile::TempDir;
use tokio::net::TcpStream;
use tokio::process::{Child, Command};

pub struct Proxy {
    pub port: Port,
    directory: TempDir,
    child: Child,
}

impl Proxy {
    /// Starts a proxy with these arguments and a listen address, and waits until it listens.
    pub async fn start(server: &Server, words: &[&str]) -> Self {
        let port = Port::claim();
        let directory = tempfile::Builder::new().prefix("quorate-test-").tempdir().unwrap();
        let log = File::create(directory.path().join("log")).unwrap();
        let child = Command::new(&server.path)
            .args(words)
            .arg(format!("--listen-addr={}", port.address()))
            .current_dir(directory.path())
            .stdin(Stdio::null())
            .stdout(log.try_clone().unwrap())
            .stderr(log)
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        let mut proxy = Self { port, directory, child };
        eventually("the proxy listens", async || {
            let ended = proxy.child.try_wait().unwrap();
            assert!(ended.is_none(), "the proxy exited with {ended:?}:\n{}", proxy.log());
            TcpStream::connect(proxy.port.address()).await.ok()
        })
        .await;
        proxy
    }

    pub fn client(&self) -> Client {
        Client::new(&self.port.url())
    }

    pub fn log(&self) -> String {
        std::fs::read_to_string(self.directory.path().join("log")).unwrap()
    }

    /// Waits until log lines with this text name exactly this many addresses; more fail the test. Concurrent
    /// connections may each log the same unreachable member.
    pub async fn has_logged(&self, text: &str, addresses: usize) {
        eventually(&format!("{text} of {addresses} addresses"), async || {
            let log = self.log();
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
