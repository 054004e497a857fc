//! A long run shaped like a large Kubernetes cluster: conditional updates at the highest rate, with watchers and paged
//! lists, in six periods, and one compaction per period's length.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};
use std::{io, thread};

use ::client::Credentials;
use anyhow::{Context as _, Result, ensure};

use crate::compare::busy_cores::BusyCores;
use crate::compare::cluster::Cluster;
use crate::compare::footprint::MB;
use crate::compare::options::Bench;
use crate::compare::outcome::{Measures, Outcome};
use crate::compare::rounds::load_keys;
use crate::compare::server::ServerKind;
use crate::compare::shedding::SheddingCounts;
use crate::compare::{cases, client, pages};
use crate::load::{self, Case, Keyspace, Report, Workload};

const OBJECT_BYTES: usize = 1_024;
const WATCHERS: usize = 1_000;
const CLIENTS: usize = 500;

/// One list of this many keys runs every [`LIST_PAUSE`].
const LISTED_KEYS: u64 = 10_000;
const LIST_PAUSE: Duration = Duration::from_secs(1);

const SHED_MEASURES: [&str; 3] = ["m1 shed clients", "m2 shed clients", "m3 shed clients"];

/// The log line with this message has the time and the cause.
const SHED_LOG_MESSAGE: &str = "sending clients to the other members";

/// What happens in a period besides the load and the compaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Event {
    None,
    Backup,
    ReplaceFollower,
    KillLeader,
}

const PERIODS: [(&str, Event); 6] = [
    ("1", Event::None),
    ("2", Event::None),
    ("3, backup", Event::Backup),
    ("4, follower replaced", Event::ReplaceFollower),
    ("5, leader killed", Event::KillLeader),
    ("6", Event::None),
];

/// Compacts as Kubernetes does: at a fixed interval, up to the revision of the previous turn.
struct Compactor {
    interval: Duration,
    due_at: Instant,
    previous: Option<i64>,
}

impl Compactor {
    fn compact_if_due(&mut self, endpoint: &str) -> Result<()> {
        if Instant::now() < self.due_at {
            return Ok(());
        }
        self.due_at += self.interval;
        let plain = Credentials::default();
        let previous = self.previous.replace(client::revision(endpoint, &plain)?);
        previous.map_or(Ok(()), |revision| client::compact(endpoint, &plain, revision, false))
    }
}

/// Runs the soak once for each server. If a member of Quorate sheds its clients, that is added to the outcome's failures.
///
/// # Errors
/// When an event fails. Failed updates, lists and compactions are counted.
pub fn run(bench: &Bench, members: usize, outcome: &mut Outcome) -> Result<()> {
    if members != 3 || !bench.options.wants("soak") {
        return Ok(());
    }
    let length = Duration::from_secs_f64(bench.options.soak_minutes * 60.0 / PERIODS.len() as f64);
    let mut measures: [Measures; PERIODS.len()] = Default::default();
    for server in &bench.servers {
        let mut cluster = Cluster::start_large(bench, server, members)?;
        let mut shedding = count_shedding(bench, server.kind, &cluster)?;
        let loaded =
            cases::bulk_by_size(cluster.endpoints()?, bench.options.gigabytes, OBJECT_BYTES);
        load_keys(&cluster, &loaded)?;
        cluster.resume()?;
        let _busy_cores = BusyCores::start(bench.options.busy_threads);
        let mut compactor = Compactor { interval: length, due_at: Instant::now(), previous: None };
        for ((name, event), measures) in PERIODS.into_iter().zip(&mut measures) {
            bench.say(format!("{members} x {}: soak, period {name}", server.kind.label()));
            let started = Instant::now();
            let ended =
                period(&mut cluster, &loaded, event, &mut compactor, shedding.as_mut(), length);
            if ended.is_err() {
                // The logs are deleted with the cluster.
                print_log_lines(bench, &cluster)?;
            }
            let (report, failed_others) = ended.with_context(|| format!("soak, period {name}"))?;
            for (class, text) in &report.error_texts {
                bench.tell(&format!("{} updates failed: {text}", report.errors[class]));
            }
            let mut note = |measure, value| measures.push(bench, server.kind, measure, value);
            note("minutes", started.elapsed().as_secs_f64() / 60.0);
            note("updates/s", report.ops_per_s);
            note("p99, ms", report.p99_us / 1e3);
            note("longest, ms", report.max_us / 1e3);
            note("failed requests", (report.errors_total() + failed_others) as f64);
            note("memory, MB", cluster.memory()?.resident_bytes as f64 / MB);
            note("disk, MB", cluster.disk_bytes()? as f64 / MB);
            let Some(shedding) = &mut shedding else { continue };
            let counts = shedding.take()?;
            for (measure, times) in SHED_MEASURES.into_iter().zip(counts.in_service) {
                note(measure, times as f64);
                if times > 0 && server.kind == ServerKind::Ours {
                    outcome.failures.push(format!("soak, period {name}: {measure} {times} times"));
                }
            }
            note("restarted member shed clients", counts.after_restart as f64);
        }
        print_log_lines(bench, &cluster)?;
    }
    for ((name, _), measures) in PERIODS.into_iter().zip(measures) {
        measures.add_to(outcome, members, &format!("soak, period {name}"));
    }
    Ok(())
}

/// Prints why members have shed their clients or crashed.
fn print_log_lines(bench: &Bench, cluster: &Cluster) -> Result<()> {
    for text in [SHED_LOG_MESSAGE, "is stalled", "panic", "fatal error"] {
        for line in cluster.log_lines_with(text)? {
            bench.tell(&line);
        }
    }
    Ok(())
}

fn count_shedding(
    bench: &Bench,
    kind: ServerKind,
    cluster: &Cluster,
) -> Result<Option<SheddingCounts>> {
    let counts = SheddingCounts::of(cluster.all_endpoints())?;
    // Busy cores are there to check for shedding, and that check must not pass because nothing was counted.
    if kind == ServerKind::Ours && bench.options.busy_threads > 0 {
        ensure!(counts.is_some(), "--busy-threads needs Quorate as --ours");
    }
    Ok(counts)
}

/// Lasts `length`, or until the event is over. Returns the report on the updates and the number of other failed
/// requests. The clients avoid the member that will be killed, because the generator does not switch endpoints.
fn period(
    cluster: &mut Cluster,
    loaded: &Workload,
    event: Event,
    compactor: &mut Compactor,
    shedding: Option<&mut SheddingCounts>,
    length: Duration,
) -> Result<(Report, u64)> {
    let mut endpoints = cluster.endpoints()?;
    let victim = match event {
        Event::ReplaceFollower => endpoints.remove(2),
        Event::KillLeader => endpoints.remove(0),
        Event::None | Event::Backup => String::new(),
    };
    let updates = cases::on_keys_of(loaded, Case::Update { watchers: WATCHERS }, endpoints);
    let updates = Workload { clients: CLIENTS, ..updates };
    let endpoint = &updates.endpoints[0];
    let steps = || {
        let end = Instant::now() + length;
        thread::sleep(length / 10);
        if let Some(shedding) = shedding
            && matches!(event, Event::ReplaceFollower | Event::KillLeader)
        {
            shedding.before_kill(&victim)?;
        }
        match event {
            Event::None => {}
            Event::Backup => _ = client::snapshot(endpoint, &mut io::sink())?,
            Event::ReplaceFollower => {
                cluster.destroy(&victim)?;
                cluster.readmit(&victim, endpoint)?;
            }
            Event::KillLeader => {
                cluster.killer(&victim)?();
                thread::sleep(length / 10);
            }
        }
        cluster.start_members()?;
        thread::sleep(end.saturating_duration_since(Instant::now()));
        anyhow::Ok(())
    };
    load::run_during(&updates, || {
        list_and_compact_during(endpoint, &loaded.keyspace, compactor, steps)
    })
}

/// Lists one part of the keyspace after the other and compacts, while `work` runs. Counts the requests that fail.
fn list_and_compact_during(
    endpoint: &str,
    keyspace: &Keyspace,
    compactor: &mut Compactor,
    work: impl FnOnce() -> Result<()>,
) -> Result<u64> {
    let (running, ended) = mpsc::channel::<()>();
    let parts = keyspace.count.div_ceil(LISTED_KEYS) as usize;
    thread::scope(|scope| {
        let lister = scope.spawn(move || {
            let goes_on =
                |_: &usize| ended.recv_timeout(LIST_PAUSE) == Err(RecvTimeoutError::Timeout);
            let failures = |part| {
                let compacted = compactor.compact_if_due(endpoint);
                let listed = pages::list(endpoint, keyspace, keyspace.part(part, parts), false);
                u64::from(compacted.is_err()) + u64::from(listed.is_err())
            };
            (0..parts).cycle().take_while(goes_on).map(failures).sum()
        });
        let outcome = work();
        drop(running);
        outcome.map(|()| lister.join().expect("the thread does not panic"))
    })
}
