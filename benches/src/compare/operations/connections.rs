//! New TLS connections, and connections through the gateway.

use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};

use super::Note;
use crate::compare::cluster::Cluster;
use crate::compare::member::free_ports;
use crate::compare::options::Bench;
use crate::compare::rounds::load_keys;
use crate::compare::server::Server;
use crate::compare::{cases, client};
use crate::{load, process};

const CONNECTIONS: usize = 500;

/// The groups of Go before 1.23 and of OpenSSL before 3.5, in their order.
const CLASSICAL_GROUPS: &str = "X25519:P-256:P-384";

const GATEWAY_START_MAX: Duration = Duration::from_secs(20);

/// One request on each of many connections, one after the other. Uses curl, because our own client always offers ML-KEM.
/// curl is far slower than either server, so their rate is not measured.
pub fn handshakes(bench: &Bench, server: &Server, note: &mut Note<'_>) -> Result<()> {
    let cluster = Cluster::start_secure(bench, server)?;
    let mut curl = Command::new("curl");
    curl.args([
        "--silent",
        "--show-error",
        "--fail",
        "--fail-early",
        "--noproxy",
        "*",
        "--http1.1",
    ]);
    curl.args(["--no-sessionid", "--header", "Connection: close", "--curves", CLASSICAL_GROUPS]);
    curl.args(cluster.curl_flags());
    curl.arg(format!("https://{}/version?[1-{CONNECTIONS}]", cluster.endpoints()?[0]));
    let before = cluster.usage()?;
    let output = curl.output().context("cannot run curl")?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim_end());
    let cpu = (cluster.usage()? - before).cpu;
    note("server CPU time of a new connection, µs", cpu.as_secs_f64() * 1e6 / CONNECTIONS as f64);
    Ok(())
}

/// The case `list-1000` through the server's own `gateway start`.
pub fn gateway(bench: &Bench, server: &Server, note: &mut Note<'_>) -> Result<()> {
    let (cluster, _) = Cluster::start(bench, server, 1)?;
    let endpoints = cluster.endpoints()?;
    load_keys(&cluster, &cases::bulk(endpoints.clone(), bench.options.keys))?;
    let front = vec![format!("127.0.0.1:{}", free_ports(1)?[0])];
    let mut command = Command::new(&server.program);
    command.args(["gateway", "start", "--endpoints", &endpoints[0], "--listen-addr", &front[0]]);
    let pid = bench.processes.spawn(command.stdout(Stdio::null()).stderr(Stdio::null()))?;
    client::wait_healthy(&front, &cluster.root, GATEWAY_START_MAX, &|| {
        ensure!(bench.processes.alive(pid), "the gateway has exited");
        Ok(())
    })?;
    let lists = cases::named("list-1000").context("there is no case list-1000")?;
    let before = process::usage(&pid.to_string())?;
    let report = load::run(&lists.workload(&bench.options, front), &mut |_| {})?;
    let cpu = (process::usage(&pid.to_string())? - before).cpu;
    bench.processes.kill(pid);
    ensure!(report.errors_total() == 0, "lists failed: {:?}", report.error_texts);
    note("lists/s", report.ops_per_s);
    note("gateway CPU time of each, µs", cpu.as_secs_f64() * 1e6 / report.total_operations as f64);
    Ok(())
}
