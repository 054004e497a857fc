//! The mutants in `tests/mutants`, and the source text that contains them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;

use crate::step::root;

const DIRECTORY: &str = "tests/mutants";

/// The environment variable that names the active mutants, with commas between them. A member would take `QUORATE_*` for a flag.
pub(super) const VARIABLE: &str = "XTASK_MUTANT";

/// With this value of [`VARIABLE`] every switch panics, which shows that the variable reaches the mutated code.
pub(super) const PROBE: &str = "probe";

/// The file that starts the simulator's child processes, and its call that would hide [`VARIABLE`] from them.
const SIMULATOR_SPAWN: (&str, &str) = ("tests/sim/src/batch.rs", ".env_clear()");

/// An entry of a list. tests/mutants/README.md documents the fields.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Mutant {
    pub(super) name: String,
    file: String,
    original: String,
    replacement: String,
    pub(super) harmless: Option<String>,
    /// The list's file name without `.yaml`.
    #[serde(skip)]
    pub(super) group: String,
}

/// A text that occurs once in a file, and the text that takes its place. That one has `ORIGINAL` for the former.
struct Edit<'a> {
    original: &'a str,
    replacement: String,
}

impl Mutant {
    /// The directory of the mutated crate, relative to the workspace.
    pub(super) fn crate_directory(&self) -> &str {
        self.file.split_once("/src/").map_or("", |(directory, _)| directory)
    }

    /// The crate's top-level module that contains the mutated file.
    pub(super) fn module(&self) -> &str {
        let path = self.file.split_once("/src/").map_or("", |(_, path)| path);
        path.split(['/', '.']).next().unwrap_or_default()
    }

    fn edit(&self) -> Edit<'_> {
        let switch = format!("crate::mutant({:?})", self.name);
        Edit { original: &self.original, replacement: self.replacement.replace("MUTANT", &switch) }
    }
}

/// Every mutant, ordered by group.
pub(super) fn read() -> Result<Vec<Mutant>> {
    let (mut mutants, mut names) = (Vec::new(), BTreeSet::new());
    for entry in fs::read_dir(root().join(DIRECTORY)).context(DIRECTORY)? {
        let path = entry?.path();
        let file_name = path.file_name().unwrap_or_default().to_string_lossy();
        let Some(group) = file_name.strip_suffix(".yaml") else { continue };
        let listed: Vec<Mutant> = serde_yaml::from_str(&fs::read_to_string(&path)?)
            .with_context(|| format!("cannot parse {DIRECTORY}/{file_name}"))?;
        for mutant in listed {
            let name = &mutant.name;
            ensure!(names.insert(name.clone()), "two mutants are named {name}; rename one");
            ensure!(
                mutant.replacement.contains("MUTANT"),
                "mutant {name} would always be on; use MUTANT in its replacement"
            );
            mutants.push(Mutant { group: group.to_owned(), ..mutant });
        }
    }
    mutants.sort_by_key(|mutant| mutant.group.clone());
    Ok(mutants)
}

/// The text of each file that differs in the mutated copy, by its path in the workspace.
pub(super) fn mutated_files(mutants: &[Mutant]) -> Result<BTreeMap<String, String>> {
    let (spawner, original) = SIMULATOR_SPAWN;
    let replacement =
        format!("ORIGINAL.envs(std::env::vars_os().filter(|(name, _)| name == {VARIABLE:?}))");
    let mut edits = BTreeMap::from([(spawner.to_owned(), vec![Edit { original, replacement }])]);
    let mut crate_roots = BTreeSet::new();
    for mutant in mutants {
        let crate_root = format!("{}/src/lib.rs", mutant.crate_directory());
        edits.entry(mutant.file.clone()).or_default().push(mutant.edit());
        edits.entry(crate_root.clone()).or_default();
        crate_roots.insert(crate_root);
    }
    let mut files = BTreeMap::new();
    for (file, edits) in edits {
        let text = fs::read_to_string(root().join(&file)).map_err(anyhow::Error::from);
        let mut text = text
            .and_then(|text| apply(&text, &edits))
            .with_context(|| format!("cannot mutate {file}; update its mutants in {DIRECTORY}"))?;
        if crate_roots.contains(&file) {
            text.push_str(&switch_function());
        }
        files.insert(file, text);
    }
    Ok(files)
}

/// Every original is looked up in the unchanged text, so the order of the edits does not matter.
fn apply(text: &str, edits: &[Edit<'_>]) -> Result<String> {
    let mut by_offset = Vec::new();
    for edit in edits {
        let offsets: Vec<usize> = text.match_indices(edit.original).map(|(at, _)| at).collect();
        ensure!(offsets.len() == 1, "`{}` occurs {} times, not once", edit.original, offsets.len());
        by_offset.push((offsets[0], edit));
    }
    by_offset.sort_by_key(|(at, _)| *at);
    let (mut mutated, mut copied) = (String::new(), 0_usize);
    for (at, edit) in by_offset {
        ensure!(at >= copied, "`{}` overlaps the text of another mutant", edit.original);
        mutated.push_str(&text[copied..at]);
        mutated.push_str(&edit.replacement.replace("ORIGINAL", edit.original));
        copied = at + edit.original.len();
    }
    Ok(mutated + &text[copied..])
}

fn switch_function() -> String {
    format!(
        "
#[allow(dead_code)]
pub(crate) fn mutant(name: &str) -> bool {{
    static ON: std::sync::LazyLock<std::collections::BTreeSet<String>> = std::sync::LazyLock::new(|| {{
        let names = std::env::var({VARIABLE:?}).unwrap_or_default();
        assert!(names != {PROBE:?});
        names.split(',').map(str::to_owned).collect()
    }});
    ON.contains(name)
}}
"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_mutant_fits_the_sources() {
        let mutants = read().unwrap();
        assert!(!mutants.is_empty());
        let files = mutated_files(&mutants).unwrap();
        for mutant in mutants {
            assert!(files[&mutant.file].contains(&format!("crate::mutant({:?})", mutant.name)));
        }
    }

    #[test]
    fn an_original_must_be_unique_and_overlap_no_other() {
        let edited = |originals: &[&'static str]| {
            let edit = |original| Edit { original, replacement: "a".to_owned() };
            let edits: Vec<Edit<'_>> = originals.iter().copied().map(edit).collect();
            apply("a b c c", &edits).map_err(|error| error.to_string())
        };
        assert_eq!(edited(&["b", "a "]).unwrap(), "aa c c");
        assert_eq!(edited(&["c"]).unwrap_err(), "`c` occurs 2 times, not once");
        assert_eq!(edited(&["d"]).unwrap_err(), "`d` occurs 0 times, not once");
        assert!(edited(&["a b", "b c"]).unwrap_err().contains("overlaps"));
    }
}
