//! Finds the member that restores, and brings the staged snapshot to it. Only a member that runs can stop the others.

use std::time::Duration;

use json_types::restore::RestorePlan;

use crate::deploy::hosts::console::{say, warn};
use crate::deploy::hosts::deadline::Deadline;
use crate::deploy::hosts::deployment::Deployment;
use crate::deploy::hosts::preflight::stages_package;
use crate::deploy::hosts::remote::Remote;
use crate::deploy::hosts::remote::admin::{MemberState, Planned, Status};
use crate::deploy::hosts::remote::services::Activity;
use crate::deploy::hosts::settings::Start;
use crate::deploy::hosts::steps::Executor;
use crate::deploy::hosts::survey::{Report, Survey};
use crate::deploy::hosts::waits::{self, Goal};
use crate::deploy::tls::files::failed;
use crate::model::failure::{Failure, printable};

/// Whether the member is part of a cluster, with or without a quorum.
fn runs(status: Option<&Status>) -> bool {
    status.is_some_and(|status| !status.members.is_empty())
}

/// Whether the member may be about to run.
fn is_loading(status: Option<&Status>) -> bool {
    let Some(status) = status else { return true };
    let is_inspecting = status.state == MemberState::Joining && status.reason.is_empty();
    status.members.is_empty() && (status.state == MemberState::Starting || is_inspecting)
}

/// The plan of a running member that keeps its release, if there is one, and the host that has the snapshot afterwards.
pub async fn plan_if_running<'a>(
    deployment: &Deployment,
    survey: &'a Survey,
    holder: &'a Report,
) -> Result<(&'a Report, Option<RestorePlan>), Failure> {
    let can_plan = |report: &&Report| {
        runs(report.facts.member.status.as_ref()) && !stages_package(deployment, report)
    };
    let Some(chosen) = std::iter::once(holder).chain(survey.wanted()).find(can_plan) else {
        return Ok((holder, None));
    };
    hand_over(deployment, holder, chosen).await?;
    match chosen.remote.restore_plan().await? {
        Planned::Plan(plan) => Ok((chosen, Some(*plan))),
        Planned::NotNow(_) => Ok((chosen, None)),
    }
}

/// Starts the members that are off, and restarts those that have got another release. Returns whether any runs then.
pub async fn start_all(executor: &mut Executor<'_>) -> Result<bool, Failure> {
    let (survey, wait) = (executor.survey, executor.deployment.options.wait);
    for report in survey.wanted() {
        if report.facts.member.status.is_none() || stages_package(executor.deployment, report) {
            executor.start(report, Start::Join).await?;
        }
    }
    let (mut deadline, mut any_runs) = (Deadline::after(wait), false);
    for report in survey.wanted() {
        any_runs |= await_loaded(&report.remote, &mut deadline).await?.is_some();
    }
    Ok(any_runs)
}

/// Waits until the member runs, waits or has failed. Returns its cluster ID if it runs.
pub async fn await_loaded(
    remote: &Remote,
    deadline: &mut Deadline,
) -> Result<Option<String>, Failure> {
    loop {
        let member = remote.member_facts().await?;
        let is_off = matches!(member.service.activity, Activity::Stopped | Activity::Failed);
        let is_down = member.status.is_none() && (is_off || member.service.restarts > 0);
        if !is_loading(member.status.as_ref())
            || is_down
            || !deadline.pause(&member.condition()).await
        {
            return Ok(member
                .status
                .filter(|status| runs(Some(status)))
                .and_then(|status| status.cluster_id));
        }
    }
}

/// The plan of a running member or, if none runs, of the waiting member that has the snapshot.
pub async fn await_plan<'a>(
    deployment: &Deployment,
    survey: &'a Survey,
    mut holder: &'a Report,
) -> Result<(&'a Report, RestorePlan), Failure> {
    let mut deadline = Deadline::after(deployment.options.wait);
    loop {
        let mut facts = Vec::new();
        for report in std::iter::once(holder).chain(survey.wanted()) {
            facts.push((report, report.remote.member_facts().await?.status));
        }
        let running = facts.iter().find(|(_, status)| runs(status.as_ref()));
        let responding = facts.iter().find(|(_, status)| status.is_some());
        let chosen = running.or(responding).map_or(holder, |(report, _)| *report);
        hand_over(deployment, holder, chosen).await?;
        holder = chosen;
        match holder.remote.restore_plan().await? {
            Planned::Plan(plan) => {
                warn(&[printable(&plan.advice)]);
                return Ok((holder, *plan));
            }
            Planned::NotNow(why) if deadline.pause(&why).await => {}
            Planned::NotNow(why) => return Err(holder.remote.failure(why)),
        }
    }
}

/// Moves the staged snapshot through the workstation, because the hosts cannot log in to each other.
async fn hand_over(deployment: &Deployment, from: &Report, to: &Report) -> Result<(), Failure> {
    if from.host() == to.host() {
        return Ok(());
    }
    say(&format!("Copying the snapshot from {} to {}, whose member runs", from.host(), to.host()));
    let directory = &deployment.directory;
    let mut copy = tempfile::NamedTempFile::new_in(directory)
        .map_err(|error| failed("write", directory, &error))?;
    from.remote.take_snapshot(&mut copy).await?;
    to.remote.upload_snapshot(copy.path()).await.map(drop)
}

/// Waits until the member serves the cluster of `restored`. Just after a restore, it may still report the old one.
pub async fn await_joined(
    remote: &Remote,
    restored: &Status,
    wait: Duration,
) -> Result<(), Failure> {
    let mut deadline = Deadline::after(wait);
    while waits::for_member(remote, Goal::Serving, wait).await?.cluster_id != restored.cluster_id {
        let why = "it still serves the old cluster";
        if !deadline.pause(why).await {
            return Err(remote.failure(format!("{why}; run systemctl restart quorate there")));
        }
    }
    Ok(())
}
