//! The status page's verdict and advice.

use client::details::MIGRATION_ADVICE;
use client::member_version;
use tls::ExpiryStage;

use super::facts::Facts;
use super::words;
use crate::member::health::{self, Health};
use crate::member::report::ReportOutcome;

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
        let (health, mut advice) = health::judge(&facts.view);
        advice.extend(notices(facts));
        let (severity, title) = match health {
            Health::Healthy if advice.is_empty() => (Severity::Good, "Healthy"),
            Health::Healthy => (Severity::Warning, "Healthy, with warnings"),
            Health::Degraded => (Severity::Warning, "Degraded"),
            Health::Down => (Severity::Bad, "Down"),
        };
        Self { severity, title, advice }
    }
}

/// Warnings about problems that do not fail requests yet, or only on one member.
fn notices(facts: &Facts) -> Vec<String> {
    let mut notices = Vec::new();
    let view = &facts.view;
    if facts.is_quota_low && view.full.is_empty() && view.in_use_bytes < view.quota_bytes {
        let percent = view.in_use_bytes.saturating_mul(100) / view.quota_bytes.max(1);
        notices.push(format!(
            "database is at {percent}% of its quota: delete keys and compact, or raise --quota-backend-bytes"
        ));
    }
    for member in &facts.members {
        let ReportOutcome::Received(report) = &member.answer else { continue };
        let name = &member.name;
        if report.is_disk_full {
            notices.push(format!(
                "the disk of member {name} is full, so the member refuses writes: free disk space or enlarge \
                 the disk"
            ));
        }
        // This member's own conditions are already part of the health advice.
        let waits = report.waits.iter().filter(|_| !member.is_own);
        notices.extend(waits.map(|wait| format!("member {name}: {wait}")));
        notices.extend(report.certificate_ends_s.and_then(|end| expiry(name, end, facts.now_s)));
    }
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

fn expiry(name: &str, end: i64, now_s: i64) -> Option<String> {
    match ExpiryStage::at(end, now_s) {
        ExpiryStage::Expired => Some(format!(
            "a certificate of member {name} expired on {}: replace it",
            words::day(end)
        )),
        ExpiryStage::Week => Some(format!(
            "a certificate of member {name} expires in {}: renew it",
            words::span(end.saturating_sub(now_s))
        )),
        ExpiryStage::Month | ExpiryStage::Fine => None,
    }
}
