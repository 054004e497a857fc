//! The command line of `costs`.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use clap::Parser;
use indicatif::{ProgressBar, ProgressStyle};
use tempfile::TempDir;

use crate::costs::member::Kind;

/// Measure the overhead of TLS, authentication and idle watchers in Quorate on this machine.
///
/// Runs the same put workload alternately against a plaintext member, a TLS member and a member with token
/// authentication, and reports medians. The machine must be otherwise idle.
#[derive(Debug, Parser)]
#[command(name = "costs", version)]
pub struct Options {
    /// The Quorate binary; build it with `cargo build --profile dist`.
    #[arg(long, default_value = "target/dist/quorate")]
    pub ours: PathBuf,
    /// Measurement rounds per member.
    #[arg(long, default_value_t = 5)]
    pub rounds: usize,
    /// Seconds measured per round.
    #[arg(long, default_value_t = 3.0)]
    pub seconds: f64,
    /// Puts in flight, ten on each connection.
    #[arg(long, default_value_t = 1000)]
    pub clients: usize,
    /// Idle watchers, on streams of 100 each.
    #[arg(long, default_value_t = 10_000)]
    pub watchers: usize,
    /// Parent of the data directories.
    #[arg(long, default_value = "target/tmp")]
    pub work_dir: PathBuf,
}

impl Options {
    /// Validates the option values beyond what clap checks.
    ///
    /// # Errors
    /// When an option is invalid; the message names it and its allowed values.
    pub fn check(&self) -> Result<()> {
        ensure!((1..=1000).contains(&self.rounds), "--rounds must be between 1 and 1000");
        ensure!((0.1..=3600.0).contains(&self.seconds), "--seconds must be between 0.1 and 3600");
        ensure!((1..=100_000).contains(&self.clients), "--clients must be between 1 and 100,000");
        ensure!((1..=1_000_000).contains(&self.watchers), "--watchers must be 1 to 1,000,000");
        Ok(())
    }

    /// Seconds measured per round.
    pub fn window(&self) -> Duration {
        Duration::from_secs_f64(self.seconds)
    }

    /// How long the load runs before measuring starts. This covers connection setup, which with TLS is most of the
    /// work.
    pub fn warmup(&self) -> Duration {
        Duration::from_millis(500)
    }

    /// A working directory that is removed in the end.
    ///
    /// # Errors
    /// When it cannot be made.
    pub fn directory(&self) -> Result<TempDir> {
        let work_dir = &self.work_dir;
        std::fs::create_dir_all(work_dir)
            .with_context(|| format!("cannot create --work-dir {}", work_dir.display()))?;
        Ok(tempfile::Builder::new().prefix("costs-").tempdir_in(work_dir.canonicalize()?)?)
    }

    /// A bar on stderr, a step for each turn.
    pub fn progress(&self) -> ProgressBar {
        let progress = ProgressBar::new((self.rounds * Kind::ALL.len()) as u64);
        let style = ProgressStyle::with_template("{elapsed} {bar:20} {pos}/{len} turns: {msg}");
        progress.set_style(style.expect("the template is a constant"));
        progress
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        Options::command().debug_assert();
    }
}
