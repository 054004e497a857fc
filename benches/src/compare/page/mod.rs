//! `--write-docs`: one run that yields every figure of the performance page, and the README's chart.

mod blocks;
mod chart;
mod tables;

use std::collections::BTreeMap;
use std::fs;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};

use crate::compare::options::Options;
use crate::compare::outcome::Outcome;
use crate::compare::server::ServerKind;
use crate::compare::{operations, run};

/// Relative to the root of the repository.
const PAGE: &str = "docs/design/performance.md";
const CHART: &str = "docs/design/benchmark.svg";
const README: &str = "README.md";

/// The page's block that describes the run, and the README's block that shows the chart.
const SETUP_BLOCK: &str = "set-up";
const CHART_BLOCK: &str = "chart";

/// Members in different regions.
const REGIONS_ROUND_TRIP_MS: u64 = 30;

/// The values that the commands for backups save and restore.
const RESTORED_GIGABYTES: f64 = 2.0;

/// The measurements behind one table of the page.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    PartialFaults,
    Zones,
    Regions,
    Resources,
    Operations,
    Greedy,
    LargeMember,
    LargeCluster,
}

impl Part {
    /// The partial faults come first, because they need the most tools.
    const ALL: [Self; 8] = [
        Self::PartialFaults,
        Self::Zones,
        Self::Regions,
        Self::Resources,
        Self::Operations,
        Self::Greedy,
        Self::LargeMember,
        Self::LargeCluster,
    ];

    /// The name of the part's block on the page.
    fn block(self) -> &'static str {
        match self {
            Self::PartialFaults => "partial-faults",
            Self::Zones => "zones",
            Self::Regions => "regions",
            Self::Resources => "resources",
            Self::Operations => "operations",
            Self::Greedy => "greedy",
            Self::LargeMember => "large-member",
            Self::LargeCluster => "large-cluster",
        }
    }

    /// The command line decides how long and on how much data a part runs. The part decides the rest.
    fn options(self, given: &Options) -> Options {
        let with = |cases: &[&str]| Options {
            servers: vec![ServerKind::Ours, ServerKind::Etcd35],
            members: vec![3],
            cases: cases.iter().map(ToString::to_string).collect(),
            ..given.clone()
        };
        // Without etcd, whose suggested maximum is 8 GB.
        let large = Options { servers: vec![ServerKind::Ours], rounds: 1, ..with(&["large"]) };
        match self {
            Self::PartialFaults => with(&["partial-faults"]),
            Self::Zones => with(&tables::LOAD_CASES.map(|(name, _)| name)),
            Self::Regions => Options {
                round_trip_ms: Some(REGIONS_ROUND_TRIP_MS),
                ..with(&["put-1", "put-follower-1", "get-follower-1", "put-100", "get-100"])
            },
            Self::Resources => with(&["footprint", "failover"]),
            Self::Operations => Options {
                members: vec![1],
                gigabytes: RESTORED_GIGABYTES,
                ..with(&[operations::GROUP])
            },
            Self::Greedy => {
                Options { rounds: 1, ..with(&tables::GREEDY_CASES.map(|(name, _)| name)) }
            }
            Self::LargeMember => Options { members: vec![1], ..large },
            Self::LargeCluster => Options { gigabytes: (given.gigabytes / 3.0).ceil(), ..large },
        }
    }

    fn table(self, outcome: &Outcome) -> String {
        match self {
            Self::PartialFaults => tables::partial_faults(outcome),
            Self::Zones | Self::Regions => tables::load(outcome),
            Self::Resources | Self::Operations => tables::resources(outcome),
            Self::Greedy => tables::greedy(outcome),
            Self::LargeMember | Self::LargeCluster => tables::large(outcome),
        }
    }
}

/// Runs every part, and then writes the page, the chart and the README.
///
/// # Errors
/// When the checkout has changes or a part ends with an error; nothing is written then. Also, after writing, when Quorate
/// has failed a check or has not finished a row.
pub fn run(given: &Options) -> Result<()> {
    ensure!(
        rustix::process::geteuid().is_root(),
        "--write-docs needs root, for the partial faults"
    );
    let commit = clean_commit()?;
    check_blocks(&read(PAGE)?, &read(README)?)?;
    let mut bench = run::prepare(&Part::ALL[0].options(given))?;
    let servers = bench.servers.clone();
    let mut outcomes = BTreeMap::new();
    for part in Part::ALL {
        bench.options = part.options(given);
        bench.servers = servers.clone();
        bench.servers.retain(|server| bench.options.servers.contains(&server.kind));
        let outcome = run::measure(&bench).with_context(|| format!("part {}", part.block()))?;
        bench.tell(&format!("\n{}:\n{}", part.block(), part.table(&outcome)));
        outcomes.insert(part, outcome);
    }
    bench.progress.finish_and_clear();

    let zones = &outcomes[&Part::Zones];
    let mut page =
        blocks::replace(&read(PAGE)?, SETUP_BLOCK, &tables::setup(zones, given, &commit))?;
    for (part, outcome) in &outcomes {
        page = blocks::replace(&page, part.block(), &part.table(outcome))?;
    }
    let image = format!("![{}]({CHART})\n", chart::description(zones)?);
    let readme = blocks::replace(&read(README)?, CHART_BLOCK, &image)?;
    for (path, text) in [(PAGE, page), (CHART, chart::svg(zones)?), (README, readme)] {
        fs::write(path, text).with_context(|| format!("cannot write {path}"))?;
        bench.tell(&format!("wrote {path}"));
    }
    let failures: Vec<_> = outcomes.into_values().flat_map(|outcome| outcome.failures).collect();
    ensure!(failures.is_empty(), "{}", failures.join("; "));
    Ok(())
}

/// A missing block must not be found only after the measurements.
fn check_blocks(page: &str, readme: &str) -> Result<()> {
    for block in Part::ALL.map(Part::block).into_iter().chain([SETUP_BLOCK]) {
        blocks::replace(page, block, "").context(PAGE)?;
    }
    blocks::replace(readme, CHART_BLOCK, "").context(README)?;
    Ok(())
}

fn read(path: &str) -> Result<String> {
    fs::read_to_string(path)
        .with_context(|| format!("cannot read {path}; run this in the root of the repository"))
}

fn clean_commit() -> Result<String> {
    let changes = git(&["status", "--porcelain", "--untracked-files=no"])?;
    ensure!(
        changes.is_empty(),
        "the page names the measured commit, but files have changed; commit or stash them:\n{changes}"
    );
    git(&["rev-parse", "--short=8", "HEAD"])
}

fn git(arguments: &[&str]) -> Result<String> {
    let output = Command::new("git").args(arguments).output().context("cannot run git")?;
    ensure!(output.status.success(), "git: {}", String::from_utf8_lossy(&output.stderr).trim_end());
    Ok(String::from_utf8_lossy(&output.stdout).trim_end().to_owned())
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use clap::Parser as _;

    use super::*;

    #[test]
    fn the_documents_have_a_block_for_every_table() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let [page, readme] =
            [PAGE, README].map(|path| fs::read_to_string(root.join(path)).unwrap());
        check_blocks(&page, &readme).unwrap();
        assert!(check_blocks(&readme, &readme).is_err());
    }

    #[test]
    fn every_part_has_valid_options_and_one_etcd_at_most() {
        let given = Options::parse_from(["compare", "--write-docs"]);
        for part in Part::ALL {
            let options = part.options(&given);
            options.check().unwrap();
            assert!(!options.servers.contains(&ServerKind::Etcd34), "{part:?}");
        }
        let zones = Part::Zones.options(&given);
        assert!(chart::CASES.iter().all(|(name, _)| zones.wants(name)));
    }

    #[test]
    fn options_that_would_make_the_text_of_the_page_untrue_are_refused() {
        for option in
            ["--ours=a", "--plain", "--together", "--earlier=a", "--fsync-ms=2", "--cases=put-1"]
        {
            assert!(Options::try_parse_from(["compare", option]).is_ok(), "{option}");
            assert!(
                Options::try_parse_from(["compare", "--write-docs", option]).is_err(),
                "{option}"
            );
        }
    }
}
