//! What the client saw during a fault, and whether that is good enough.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use serde::Serialize;

use super::row::{Role, Row};
use super::writer::{PUTS_PER_S, PutResult};
use crate::compare::server::ServerKind;

/// No write may fail later than this after the fault began.
const LAST_FAILURE_MAX_S: f64 = 10.0;

/// An election timeout is random between 1 and 2 s, so two runs of one server differ by this much.
const ELECTION_SPREAD_S: f64 = 1.0;

/// A member that exits or closes its connections fails the write that it has in flight, if it happens to have one.
const IN_FLIGHT_WRITES: usize = 1;

/// The faulty member's response to `/readyz` (etcd: `/health`) at the end of the trial.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Health {
    /// The HTTP status.
    Status(u16),
    /// The process runs, but the request failed or timed out.
    NoResponse,
    /// The process has exited.
    Exited,
}

/// One row on one server.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct TrialResult {
    /// The writes that ended after the fault began.
    pub writes: usize,
    /// Those of `writes` that returned an error or timed out.
    pub failed_writes: usize,
    /// From the beginning of the fault until the last error was returned.
    pub last_failure_s: Option<f64>,
    /// The longest time without an acknowledged write.
    pub longest_pause_s: f64,
    /// What the faulty member said about itself.
    pub health: Health,
}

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
}

impl TrialResult {
    /// Summarises `puts`, which are in the order in which they ended. The last one started `length` after `began_at`.
    ///
    /// # Errors
    /// When the cluster did not acknowledge a write even before the fault.
    pub fn new(
        began_at: Instant,
        length: Duration,
        puts: &[PutResult],
        health: Health,
    ) -> Result<Self> {
        let (before, during) = puts.split_at(puts.partition_point(|put| put.ended_at < began_at));
        let has_served = before.iter().any(|put| put.error.is_none());
        ensure!(has_served, "no write succeeded before the fault");
        let (mut failed_writes, mut last_failure_s) = (0, None);
        let (mut acknowledged_s, mut longest_pause_s) = (0.0, 0.0_f64);
        for put in during {
            let ended_s = (put.ended_at - began_at).as_secs_f64();
            // A failure counts too, so that a pause which never ends is measured. After `length` no put starts, so
            // waiting for the last timeouts is not a pause.
            let pause_s = ended_s.min(length.as_secs_f64()) - acknowledged_s;
            longest_pause_s = longest_pause_s.max(pause_s);
            if put.error.is_some() {
                failed_writes += 1;
                last_failure_s = Some(ended_s);
            } else {
                acknowledged_s = ended_s;
            }
        }
        Ok(Self { writes: during.len(), failed_writes, last_failure_s, longest_pause_s, health })
    }
}

impl RowResult {
    /// Judges Quorate's result by itself and against each etcd's.
    pub fn new(row: Row, servers: BTreeMap<ServerKind, TrialResult>) -> Self {
        let mut violations = BTreeSet::new();
        if let Some(ours) = servers.get(&ServerKind::Ours) {
            if ours.last_failure_s.is_some_and(|last_s| last_s > LAST_FAILURE_MAX_S) {
                violations.insert(Violation::LateFailure);
            }
            for (_, etcd) in servers.iter().filter(|(kind, _)| kind.is_etcd()) {
                violations.extend(compare(row.role, ours, etcd));
            }
        }
        Self { row: row.to_string(), servers, violations }
    }
}

fn compare(role: Role, ours: &TrialResult, etcd: &TrialResult) -> Vec<Violation> {
    let tolerated_writes = match role {
        Role::Follower => IN_FLIGHT_WRITES,
        Role::Leader => (ELECTION_SPREAD_S * f64::from(PUTS_PER_S)) as usize,
    };
    let mut violations = Vec::new();
    if ours.failed_writes > etcd.failed_writes + tolerated_writes {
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

/// The head of the table whose lines are [`RowResult`]s.
pub const TABLE_HEAD: &str = "\
| Fault | Failed writes | Last failure, s | Longest pause, s | Health of the member | Pass |
|---|---|---|---|---|---|";

impl fmt::Display for RowResult {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let cell = |value: fn(&TrialResult) -> String| {
            self.servers.values().map(value).collect::<Vec<_>>().join(" / ")
        };
        let failed = cell(|trial| trial.failed_writes.to_string());
        let last = cell(|trial| trial.last_failure_s.map_or("-".into(), |s| format!("{s:.1}")));
        let pause = cell(|trial| format!("{:.1}", trial.longest_pause_s));
        let health = cell(|trial| trial.health.to_string());
        write!(out, "| {} | {failed} | {last} | {pause} | {health} | ", self.row)?;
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

impl fmt::Display for Health {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Status(status) => write!(out, "{status}"),
            Self::NoResponse => out.write_str("no response"),
            Self::Exited => out.write_str("exited"),
        }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::LateFailure => write!(out, "a failure after {LAST_FAILURE_MAX_S} s"),
            Self::MoreFailuresThanEtcd => out.write_str("more failures"),
            Self::LaterFailureThanEtcd => out.write_str("a later failure"),
            Self::LongerPauseThanEtcd => out.write_str("a longer pause"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::row::Fault;
    use super::*;

    /// The fault begins at second 10, and the last put starts at second 30.
    fn summarise(ends: &[(u64, bool)]) -> Result<TrialResult> {
        let start = Instant::now();
        let put = |&(second, is_acknowledged): &(u64, bool)| PutResult {
            ended_at: start + Duration::from_secs(second),
            error: (!is_acknowledged).then(|| "timeout".to_owned()),
        };
        let puts: Vec<_> = ends.iter().map(put).collect();
        TrialResult::new(
            start + Duration::from_secs(10),
            Duration::from_secs(20),
            &puts,
            Health::Exited,
        )
    }

    fn trial(failed_writes: usize, last_failure_s: Option<f64>, pause_s: f64) -> TrialResult {
        let (writes, health) = (400, Health::Status(503));
        TrialResult { writes, failed_writes, last_failure_s, longest_pause_s: pause_s, health }
    }

    fn judge(role: Role, ours: TrialResult, etcd: TrialResult) -> RowResult {
        let servers = [(ServerKind::Ours, ours), (ServerKind::Etcd35, etcd)];
        RowResult::new(Row { fault: Fault::CutOff, role }, servers.into())
    }

    #[test]
    fn times_count_from_the_beginning_of_the_fault() {
        let ends = [(1, false), (2, true), (11, true), (13, false), (15, true), (16, true)];
        let result = summarise(&ends).unwrap();
        assert_eq!((result.writes, result.failed_writes), (4, 1));
        assert_eq!((result.last_failure_s, result.longest_pause_s), (Some(3.0), 4.0));
    }

    #[test]
    fn a_pause_that_never_ends_lasts_until_the_last_put_starts() {
        let result = summarise(&[(9, true), (11, true), (35, false)]).unwrap();
        assert_eq!(result.longest_pause_s, 19.0);
    }

    #[test]
    fn waiting_for_the_last_timeouts_is_not_a_pause() {
        let mut ends: Vec<_> = (9..=30).map(|second| (second, true)).collect();
        ends.push((35, false));
        assert_eq!(summarise(&ends).unwrap().longest_pause_s, 1.0);
    }

    #[test]
    fn a_cluster_that_never_served_gives_no_result() {
        assert!(summarise(&[(9, false), (11, true)]).is_err());
    }

    #[test]
    fn a_late_failure_fails_the_row_even_if_etcd_is_worse() {
        let etcd = trial(133, Some(25.0), 5.0);
        assert!(
            judge(Role::Follower, trial(1, Some(9.9), 0.1), etcd.clone()).violations.is_empty()
        );
        assert_eq!(
            judge(Role::Follower, trial(1, Some(10.1), 0.1), etcd).to_string(),
            "| cut-off-follower | 1 / 133 | 10.1 / 25.0 | 0.1 / 5.0 | 503 / 503 | **no**: a failure after 10 s |"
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
