//! The status page's verdict and advice.

use client::details::MIGRATION_ADVICE;
use client::member_version;
use health::{Expiry, Finding, Validity};

use super::facts::Facts;
use super::words;
use crate::member::health::{advice, size_notice};
use crate::member::report::ReportOutcome;
use crate::routes::http::public_text::public_text;

/// The severity of the verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Severity {
    /// Nothing has to be done.
    Good,
    /// Action is needed, but there is a quorum.
    Warning,
    /// There is no quorum.
    Bad,
}

/// A headline, and one line of advice per problem.
#[derive(Debug, PartialEq, Eq)]
pub struct Verdict {
    /// The severity.
    pub severity: Severity,
    /// The headline.
    pub title: &'static str,
    /// For each problem, the affected member and the remedy.
    pub advice: Vec<String>,
}

impl Verdict {
    /// Derives the verdict from the collected facts.
    pub fn of(facts: &Facts) -> Self {
        let findings = health::findings(with_reports(facts));
        let mut advice = advice(&findings, &[]);
        advice.extend(findings.iter().filter_map(warning));
        advice.extend(notices(facts));
        let advice: Vec<_> = advice.iter().map(|line| public_text(line)).collect();
        let (severity, title) = match health::Verdict::of(&findings) {
            health::Verdict::Healthy if advice.is_empty() => (Severity::Good, "Healthy"),
            health::Verdict::Healthy => (Severity::Warning, "Healthy, with warnings"),
            health::Verdict::Degraded => (Severity::Warning, "Degraded"),
            health::Verdict::Down => (Severity::Bad, "Down"),
        };
        Self { severity, title, advice }
    }
}

/// This member's view, extended by what the members have reported.
fn with_reports(facts: &Facts) -> health::Facts<String> {
    let mut view = health::Facts { now_s: facts.now_s, ..facts.view.clone() };
    for member in &facts.members {
        let ReportOutcome::Received(report) = &member.answer else { continue };
        let name = || member.name.clone();
        view.full_disks.extend(report.is_disk_full.then(name));
        // This member's own conditions are already in the view.
        let waits = report.waits.iter().filter(|_| !member.is_own);
        view.remote_conditions.extend(waits.map(|wait| (name(), wait.clone())));
        if let Some(not_after_s) = report.certificate_ends_s {
            view.certificates.push((name(), Validity { not_before_s: None, not_after_s }));
        }
    }
    view
}

/// The text of a finding that does not affect the verdict.
fn warning(finding: &Finding<String>) -> Option<String> {
    Some(match finding {
        Finding::DiskFull(name) => format!(
            "the disk of member {name} is full, so the member refuses writes: free disk space or enlarge \
             the disk"
        ),
        Finding::RemoteCondition(name, line) => format!("member {name}: {line}"),
        Finding::QuotaLow(_, usage) => format!(
            "database is at {}% of its quota: delete keys and compact, or raise --quota-backend-bytes",
            usage.percent()
        ),
        Finding::Certificate { member, not_after_s, expiry: Expiry::Expired } => format!(
            "a certificate of member {member} expired on {}: replace it",
            words::day(*not_after_s)
        ),
        Finding::Certificate { member, expiry: Expiry::Soon { left_s }, .. } => format!(
            "a certificate of member {member} expires in {}: renew it",
            words::span(*left_s)
        ),
        _ => return size_notice(finding),
    })
}

/// Reminders of unfinished or failed maintenance.
fn notices(facts: &Facts) -> Vec<String> {
    let mut notices = Vec::new();
    notices.extend(facts.is_migrating.then(|| MIGRATION_ADVICE.to_owned()));
    notices.extend(facts.last_backup.and_then(|last| last.advice()).map(str::to_owned));
    let versions = facts.members.iter().filter_map(|member| member.answer.version());
    notices.extend(member_version::notice(versions));
    if facts.has_certificate_problem {
        notices.push(
            "cannot reload a certificate, so the previous one stays in use: see this member's log for the \
             file"
                .to_owned(),
        );
    }
    notices
}
