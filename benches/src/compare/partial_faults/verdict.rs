//! Whether Quorate passes a row, and the row's line in the table.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use serde::Serialize;

use super::noise::{self, ELECTION_SPREAD_S};
use super::result::{PerClient, PutSummary, TrialResult};
use super::row::{Role, Row};
use crate::compare::server::ServerKind;

/// No put of the client with all endpoints may fail later than this after the fault began.
const LAST_FAILURE_MAX_S: f64 = 10.0;

/// The head of the table whose lines are [`RowResult`]s.
pub const TABLE_HEAD: &str = "\
Failed calls and lost leases are those of the clients of: all members, the faulty member, and each other member.
The next three columns are about the puts of the first client.

| Fault | Failed calls | Lost leases | Failed writes | Last failure, s | Longest pause, s | Health of the member | Pass |
|---|---|---|---|---|---|---|---|";

/// One row on all servers.
#[derive(Clone, Debug, Serialize)]
pub struct RowResult {
    /// The row's name.
    pub row: String,
    /// Each server's result.
    pub servers: BTreeMap<ServerKind, TrialResult>,
    /// Why Quorate fails the row; empty if it passes.
    pub violations: BTreeSet<Violation>,
}

/// A reason to fail a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Violation {
    LateFailure,
    MoreFailuresThanEtcd,
    LaterFailureThanEtcd,
    LongerPauseThanEtcd,
    MoreFailedCallsThanEtcd,
    MoreLostLeasesThanEtcd,
}

impl RowResult {
    /// Judges Quorate's result by itself and against each etcd's. The row lasted for `length`.
    pub fn new(row: Row, length: Duration, servers: BTreeMap<ServerKind, TrialResult>) -> Self {
        let mut violations = BTreeSet::new();
        if let Some(ours) = servers.get(&ServerKind::Ours) {
            let is_late =
                ours.puts.last_failure_s.is_some_and(|last_s| last_s > LAST_FAILURE_MAX_S);
            if row.fault.has_put_limits() && is_late {
                violations.insert(Violation::LateFailure);
            }
            for (_, etcd) in servers.iter().filter(|(kind, _)| kind.is_etcd()) {
                violations.extend(compare_clients(row, length, ours, etcd));
                if row.fault.has_put_limits() {
                    violations.extend(compare_puts(row.role, &ours.puts, &etcd.puts));
                }
            }
        }
        Self { row: row.to_string(), servers, violations }
    }
}

fn compare_clients(
    row: Row,
    length: Duration,
    ours: &TrialResult,
    etcd: &TrialResult,
) -> Vec<Violation> {
    let mut violations = Vec::new();
    if any_exceeds(ours.failed_calls, etcd.failed_calls, noise::failed_calls(row, length)) {
        violations.push(Violation::MoreFailedCallsThanEtcd);
    }
    if any_exceeds(ours.lost_leases, etcd.lost_leases, PerClient::default()) {
        violations.push(Violation::MoreLostLeasesThanEtcd);
    }
    violations
}

fn any_exceeds(ours: PerClient, etcd: PerClient, noise: PerClient) -> bool {
    let (ours, etcd, noise) = (ours.counts(), etcd.counts(), noise.counts());
    (0..ours.len()).any(|client| ours[client] > etcd[client] + noise[client])
}

fn compare_puts(role: Role, ours: &PutSummary, etcd: &PutSummary) -> Vec<Violation> {
    let mut violations = Vec::new();
    if ours.failed_writes > etcd.failed_writes + noise::failed_puts(role) {
        violations.push(Violation::MoreFailuresThanEtcd);
    }
    if let (Some(ours_s), Some(etcd_s)) = (ours.last_failure_s, etcd.last_failure_s)
        && ours_s > etcd_s + ELECTION_SPREAD_S
    {
        violations.push(Violation::LaterFailureThanEtcd);
    }
    if ours.longest_pause_s > etcd.longest_pause_s + ELECTION_SPREAD_S {
        violations.push(Violation::LongerPauseThanEtcd);
    }
    violations
}

impl fmt::Display for RowResult {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let cell = |value: fn(&TrialResult) -> String| {
            self.servers.values().map(value).collect::<Vec<_>>().join(" / ")
        };
        let calls = cell(|trial| trial.failed_calls.to_string());
        let leases = cell(|trial| trial.lost_leases.to_string());
        let failed = cell(|trial| trial.puts.failed_writes.to_string());
        let last =
            cell(|trial| trial.puts.last_failure_s.map_or("-".into(), |s| format!("{s:.1}")));
        let pause = cell(|trial| format!("{:.1}", trial.puts.longest_pause_s));
        let health = cell(|trial| trial.health.to_string());
        write!(
            out,
            "| {} | {calls} | {leases} | {failed} | {last} | {pause} | {health} | ",
            self.row
        )?;
        if !self.servers.contains_key(&ServerKind::Ours) {
            return out.write_str("- |");
        }
        if self.violations.is_empty() {
            return out.write_str("yes |");
        }
        let reasons: Vec<_> = self.violations.iter().map(Violation::to_string).collect();
        write!(out, "**no**: {} |", reasons.join(", "))
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::LateFailure => write!(out, "a failure after {LAST_FAILURE_MAX_S} s"),
            Self::MoreFailuresThanEtcd => out.write_str("more failed writes"),
            Self::LaterFailureThanEtcd => out.write_str("a later failure"),
            Self::LongerPauseThanEtcd => out.write_str("a longer pause"),
            Self::MoreFailedCallsThanEtcd => out.write_str("more failed calls"),
            Self::MoreLostLeasesThanEtcd => out.write_str("more lost leases"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::result::Health;
    use super::super::row::Fault;
    use super::*;

    fn trial(
        failed_writes: usize,
        last_failure_s: Option<f64>,
        longest_pause_s: f64,
    ) -> TrialResult {
        TrialResult {
            puts: PutSummary { writes: 400, failed_writes, last_failure_s, longest_pause_s },
            failed_calls: PerClient::default(),
            lost_leases: PerClient::default(),
            health: Health::Status(503),
        }
    }

    fn clients(failed_calls: [usize; 4], lost_leases: [usize; 4]) -> TrialResult {
        let per_client = |[all_endpoints, faulty_member, second, third]: [usize; 4]| PerClient {
            all_endpoints,
            faulty_member,
            other_members: [second, third],
        };
        let (failed_calls, lost_leases) = (per_client(failed_calls), per_client(lost_leases));
        TrialResult { failed_calls, lost_leases, ..trial(0, None, 0.1) }
    }

    fn judge_row(row: Row, ours: TrialResult, etcd: TrialResult) -> RowResult {
        let servers = [(ServerKind::Ours, ours), (ServerKind::Etcd35, etcd)];
        RowResult::new(row, Duration::from_secs(20), servers.into())
    }

    fn judge(role: Role, ours: TrialResult, etcd: TrialResult) -> RowResult {
        judge_row(Row { fault: Fault::CutOff, role }, ours, etcd)
    }

    #[test]
    fn one_client_that_does_worse_fails_the_row_even_if_the_others_do_better() {
        use Violation::{MoreFailedCallsThanEtcd, MoreLostLeasesThanEtcd};
        let violations = |calls, leases| {
            let etcd = clients([160, 20, 0, 0], [1, 0, 0, 0]);
            judge(Role::Follower, clients(calls, leases), etcd).violations
        };
        assert_eq!(violations([162, 30, 2, 2], [1, 0, 0, 0]), [].into());
        assert_eq!(violations([0, 31, 0, 0], [0; 4]), [MoreFailedCallsThanEtcd].into());
        assert_eq!(violations([0, 0, 3, 0], [0; 4]), [MoreFailedCallsThanEtcd].into());
        assert_eq!(violations([0; 4], [0, 1, 0, 0]), [MoreLostLeasesThanEtcd].into());
    }

    #[test]
    fn a_fault_that_recurs_may_fail_puts_late() {
        let row = Row { fault: Fault::BlinkingNetwork, role: Role::Leader };
        let result = judge_row(row, trial(9, Some(52.0), 6.0), trial(9, Some(50.0), 4.0));
        assert_eq!(result.violations, [].into());
    }

    #[test]
    fn a_late_failure_fails_the_row_even_if_etcd_is_worse() {
        let etcd = trial(133, Some(25.0), 5.0);
        assert!(
            judge(Role::Follower, trial(1, Some(9.9), 0.1), etcd.clone()).violations.is_empty()
        );
        assert_eq!(
            judge(Role::Follower, trial(1, Some(10.1), 0.1), etcd).to_string(),
            "| cut-off-follower | 0, 0, 0, 0 / 0, 0, 0, 0 | 0, 0, 0, 0 / 0, 0, 0, 0 | 1 / 133 | 10.1 / 25.0 | 0.1 / 5.0 | 503 / 503 | **no**: a failure after 10 s |"
        );
    }

    #[test]
    fn each_measure_is_compared_with_etcd() {
        use Violation::{LaterFailureThanEtcd, LongerPauseThanEtcd, MoreFailuresThanEtcd};
        let violations = |role, ours| judge(role, ours, trial(2, Some(1.0), 1.0)).violations;
        assert_eq!(violations(Role::Follower, trial(3, Some(1.9), 1.9)), [].into());
        assert_eq!(
            violations(Role::Follower, trial(4, Some(1.0), 1.0)),
            [MoreFailuresThanEtcd].into()
        );
        assert_eq!(
            violations(Role::Leader, trial(22, Some(2.1), 1.0)),
            [LaterFailureThanEtcd].into()
        );
        assert_eq!(
            violations(Role::Leader, trial(23, Some(1.0), 1.0)),
            [MoreFailuresThanEtcd].into()
        );
        assert_eq!(violations(Role::Leader, trial(0, None, 2.1)), [LongerPauseThanEtcd].into());
    }
}
