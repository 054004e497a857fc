//! `Condition...=` and `Assert...=` of a unit (systemd.unit(5)).

use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use super::environment::specifiers;
use super::mounts::Mounts;
use super::unit_file::UnitFile;

/// Selects `Condition...=` or `Assert...=`.
#[derive(Clone, Copy)]
pub(super) enum Kind {
    /// If unmet, the start is skipped and counts as successful.
    Condition,
    /// Unmet: the start fails.
    Assert,
}

impl Kind {
    fn prefix(self) -> &'static str {
        match self {
            Self::Condition => "Condition",
            Self::Assert => "Assert",
        }
    }
}

/// A check, listed under its name without the `Condition` or `Assert` prefix.
type Test = fn(&Path, &Mounts) -> bool;
const TESTS: &[(&str, Test)] = &[
    ("PathExists", |path, _| path.exists()),
    ("PathIsDirectory", |path, _| path.is_dir()),
    ("PathIsSymbolicLink", |path, _| path.is_symlink()),
    ("PathIsMountPoint", |path, mounts| mounts.is_mount_point(path)),
    ("DirectoryNotEmpty", |path, _| {
        std::fs::read_dir(path).is_ok_and(|mut entries| entries.next().is_some())
    }),
    ("FileNotEmpty", |path, _| {
        std::fs::metadata(path).is_ok_and(|file| file.is_file() && file.len() > 0)
    }),
    ("FileIsExecutable", |path, _| {
        let is_executable = |file: std::fs::Metadata| file.permissions().mode() & 0o111 != 0;
        std::fs::metadata(path).is_ok_and(|file| file.is_file() && is_executable(file))
    }),
];

/// Returns the first unsupported condition. Ignoring it would silently treat it as met.
pub(super) fn unknown(unit: &UnitFile) -> Option<String> {
    let is_known = |name: &str| TESTS.iter().any(|(known, _)| *known == name);
    [Kind::Condition, Kind::Assert].into_iter().find_map(|kind| {
        let settings = unit.starting_with("Unit", kind.prefix());
        let unknown = settings.into_iter().find(|(name, _)| !is_known(name));
        unknown.map(|(name, _)| format!("{}{name}", kind.prefix()))
    })
}

/// Returns an unmet setting. All plain settings must hold, and at least one of those prefixed with `|`.
pub(super) fn unmet(unit: &UnitFile, kind: Kind, name: &str, mounts: &Mounts) -> Option<String> {
    let (mut is_one_met, mut missed) = (false, None);
    for (test, value) in unit.starting_with("Unit", kind.prefix()) {
        let text = format!("{}{test}={value}", kind.prefix());
        let (value, is_alternative) = stripped(value, '|');
        let (value, is_negated) = stripped(value, '!');
        let path = specifiers(value, name);
        let test = TESTS.iter().find(|(known, _)| *known == test).map(|(_, test)| test);
        let holds = test.is_some_and(|test| test(Path::new(&path), mounts) != is_negated);
        match (is_alternative, holds) {
            (false, false) => return Some(text),
            (false, true) => {}
            (true, true) => is_one_met = true,
            (true, false) => missed = Some(text),
        }
    }
    missed.filter(|_| !is_one_met)
}

fn stripped(value: &str, sign: char) -> (&str, bool) {
    value.strip_prefix(sign).map_or((value, false), |rest| (rest.trim_start(), true))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unmet_of(settings: &str) -> Option<String> {
        let text = format!("[Unit]\n{settings}\n[Service]\nExecStart=/x\n");
        let unit = UnitFile::parse(&text).unwrap();
        let root = tempfile::tempdir().unwrap();
        let mounts = Mounts::at_boot(root.path().to_owned()).unwrap();
        unmet(&unit, Kind::Condition, "a.service", &mounts)
    }

    #[test]
    fn all_plain_conditions_and_one_alternative_must_hold() {
        let (yes, no) = ("ConditionPathExists=/", "ConditionPathExists=/%N-none");
        assert_eq!(unmet_of(yes), None);
        assert_eq!(unmet_of(&format!("{yes}\n{no}")), Some(no.into()));
        assert_eq!(unmet_of("ConditionPathExists=!/none\nConditionPathIsDirectory=/"), None);
        assert_eq!(
            unmet_of("ConditionPathIsDirectory=!/").as_deref(),
            Some("ConditionPathIsDirectory=!/")
        );
        assert_eq!(unmet_of("ConditionPathExists=|/none\nConditionPathExists=|/"), None);
        assert_eq!(unmet_of("ConditionPathExists=|/\nConditionPathExists=|/none"), None);
        assert!(unmet_of("ConditionPathExists=|/none\nConditionPathExists=/").is_some());
        assert!(unmet_of("ConditionPathExists=|!/").is_some());
        assert!(unmet_of("ConditionPathIsMountPoint=/").is_some(), "no disk is mounted there");
    }

    #[test]
    fn an_empty_condition_resets_the_earlier_ones() {
        assert_eq!(unmet_of("ConditionPathExists=/none\nConditionPathIsDirectory="), None);
    }

    #[test]
    fn an_unsupported_condition_is_reported() {
        let unit = |line: &str| {
            UnitFile::parse(&format!("[Unit]\n{line}\n[Service]\nExecStart=/x\n")).unwrap()
        };
        assert_eq!(unknown(&unit("AssertPathExists=/")), None);
        assert_eq!(unknown(&unit("ConditionHost=a")).as_deref(), Some("ConditionHost"));
    }
}
