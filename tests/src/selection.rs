//! The suites and cases of one tier, which `cargo xtask test` passes in `QUORATE_TEST_CASES`.

/// Names separated by spaces: `suite` for all its cases, `suite::case` for one, or `suite::prefix*` for several.
const VARIABLE: &str = "QUORATE_TEST_CASES";

/// The names in the variable. Without the variable, every case is selected.
pub(crate) struct Selection(Option<String>);

impl Selection {
    pub(crate) fn from_environment() -> Self {
        Self(std::env::var(VARIABLE).ok())
    }

    pub(crate) fn includes_suite(&self, suite: &str) -> bool {
        self.0.is_none() || self.patterns(suite).next().is_some()
    }

    pub(crate) fn includes(&self, suite: &str, case: &str) -> bool {
        self.0.is_none() || self.patterns(suite).any(|pattern| matches(pattern, case))
    }

    /// A selected name that matches none of the suite's `cases`. Otherwise a renamed case would silently leave its tier.
    pub(crate) fn unknown_case<'a>(
        &self,
        suite: &str,
        cases: impl Iterator<Item = &'a String> + Clone,
    ) -> Option<String> {
        let is_unknown = |pattern: &&str| !cases.clone().any(|case| matches(pattern, case));
        self.patterns(suite).find(is_unknown).map(|pattern| format!("{suite}::{pattern}"))
    }

    fn patterns(&self, suite: &str) -> impl Iterator<Item = &str> {
        let names = self.0.iter().flat_map(|names| names.split_whitespace());
        let split = names.map(|name| name.split_once("::").unwrap_or((name, "*")));
        split.filter(move |(own, _)| *own == suite).map(|(_, pattern)| pattern)
    }
}

fn matches(pattern: &str, case: &str) -> bool {
    pattern.strip_suffix('*').map_or(pattern == case, |prefix| case.starts_with(prefix))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_select_suites_cases_and_prefixes() {
        let selection = Selection(Some("web wire::ours::txn v2::ours::*".to_owned()));
        assert!(selection.includes("web", "ours::health"));
        assert!(
            selection.includes("wire", "ours::txn") && !selection.includes("wire", "ours::txn_2")
        );
        assert!(selection.includes("v2", "ours::keys") && !selection.includes("v2", "etcd::keys"));
        assert!(selection.includes_suite("wire") && !selection.includes_suite("docker"));
        assert!(
            Selection(None).includes_suite("docker") && Selection(None).includes("docker", "users")
        );
    }

    #[test]
    fn a_name_without_a_case_is_reported() {
        let selection = Selection(Some("wire::ours::txn wire::ours::renamed".to_owned()));
        let cases = ["ours::txn".to_owned()];
        assert_eq!(selection.unknown_case("wire", cases.iter()).unwrap(), "wire::ours::renamed");
        assert_eq!(selection.unknown_case("web", cases.iter()), None);
    }
}
