//! The cost of recording requests: server CPU per put and get with the audit log off and on.
//!
//! The servers run at the same time, each under its own load. In turns, the machine's changing speed would hide a
//! difference of a few percent.

use anyhow::{Context as _, Result};

use crate::compare::cases;
use crate::compare::cluster::Cluster;
use crate::compare::footprint::Values;
use crate::compare::options::Bench;
use crate::compare::outcome::Outcome;
use crate::compare::rounds::{load_keys, turns_together};
use crate::compare::server::{Server, ServerKind};

const CASES: [&str; 3] = ["put-100", "get-100", "get-serializable-100"];

/// Measures Quorate with and without an audit log, and the earlier build without one. Single-member clusters only.
///
/// # Errors
/// When a cluster does not start or a turn cannot be made.
pub fn run(bench: &Bench, members: usize, outcome: &mut Outcome) -> Result<()> {
    if members != 1 || !bench.options.wants("audit") {
        return Ok(());
    }
    let mut clusters = Vec::new();
    for server in bench.servers.iter().filter(|server| !server.kind.is_etcd()) {
        clusters.push((false, start(bench, server, false)?));
        if server.kind == ServerKind::Ours {
            clusters.push((true, start(bench, server, true)?));
        }
    }
    let all: Vec<_> = clusters.iter().map(|(_, cluster)| cluster).collect();
    for name in CASES {
        let spec = cases::named(name).with_context(|| format!("there is no case {name}"))?;
        let (mut off, mut on) = (Values::default(), Values::default());
        for _ in 0..bench.options.rounds {
            bench.say(format!("audit: {}", spec.label));
            let turns = turns_together(bench, &all, &spec)?;
            for ((is_audited, cluster), turn) in clusters.iter().zip(turns) {
                let values = if *is_audited { &mut on } else { &mut off };
                values.entry(cluster.server.kind).or_default().push(turn.cpu_us_per_op);
            }
        }
        let ratios = on.iter().map(|(kind, on)| {
            (*kind, on.iter().zip(&off[kind]).map(|(on, off)| on / off).collect())
        });
        let ratios = ratios.collect();
        outcome.add(1, spec.label, "server CPU us/op, audit log off", off, None);
        outcome.add(1, spec.label, "server CPU us/op, audit log on", on, None);
        outcome.add(1, spec.label, "server CPU, audit log on by off", ratios, None);
    }
    Ok(())
}

/// Starts a cluster, loads its keys and suspends it.
fn start(bench: &Bench, server: &Server, is_audited: bool) -> Result<Cluster> {
    let (mut cluster, _) = Cluster::start(bench, server, 1)?;
    if is_audited {
        cluster.enable_audit_log()?;
    }
    load_keys(&cluster, &cases::bulk(cluster.endpoints()?, bench.options.keys))?;
    cluster.pause();
    Ok(cluster)
}
