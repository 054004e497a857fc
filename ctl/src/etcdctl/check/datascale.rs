//! `check datascale`

use backup::progress;
use clap::Args;

use super::load::Load;
use super::{Cleanup, empty, perf, size};
use crate::flags::NoArgs;
use crate::model::failure::Failure;
use crate::session::context::Context;
use crate::session::metrics::{self, MetricsError};
use crate::session::target::Target;

/// Keys, and clients that write them, for each size.
const SIZES: [(u64, usize); 4] =
    [(10_000, 50), (100_000, 200), (1_000_000, 500), (3_000_000, 1_000)];

/// Length of a key and of its value.
const BYTES: (usize, usize) = (512, 512);

const MEMORY: &str = "process_resident_memory_bytes";

const MB: f64 = 1024.0 * 1024.0;

/// Reads memory usage from the first endpoint's metrics before and after the writes.
#[derive(Args, Debug)]
pub struct Datascale {
    #[command(flatten)]
    nothing: NoArgs,
    /// Number of 1 KiB keys: s 10 thousand, m 100 thousand, l 1 million, xl 3 million
    #[arg(long, default_value = "s", value_name = "SIZE")]
    load: String,
    /// Prefix of the test keys
    #[arg(long, default_value = "/etcdctl-check-datascale/", value_name = "PREFIX")]
    prefix: String,
    #[command(flatten)]
    after: Cleanup,
}

impl Datascale {
    /// Writes the keys and reports the memory that they use.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        self.nothing.check_detached("--prefix", self.prefix.is_empty())?;
        self.nothing.check_detached("--auto-compact", self.after.auto_compact)?;
        let (keys, clients) = SIZES[size(&self.load)?];
        let target = context.target().await?;
        let session = target.open().await?;
        empty(&session, &self.prefix).await?;
        let before = resident_bytes(&target).await.map_err(|why| unread("before", &why))?;
        let bytes = BYTES.0 + BYTES.1;
        let what = format!(
            "{keys} key-value pairs, {bytes} bytes per key-value, {clients} concurrent clients"
        );
        context.printer.line(&format!("Start data scale check for work load [{what}]."))?;
        context.printer.flush()?;
        let (prefix, per_second) = (self.prefix.clone(), None);
        let load = Load { prefix, bytes: BYTES, clients, writes: keys, per_second };
        let bar = progress::things(keys, "keys");
        let measured = load.run(&target, &bar).await?;
        bar.finish_and_clear();
        let after = resident_bytes(&target).await;
        self.after.clean(&target, &session, &self.prefix, &mut context.printer).await?;
        let after = after.map_err(|why| unread("after", &why))?;
        if !measured.errors.is_empty() {
            perf::errors(&mut context.printer, &measured)?;
            context.printer.flush()?;
            return Err(Failure::AlreadyReported);
        }
        let used = (after - before) / MB;
        let text = "PASS: Approximate system memory used";
        Ok(context.printer.line(&format!("{text} : {used:.2} MB."))?)
    }
}

/// Why a member's resident memory cannot be read.
#[derive(Debug, thiserror::Error)]
enum MemoryError {
    #[error("no endpoint")]
    NoEndpoint,
    #[error(transparent)]
    Fetch(#[from] MetricsError),
    #[error("{endpoint} has no such metric")]
    MissingMetric { endpoint: String },
}

/// The resident memory of the first endpoint's process.
async fn resident_bytes(target: &Target) -> Result<f64, MemoryError> {
    let endpoint = target.endpoints.first().ok_or(MemoryError::NoEndpoint)?;
    let page = metrics::page(target, endpoint).await?;
    let found = metrics::values(&page, MEMORY).next();
    found.ok_or_else(|| MemoryError::MissingMetric { endpoint: endpoint.clone() })
}

fn unread(when: &str, why: &MemoryError) -> Failure {
    Failure::Other(format!("Could not read {MEMORY} {when} the put operations ({why})"))
}
