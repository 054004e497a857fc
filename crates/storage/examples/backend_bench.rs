//! Measures writing a million rows, loading them at start-up and streaming them as a snapshot, then the CPU time and
//! disk space per row for each value size.
//!
//! Usage: `backend_bench [directory]`. Build in release mode and run on the disk to be measured.

#![allow(clippy::disallowed_methods, reason = "a benchmark runs on the real host")]

use std::error::Error;
use std::path::Path;
use std::sync::mpsc;
use std::time::{Duration, Instant};

use quorate_storage::{Backend, BackendOptions, Batch, LogPosition};
use rustix::time::{ClockId, clock_gettime};
use store::{Change, LeaseId, Options, Previous, Record, RecordView, Revision, Row, RowKind};

const ROWS: i64 = 1_000_000;
const BATCH_ROWS: i64 = 100;
const CHUNK_BYTES: usize = 1 << 20;

/// Value sizes in bytes, covering the common range.
const SIZES: [usize; 10] = [100, 300, 500, 1_000, 1_500, 2_000, 4_000, 8_000, 20_000, 100_000];
/// Total bytes of values written for each size.
const BYTES_OF_A_SIZE: usize = 64 << 20;

fn main() -> Result<(), Box<dyn Error>> {
    let directory = std::env::args().nth(1).unwrap_or_else(|| ".".to_owned());
    million(Path::new(&directory))?;
    println!("value bytes | CPU us/row | written bytes/row | on disk / records");
    for value_bytes in SIZES {
        size(Path::new(&directory), value_bytes)?;
    }
    Ok(())
}

fn million(directory: &Path) -> Result<(), Box<dyn Error>> {
    let directory = tempfile::tempdir_in(directory)?;
    let backend = Backend::open(BackendOptions::new(directory.path()))?;

    let spent = Spent::now()?;
    let begin = Instant::now();
    write(&backend, ROWS, 256)?;
    let took = begin.elapsed();
    let (processor, written) = spent.since()?;
    println!("write {ROWS} rows: {took:?}, {} MB", backend.size_bytes() >> 20);
    println!(
        "  {:.2} us of CPU time and {} bytes written per row",
        processor.as_secs_f64() * 1e6 / ROWS as f64,
        written / ROWS as u64
    );

    let begin = Instant::now();
    let store = backend.load(Options::default())?;
    println!("load {} keys: {:?}", store.keys_total(), begin.elapsed());

    let begin = Instant::now();
    let mut reader = backend.snapshot()?;
    let mut bytes = 0;
    while let Some(chunk) = reader.next_chunk(CHUNK_BYTES)? {
        bytes += chunk.len();
    }
    println!("snapshot {} MB: {:?}", bytes >> 20, begin.elapsed());
    Ok(())
}

fn size(directory: &Path, value_bytes: usize) -> Result<(), Box<dyn Error>> {
    let directory = tempfile::tempdir_in(directory)?;
    let backend = Backend::open(BackendOptions::new(directory.path()))?;
    let rows = (BYTES_OF_A_SIZE / value_bytes) as i64;
    let spent = Spent::now()?;
    write(&backend, rows, value_bytes)?;
    let (processor, written) = spent.since()?;
    let in_use = backend.load(Options::default())?.bytes_in_use();
    println!(
        "{value_bytes:>11} | {:>16.2} | {:>17} | {:.2}",
        processor.as_secs_f64() * 1e6 / rows as f64,
        written / rows as u64,
        backend.in_use_bytes()? as f64 / in_use as f64
    );
    Ok(())
}

fn write(backend: &Backend, rows: i64, value_bytes: usize) -> Result<(), Box<dyn Error>> {
    for first in (1..=rows).step_by(BATCH_ROWS as usize) {
        let end = (first + BATCH_ROWS).min(rows + 1);
        backend.enqueue(Batch {
            position: LogPosition::new(1, first as u64),
            membership: None,
            changes: (first..end).map(|main| row(main, value_bytes)).collect(),
        });
    }
    let (sender, receiver) = mpsc::sync_channel(1);
    backend.flush(Box::new(move |outcome| drop(sender.send(outcome))));
    receiver.recv()??;
    Ok(())
}

/// The process's resource usage at one point in time.
struct Spent {
    processor: Duration,
    written: u64,
}

impl Spent {
    fn now() -> Result<Self, Box<dyn Error>> {
        let io = std::fs::read_to_string("/proc/self/io")?;
        let written = io.lines().find_map(|line| line.strip_prefix("write_bytes: "));
        Ok(Self {
            processor: Duration::try_from(clock_gettime(ClockId::ProcessCPUTime))?,
            written: written
                .ok_or("the kernel does not report write_bytes for this process")?
                .parse()?,
        })
    }

    /// Returns the CPU time and bytes written to disk since this sample.
    fn since(&self) -> Result<(Duration, u64), Box<dyn Error>> {
        let now = Self::now()?;
        Ok((now.processor - self.processor, now.written - self.written))
    }
}

fn row(main: i64, value_bytes: usize) -> Change {
    let record = Record::encode(&RecordView {
        key: &main.to_be_bytes(),
        create_revision: main,
        mod_revision: main,
        version: 1,
        value: &vec![7; value_bytes],
        lease: LeaseId::NONE,
    });
    let revision = Revision::new(main, 0);
    Change::Row(Row { revision, kind: RowKind::Put, record, previous: Previous::None })
}
