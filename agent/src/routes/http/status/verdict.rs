//! The status page's verdict and advice.

use client::details::MIGRATION_ADVICE;
use client::member_version;

use super::facts::Facts;
use crate::member::status::health::advice;
use crate::routes::http::public_text::public_text;

/// The severity of the verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Severity {
    /// Nothing has to be done.
    Good,
    /// Action is needed, but there is a quorum.
    Warning,
    /// Writes fail.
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
        let findings = health::findings(facts.view.clone());
        let lines = advice::of(&findings, &[]);
        let mut advice: Vec<_> = lines.into_iter().map(|line| line.message).collect();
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

/// Reminders of unfinished or failed maintenance.
fn notices(facts: &Facts) -> Vec<String> {
    let mut notices = Vec::new();
    notices.extend(facts.is_migrating.then(|| MIGRATION_ADVICE.to_owned()));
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
