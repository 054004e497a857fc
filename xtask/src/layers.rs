//! Checks that each module of `agent` and `crates/raft` imports only from lower layers.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};

use crate::step::root;

/// The top-level modules of a crate from the lowest layer to the highest, as its lib.rs describes them. Each entry is
/// one layer, whose modules may import each other only if it is marked `Allowed`.
type Layers = [(&'static [&'static str], PeerImports)];

const RAFT: &Layers = &[
    (&["model"], PeerImports::Forbidden),
    (&["log"], PeerImports::Forbidden),
    (&["state_machine"], PeerImports::Forbidden),
    (&["peer"], PeerImports::Forbidden),
    (&["consensus"], PeerImports::Forbidden),
    (&["membership"], PeerImports::Forbidden),
    (&["bootstrap"], PeerImports::Forbidden),
    (&["node", "fuzzing"], PeerImports::Forbidden),
];

const AGENT: &Layers = &[
    (&["config", "logging"], PeerImports::Allowed),
    (&["metrics"], PeerImports::Forbidden),
    (&["member"], PeerImports::Forbidden),
    (&["services", "background"], PeerImports::Forbidden),
    (&["routes"], PeerImports::Forbidden),
    (&["process", "admin"], PeerImports::Allowed),
    (&["roles"], PeerImports::Forbidden),
    (&["cli"], PeerImports::Forbidden),
];

/// Whether the directories of one layer may import each other.
#[derive(Clone, Copy, PartialEq, Eq)]
enum PeerImports {
    Allowed,
    Forbidden,
}

/// Checks every source file except tests.
///
/// # Errors
/// Lists each forbidden import with its file and line.
pub(crate) fn check() -> Result<()> {
    check_crate("agent/src", AGENT)?;
    check_crate("crates/raft/src", RAFT)
}

fn check_crate(source: &str, layers: &Layers) -> Result<()> {
    let mut wrong = Vec::new();
    for entry in
        fs::read_dir(root().join(source)).with_context(|| format!("cannot read {source}"))?
    {
        let path = entry?.path();
        let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        if !["lib", "main", "tests"].contains(&name.as_str()) {
            check_path(&path, layers, &name, &mut wrong)?;
        }
    }
    wrong.sort();
    ensure!(
        wrong.is_empty(),
        "a module may import only from lower layers (see {source}/lib.rs):\n{}",
        wrong.join("\n")
    );
    Ok(())
}

fn check_path(path: &Path, layers: &Layers, layer: &str, wrong: &mut Vec<String>) -> Result<()> {
    if path.is_dir() {
        for entry in fs::read_dir(path)? {
            check_path(&entry?.path(), layers, layer, wrong)?;
        }
        return Ok(());
    }
    let is_test = path.components().any(|part| part.as_os_str() == "tests")
        || path.file_name().is_some_and(|name| name.to_string_lossy().ends_with("tests.rs"));
    if is_test || path.extension().is_none_or(|ending| ending != "rs") {
        return Ok(());
    }
    let text = fs::read_to_string(path)?;
    let place = path.strip_prefix(root()).unwrap_or(path).display().to_string();
    for (line, used) in uses(&text) {
        if !may_use(layers, layer, used) {
            wrong.push(format!("{place}:{line}: {layer} uses {used}"));
        }
    }
    Ok(())
}

/// The top-level modules that a file's non-test code refers to, with line numbers.
fn uses(text: &str) -> Vec<(usize, &str)> {
    let product = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    let code = |at: usize| {
        let line = product[..at].rsplit('\n').next().unwrap_or_default();
        !line.trim_start().starts_with("//")
    };
    let found = product.match_indices("crate::").filter(|(at, _)| code(*at));
    found
        .flat_map(|(at, path)| {
            let line = 1 + product[..at].matches('\n').count();
            firsts(&product[at + path.len()..]).into_iter().map(move |name| (line, name))
        })
        .collect()
}

/// The first segment of a path, or of each path in a `{...}` group.
fn firsts(path: &str) -> Vec<&str> {
    let Some(group) = path.strip_prefix('{') else { return vec![word(path)] };
    let (mut depth, mut from, mut names) = (0, 0, Vec::new());
    for (at, character) in group.char_indices() {
        match character {
            '{' => depth += 1,
            '}' if depth == 0 => {
                names.push(word(&group[from..at]));
                break;
            }
            '}' => depth -= 1,
            ',' if depth == 0 => {
                names.push(word(&group[from..at]));
                from = at + 1;
            }
            _ => {}
        }
    }
    names.retain(|name| !name.is_empty());
    names
}

fn word(path: &str) -> &str {
    let path = path.trim_start();
    let end = path.find(|character: char| !character.is_alphanumeric() && character != '_');
    &path[..end.unwrap_or(path.len())]
}

/// Whether `layer` may import `used`. A name missing from `layers` is a violation, so the table must list every
/// directory.
fn may_use(layers: &Layers, layer: &str, used: &str) -> bool {
    let place = |name: &str| layers.iter().position(|(names, _)| names.contains(&name));
    match (place(layer), place(used)) {
        (Some(own), Some(other)) if own == other => {
            layer == used || layers[own].1 == PeerImports::Allowed
        }
        (Some(own), Some(other)) => other < own,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_crates_follow_the_layering_rules() {
        check().unwrap();
    }

    #[test]
    fn a_layer_may_import_only_from_lower_layers() {
        let may_use = |layer, used| may_use(AGENT, layer, used);
        assert!(may_use("services", "member") && may_use("roles", "config"));
        assert!(may_use("logging", "config") && may_use("admin", "process"));
        assert!(!may_use("member", "services") && !may_use("metrics", "member"));
        assert!(!may_use("services", "background"), "they are in the same layer");
        assert!(!may_use("member", "utils") && !may_use("utils", "member"));
    }

    #[test]
    fn every_import_syntax_is_detected() {
        let text = "use crate::member::Member;\n\
                    use crate::{http, rpc::{frame, status}, watch};\n\
                    // crate::nothing\n\
                    fn a() { crate::routes::b() }\n\
                    #[cfg(test)]\nmod tests {\n    use crate::tests::client;\n}\n";
        let expected = [(1, "member"), (2, "http"), (2, "rpc"), (2, "watch"), (4, "routes")];
        assert_eq!(uses(text), expected);
    }
}
