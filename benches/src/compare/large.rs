//! Three members with gigabytes of data: what a compaction and the replacement of a follower do to puts.

use std::time::{Duration, Instant};
use std::{fs, thread};

use anyhow::Result;

use crate::compare::cluster::Cluster;
use crate::compare::footprint::MB;
use crate::compare::options::Bench;
use crate::compare::outcome::{Measures, Outcome};
use crate::compare::rounds::load_keys;
use crate::compare::{cases, client, database_file, disk_alone};
use crate::load::{self, Case, Workload};

/// The size of every value.
pub const VALUE_BYTES: usize = 4_096;

/// The rate of the puts that run beside a step.
pub const PUTS_PER_S: u64 = 1_000;

/// The length of the quiet window.
const QUIET: Duration = Duration::from_secs(22);

/// Each compaction deletes the rows that this many puts have overwritten: as many as one quiet window makes.
const COMPACTED_ROWS: i64 = 22_000;

/// The puts go on this long after a step, because followers and the database finish it later.
const AFTERMATH: Duration = Duration::from_secs(5);

/// The names of a step's longest put, and of the longest sync that the benchmark itself saw in the same window.
type StepMeasures = [&'static str; 2];

const QUIET_MEASURES: StepMeasures = ["longest put, quiet, ms", "longest bare sync, quiet, ms"];
const COMPACTION_MEASURES: StepMeasures =
    ["longest put during the compaction, ms", "longest bare sync during the compaction, ms"];
const COPY_MEASURES: StepMeasures =
    ["longest put during a plain copy, ms", "longest bare sync during a plain copy, ms"];
const REPLACEMENT_MEASURES: StepMeasures =
    ["longest put during the replacement, ms", "longest bare sync during the replacement, ms"];

/// Loads each server once, and runs the steps once per repeat.
///
/// # Errors
/// When a step fails.
pub fn run(bench: &Bench, members: usize, outcome: &mut Outcome) -> Result<()> {
    if members != 3 || !bench.options.wants("large") {
        return Ok(());
    }
    let (gigabytes, mut measures) = (bench.options.gigabytes, Measures::default());
    for server in &bench.servers {
        bench.say(format!("{members} x {}: {gigabytes} GB", server.kind.label()));
        let cluster = Cluster::start_large(bench, server, members)?;
        let loaded = cases::bulk_by_size(cluster.endpoints()?, gigabytes, VALUE_BYTES);
        let rate = load_keys(&cluster, &loaded)?.ops_per_s * VALUE_BYTES as f64 / MB;
        cluster.resume()?;
        let mut steps = Steps { bench, cluster, loaded, measures: &mut measures };
        steps.note("load, MB/s", rate);
        let mut revision = client::revision(&steps.loaded.endpoints[0], &steps.cluster.root)?;
        for _ in 0..bench.options.repeats() {
            revision += COMPACTED_ROWS;
            steps.compact(revision)?;
            steps.replace_follower()?;
        }
    }
    measures.add_to(outcome, members, &format!("{gigabytes} GB"));
    Ok(())
}

struct Steps<'a> {
    bench: &'a Bench,
    cluster: Cluster,
    loaded: Workload,
    measures: &'a mut Measures,
}

impl Steps<'_> {
    fn compact(&mut self, revision: i64) -> Result<()> {
        let endpoints = self.cluster.endpoints()?;
        let leader = &endpoints[0];
        self.beside(&endpoints, QUIET_MEASURES, |_| {
            thread::sleep(QUIET.saturating_sub(AFTERMATH));
            Ok(())
        })?;
        let took = self.beside(&endpoints, COMPACTION_MEASURES, |cluster| {
            let (revision, started) =
                (revision.min(client::revision(leader, &cluster.root)?), Instant::now());
            client::compact(leader, &cluster.root, revision, true).map(|()| started.elapsed())
        })?;
        self.note("compaction, s", took.as_secs_f64());
        Ok(())
    }

    fn replace_follower(&mut self) -> Result<()> {
        let mut endpoints = self.cluster.endpoints()?;
        let follower = endpoints.split_off(2).remove(0);
        let database = database_file::find(&self.cluster.directory(&endpoints[0])?)?;
        self.cluster.destroy(&follower)?;
        let copy = self.bench.directory.path().join("copy");
        let copy_s =
            self.beside(&endpoints, COPY_MEASURES, |_| database_file::copy(&database, &copy))?;
        fs::remove_file(copy)?;
        let (took, wal_bytes) = self.beside(&endpoints, REPLACEMENT_MEASURES, |cluster| {
            cluster.readmit(&follower, &endpoints[0])?;
            let (took, wal_bytes) =
                database_file::largest_wal_during(&database, || cluster.start_members());
            Ok((took?, wal_bytes))
        })?;
        self.note("plain copy of the database, s", copy_s);
        self.note("replacement, s", took.as_secs_f64());
        self.note("replacement, times a plain copy", took.as_secs_f64() / copy_s);
        self.note("leader's SQLite WAL, MB", wal_bytes as f64 / MB);
        let peak = |endpoint| self.cluster.memory_of(endpoint).map(|it| it.peak_bytes as f64);
        let (new, peers) = (peak(&follower)?, peak(&endpoints[0])?.max(peak(&endpoints[1])?));
        self.note("peak memory of the new member, MB", new / MB);
        self.note("peak memory of the new member, times its peers'", new / peers);
        Ok(())
    }

    /// Runs `work` under puts, and notes the longest put and the longest bare sync.
    fn beside<T>(
        &mut self,
        endpoints: &[String],
        [put_measure, sync_measure]: StepMeasures,
        work: impl FnOnce(&mut Cluster) -> Result<T>,
    ) -> Result<T> {
        let mut puts = cases::on_keys_of(&self.loaded, Case::Put, endpoints.to_vec());
        puts.rate = Some(PUTS_PER_S);
        let work = || work(&mut self.cluster).inspect(|_| thread::sleep(AFTERMATH));
        let directory = self.bench.directory.path();
        disk_alone::wait_until_calm(directory)?;
        let (run, longest_sync) =
            disk_alone::longest_sync_during(directory, || load::run_during(&puts, work))?;
        let (report, outcome) = run?;
        self.note(put_measure, report.max_us / 1e3);
        self.note(sync_measure, longest_sync.as_secs_f64() * 1e3);
        if report.errors_total() > 0 {
            self.note("failed puts in a step that had any", report.errors_total() as f64);
        }
        Ok(outcome)
    }

    fn note(&mut self, measure: &'static str, value: f64) {
        self.measures.push(self.bench, self.cluster.server.kind, measure, value);
    }
}
