//! The TLS tests, by topic, and their shared helpers.

pub mod client_ca;
pub mod closed;
pub mod credentials;
pub mod extra_sans;
pub mod own;
pub mod provided;
pub mod proxied;
pub mod running_cluster;
pub mod seeds;

use std::io::Write;
use std::net::TcpStream;
use std::time::Duration;

use model::{Options, Version};

use crate::common::{APP, Etcd, Etcdctl};

/// The grace period for clients in these tests, in seconds.
const GRACE: (&str, &str) = ("tls-grace", "2");

/// `juju deploy -n count` with the application's own CA and a related client.
fn deployed(seed: u64, count: u32, juju: Version) -> Etcd {
    let options = Options { seed, is_parallel: true, juju, ..Options::default() };
    let etcd = Etcd::deployed_as(options, count, &[("tls", "true"), GRACE], &[]);
    relate_client(&etcd);
    etcd
}

fn relate_client(etcd: &Etcd) {
    etcd.model.deploy_consumer("app", 1).unwrap();
    etcd.model.relate("app:etcd", "etcd:db").unwrap();
}

/// Waits until the application is healthy and uses only TLS.
fn becomes_tls(etcd: &Etcd) {
    etcd.settle("all units are well and accept TLS only", is_all_tls);
    etcd.hooks_never_failed();
}

fn is_all_tls(etcd: &Etcd) -> bool {
    let is_told = |unit: &String| {
        let bag = etcd.model.databag("etcd:db", unit);
        let text = bag.get("connection_string").cloned().unwrap_or_default();
        text.matches("https://").count() == etcd.units().len() && bag.contains_key("client_key")
    };
    phases(etcd).iter().all(|phase| phase == "tls")
        && etcd.units().iter().all(is_told)
        && etcd.what_is_wrong().is_none()
}

/// Waits until the application is healthy and no TLS state remains.
fn becomes_plain(etcd: &Etcd) {
    etcd.settle("all units are well and know nothing of TLS", |etcd| {
        let is_told = |unit: &String| {
            let bag = etcd.model.databag("etcd:db", unit);
            let text = bag.get("connection_string").cloned().unwrap_or_default();
            text.matches("http://").count() == etcd.units().len() && !bag.contains_key("client_key")
        };
        let has_nothing = |unit: &String| {
            let bag = etcd.peer_bag(unit);
            !bag.keys().any(|key| key.starts_with("tls-")) && !tls_folder(etcd, unit).exists()
        };
        etcd.units().iter().all(|unit| is_told(unit) && has_nothing(unit))
            && etcd.what_is_wrong().is_none()
    });
}

fn tls_folder(etcd: &Etcd, unit: &str) -> std::path::PathBuf {
    let name = unit.replace('/', "-");
    etcd.model.root(unit).unwrap().join(format!("etc/quorate/{name}/tls"))
}

/// The TLS rollout phase that each unit has confirmed.
fn phases(etcd: &Etcd) -> Vec<String> {
    let phase = |unit: &String| etcd.peer_bag(unit).get("tls-phase").cloned().unwrap_or_default();
    etcd.units().iter().map(phase).collect()
}

/// A client with what a unit publishes at `db`.
fn client(etcd: &Etcd) -> Etcdctl {
    Etcdctl::of_relation(etcd, "etcd:db", &etcd.units()[0])
}

/// The number of CA certificates that the application trusts.
fn trusted(etcd: &Etcd) -> usize {
    let bag = etcd.peer_bag(APP);
    bag.get("tls-trust").map_or(0, |text| text.matches("BEGIN CERTIFICATE").count())
}

/// True when a unit's port answers a request without TLS.
fn answers_plain(etcd: &Etcd, unit: &str, port: u16) -> bool {
    use std::io::Read;
    let address = (etcd.model.address(unit).unwrap(), port);
    let Ok(mut stream) = TcpStream::connect(address) else { return false };
    stream.set_read_timeout(Some(Duration::from_secs(5))).unwrap();
    let request = "GET /version HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n";
    let mut answer = Vec::new();
    let asked = stream.write_all(request.as_bytes());
    // Bytes read before a connection reset count as the response.
    drop(asked.and_then(|()| stream.read_to_end(&mut answer)));
    String::from_utf8_lossy(&answer).starts_with("HTTP/1.1 200")
}

/// How often the charm has started or restarted members.
fn starts(etcd: &Etcd) -> usize {
    let is_start =
        |line: &&String| line.contains("restarting release") || line.contains("starting release");
    etcd.model.log().iter().filter(is_start).count()
}
