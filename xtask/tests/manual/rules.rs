//! Rules that keep the manual short and about the present.

use crate::tree::{pages, prose, read};

const GUIDE_WORDS_MAX: usize = 15_000;
/// A densely printed page.
const PAGE_WORDS_MAX: usize = 600;

fn words(text: &str) -> usize {
    text.split_whitespace().count()
}

fn guide() -> impl Iterator<Item = (String, String)> {
    pages().filter(|(name, _)| name.starts_with("docs/guide/"))
}

#[test]
fn guide_is_within_its_size() {
    let count: usize = guide().map(|(_, text)| words(&text)).sum();
    assert!((1..=GUIDE_WORDS_MAX).contains(&count), "the guide has {count} words");
}

#[test]
fn rules_of_self_healing_fit_two_pages() {
    assert!(words(&read("docs/design/self-healing.md")) <= 2 * PAGE_WORDS_MAX);
}

/// Commands in a block with another label would escape `tests/guide.txt`.
#[test]
fn code_blocks_of_the_guide_have_a_known_language() {
    for (name, text) in guide() {
        for block in text.split("```").skip(1).step_by(2) {
            let language = block.lines().next().unwrap();
            assert!(["sh", "yaml", "json", "text"].contains(&language), "{name}: {block}");
        }
    }
}

/// They are in no code block of the README, so only the tests of the guide run them.
#[test]
fn commands_in_the_readmes_table_are_those_of_the_guide() {
    let readme = read("README.md");
    let rows = Vec::from_iter(readme.lines().filter(|line| line.ends_with("` |")));
    assert!(!rows.is_empty(), "the README has no table of commands");
    for row in rows {
        let page = row.split(['(', ')']).nth(1).unwrap();
        let command = row.split('`').nth(1).unwrap();
        assert!(read(page).contains(&format!("\n{command}")), "{page} lacks {command}");
    }
}

/// Without the flag, Juju 4.0 prints only the last ten lines.
#[test]
fn juju_debug_log_is_replayed() {
    for (name, text) in pages() {
        for flags in text.split("juju debug-log").skip(1) {
            assert!(flags.starts_with(" --replay"), "{name}");
        }
    }
}

#[test]
fn only_the_table_of_versions_and_the_benchmark_name_commits() {
    for (name, text) in pages() {
        for paragraph in prose(&text).split("\n\n") {
            let is_table = name == "CHANGELOG.md" && paragraph.starts_with("| Release | Commit |");
            let is_benchmark = name == "docs/design/performance.md"
                && paragraph.starts_with("- Quorate at commit");
            let lines = paragraph.lines().filter(|line| !line.starts_with("    "));
            let mut words = lines.flat_map(|line| line.split(|c: char| !c.is_alphanumeric()));
            assert_eq!(words.any(is_commit), is_table || is_benchmark, "{name}: {paragraph}");
        }
    }
}

/// Member and cluster IDs have 16 digits.
fn is_commit(word: &str) -> bool {
    matches!(word.len(), 7..=12 | 40)
        && word.chars().all(|c| matches!(c, '0'..='9' | 'a'..='f'))
        && word.contains(char::is_numeric)
        && word.contains(char::is_alphabetic)
}
