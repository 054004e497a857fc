//! Maps changed files to the tests in them or in their sibling modules.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::Result;

use super::plan::suites_covering;
use crate::workspace::{Target, Workspace, changed_since};

/// A nextest filterset for the tests of all files that differ from `commit`, including new files; `None` if they have
/// no tests.
pub(super) fn since(commit: &str) -> Result<Option<String>> {
    let workspace = Workspace::members()?;
    let mut tests = BTreeSet::new();
    for file in changed_since(commit)?.into_iter().filter(|file| file.exists()) {
        match workspace.target_of(&file) {
            // These cases are not named after their modules, so a change selects the whole suite.
            Some((_, target)) if target.name == "suites" => {
                let of_suite = |suite| format!("binary(=suites) & test(/^{suite}::/)");
                tests.extend(suites_covering(&file)?.into_iter().map(of_suite));
            }
            _ => tests.extend(workspace.tests_of(&file)),
        }
    }
    let all = tests.into_iter().map(|one| format!("({one})")).collect::<Vec<_>>();
    Ok((!all.is_empty()).then(|| all.join(" + ")))
}

impl Workspace {
    /// The package and the target that compile a file: the target with the deepest root above it. A library shares its
    /// directory with `main.rs`, and holds the modules.
    fn target_of(&self, file: &Path) -> Option<(&str, &Target)> {
        if file.extension()? != "rs" {
            return None;
        }
        let targets = self.packages.iter().flat_map(|package| {
            package.targets.iter().map(move |target| (package.name.as_str(), target))
        });
        targets.filter(|(_, target)| target.compiles(file)).max_by_key(|(_, target)| {
            (target.src_path.components().count(), target.src_path.ends_with("lib.rs"))
        })
    }

    /// The filterset for one file's tests.
    fn tests_of(&self, file: &Path) -> Option<String> {
        let (package, target) = self.target_of(file)?;
        let binary = match target.kind.first()?.as_str() {
            "test" => format!("binary(={})", target.name),
            kind @ ("lib" | "bin") => format!("kind({kind})"),
            _ => return None,
        };
        let tests = target.module(file).filter_map(|pattern| pattern.map(|p| format!("test({p})")));
        let tests = tests.collect::<Vec<_>>().join(" | ");
        let within = if tests.is_empty() { String::new() } else { format!(" & ({tests})") };
        Some(format!("package(={package}) & {binary}{within}"))
    }
}

impl Target {
    fn compiles(&self, file: &Path) -> bool {
        let is_root = self.src_path == file;
        let roots = ["main.rs", "lib.rs"];
        let owns_folder = roots.iter().any(|root| self.src_path.ends_with(root));
        is_root || owns_folder && self.src_path.parent().is_some_and(|own| file.starts_with(own))
    }

    /// Name patterns for the tests of a file's module and the tests beside it. For a crate root, only tests outside any
    /// module match; a file that is a whole target needs no pattern.
    fn module(&self, file: &Path) -> impl Iterator<Item = Option<String>> {
        let folder = self.src_path.parent().unwrap_or(Path::new(""));
        let inner = file.strip_prefix(folder).unwrap_or(file).with_extension("");
        let mut words: Vec<_> = inner
            .components()
            .map(|part| part.as_os_str().to_string_lossy().into_owned())
            .collect();
        if words.last().is_some_and(|word| word == "mod") {
            words.pop();
        }
        let own = match (self.src_path == file, self.src_path.ends_with("main.rs")) {
            (true, true) => Some("/^[^:]+$/".to_owned()),
            (true, false) if self.src_path.ends_with("lib.rs") => {
                Some("/^(tests::)?[^:]+$/".to_owned())
            }
            (true, false) => None,
            (false, _) => Some(format!("/^{}::/", words.join("::"))),
        };
        words.pop();
        let beside = (self.src_path != file && !words.is_empty())
            .then(|| format!("/^{}::tests::/", words.join("::")));
        [own, beside].into_iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workspace::Package;

    fn workspace() -> Workspace {
        let target = |name: &str, kind: &str, path: &str| Target {
            name: name.to_owned(),
            kind: vec![kind.to_owned()],
            src_path: path.into(),
        };
        let store = vec![
            target("quorate_store", "lib", "/w/crates/store/src/lib.rs"),
            target("tool", "bin", "/w/crates/store/src/main.rs"),
            target("auth", "test", "/w/crates/store/tests/auth.rs"),
            target("watch", "test", "/w/crates/store/tests/watch/main.rs"),
            target("load", "bench", "/w/crates/store/benches/load.rs"),
        ];
        Workspace {
            packages: vec![Package {
                name: "store".to_owned(),
                targets: store,
                ..Package::default()
            }],
        }
    }

    #[test]
    fn a_changed_file_selects_its_own_and_its_sibling_tests() {
        let tests = |file: &str| workspace().tests_of(Path::new(file)).unwrap_or_default();
        let cases = [
            (
                "/w/crates/store/src/range/view.rs",
                "package(=store) & kind(lib) & (test(/^range::view::/) | test(/^range::tests::/))",
            ),
            (
                "/w/crates/store/src/range/mod.rs",
                "package(=store) & kind(lib) & (test(/^range::/))",
            ),
            (
                "/w/crates/store/src/lib.rs",
                "package(=store) & kind(lib) & (test(/^(tests::)?[^:]+$/))",
            ),
            ("/w/crates/store/tests/auth.rs", "package(=store) & binary(=auth)"),
            (
                "/w/crates/store/tests/watch/order.rs",
                "package(=store) & binary(=watch) & (test(/^order::/))",
            ),
            (
                "/w/crates/store/tests/watch/main.rs",
                "package(=store) & binary(=watch) & (test(/^[^:]+$/))",
            ),
            ("/w/crates/store/benches/load.rs", ""),
            ("/w/README.md", ""),
        ];
        for (file, expected) in cases {
            assert_eq!(tests(file), expected, "{file}");
        }
    }
}
