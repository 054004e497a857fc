//! Checks that a short fault which recurs costs clients no more than it would on etcd.

use std::time::Duration;

use super::{RECURRENCE_RULE, describe, single_endpoint};
use crate::clients::{FailedWrite, GoClients, WRITE_TIMEOUT};
use crate::faults::recurring::RecurringFault;
use crate::machine::network::MachineId;
use crate::setup::quorum;
use crate::trace;

/// A write that began this long before an occurrence may still be in flight.
const IN_FLIGHT_MAX: Duration = Duration::from_secs(1);

/// The start of one occurrence of the fault.
pub struct Occurrence {
    pub began_at: Duration,
    pub leader: Option<MachineId>,
}

/// `occurrences` is not empty.
pub fn check_clients(
    recurring: &RecurringFault,
    occurrences: &[Occurrence],
    clients: &GoClients,
) -> Result<(), String> {
    trace::count(format!("rule {RECURRENCE_RULE}"));
    let (began_at, voters) = (occurrences[0].began_at, clients.single.len());
    for write in clients.balanced.failed_writes() {
        if !occurrences.iter().any(|it| outlasts(recurring, it, &write)) {
            return Err(describe("a client that knows all members", &write, began_at));
        }
    }
    for (server, client) in &clients.single {
        let may_fail = |write: &FailedWrite| {
            occurrences
                .iter()
                .any(|it| affects(recurring, it, *server, voters) && outlasts(recurring, it, write))
        };
        single_endpoint::check_writes(client, began_at, may_fail)?;
        single_endpoint::check_lease(*server, client)?;
    }
    Ok(())
}

/// Whether a write through `server` depends on what the fault hits.
fn affects(
    recurring: &RecurringFault,
    occurrence: &Occurrence,
    server: MachineId,
    voters: usize,
) -> bool {
    let Some(sick) = recurring.sick else { return true };
    let is_needed = voters - 1 < quorum(voters);
    sick == server || is_needed || occurrence.leader.is_none_or(|leader| leader == sick)
}

/// Whether `write` has met the occurrence, and that has not ended well before the write's deadline. As on etcd, a member
/// that catches up by a snapshot meanwhile never learns the outcome.
fn outlasts(recurring: &RecurringFault, occurrence: &Occurrence, write: &FailedWrite) -> bool {
    let recovered_at = occurrence.began_at + recurring.lasts + recurring.recovery;
    let needs = if write.has_met_snapshot { Duration::ZERO } else { WRITE_TIMEOUT };
    write.began_at + IN_FLIGHT_MAX > occurrence.began_at && write.began_at + needs < recovered_at
}

/// `times` is how often the member on `server` has begun to shed its clients since the first occurrence.
pub fn check_shedding(
    recurring: &RecurringFault,
    occurrences: &[Occurrence],
    server: MachineId,
    times: u64,
) -> Result<(), String> {
    if times > 0 && recurring.sick != Some(server) {
        return Err(format!(
            "server {server} has shed its clients, and no other member did better"
        ));
    }
    if times > occurrences.len() as u64 {
        return Err(format!("server {server} flaps: it has shed its clients {times} times"));
    }
    Ok(())
}
