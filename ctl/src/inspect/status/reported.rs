//! The findings that members report, which cover what a client cannot observe: disks, commits and peer connections.

use client::details::ReportedFinding;
use client::printable::escape;
use health::{Finding, FindingKind, Impairment};

use super::poller::{ClusterStatus, MemberStatus};

/// A finding with the member that reported it.
struct Reported<'a> {
    reporter: &'a MemberStatus,
    /// `None` for a kind of a newer release.
    kind: Option<FindingKind>,
    finding: &'a ReportedFinding,
}

/// The impairments of voters, by member ID, without repetitions.
pub fn impaired_voters(cluster: &ClusterStatus) -> Vec<(u64, Impairment)> {
    let impairment =
        |reported: Reported<'_>| Some((reported.finding.member, Impairment::of(reported.kind?)?));
    let mut impaired: Vec<_> = credible(cluster).filter_map(impairment).collect();
    impaired.sort_unstable();
    impaired.dedup();
    impaired
}

/// Whether no writes commit. A follower cannot know that while the leader reports otherwise.
pub fn are_writes_stalled(cluster: &ClusterStatus) -> bool {
    let reporting_leader = cluster.leader().filter(|leader| matches!(leader.findings, Some(Ok(_))));
    credible(cluster).any(|reported| {
        reported.kind == Some(FindingKind::WritesStalled)
            && reporting_leader.is_none_or(|leader| leader.member.id == reported.reporter.member.id)
    })
}

/// The members' own lines for the problems that are not among `known`, and a line for each member that failed to send
/// its findings.
pub fn further_lines(cluster: &ClusterStatus, known: &[Finding<u64>]) -> Vec<String> {
    let mut shown = Vec::new();
    let mut lines = Vec::new();
    for reported in credible(cluster) {
        let problem = (&reported.finding.kind, reported.subject());
        if known.iter().any(|finding| reported.is_covered_by(finding)) || shown.contains(&problem) {
            continue;
        }
        shown.push(problem);
        let message = escape(reported.finding.message.as_bytes());
        lines.push(format!("{} reports: {message}", reported.reporter.name()));
    }
    for seen in &cluster.members {
        if let Some(Err(why)) = &seen.findings {
            lines.push(format!(
                "{} did not complete its health check: see its log ({why})",
                seen.name()
            ));
        }
    }
    lines
}

fn credible(cluster: &ClusterStatus) -> impl Iterator<Item = Reported<'_>> {
    let has_leader = cluster.leader().is_some();
    let all = cluster.members.iter().flat_map(|reporter| {
        let findings = reporter.findings.iter().flatten().flatten();
        findings.map(move |finding| Reported {
            reporter,
            kind: FindingKind::parse(&finding.kind),
            finding,
        })
    });
    all.filter(move |reported| reported.is_credible(has_leader))
}

impl Reported<'_> {
    /// The member that has the problem; 0 for the whole cluster.
    fn subject(&self) -> u64 {
        match self.kind {
            Some(FindingKind::LocalCondition) => self.reporter.member.id,
            _ => self.finding.member,
        }
    }

    fn is_credible(&self, cluster_has_leader: bool) -> bool {
        // A client that sees every member judges these better than any one member.
        if let Some(FindingKind::NoQuorum | FindingKind::WrongSize | FindingKind::Promotable) =
            self.kind
        {
            return false;
        }
        // To a member that is cut off, all the others look faulty.
        let knows_leader = self.reporter.answer().is_some_and(|status| status.leader != 0);
        let is_cut_off = cluster_has_leader && !knows_leader;
        !is_cut_off || self.subject() == self.reporter.member.id
    }

    fn is_covered_by(&self, known: &Finding<u64>) -> bool {
        let kind = match self.kind {
            // One member's local condition is a remote one to everybody else.
            Some(FindingKind::LocalCondition) => Some(FindingKind::RemoteCondition),
            kind => kind,
        };
        let subject = self.subject();
        kind == Some(known.kind()) && (subject == 0 || known.members().contains(&subject))
    }
}
