//! What the clients of one server saw during a fault.

use std::fmt;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use serde::Serialize;

use super::go_client::{Event, EventKind};
use super::workload::History;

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
    /// The puts of the client with all endpoints.
    #[serde(flatten)]
    pub puts: PutSummary,
    /// The puts and gets of each client that ended after the fault began, with an error or a timeout.
    pub failed_calls: PerClient,
    /// The leases that each client lost while calls were being started.
    pub lost_leases: PerClient,
    /// What the faulty member said about itself.
    pub health: Health,
}

/// The puts of one client.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct PutSummary {
    /// The writes that ended after the fault began.
    pub writes: usize,
    /// Those of `writes` that returned an error or timed out.
    pub failed_writes: usize,
    /// From the beginning of the fault until the last error was returned.
    pub last_failure_s: Option<f64>,
    /// The longest time without an acknowledged write.
    pub longest_pause_s: f64,
}

/// A count for each client of a trial.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct PerClient {
    /// The client that knows all members.
    pub all_endpoints: usize,
    /// The client that knows only the faulty member.
    pub faulty_member: usize,
    /// The clients of the two other members, the higher count first: chance decides which member wins an election.
    pub other_members: [usize; 2],
}

impl TrialResult {
    /// Summarises `history`. `faulty` is the index of the faulty member. The last call started `length` after
    /// `began_at`.
    ///
    /// # Errors
    /// When a client had no put acknowledged even before the fault.
    pub fn new(
        began_at: Instant,
        length: Duration,
        history: &History,
        faulty: usize,
        health: Health,
    ) -> Result<Self> {
        for events in history.one_endpoint.iter().chain([&history.all_endpoints]) {
            let mut early_puts = of_kind(events, EventKind::Put).filter(|put| put.at < began_at);
            ensure!(
                early_puts.any(|put| put.error.is_none()),
                "no write succeeded before the fault"
            );
        }
        let ended_at = began_at + length;
        Ok(Self {
            puts: PutSummary::new(began_at, length, &history.all_endpoints),
            failed_calls: PerClient::new(history, faulty, |events| failed_calls(events, began_at)),
            lost_leases: PerClient::new(history, faulty, |events| lost_leases(events, ended_at)),
            health,
        })
    }
}

impl PutSummary {
    fn new(began_at: Instant, length: Duration, events: &[Event]) -> Self {
        let (mut writes, mut failed_writes, mut last_failure_s) = (0, 0, None);
        let (mut acknowledged_s, mut longest_pause_s) = (0.0, 0.0_f64);
        for put in of_kind(events, EventKind::Put).filter(|put| put.at >= began_at) {
            writes += 1;
            let ended_s = (put.at - began_at).as_secs_f64();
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
        Self { writes, failed_writes, last_failure_s, longest_pause_s }
    }
}

impl PerClient {
    fn new(history: &History, faulty: usize, count: impl Fn(&[Event]) -> usize) -> Self {
        let members = &history.one_endpoint;
        let [faulty_member, second, third] =
            [0, 1, 2].map(|offset| count(&members[(faulty + offset) % members.len()]));
        let other_members = [second.max(third), second.min(third)];
        Self { all_endpoints: count(&history.all_endpoints), faulty_member, other_members }
    }

    /// The counts in the order of the fields.
    pub fn counts(self) -> [usize; 4] {
        [self.all_endpoints, self.faulty_member, self.other_members[0], self.other_members[1]]
    }
}

fn failed_calls(events: &[Event], began_at: Instant) -> usize {
    let calls = events.iter().filter(|event| event.kind != EventKind::Lease);
    calls.filter(|call| call.at >= began_at && call.error.is_some()).count()
}

/// Losses after `ended_at` do not count, because a client with calls in flight runs longer than one without. A client
/// that never got a lease counts as having lost one.
fn lost_leases(events: &[Event], ended_at: Instant) -> usize {
    if of_kind(events, EventKind::Lease).next().is_none() {
        return 1;
    }
    let losses = of_kind(events, EventKind::Lease).filter(|lease| lease.error.is_some());
    losses.filter(|loss| loss.at <= ended_at).count()
}

fn of_kind(events: &[Event], kind: EventKind) -> impl Iterator<Item = &Event> {
    events.iter().filter(move |event| event.kind == kind)
}

impl fmt::Display for PerClient {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.counts().map(|count| count.to_string()).join(", "))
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

#[cfg(test)]
mod tests {
    use super::EventKind::{Get, Lease, Put};
    use super::*;

    /// An event's kind, its second, and whether it is a success.
    type Line = (EventKind, u64, bool);

    /// The fault of the second member begins at second 10, and the last call starts at second 30.
    fn summarise_all(all_endpoints: &[Line], one_endpoint: [&[Line]; 3]) -> Result<TrialResult> {
        let start = Instant::now();
        let event = |&(kind, second, is_success): &Line| Event {
            kind,
            at: start + Duration::from_secs(second),
            error: (!is_success).then(|| "timeout".to_owned()),
        };
        let events = |lines: &[Line]| lines.iter().map(event).collect::<Vec<_>>();
        let one_endpoint = one_endpoint.map(events).to_vec();
        let history = History { all_endpoints: events(all_endpoints), one_endpoint };
        let began_at = start + Duration::from_secs(10);
        TrialResult::new(began_at, Duration::from_secs(20), &history, 1, Health::Exited)
    }

    fn summarise(ends: &[(u64, bool)]) -> Result<PutSummary> {
        let puts: Vec<_> =
            ends.iter().map(|&(second, is_success)| (Put, second, is_success)).collect();
        Ok(summarise_all(&puts, [&[(Put, 1, true)]; 3])?.puts)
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
    fn failed_calls_are_counted_by_the_role_of_the_member() {
        let served = (Put, 1, true);
        let result = summarise_all(
            &[served, (Get, 9, false), (Get, 11, false), (Lease, 20, false)],
            [
                &[served, (Put, 11, false), (Get, 35, false)],
                &[served, (Put, 11, false), (Put, 12, false), (Put, 13, false)],
                &[served, (Put, 11, true)],
            ],
        )
        .unwrap();
        assert_eq!(result.failed_calls.counts(), [1, 3, 2, 0]);
        assert_eq!(result.puts.failed_writes, 0);
    }

    #[test]
    fn a_lease_is_lost_if_it_ends_during_the_fault_or_is_never_granted() {
        let (served, granted) = ((Put, 1, true), (Lease, 1, true));
        let result = summarise_all(
            &[served, granted, (Lease, 31, false)],
            [
                &[served, granted],
                &[served, granted, (Lease, 12, false), (Lease, 13, true), (Lease, 29, false)],
                &[served],
            ],
        );
        assert_eq!(result.unwrap().lost_leases.counts(), [0, 2, 1, 0]);
    }
}
