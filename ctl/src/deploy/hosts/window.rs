//! Refuses to upgrade or start a member that is older than the previous release. The members of this release would
//! reject it as a peer. Also refuses to start a release on data that it cannot read.

use health::{PREVIOUS_RELEASE, is_outdated, predates_history_files};

use super::console::refuse_if_any;
use super::deployment::{Deployment, Package};
use super::file::NAME;
use super::survey::Survey;
use crate::model::failure::Failure;

/// Checks what each wanted host runs, and what it would run. The package's fields must have been read.
pub fn check(deployment: &Deployment, survey: &Survey) -> Result<(), Failure> {
    let mut problems = Vec::new();
    for report in survey.reports.iter().filter(|report| report.is_wanted) {
        let running = report.facts.member.status.as_ref().map(|status| status.version.as_str());
        let next = match &deployment.package {
            Some(Package { fields: Some(fields), .. }) => Some(fields.version.as_str()),
            _ => report.facts.installation.version.as_deref(),
        };
        let line = problem(running, next)
            .or_else(|| unreadable_data(next?, report.facts.disks.has_history_files));
        problems.extend(line.map(|line| format!("{}: {line}", report.host())));
    }
    refuse_if_any(&problems)
}

/// A stopped member may skip releases, because the data of every release opens.
fn problem(running: Option<&str>, next: Option<&str>) -> Option<String> {
    if let Some(version) = running
        && is_outdated(version)
    {
        return Some(format!(
            "it runs Quorate {version}; upgrade through {PREVIOUS_RELEASE} with the quoratectl of that release, or \
             stop all members of that version for the upgrade"
        ));
    }
    if let Some(version) = next
        && is_outdated(version)
    {
        return Some(format!(
            "it would run Quorate {version}; name a package of {PREVIOUS_RELEASE} or later in {NAME}"
        ));
    }
    None
}

fn unreadable_data(next: &str, has_history_files: bool) -> Option<String> {
    if !has_history_files || !predates_history_files(next) {
        return None;
    }
    Some(format!(
        "it would run Quorate {next}, which cannot read this member's database; name a newer package in {NAME}, or let \
         each member rejoin as \"Roll back\" in docs/guide/upgrade.md describes"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outdated_member_is_neither_upgraded_nor_started() {
        let upgrade = problem(Some("0.5.0"), Some("0.7.0")).unwrap();
        assert!(upgrade.starts_with("it runs Quorate 0.5.0; upgrade through 0.6"), "{upgrade}");
        for running in [Some("0.6.0"), None] {
            let start = problem(running, Some("0.5.0")).unwrap();
            assert!(start.starts_with("it would run Quorate 0.5.0"), "{start}");
        }
    }

    #[test]
    fn previous_release_is_not_started_on_history_files() {
        assert!(unreadable_data("0.6.0", true).unwrap().contains("cannot read"));
        assert_eq!(unreadable_data("0.6.0", false), None);
        assert_eq!(unreadable_data("0.7.0", true), None);
    }

    #[test]
    fn previous_release_and_stopped_member_may_change() {
        assert_eq!(problem(Some("0.6.0"), Some("0.7.0")), None);
        assert_eq!(problem(Some("0.7.0"), Some("0.6.0")), None);
        assert_eq!(problem(None, Some("0.7.0")), None);
    }
}
