//! Waits for members, each with a bound.

use std::time::Duration;

use futures::future::join_all;
use health::{StopVerdict, VoterState, may_stop};
use tokio::time::{Instant, sleep};

use super::deployment::say;
use super::facts::{Facts, ListedMember, Status};
use super::file::Host;
use super::ssh::printable;
use super::survey::POLL_PAUSE;
use crate::model::failure::Failure;

/// How often a long wait says what it waits for.
const REPORT_EVERY: Duration = Duration::from_secs(10);

/// How long started members may take to elect a leader, and the others to see a restarted member.
const SETTLE_MAX: Duration = Duration::from_secs(45);

/// A member whose service has restarted this often is not going to serve.
const RESTARTS_MAX: u32 = 2;

/// The result of one attempt: `Err` says what is still missing.
pub type Attempt<T> = Result<T, String>;

/// Repeats `attempt` until it succeeds. Returns its last complaint after `time_max`.
///
/// # Errors
/// Those of `attempt`, which end the wait.
pub async fn until<T>(
    time_max: Duration,
    mut attempt: impl AsyncFnMut() -> Result<Attempt<T>, Failure>,
) -> Result<Attempt<T>, Failure> {
    let began = Instant::now();
    let mut reported = began;
    loop {
        match attempt().await? {
            Err(missing) if began.elapsed() < time_max => {
                if reported.elapsed() >= REPORT_EVERY {
                    say(&format!("  waiting for {} s: {missing}", began.elapsed().as_secs()));
                    reported = Instant::now();
                }
            }
            last => return Ok(last),
        }
        sleep(POLL_PAUSE).await;
    }
}

/// Waits until `is_enough` accepts the member's facts.
///
/// # Errors
/// When the member exits repeatedly, refuses to start, or takes longer than `time_max`.
pub async fn for_member(
    host: &Host,
    time_max: Duration,
    is_enough: impl Fn(&Facts) -> bool,
) -> Result<Status, Failure> {
    let mut restarts_before = None;
    let outcome = until(time_max, async || {
        let facts = match Facts::of_member(host).await {
            Ok(facts) => facts,
            Err(failure) => return Ok(Err(failure.to_string())),
        };
        let restarts: u32 = facts.property("service", "NRestarts").parse().unwrap_or_default();
        let is_hopeless = restarts >= *restarts_before.get_or_insert(restarts) + RESTARTS_MAX
            || facts.property("service", "ActiveState") == "failed"
            || facts.status.as_ref().is_some_and(|status| status.state == "refused");
        Ok(match is_enough(&facts) {
            true => Ok(Ok(facts.status.unwrap_or_default())),
            false if is_hopeless => Ok(Err(facts.condition())),
            false => Err(facts.condition()),
        })
    });
    let why = match outcome.await? {
        Ok(Ok(status)) => return Ok(status),
        Ok(Err(why)) => why,
        Err(why) => format!("{why} (after {} s; see --wait)", time_max.as_secs()),
    };
    let journal = printable(&host.call(&["journal", "quorate"]).run().await.unwrap_or_default());
    Err(Failure::Other(format!(
        "{host} did not come up, so no further member was changed: {why}\n{journal}Correct the cause, and run \
         quoratectl cluster up again"
    )))
}

/// Waits until a member serves, and returns its host and status.
///
/// # Errors
/// When there is no quorum.
pub async fn for_quorum(hosts: &[Host]) -> Result<(&Host, Status), Failure> {
    let outcome = until(SETTLE_MAX, async || {
        let all = look(hosts).await;
        let serving = all.iter().find_map(|(host, facts)| Some((*host, facts.serving()?.clone())));
        let conditions =
            all.iter().map(|(host, facts)| format!("\n  {host}: {}", facts.condition()));
        Ok(serving.ok_or_else(|| format!("no member serves{}", String::from_iter(conditions))))
    });
    outcome.await?.map_err(|why| {
        Failure::Other(format!(
            "{why}\nIf members are still loading their data, run this command again. If a majority is lost for \
             good, run quoratectl cluster recover"
        ))
    })
}

/// Waits until the cluster can spare the member of `stopping`. With `was_down`, it had no quorum when the plan was made.
///
/// # Errors
/// When another voter stays down or impaired.
pub async fn for_spare_vote(
    stopping: &Host,
    hosts: &[Host],
    was_down: bool,
) -> Result<(), Failure> {
    let outcome =
        until(SETTLE_MAX, async || Ok(check_stop(stopping, &look(hosts).await, was_down)));
    outcome.await?.map_err(|why| {
        Failure::Other(format!("{stopping} was left running, because {why}; repair that first, and run the command again"))
    })
}

/// Applies [`may_stop`]. While no member serves, one stops only if the cluster is known to be down: an election looks
/// the same.
fn check_stop(stopping: &Host, all: &[(&Host, Facts)], was_down: bool) -> Attempt<()> {
    let own = all.iter().find(|(host, _)| *host == stopping).map(|(_, facts)| facts);
    let is_stopped = |own: &Facts| {
        own.status.is_none() && !own.property("service", "ActiveState").starts_with("activ")
    };
    if own.is_some_and(is_stopped) {
        return Ok(());
    }
    let view =
        own.and_then(Facts::serving).or_else(|| all.iter().find_map(|(_, facts)| facts.serving()));
    let Some(view) = view else {
        return if was_down { Ok(()) } else { Err("no member serves".to_owned()) };
    };
    if view.listed(&stopping.member).is_some_and(|listed| listed.is_learner) {
        return Ok(());
    }
    // A member that ssh cannot reach may well serve.
    let mut own_state = VoterState::Serving;
    let mut others = Vec::new();
    for voter in view.members.iter().filter(|listed| !listed.is_learner) {
        if !voter.is_at(&stopping.member) {
            others.push((printable(&voter.name), voter_state(voter, all)));
        } else if own.is_some() {
            own_state = voter_state(voter, all);
        }
    }
    match may_stop(own_state, &others) {
        StopVerdict::Safe | StopVerdict::Interrupts => Ok(()),
        StopVerdict::OtherFault(name, state) | StopVerdict::LosesQuorum(name, state) => match state
        {
            VoterState::Impaired(impairment) => Err(format!("{name} {}", impairment.predicate())),
            VoterState::Absent | VoterState::Serving => Err(format!("{name} does not serve")),
        },
    }
}

/// Combines the voter's own status with its entry in a peer's: either may be of a release that reports no impairments.
fn voter_state(voter: &ListedMember, all: &[(&Host, Facts)]) -> VoterState {
    let Some((host, facts)) = all.iter().find(|(host, _)| voter.is_at(&host.member)) else {
        let is_alive = voter.is_alive == Some(true);
        return if is_alive { VoterState::with(&voter.impairments) } else { VoterState::Absent };
    };
    let own_entry = facts.status.as_ref().and_then(|status| status.listed(&host.member));
    let own_impairments = own_entry.map_or(&[][..], |entry| &entry.impairments);
    match VoterState::with(&[own_impairments, &voter.impairments].concat()) {
        VoterState::Serving if facts.serving().is_none() => VoterState::Absent,
        state => state,
    }
}

/// The members' facts, without the hosts that do not respond.
async fn look(hosts: &[Host]) -> Vec<(&Host, Facts)> {
    let all = join_all(hosts.iter().map(Facts::of_member)).await;
    hosts.iter().zip(all).filter_map(|(host, facts)| Some((host, facts.ok()?))).collect()
}

#[cfg(test)]
mod tests {
    use health::Impairment;

    use super::*;

    /// The members a, b, c and so on: `S` serves, `r` runs without serving, `-` is stopped, and `?` is out of ssh's reach.
    /// `w` has a stalled WAL disk, and `f` serves with a full disk.
    fn may_stop_first(states: &str) -> bool {
        let hosts = Vec::from_iter(
            ('a'..).take(states.len()).map(|it| Host::parse(&it.to_string()).unwrap()),
        );
        let listed = |(host, state): (&Host, char)| ListedMember {
            peer_urls: vec![host.member.url(2380)],
            impairments: match state {
                'w' => vec![Impairment::LogStalled],
                'f' => vec![Impairment::DiskFull],
                _ => Vec::new(),
            },
            ..Default::default()
        };
        let members = Vec::from_iter(hosts.iter().zip(states.chars()).map(listed));
        let facts = |state: char| {
            let status = Status {
                state: "member".into(),
                is_ready: matches!(state, 'S' | 'f'),
                members: members.clone(),
                ..Default::default()
            };
            let mut facts = Facts::default();
            facts.status = (state != '-').then_some(status);
            facts
        };
        let all = hosts.iter().zip(states.chars()).filter(|(_, state)| *state != '?');
        check_stop(&hosts[0], &Vec::from_iter(all.map(|(host, state)| (host, facts(state)))), false)
            .is_ok()
    }

    #[test]
    fn member_stops_only_if_the_quorum_does_not_need_it() {
        for states in ["SSS", "rSS", "-S-", "rSSS-", "S", "SS", "wSS", "fSS", "fff"] {
            assert!(may_stop_first(states), "{states}");
        }
        for states in ["SS-", "SSr", "SS?", "rS-", "SSSS-", "?S-", "rr-", "SSw", "SSf", "fS-"] {
            assert!(!may_stop_first(states), "{states}");
        }
    }
}
