//! Reads each program's settings from the guide, so that the page and the test cannot differ.

use std::fs;

use quorate_tests::Cluster;

use super::tools;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/guide/programs.md");

/// The first code block under `heading`, with the members' addresses in place of the example addresses.
pub fn settings(heading: &str, cluster: &Cluster) -> String {
    let page = fs::read_to_string(PAGE).unwrap();
    let section = page.split("\n## ").find(|section| section.lines().next() == Some(heading));
    let block = section.and_then(|section| section.split("```").nth(1));
    let block = block.unwrap_or_else(|| panic!("{PAGE} has no settings under {heading:?}"));
    let (_language, printed) = block.split_once('\n').unwrap();
    let mut settings = printed.to_owned();
    for (index, member) in cluster.members.iter().enumerate() {
        let example = format!("10.0.0.{}:2379", index + 1);
        assert!(settings.contains(&example), "the settings of {heading} lack {example}");
        settings = settings.replace(&example, &member.client_address());
    }
    assert!(!settings.contains("10.0.0."), "the settings of {heading} name another host");
    settings
}

pub fn guide_names_the_tested_versions() {
    let page = fs::read_to_string(PAGE).unwrap();
    for tool in tools::ALL {
        assert!(page.contains(&format!(" {} ", tool.version)), "{PAGE} lacks {}", tool.version);
    }
}
