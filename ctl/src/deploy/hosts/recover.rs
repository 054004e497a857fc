//! `cluster recover`: continues from the newest survivor after quorum loss. The members compare their logs themselves.

use std::time::Duration;

use futures::future::join_all;
use health::quorum_size;
use json_types::recovery::{MemberLog, PlanVerdict, RecoveryPlan, SurvivorState};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::console::{all_succeeded, ask, failure, say, warn};
use super::deadline::Deadline;
use super::deployment::Deployment;
use super::file::NAME;
use super::remote::Remote;
use super::remote::admin::{MemberEntry, MemberState};
use super::survey::Survey;
use super::up::{self, Restart};
use super::waits::{self, Goal};
use super::{checks, generation};
use crate::deploy::tls::member::{CLIENT_PORT, Member, PEER_PORT};
use crate::model::failure::Failure;

/// How long started survivors may take to report their logs.
const VERDICT_MAX: Duration = Duration::from_secs(60);

/// How long the workstation tries the port of a lost member.
const CONNECT_MAX: Duration = Duration::from_secs(3);

/// With this word, or the flag of that name, the operator states that the lost members do not run.
const OTHERS_ARE_STOPPED: &str = "others-are-stopped";

enum Choice {
    HasQuorum,
    RecoverOn(Remote, Box<RecoveryPlan>),
    /// With the reason, which may pass.
    Undecided(String),
}

/// Recovers, and applies the file if all its hosts are usable.
pub async fn run(
    deployment: &mut Deployment,
    survey: &Survey,
    others_are_stopped: bool,
) -> Result<(), Failure> {
    let outages = checks::outages(survey);
    for outage in &outages {
        say(&format!("  {outage}"));
    }
    if deployment.state.restore.is_some() {
        return Err(failure("a restore was interrupted; run quoratectl cluster up first"));
    }
    let mut risks = Vec::new();
    let (remote, plan) = match compare_survivors(deployment, survey, &mut risks).await? {
        Choice::RecoverOn(remote, plan) => (remote, plan),
        Choice::Undecided(why) => return Err(failure(format!("cannot recover: {why}"))),
        Choice::HasQuorum => {
            say(
                "The cluster has a quorum, so there is nothing to recover. quoratectl cluster up repairs its members.",
            );
            return Ok(());
        }
    };
    if survey.of(&remote.host).is_some_and(|report| report.has_full_disk()) {
        return Err(remote
            .failure("it has the newest data, but its disk is full; free disk space for a copy"));
    }
    risks.push(loss(&remote, &plan));
    let seen = Vec::from_iter(survey.reports.iter().map(|report| report.host().member.clone()));
    if !others_are_stopped && let Some(unseen) = possible_quorum(&plan.members, &seen) {
        confirm_stopped(deployment, &unseen, risks).await?;
    } else {
        deployment.confirm(&risks).await?;
    }

    say(&format!("Recovering on {}", remote.host));
    remote.recover(&plan).await?;
    let status = waits::for_member(&remote, Goal::Serving, deployment.options.wait).await?;
    deployment.state.note_cluster(&status);
    generation::publish_state(deployment, survey).await?;
    if !outages.is_empty() {
        say(&format!(
            "The cluster serves again. Replace the lost hosts in {NAME}, and run quoratectl cluster up."
        ));
        return Ok(());
    }
    say("The cluster serves again.");
    let survey = Survey::take(deployment).await?;
    up::run(deployment, survey, Restart::Changed).await
}

/// Starts the members that have data, and waits for their verdict. Adds a risk for each one that cannot open its data.
async fn compare_survivors(
    deployment: &Deployment,
    survey: &Survey,
    risks: &mut Vec<String>,
) -> Result<Choice, Failure> {
    if survey.view().is_some() {
        checks::check_cluster(deployment, survey)?;
        return Ok(Choice::HasQuorum);
    }
    let survivors = survey.ours().filter(|report| report.facts.disks.has_database);
    let survivors = Vec::from_iter(survivors.map(|report| &report.remote));
    if survivors.is_empty() {
        all_succeeded(
            survey.wanted().map(|report| checks::check_owner(deployment, report)).collect(),
        )?;
        return Err(failure(
            "no host that responds has the cluster's data; run quoratectl cluster restore",
        ));
    }
    for remote in &survivors {
        remote.start_member().await?;
    }
    let mut deadline = Deadline::after(VERDICT_MAX);
    loop {
        let choice = choose(&survivors).await?;
        let Choice::Undecided(why) = &choice else { return Ok(choice) };
        if !deadline.pause(why).await {
            break;
        }
    }
    let mut usable = Vec::new();
    for remote in survivors {
        let member = remote.member_facts().await?;
        if matches!(member.state(), Some(MemberState::Member | MemberState::Starting)) {
            usable.push(remote);
        } else {
            risks.push(format!("the data of {} is left out ({})", remote.host, member.condition()));
        }
    }
    choose(&usable).await
}

async fn choose(survivors: &[&Remote]) -> Result<Choice, Failure> {
    let (mut chosen, mut obstacle) = (None, "no survivor reports its log".to_owned());
    for &remote in survivors {
        if remote.member_facts().await?.serving().is_some() {
            return Ok(Choice::HasQuorum);
        }
        let plan = match remote.recovery_plan().await {
            Err(error @ Failure::OnHost { .. }) => return Ok(Choice::Undecided(error.to_string())),
            outcome => outcome?,
        };
        if plan.verdict == PlanVerdict::RecoverHere {
            chosen = Some((remote, plan));
        } else {
            obstacle = format!("{}: {}", remote.host, plan.advice);
        }
    }
    let Some((remote, plan)) = chosen else { return Ok(Choice::Undecided(obstacle)) };
    // A survivor that only ssh reaches may have the newer log, or complete a quorum.
    for member in plan.members.iter().filter(|member| member.state == SurvivorState::Unreachable) {
        if let Some(other) = survivors.iter().find(|other| member.is_at(&other.host.member)) {
            return Ok(Choice::Undecided(format!(
                "{} has data, but {} cannot reach its member; check port {PEER_PORT}",
                other.host, remote.host
            )));
        }
    }
    Ok(Choice::RecoverOn(remote.clone(), Box::new(plan)))
}

/// The voters that neither the survivor nor ssh has `seen`, if they are enough for a quorum behind a partition.
fn possible_quorum<'a>(members: &'a [MemberLog], seen: &[Member]) -> Option<Vec<&'a MemberLog>> {
    let (mut voters, mut unseen) = (0, Vec::new());
    for listed in members {
        if listed.is_learner {
            continue;
        }
        voters += 1;
        let is_reached_by_ssh = seen.iter().any(|member| listed.is_at(member));
        if listed.state == SurvivorState::Unreachable && !is_reached_by_ssh {
            unseen.push(listed);
        }
    }
    if unseen.len() >= quorum_size(voters) { Some(unseen) } else { None }
}

/// Refuses if an unseen voter shows a sign of life. Otherwise only the operator can know.
async fn confirm_stopped(
    deployment: &Deployment,
    unseen: &[&MemberLog],
    mut risks: Vec<String>,
) -> Result<(), Failure> {
    let names = Vec::from_iter(unseen.iter().map(|listed| listed.name.as_str())).join(" and ");
    let danger = format!(
        "{names} could still be a quorum behind a network partition, and a recovery loses every write that they accept"
    );
    let hosts = Vec::from_iter(unseen.iter().filter_map(|listed| listed.host()));
    let listens = join_all(hosts.iter().map(|host| is_listening(&host.member))).await;
    if let Some(place) = listens.iter().position(|is_listening| *is_listening) {
        return Err(failure(format!(
            "{danger}. {} still accepts connections; repair the network, or stop those members. If another program \
             has that port, pass --{OTHERS_ARE_STOPPED}",
            hosts[place]
        )));
    }
    risks.push(format!("{danger}; make sure that they are stopped"));
    warn(&risks);
    if deployment.options.is_confirmed { Ok(()) } else { ask(OTHERS_ARE_STOPPED).await }
}

async fn is_listening(member: &Member) -> bool {
    let connect =
        |port: u16| timeout(CONNECT_MAX, TcpStream::connect((member.address.as_str(), port)));
    let attempts = join_all([CLIENT_PORT, PEER_PORT].map(connect)).await;
    attempts.iter().any(|attempt| matches!(attempt, Ok(Ok(_))))
}

fn loss(remote: &Remote, plan: &RecoveryPlan) -> String {
    let mut text = format!("the cluster continues from {}", remote.host);
    let Some(loss) = &plan.may_lose else { return text };
    if let Some(revision) = loss.after_revision {
        text += &format!(" at revision {revision}");
    }
    let holders = Vec::from_iter(loss.held_by.iter().map(|holder| holder.name.as_str()));
    format!(
        "{text}; writes that only {} had are lost. If those members can start again, start them instead",
        holders.join(" and ")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `S` survives, `?` is unreachable, `s` is unreachable but for ssh, and `l` is an unreachable learner.
    fn could_be_quorum(states: &str) -> bool {
        let (mut members, mut seen) = (Vec::new(), Vec::new());
        for (name, letter) in ('a'..).zip(states.chars()) {
            let member = Member::parse(&name.to_string()).unwrap();
            let (peer_urls, is_learner) = (vec![member.url(PEER_PORT)], letter == 'l');
            let state =
                if letter == 'S' { SurvivorState::Running } else { SurvivorState::Unreachable };
            members.push(MemberLog { peer_urls, is_learner, state, ..MemberLog::default() });
            if letter == 's' {
                seen.push(member);
            }
        }
        possible_quorum(&members, &seen).is_some()
    }

    #[test]
    fn only_voters_that_nobody_has_seen_could_be_a_quorum() {
        assert_eq!(["S??", "SS???", "S??l", "Ss???"].map(could_be_quorum), [true; 4]);
        assert_eq!(["S?", "Ss?", "SS??", "S?l"].map(could_be_quorum), [false; 4]);
    }
}
