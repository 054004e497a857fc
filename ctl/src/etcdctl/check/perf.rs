//! `check perf`

use std::time::Duration;

use backup::progress;
use clap::Args;

use super::load::{Load, LoadResult};
use super::{Cleanup, empty, size};
use crate::flags::{NoArgs, duration};
use crate::model::failure::Failure;
use crate::output::Printer;
use crate::session::context::Context;

/// Writes in a second, and clients that make them, for each size.
const SIZES: [(u64, usize); 4] = [(150, 50), (1_000, 200), (8_000, 500), (15_000, 1_000)];

/// The fraction of the target write rate needed to pass.
const THROUGHPUT_RATIO_MIN: f64 = 0.9;

const SLOWEST_MAX_S: f64 = 0.5;

const DEVIATION_MAX_S: f64 = 0.1;

/// Passes if throughput reaches 90% of the target rate and the slowest write takes at most 500 ms.
#[derive(Args, Debug)]
pub struct Perf {
    #[command(flatten)]
    nothing: NoArgs,
    /// Writes per second: s 150, m 1000, l 8000, xl 15000
    #[arg(long, default_value = "s", value_name = "SIZE")]
    load: String,
    /// Prefix of the test keys
    #[arg(long, default_value = "/etcdctl-check-perf/", value_name = "PREFIX")]
    prefix: String,
    /// Duration of the test
    #[arg(long, default_value = "60s", value_parser = duration, value_name = "TIME")]
    duration: Duration,
    #[command(flatten)]
    after: Cleanup,
}

impl Perf {
    /// Runs the load and reports whether throughput and latency pass.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        self.nothing.check_detached("--prefix", self.prefix.is_empty())?;
        self.nothing.check_detached("--auto-compact", self.after.auto_compact)?;
        let (rate, clients) = SIZES[size(&self.load)?];
        let target = context.target().await?;
        let session = target.open().await?;
        empty(&session, &self.prefix).await?;
        let load = Load {
            prefix: self.prefix.clone(),
            bytes: (256, 1024),
            clients,
            writes: (rate as f64 * self.duration.as_secs_f64()) as u64,
            per_second: Some(rate),
        };
        let bar = progress::things(load.writes, "writes");
        let measured = load.run(&target, &bar).await?;
        bar.finish_and_clear();
        self.after.clean(&target, &session, &self.prefix, &mut context.printer).await?;
        let passed = judge(&mut context.printer, &measured, rate as f64)?;
        context.printer.line(if passed { "PASS" } else { "FAIL" })?;
        context.printer.flush()?;
        if passed { Ok(()) } else { Err(Failure::AlreadyReported) }
    }
}

fn judge(printer: &mut Printer, measured: &LoadResult, rate: f64) -> std::io::Result<bool> {
    let whole = measured.errors.is_empty();
    if !whole {
        errors(printer, measured)?;
    }
    let answered = measured.per_second as u64 + 1;
    let enough = measured.per_second / rate > THROUGHPUT_RATIO_MIN;
    printer.line(&if enough {
        format!("PASS: Throughput is {answered} writes/s")
    } else {
        format!("FAIL: Throughput too low: {answered} writes/s")
    })?;
    let slowest = measured.slowest_s;
    let fast = slowest <= SLOWEST_MAX_S;
    printer.line(&if fast {
        format!("PASS: Slowest request took {slowest:.6}s")
    } else {
        format!("Slowest request took too long: {slowest:.6}s")
    })?;
    let deviation = measured.deviation_s;
    let even = deviation <= DEVIATION_MAX_S;
    printer.line(&if even {
        format!("PASS: Stddev is {deviation:.6}s")
    } else {
        format!("Stddev too high: {deviation:.6}s")
    })?;
    Ok(whole && enough && fast && even)
}

/// Says which writes failed, and how often.
pub fn errors(printer: &mut Printer, measured: &LoadResult) -> std::io::Result<()> {
    printer.line("FAIL: too many errors")?;
    let mut errors = measured.errors.iter();
    errors.try_for_each(|(error, count)| printer.line(&format!("FAIL: ERROR({error}) -> {count}")))
}
