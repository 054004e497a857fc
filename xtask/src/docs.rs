//! Regenerates the generated documentation pages by running the tests that check them in write mode.

use std::process::ExitCode;

use anyhow::Result;

use crate::step::{cargo, must};

/// The package, its cargo target flag, and the tests that write its pages.
const PAGES: [(&str, &str, &[&str]); 2] = [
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
    ("quorate-ctl", "--bins", &["the_man_page_of_the_tool_has_its_commands"]),
];

pub(crate) fn run() -> Result<ExitCode> {
    for (package, part, pages) in PAGES {
        let test = ["test", "--locked", "--package", package, part, "--"];
        must(cargo(test).args(pages).env("QUORATE_DOCS", "write"))?;
    }
    Ok(ExitCode::SUCCESS)
}
