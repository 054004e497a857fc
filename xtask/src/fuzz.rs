//! `cargo xtask fuzz`: builds the fuzz targets with coverage instrumentation and runs each under libFuzzer.

use std::fs;
use std::path::Path;
use std::process::{Command, ExitCode};

use anyhow::{Context, Result, ensure};
use clap::Args;

use crate::step::{cargo, has_cargo, must, root};

/// Sanitizers need a nightly toolchain. The profile `dev` of fuzz/Cargo.toml builds quickly and has overflow checks.
const BUILD: [&str; 3] = ["--dev", "--sanitizer", "none"];

/// The size of an input, the seconds that one may take, and the memory of the process.
const LIMITS: [&str; 3] = ["-max_len=16384", "-timeout=20", "-rss_limit_mb=1024"];

/// Several targets write files for each input, and sync them.
const MEMORY_FILE_SYSTEM: &str = "/dev/shm";

#[derive(Args)]
pub(crate) struct Options {
    /// How long to run each target.
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    minutes: u32,
    /// The name of a file in fuzz/fuzz_targets, without `.rs`. Default: all, one after the other.
    target: Option<String>,
}

pub(crate) fn run(options: &Options) -> Result<ExitCode> {
    ensure!(
        has_cargo("fuzz"),
        "cargo fuzz is not installed; run: cargo install --locked cargo-fuzz"
    );
    let directory = root().join("fuzz");
    let mut targets = targets(&directory)?;
    if let Some(name) = &options.target {
        ensure!(
            targets.contains(name),
            "unknown fuzz target {name}; choose from {}",
            targets.join(", ")
        );
        targets = vec![name.clone()];
    }
    // The targets then use the same versions of all dependencies as the product.
    fs::copy(root().join("Cargo.lock"), directory.join("Cargo.lock"))
        .context("cannot copy Cargo.lock to fuzz/")?;
    for target in targets {
        must(&mut fuzzer(&directory, &target, options.minutes)?)?;
    }
    Ok(ExitCode::SUCCESS)
}

fn targets(directory: &Path) -> Result<Vec<String>> {
    let files =
        fs::read_dir(directory.join("fuzz_targets")).context("cannot list fuzz/fuzz_targets")?;
    let name = |file: fs::DirEntry| Some(file.path().file_stem()?.to_str()?.to_owned());
    let mut names: Vec<_> = files.flatten().filter_map(name).collect();
    names.sort();
    Ok(names)
}

fn fuzzer(directory: &Path, target: &str, minutes: u32) -> Result<Command> {
    let corpus = directory.join("corpus").join(target);
    fs::create_dir_all(&corpus).with_context(|| format!("cannot create {}", corpus.display()))?;
    let mut command = cargo(["fuzz", "run"]);
    command.args(BUILD).args([target, "--"]).args(LIMITS).env("QUORATE_FUZZ_SEEDS", corpus);
    command.args([&format!("-max_total_time={}", minutes * 60), "-print_final_stats=1"]);
    if std::env::var_os("TMPDIR").is_none() && Path::new(MEMORY_FILE_SYSTEM).is_dir() {
        command.env("TMPDIR", MEMORY_FILE_SYSTEM);
    }
    Ok(command)
}
