//! Fuzz targets for the parsers that Quorate has written itself. They run in process and open no socket.
//!
//! `cargo xtask fuzz` runs them under libFuzzer, through the wrappers in `fuzz/`. This crate's tests replay the seeds,
//! some mutations of them, and the inputs that once failed. A target fails by panicking.
//!
//! Where a format has lengths and checksums, the target computes them, so that mutations reach the code behind them.
//! A crate whose parser is private has a hidden module `fuzzing` with the entry points.

pub mod bolt_file;
pub mod etcd_wal;
pub mod history_file;
pub mod http2;
mod input;
pub mod json_gateway;
pub mod peer_frames;
pub mod raft_log;
#[cfg(test)]
mod replay;
mod sample;
pub mod snapshot;
pub mod v2_requests;

use std::path::Path;

/// The variable that names the directory for [`Target::write_seeds`].
const SEEDS_DIRECTORY: &str = "QUORATE_FUZZ_SEEDS";

/// One parser under test.
pub struct Target {
    /// Checks one input, and returns whether the parser accepted it.
    pub run: fn(&[u8]) -> bool,
    /// Inputs from Quorate's own encoders. The parser accepts each.
    pub seeds: fn() -> Vec<Vec<u8>>,
}

impl Target {
    /// Writes the seeds into the existing directory `$QUORATE_FUZZ_SEEDS`, if that variable is set.
    pub fn write_seeds(&self) {
        let Some(directory) = std::env::var_os(SEEDS_DIRECTORY) else { return };
        for (number, seed) in (self.seeds)().into_iter().enumerate() {
            let path = Path::new(&directory).join(format!("seed-{number}"));
            std::fs::write(path, seed).expect("QUORATE_FUZZ_SEEDS names a writable directory");
        }
    }
}

/// Runs `future` on a new runtime without I/O, and then drops the tasks that it has spawned.
/// Time is simulated, so timeouts cost nothing.
fn block_on<F: Future>(future: F) -> F::Output {
    let mut builder = tokio::runtime::Builder::new_current_thread();
    builder.enable_time().start_paused(true).build().expect("a runtime").block_on(future)
}
