//! Links between pages, and the pages that messages, help texts, comments and the chart name.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use crate::tree::{files, pages, path, prose, read};

#[test]
fn every_link_leads_to_a_file_and_a_heading() {
    let mut broken = Vec::new();
    for (name, text) in pages() {
        for link in links(&text) {
            let (file, wanted) = target(&name, &link);
            let content = fs::read_to_string(&file).unwrap_or_default();
            let has_anchor = |wanted| headings(&content).iter().any(|it| anchor(it) == wanted);
            if !file.exists() || !wanted.is_none_or(has_anchor) {
                broken.push(format!("{name}: {link}"));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn every_page_is_in_a_table_of_contents() {
    let mut listed = BTreeSet::new();
    for index in ["README.md", "docs/README.md"] {
        listed.extend(links(&read(index)).iter().map(|link| target(index, link).0));
    }
    for (name, _) in pages().filter(|(name, _)| name.starts_with("docs/")) {
        assert!(path(&name).ancestors().any(|it| listed.contains(it)), "no README lists {name}");
    }
}

#[test]
fn every_page_and_section_that_a_file_names_exists() {
    let (mut broken, mut section_count) = (Vec::new(), 0);
    for (name, text) in files() {
        for (start, _) in text.match_indices("docs/") {
            let (before, rest) = text.split_at(start);
            let word_start = before.rsplit(char::is_whitespace).next().unwrap();
            if word_start.contains("://") && !word_start.contains("/quorate/") {
                continue;
            }
            let page = rest.split(|c: char| !c.is_alphanumeric() && !"/.-_".contains(c)).next();
            let page = page.unwrap().trim_end_matches('.');
            let section = quoted_section(before);
            section_count += usize::from(section.is_some());
            let has = |section| headings(&read(page)).iter().any(|it| it.starts_with(section));
            if !exists(page) || !section.is_none_or(has) {
                broken.push(format!("{name}: {page} {}", section.unwrap_or_default()));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
    assert!(section_count > 0, "no message names a section; has their form changed?");
}

/// The heading, if `text` ends with `"Heading" in`, also within a Rust string that continues on the next line.
fn quoted_section(text: &str) -> Option<&str> {
    let text = text.trim_end_matches([' ', '\n', '\\']).strip_suffix("\" in")?;
    Some(text.rsplit_once('"')?.1.trim_end_matches('\\'))
}

/// A decision record may be named by its number alone.
fn exists(page: &str) -> bool {
    let has_number = |number| {
        let mut records = fs::read_dir(path("docs/design/decisions")).unwrap().map(Result::unwrap);
        records.any(|it| it.file_name().to_string_lossy().starts_with(&format!("{number}-")))
    };
    path(page).exists() || page.strip_prefix("docs/design/decisions/").is_some_and(has_number)
}

/// The relative links and image sources of a page.
fn links(page: &str) -> Vec<String> {
    let text = prose(page);
    let starts = text.split("](").skip(1).chain(text.split("src=\"").skip(1));
    let links = starts.filter_map(|rest| rest.split([')', '"']).next());
    links.filter(|link| !link.contains(':')).map(str::to_owned).collect()
}

/// The file and the anchor to which a link on `page` leads.
fn target<'a>(page: &str, link: &'a str) -> (PathBuf, Option<&'a str>) {
    let (file, anchor) = link.split_once('#').map_or((link, None), |(file, it)| (file, Some(it)));
    (if file.is_empty() { path(page) } else { path(page).with_file_name(file) }, anchor)
}

fn headings(page: &str) -> Vec<String> {
    let title =
        |line: &str| Some(line.strip_prefix('#')?.trim_start_matches(['#', ' ']).to_owned());
    prose(page).lines().filter_map(title).collect()
}

/// The anchor that GitHub gives a heading.
fn anchor(heading: &str) -> String {
    let is_dropped = |c: char| !c.is_alphanumeric() && !" -_".contains(c);
    heading.to_lowercase().replace(is_dropped, "").replace(' ', "-")
}
