//! Waits for members, each with a bound.

use std::time::Duration;

use futures::future::join_all;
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
/// When another voter stays down.
pub async fn for_spare_vote(
    stopping: &Host,
    hosts: &[Host],
    was_down: bool,
) -> Result<(), Failure> {
    let outcome = until(SETTLE_MAX, async || {
        Ok(obstacle_to_stop(stopping, &look(hosts).await, was_down).map_or(Ok(()), Err))
    });
    outcome.await?.map_err(|why| {
        Failure::Other(format!("{stopping} was left running, because {why}; repair that first, and run the command again"))
    })
}

/// A serving member stops only while all other voters serve. A member that runs without serving may still acknowledge
/// writes, so it stops only if the others are a quorum, or the cluster is known to be down: an election looks the same.
fn obstacle_to_stop(stopping: &Host, all: &[(&Host, Facts)], was_down: bool) -> Option<String> {
    let facts_of = |listed: &ListedMember| all.iter().find(|(host, _)| listed.is_at(&host.member));
    let own = all.iter().find(|(host, _)| *host == stopping).map(|(_, facts)| facts);
    if own.is_some_and(|own| {
        own.status.is_none() && !own.property("service", "ActiveState").starts_with("activ")
    }) {
        return None;
    }
    let view =
        own.and_then(Facts::serving).or_else(|| all.iter().find_map(|(_, facts)| facts.serving()));
    let Some(view) = view else { return (!was_down).then(|| "no member serves".to_owned()) };
    let voters = Vec::from_iter(view.members.iter().filter(|listed| !listed.is_learner));
    let is_up = |listed: &ListedMember| match facts_of(listed) {
        Some((_, facts)) => facts.serving().is_some(),
        None => listed.is_alive == Some(true),
    };
    let others = voters.iter().filter(|listed| !listed.is_at(&stopping.member));
    let (up, down): (Vec<&&ListedMember>, Vec<_>) = others.partition(|listed| is_up(listed));
    let is_spare = own.is_some_and(|own| own.serving().is_none()) && up.len() > voters.len() / 2;
    down.first()
        .filter(|_| !is_spare)
        .map(|listed| format!("{} does not serve", printable(&listed.name)))
}

/// The members' facts, without the hosts that do not respond.
async fn look(hosts: &[Host]) -> Vec<(&Host, Facts)> {
    let all = join_all(hosts.iter().map(Facts::of_member)).await;
    hosts.iter().zip(all).filter_map(|(host, facts)| Some((host, facts.ok()?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The members a, b, c and so on: `S` serves, `r` runs without serving, `-` is stopped, and `?` is out of ssh's reach.
    fn may_stop_first(states: &str) -> bool {
        let hosts = Vec::from_iter(
            ('a'..).take(states.len()).map(|it| Host::parse(&it.to_string()).unwrap()),
        );
        let listed = |host: &Host| ListedMember {
            peer_urls: vec![host.member.url(2380)],
            ..Default::default()
        };
        let members = Vec::from_iter(hosts.iter().map(listed));
        let facts = |state: char| {
            let status = Status {
                state: "member".into(),
                is_ready: state == 'S',
                members: members.clone(),
                ..Default::default()
            };
            let mut facts = Facts::default();
            facts.status = (state != '-').then_some(status);
            facts
        };
        let all = hosts.iter().zip(states.chars()).filter(|(_, state)| *state != '?');
        obstacle_to_stop(
            &hosts[0],
            &Vec::from_iter(all.map(|(host, state)| (host, facts(state)))),
            false,
        )
        .is_none()
    }

    #[test]
    fn member_stops_only_if_the_quorum_does_not_need_it() {
        for states in ["SSS", "rSS", "-S-", "rSSS-", "S"] {
            assert!(may_stop_first(states), "{states}");
        }
        for states in ["SS-", "SSr", "SS?", "rS-", "SSSS-", "?S-", "rr-"] {
            assert!(!may_stop_first(states), "{states}");
        }
    }
}
