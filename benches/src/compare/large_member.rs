//! One member with gigabytes of objects: load, compaction, restart, snapshot and restore, to compare between sizes.

use std::path::Path;
use std::process::Command;
use std::time::Instant;
use std::{fs, io};

use anyhow::{Context as _, Result, ensure};

use crate::compare::cluster::Cluster;
use crate::compare::footprint::MB;
use crate::compare::large::PUTS_PER_S;
use crate::compare::million::save_snapshot;
use crate::compare::options::Bench;
use crate::compare::outcome::{Measures, Outcome};
use crate::compare::rounds::load_keys;
use crate::compare::server::Server;
use crate::compare::{cases, client, database_file};
use crate::load::{self, Case, Content, Limit, objects};

/// One key in this many is overwritten before the compaction.
const OVERWRITTEN_SHARE: u64 = 100;

/// A larger store is never copied, so that it needs disk space only for itself.
const COPIED_GIGABYTES_MAX: f64 = 10.0;

/// Runs the steps once for each server.
///
/// # Errors
/// When a step fails.
pub fn run(bench: &Bench, members: usize, outcome: &mut Outcome) -> Result<()> {
    if members != 1 || !bench.options.wants("large") {
        return Ok(());
    }
    let (gigabytes, mut measures) = (bench.options.gigabytes, Measures::default());
    for server in &bench.servers {
        bench.say(format!("{}: {gigabytes} GB", server.kind.label()));
        one(bench, server, &mut |measure, value| {
            measures.push(bench, server.kind, measure, value);
        })?;
    }
    measures.add_to(outcome, members, &format!("{gigabytes} GB of objects"));
    Ok(())
}

fn one(bench: &Bench, server: &Server, note: &mut dyn FnMut(&'static str, f64)) -> Result<()> {
    let mut cluster = Cluster::start_large(bench, server, 1)?;
    let endpoints = cluster.endpoints()?;
    let endpoint = &endpoints[0];
    let mut loaded =
        cases::bulk_by_size(endpoints.clone(), bench.options.gigabytes, objects::mean_bytes());
    loaded.content = Content::Objects;
    note("load, s", load_keys(&cluster, &loaded)?.seconds);

    let mut puts = cases::on_keys_of(&loaded, Case::Put, endpoints.clone());
    puts.limit = Limit::Operations(loaded.keyspace.count.div_ceil(OVERWRITTEN_SHARE));
    ensure!(load::run(&puts, &mut |_| {})?.errors_total() == 0, "puts failed");

    let mut puts = cases::on_keys_of(&loaded, Case::Put, endpoints.clone());
    puts.rate = Some(PUTS_PER_S);
    let revision = client::revision(endpoint, &cluster.root)?;
    let (report, ()) =
        load::run_during(&puts, || client::compact(endpoint, &cluster.root, revision, true))?;
    note("compaction of 1% of the rows, s", report.seconds);
    note("longest put during the compaction, ms", report.max_us / 1e3);
    note("failed puts during the compaction", report.errors_total() as f64);

    cluster.stop_members()?;
    database_file::uncache(&database_file::find(&cluster.directory(endpoint)?)?)?;
    note("restart from a cold disk, s", cluster.start_members()?.as_secs_f64());
    note("memory, MB", cluster.memory()?.resident_bytes as f64 / MB);
    note("disk, MB", cluster.disk_bytes()? as f64 / MB);

    let (report, (bytes, first_byte)) = load::run_during(&puts, || {
        let (started, mut sink) = (Instant::now(), FirstWrite(None));
        let bytes = client::snapshot(endpoint, &mut sink)?;
        Ok((bytes, sink.0.context("the snapshot is empty")? - started))
    })?;
    note("first byte of the snapshot, s", first_byte.as_secs_f64());
    note("snapshot beside puts, s", report.seconds);
    note("snapshot, MB", bytes as f64 / MB);
    note("put p99 during the snapshot, ms", report.p99_us / 1e3);
    note("longest put during the snapshot, ms", report.max_us / 1e3);
    note("failed puts during the snapshot", report.errors_total() as f64);
    if bench.options.gigabytes > COPIED_GIGABYTES_MAX {
        return Ok(());
    }

    let file = bench.directory.path().join("snapshot");
    let database = database_file::find(&cluster.directory(endpoint)?)?;
    note("plain copy of the database, s", database_file::copy(&database, &file)?);
    note("snapshot to a file, s", save_snapshot(&cluster, &file)?.0);
    drop(cluster);
    // etcd restores with another program.
    if !server.kind.is_etcd() {
        note("restore, s", restore(server, &file)?);
    }
    Ok(fs::remove_file(file)?)
}

/// Discards everything, and keeps the time of the first write.
struct FirstWrite(Option<Instant>);

impl io::Write for FirstWrite {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.get_or_insert_with(Instant::now);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Restores a snapshot file into a directory beside it, and returns the seconds taken.
fn restore(server: &Server, file: &Path) -> Result<f64> {
    let (directory, started) = (file.with_extension("restored"), Instant::now());
    let mut command = Command::new(&server.program);
    let output = command
        .args(["snapshot", "restore"])
        .arg(file)
        .arg("--data-dir")
        .arg(&directory)
        .output()?;
    let seconds = started.elapsed().as_secs_f64();
    ensure!(output.status.success(), "restore: {}", String::from_utf8_lossy(&output.stderr));
    fs::remove_dir_all(directory)?;
    Ok(seconds)
}
