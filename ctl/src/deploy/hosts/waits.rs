//! Waits for members, each with a bound.

use std::time::Duration;

use futures::future::join_all;

use super::console::failure;
use super::deadline::Deadline;
use super::file::Host;
use super::remote::Remote;
use super::remote::admin::{MemberState, Status};
use super::remote::services::Activity;
use super::stop_rule::{self, Observed, StopDecision};
use crate::model::failure::Failure;

/// How long started members may take to elect a leader, and the others to see a restarted member.
const SETTLE_MAX: Duration = Duration::from_secs(45);

/// A member whose service has restarted this often is not going to serve.
const RESTARTS_MAX: u32 = 2;

/// What a member must reach.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Goal {
    Responding,
    Serving,
}

/// Waits until the member has reached the goal.
///
/// # Errors
/// When the member exits repeatedly, refuses to start, or takes longer than `time_max`.
pub async fn for_member(
    remote: &Remote,
    goal: Goal,
    time_max: Duration,
) -> Result<Status, Failure> {
    let mut deadline = Deadline::after(time_max);
    let mut member = remote.member_facts().await?;
    let restarts_max = member.service.restarts + RESTARTS_MAX;
    let why = loop {
        let reached = match goal {
            Goal::Responding => member.status.as_ref(),
            Goal::Serving => member.serving().filter(|it| remote.host.is_replica || !it.is_learner),
        };
        if let Some(status) = reached {
            return Ok(status.clone());
        }
        let is_hopeless = member.service.restarts >= restarts_max
            || member.service.activity == Activity::Failed
            || member.state() == Some(MemberState::Refused);
        if is_hopeless {
            break member.condition();
        }
        if !deadline.pause(&member.condition()).await {
            break format!("{} (after {} s; see --wait)", member.condition(), time_max.as_secs());
        }
        member = remote.member_facts().await?;
    };
    let (host, journal) = (&remote.host, remote.journal().await);
    Err(failure(format!(
        "{host} did not come up, so no further member was changed: {why}\n{journal}Correct the cause, and run \
         quoratectl cluster up again"
    )))
}

/// Waits until a member with data has joined the cluster of `view`. Returns false if it stays out.
///
/// # Errors
/// When the member has writes that this cluster lacks.
pub async fn for_rejoin(remote: &Remote, view: &Status) -> Result<bool, Failure> {
    let mut deadline = Deadline::after(SETTLE_MAX);
    loop {
        let member = remote.member_facts().await?;
        if let Some(conflict) = member.conflict() {
            return Err(remote.failure(conflict));
        }
        let cluster_id = member.status.as_ref().map(|status| &status.cluster_id);
        if member.state() == Some(MemberState::Member) && cluster_id == Some(&view.cluster_id) {
            return Ok(true);
        }
        let stays_out = member.service.activity == Activity::Failed
            || matches!(member.state(), Some(MemberState::Refused | MemberState::Left));
        if stays_out || !deadline.pause(&member.condition()).await {
            return Ok(false);
        }
    }
}

/// Waits until a member serves, and returns its host and status.
pub async fn for_quorum(remotes: &[Remote]) -> Result<(Remote, Status), Failure> {
    let mut deadline = Deadline::after(SETTLE_MAX);
    loop {
        let mut missing = "no member serves".to_owned();
        for remote in remotes {
            match remote.member_facts().await {
                Ok(member) => match member.serving() {
                    Some(status) => return Ok((remote.clone(), status.clone())),
                    None => missing += &format!("\n  {}: {}", remote.host, member.condition()),
                },
                Err(error) => missing += &format!("\n  {error}"),
            }
        }
        if !deadline.pause(&missing).await {
            return Err(failure(format!(
                "{missing}\nIf members are still loading their data, run this command again. If the quorum is lost \
                 permanently, run quoratectl cluster recover"
            )));
        }
    }
}

/// Waits until the cluster can spare the member of `stopping`. With `was_down`, it had no quorum when the plan was made.
///
/// # Errors
/// When another voter stays down or impaired.
pub async fn for_spare_vote(
    stopping: &Host,
    remotes: &[Remote],
    was_down: bool,
) -> Result<(), Failure> {
    let mut deadline = Deadline::after(SETTLE_MAX);
    loop {
        let why = match stop_rule::decide(stopping, &observe(remotes).await) {
            StopDecision::Allowed => return Ok(()),
            StopDecision::NoMemberServes if was_down => return Ok(()),
            StopDecision::NoMemberServes => "no member serves".to_owned(),
            StopDecision::FaultyVoter(finding) => finding,
        };
        if !deadline.pause(&why).await {
            return Err(failure(format!(
                "{stopping} was left running, because {why}\nRepair that first, and run the command again"
            )));
        }
    }
}

/// The members' facts, without the hosts that do not respond.
async fn observe(remotes: &[Remote]) -> Vec<Observed> {
    let outcomes = join_all(remotes.iter().map(Remote::member_facts)).await;
    let mut all = Vec::new();
    for (remote, outcome) in remotes.iter().zip(outcomes) {
        if let Ok(member) = outcome {
            all.push(Observed { host: remote.host.clone(), member });
        }
    }
    all
}
