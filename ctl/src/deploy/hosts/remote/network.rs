//! How a host reaches the other members.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::Remote;
use super::command::Command;
use crate::deploy::tls::member::PEER_PORT;
use crate::model::failure::Failure;

const CONNECT_TIMEOUT: &str = "5s";

/// The exit code of `timeout` when the time is up.
const TIMED_OUT: u8 = 124;

impl Remote {
    /// Fails if the peer port at `address` neither accepts nor refuses a connection.
    pub async fn check_route(&self, address: &str) -> Result<(), Failure> {
        // Only bash can open a connection on every host.
        let port = format!("/dev/tcp/{address}/{PEER_PORT}");
        let connect = ["timeout", CONNECT_TIMEOUT, "bash", "-c", r#": <>"$1""#, "bash", &port];
        let [output] = self.query([Command::new(&connect)]).await?;
        if output.is_success() || output.stderr.contains("refused") {
            return Ok(());
        }
        let cause = match output.stderr.lines().next().and_then(|line| line.rsplit_once(": ")) {
            Some((_, cause)) if output.code != TIMED_OUT => cause,
            _ => "no response",
        };
        Err(self.failure(format!(
            "cannot reach port {PEER_PORT} of {address} ({cause}); check the address and the firewall"
        )))
    }

    /// The addresses from which this host connects to its peers. A peer without a route adds none.
    pub(super) async fn source_addresses(&self, peers: &[&str]) -> Result<Vec<String>, Failure> {
        let (mut targets, mut lookups) = (BTreeSet::new(), Vec::new());
        for peer in peers {
            if let Ok(address) = peer.parse::<IpAddr>() {
                targets.insert(address);
            } else {
                let lookup = Command::new(&["timeout", CONNECT_TIMEOUT, "getent", "ahosts", peer]);
                lookups.push(lookup.optional());
            }
        }
        for lookup in self.run_all(&lookups).await? {
            targets.extend(lookup.stdout.lines().filter_map(leading_address));
        }
        let route = |to: &IpAddr| Command::new(&["ip", "route", "get", &to.to_string()]).optional();
        let mut sources = BTreeSet::new();
        for route in self.run_all(&Vec::from_iter(targets.iter().map(route))).await? {
            if let Some((_, rest)) = route.stdout.split_once(" src ") {
                sources.extend(leading_address(rest));
            }
        }
        Ok(sources.iter().map(IpAddr::to_string).collect())
    }
}

fn leading_address(text: &str) -> Option<IpAddr> {
    text.split_whitespace().next()?.parse().ok()
}
