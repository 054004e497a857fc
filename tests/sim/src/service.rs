//! Checks that clients are served, and that health checks tell the truth, while a partial fault lasts.

pub mod recurring;
pub mod single_endpoint;

use std::time::Duration;

use serde::Deserialize;

use crate::clients::{FailedWrite, PROBE_TIMEOUT, Responses, WRITE_TIMEOUT};
use crate::faults::Fault;
use crate::faults::lasting::LastingFault;
use crate::health::SheddingStarts;
use crate::machine::clock::TICK;
use crate::machine::disk::Disks;
use crate::machine::network::MachineId;
use crate::setup::quorum;
use crate::trace;

/// The names under which the summary counts how often each rule was applied.
pub const READINESS_RULE: &str = "readiness";
pub const VERDICT_RULE: &str = "sick-voter-verdict";
pub const REMOVAL_RULE: &str = "removal-beside-sick-voter";
pub const BALANCING_RULE: &str = "balanced-writes";
pub const LAST_RESORT_RULE: &str = "last-resort-read";
pub const SHEDDING_RULE: &str = "shedding";
pub const SINGLE_ENDPOINT_RULE: &str = "single-endpoint-writes";
pub const KEPT_LEASE_RULE: &str = "kept-lease";
pub const RECURRENCE_RULE: &str = "writes-between-faults";
pub const BLACK_HOLE_RULE: &str = "leader-behind-black-hole";

/// How long after the start of a fault a write may fail, and a health check may be wrong.
pub const DETECTION_MAX: Duration = Duration::from_secs(10);

/// A member that hears no peer must outwait a short outage of the whole network before it sheds.
const SICK_SHEDS_WITHIN: Duration = Duration::from_millis(6500);

/// How often a member may begin to shed its clients during one fault. A doubtful member may recover and relapse.
const SHEDS_MAX: u64 = 1;
const DOUBTFUL_SHEDS_MAX: u64 = 2;

/// How often a member proposes a write that changes of users or roles keep overtaking.
const WRITE_ATTEMPTS_MAX: u64 = 5;

/// The fsyncs in a row that one commit may wait for: two already under way, on the leader and a follower, and its own.
const SYNCS_PER_COMMIT_MAX: u64 = 3;

/// The field `health` of `quorate admin status`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    Healthy,
    Degraded,
    Down,
}

/// What one member has responded in one round of probes.
pub struct Observation {
    pub server: MachineId,
    pub responses: Responses,
    /// `None` if `quorate admin status` has no verdict in time.
    pub verdict: Option<Verdict>,
    pub serves_metrics: bool,
}

/// Checks one round of probes of all members, which began at least [`DETECTION_MAX`] after the fault.
pub fn check_round(lasting: &LastingFault, round: &[Observation]) -> Result<(), String> {
    let has_quorum = lasting.spares_quorum(round.len());
    let does_any_commit = round.iter().any(|member| member.responses.write.is_ok());
    for member in round {
        let check = || {
            check_reachable(member)?;
            check_verdict(lasting, member)?;
            if lasting.doubtful.contains(&member.server) {
                return Ok(());
            }
            if let Some(changes) = member.responses.auth_changes_until_timeout
                && auth_changes_explain_timeout(lasting, round.len(), changes, PROBE_TIMEOUT)
            {
                trace::count("probe put that changes of users have delayed on slow disks");
                return Ok(());
            }
            if has_quorum && lasting.is_well(member.server) {
                require_success("a write", &member.responses.write)?;
            }
            if !does_any_commit {
                trace::count(format!("rule {LAST_RESORT_RULE}"));
                require_success(
                    "no member commits, and a serializable read",
                    &member.responses.serializable_read,
                )?;
            }
            if has_quorum || lasting.doubtful.is_empty() {
                check_readiness(lasting, member)?;
            }
            Ok(())
        };
        check().map_err(|violation: String| format!("on server {}, {violation}", member.server))?;
    }
    Ok(())
}

fn check_reachable(member: &Observation) -> Result<(), String> {
    require_success("/livez", &member.responses.liveness)?;
    if !member.serves_metrics {
        return Err("/metrics does not respond".to_owned());
    }
    Ok(())
}

fn check_verdict(lasting: &LastingFault, member: &Observation) -> Result<(), String> {
    let verdict = member.verdict.ok_or("the status has no verdict")?;
    if !lasting.sick.is_empty() {
        trace::count(format!("rule {VERDICT_RULE}"));
        if verdict == Verdict::Healthy {
            return Err("the status is healthy although a voter is sick".to_owned());
        }
    } else if lasting.doubtful.is_empty() && verdict != Verdict::Healthy {
        return Err(format!("the status is {verdict:?} although every voter is well"));
    }
    Ok(())
}

fn check_readiness(lasting: &LastingFault, member: &Observation) -> Result<(), String> {
    trace::count(format!("rule {READINESS_RULE}"));
    let is_sick = lasting.sick.contains(&member.server);
    for (name, outcome) in &member.responses.readiness {
        match (outcome, &member.responses.write) {
            (Ok(()), Err(error)) => {
                return Err(format!("{name} passes, and a write fails: {error:#}"));
            }
            (Ok(()), Ok(())) if is_sick => return Err(format!("{name} passes on a sick member")),
            // A sick member still serves the clients that stay with it, as well as it can.
            (Err(error), Ok(())) if !is_sick => {
                return Err(format!("a write commits, and {name} fails: {error:#}"));
            }
            _ => {}
        }
    }
    Ok(())
}

/// Checks the failures of a client that knows all members, for a fault that spares a quorum.
pub fn check_balanced_writes(
    lasting: &LastingFault,
    voters: usize,
    fault_began_at: Duration,
    failures: &[FailedWrite],
    shedding_starts: &SheddingStarts,
) -> Result<(), String> {
    trace::count(format!("rule {BALANCING_RULE}"));
    for write in failures.iter().filter(|write| write.failed_at > fault_began_at + DETECTION_MAX) {
        if was_refused_by_two_sick_members(lasting, write) {
            trace::count("client put that two sick members have refused");
            continue;
        }
        if was_sent_before_shedding(lasting, fault_began_at, write, shedding_starts) {
            trace::count("client put that was in flight when its member began to shed");
            continue;
        }
        if was_delayed_by_auth_changes(lasting, voters, write) {
            trace::count("client put that changes of users have delayed on slow disks");
            continue;
        }
        return Err(describe("a client that knows all members", write, fault_began_at));
    }
    Ok(())
}

/// A known limit: a shedding member is briefly READY on each new connection, and the client retries only once.
fn was_refused_by_two_sick_members(lasting: &LastingFault, write: &FailedWrite) -> bool {
    let [first, second] = write.servers[..] else { return false };
    let are_sick = lasting.sick.contains(&first) && lasting.sick.contains(&second);
    write.was_refused && first != second && are_sick
}

/// A member that begins to shed in time cannot save the writes that it has already taken. A doubtful member may work at
/// first, and one behind a black hole may have to give up its leadership first.
fn was_sent_before_shedding(
    lasting: &LastingFault,
    fault_began_at: Duration,
    write: &FailedWrite,
    shedding_starts: &SheddingStarts,
) -> bool {
    let Some(&server) = write.servers.first() else { return false };
    let Some(shed_at) = shedding_starts.first(server) else { return false };
    let is_black_hole = matches!(lasting.fault, Fault::MtuBlackHole(_));
    let limit = if is_black_hole { DETECTION_MAX } else { SICK_SHEDS_WITHIN };
    let is_in_time = lasting.doubtful.contains(&server) || shed_at <= fault_began_at + limit;
    is_in_time && (write.began_at..=write.failed_at).contains(&shed_at)
}

fn was_delayed_by_auth_changes(lasting: &LastingFault, voters: usize, write: &FailedWrite) -> bool {
    let has_timed_out = write.failed_at - write.began_at + TICK >= WRITE_TIMEOUT;
    has_timed_out
        && auth_changes_explain_timeout(lasting, voters, write.auth_changes, WRITE_TIMEOUT)
}

/// A known limit: each change of users or roles makes the member propose a write in flight again, where etcd rejects the
/// write and its client repeats it. If every commit waits for a slow log disk, these attempts can outlast a timeout.
fn auth_changes_explain_timeout(
    lasting: &LastingFault,
    voters: usize,
    auth_changes: u64,
    timeout: Duration,
) -> bool {
    let Fault::SlowDisk(slow, Disks::Log | Disks::Both, sync_time) = &lasting.fault else {
        return false;
    };
    let has_fast_quorum = voters - slow.len() >= quorum(voters);
    if has_fast_quorum || auth_changes < 2 {
        return false;
    }
    let attempts = WRITE_ATTEMPTS_MAX.min(1 + auth_changes);
    let attempts_take = sync_time.mul_f64((attempts * SYNCS_PER_COMMIT_MAX) as f64);
    attempts_take >= timeout
}

/// Checks the leader's terms at [`DETECTION_MAX`] and at the end of a fault that spares a quorum.
pub fn check_leader_changes(
    lasting: &LastingFault,
    first_term: Option<u64>,
    last_term: Option<u64>,
) -> Result<(), String> {
    if !lasting.doubtful.is_empty() {
        return Ok(());
    }
    let (first, last) = first_term.zip(last_term).ok_or("there is no leader")?;
    // A leader with a slow disk serves, so it takes its time to hand over.
    let changes_max = u64::from(matches!(lasting.fault, Fault::SlowDisk(..)));
    if last > first + changes_max {
        return Err(format!("leadership flaps: the term has risen from {first} to {last}"));
    }
    Ok(())
}

/// `times` is how often the member on `server` has begun to shed its clients during the fault. Without a quorum, a well
/// member may lose its leader before it learns that no other member serves.
pub fn check_shedding(
    lasting: &LastingFault,
    has_quorum: bool,
    server: MachineId,
    times: u64,
    shedding_starts: &SheddingStarts,
) -> Result<(), String> {
    if times == 0 {
        return Ok(());
    }
    trace::count(format!("rule {SHEDDING_RULE}"));
    if has_quorum && lasting.is_well(server) {
        if !lagged_behind_black_hole(lasting, server, shedding_starts) {
            return Err(format!("server {server} is well and has shed its clients"));
        }
        trace::count("follower that shed under a leader behind a black hole");
    }
    let is_doubtful = lasting.doubtful.contains(&server);
    let times_max = if is_doubtful { DOUBTFUL_SHEDS_MAX } else { SHEDS_MAX };
    if times > times_max {
        return Err(format!("server {server} flaps: it has shed its clients {times} times"));
    }
    Ok(())
}

/// A known limit: the links of a leader behind a black hole stall one by one, so the writes through one follower can wait
/// while the leader still commits promptly. That follower cannot tell this from a fault of its own link.
fn lagged_behind_black_hole(
    lasting: &LastingFault,
    server: MachineId,
    shedding_starts: &SheddingStarts,
) -> bool {
    let Fault::MtuBlackHole(faulty) = lasting.fault else { return false };
    shedding_starts.lagged_behind(server, faulty)
}

fn describe(client: &str, write: &FailedWrite, fault_began_at: Duration) -> String {
    format!(
        "{client} has a write fail {:.2?} after the fault began, and {:.2?} after it was sent to the servers {:?}: {}",
        write.failed_at.saturating_sub(fault_began_at),
        write.failed_at - write.began_at,
        write.servers,
        write.error
    )
}

fn require_success(what: &str, outcome: &anyhow::Result<()>) -> Result<(), String> {
    outcome.as_ref().copied().map_err(|error| format!("{what} fails: {error:#}"))
}
