//! Decides from `tests/suites.yaml` which cases with real processes a run includes, and what they need.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde::Deserialize;

use crate::step::root;

const SUITES: &str = "tests/suites.yaml";

/// What the quick tier's cases need. Every plan includes these.
const QUICK_NEEDS: [Need; 2] = [Need::Etcd, Need::Namespaces];

/// Something that a suite needs besides the workspace's debug build.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq, PartialOrd, Ord)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Need {
    Etcd,
    #[serde(rename = "etcd-3.5")]
    Etcd35,
    Namespaces,
    Age,
    Browser,
    Faketime,
    Helm,
    Kubectl,
    /// shellcheck, ruff, mypy and Go, as `cargo xtask lint` runs them.
    Linters,
    Minio,
    /// Patroni, Vault and the other clients of the suite `programs`.
    Programs,
    RequirerLibrary,
    Schemas,
    Shellcheck,
    Strace,
    Systemd,
    /// Built here, like the following.
    Package,
    Image,
    PackedCharm,
    NewestRelease,
}

/// An entry of `tests/suites.yaml`, which documents the fields.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Suite {
    #[serde(default)]
    quick: Vec<String>,
    #[serde(default)]
    needs: Vec<Need>,
    paths: Vec<String>,
}

/// What one run includes besides the in-process tests.
pub(crate) struct Plan {
    /// Names of whole suites and of single cases; `None` leaves the choice to the runner's filter.
    pub(crate) cases: Option<Vec<String>>,
    pub(crate) needs: BTreeSet<Need>,
}

impl Plan {
    /// Every case of every suite.
    pub(crate) fn everything() -> Result<Self> {
        Ok(Self { cases: None, needs: needs_of(read()?.values()) })
    }

    /// The cases that `filter` selects. Only a suite that it names gets its tools and artefacts.
    pub(crate) fn filtered(filter: &[String]) -> Result<Self> {
        let suites = read()?;
        let is_in_name = |letter: char| letter.is_alphanumeric() || letter == '_';
        let words: Vec<&str> = filter.iter().flat_map(|it| it.split(|c| !is_in_name(c))).collect();
        let named = suites.iter().filter(|(name, _)| words.contains(&name.as_str()));
        Ok(Self { cases: None, needs: needs_of(named.map(|(_, suite)| suite)) })
    }

    /// The quick cases, and in full each suite that covers one of the `changed` files.
    pub(crate) fn quick(changed: &[PathBuf]) -> Result<Self> {
        let suites = read()?;
        let (mut cases, mut in_full) = (Vec::new(), Vec::new());
        for (name, suite) in &suites {
            if changed.iter().any(|file| suite.covers(file)) {
                eprintln!("running all of suite {name}: files that it covers have changed");
                cases.push(name.clone());
                in_full.push(suite);
            }
            // Also beside their whole suite: the harness checks that each named case exists.
            cases.extend(suite.quick.iter().map(|case| format!("{name}::{case}")));
        }
        Ok(Self { cases: Some(cases), needs: needs_of(in_full) })
    }
}

/// The names of the suites whose `paths` include `file`.
pub(super) fn suites_covering(file: &Path) -> Result<Vec<String>> {
    Ok(read()?.into_iter().filter(|(_, suite)| suite.covers(file)).map(|(name, _)| name).collect())
}

impl Suite {
    fn covers(&self, file: &Path) -> bool {
        self.paths.iter().any(|path| file.starts_with(root().join(path)))
    }
}

fn needs_of<'a>(suites: impl IntoIterator<Item = &'a Suite>) -> BTreeSet<Need> {
    suites.into_iter().flat_map(|suite| suite.needs.iter().copied()).chain(QUICK_NEEDS).collect()
}

fn read() -> Result<BTreeMap<String, Suite>> {
    let text = fs::read_to_string(root().join(SUITES)).context(SUITES)?;
    serde_yaml::from_str(&text).context(SUITES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_suite_of_the_test_binaries_is_listed() {
        let mut registered = BTreeSet::new();
        for main in [
            "tests/tests",
            "tests/model/tests/charm",
            "tests/sim/tests",
            "ctl/tests",
            "xtask/tests/lint",
        ] {
            let source = fs::read_to_string(root().join(main).join("main.rs")).unwrap();
            let (_, list) = source.split_once("run_suites(&[").unwrap();
            let (list, _) = list.split_once("])").unwrap();
            registered.extend(list.split('"').skip(1).step_by(2).map(str::to_owned));
        }
        assert_eq!(registered, read().unwrap().into_keys().collect());
    }

    #[test]
    fn every_suite_has_a_quick_case_unless_all_its_cases_need_more() {
        let without = read().unwrap().into_iter().filter(|(_, suite)| suite.quick.is_empty());
        let names: Vec<String> = without.map(|(name, _)| name).collect();
        assert_eq!(names, ["docker", "installed", "manifests", "programs"]);
    }

    #[test]
    fn every_listed_path_exists() {
        for path in read().unwrap().values().flat_map(|suite| &suite.paths) {
            assert!(root().join(path).exists(), "{SUITES} names {path}");
        }
    }

    #[test]
    fn a_changed_file_adds_its_suites_and_their_needs() {
        let quick = Plan::quick(&[root().join("LICENSE")]).unwrap();
        assert_eq!(quick.needs, QUICK_NEEDS.into());
        assert!(quick.cases.unwrap().iter().all(|case| case.contains("::")));
        let chart = Plan::quick(&[root().join("deploy/helm/quorate/values.yaml")]).unwrap();
        assert!(chart.needs.contains(&Need::Helm) && !chart.needs.contains(&Need::Browser));
        assert!(chart.cases.unwrap().contains(&"manifests".to_owned()));
    }

    #[test]
    fn a_filter_prepares_only_the_suites_that_it_names() {
        let needs = |filter: &str| Plan::filtered(&[filter.to_owned()]).unwrap().needs;
        assert!(needs("docker::").contains(&Need::Image));
        assert!(needs("test(/^releases::/)").contains(&Need::NewestRelease));
        assert_eq!(needs("watch"), QUICK_NEEDS.into());
    }
}
