//! Regenerates the generated documentation pages by running the tests that check them in write mode.

use std::process::ExitCode;

use anyhow::{Result, ensure};

use crate::step::{cargo, must, output};

/// The package, its cargo target flag, and the tests that write its pages.
const PAGES: [(&str, &str, &[&str]); 4] = [
    (
        "quorate",
        "--lib",
        &[
            "flags_page_matches_the_flag_tables",
            "man_page_matches_the_flag_tables",
            "completions_match_the_flag_tables",
            "metrics_doc_matches_the_exported_metrics",
        ],
    ),
    ("quorate-raft", "--lib", &["manual_has_the_participation_table"]),
    ("quorate-ctl", "--lib", &["checked_in_man_page_is_up_to_date", "commands_page_is_up_to_date"]),
    ("xtask", "--test=manual", &["charm_page_is_up_to_date", "chart_page_is_up_to_date"]),
];

pub(crate) fn run() -> Result<ExitCode> {
    for (package, part, pages) in PAGES {
        let test = ["test", "--locked", "--package", package, part, "--"];
        must(cargo(test).args(pages).env("QUORATE_DOCS", "write"))?;
        // A filter that matches nothing passes, so a renamed test would leave its page stale.
        let listed = output(cargo(test).args(pages).arg("--list"))?;
        for name in pages {
            ensure!(
                listed.contains(name),
                "{package} has no test {name}; update xtask/src/docs.rs"
            );
        }
    }
    Ok(ExitCode::SUCCESS)
}
