//! `cluster up` and `cluster restart`: survey, plan and execute, until the hosts match the file.

use super::checks::{self, Etcd};
use super::console::{failure, say, warn};
use super::deployment::{Deployment, Origin};
use super::file::NAME;
use super::plan::{Phase, Plan, Step, plan};
use super::steps::Executor;
use super::survey::Survey;
use super::{
    abandoned, certificates, generation, preflight, revocations, situation, store_owner, summary,
};
use crate::deploy::tls::ignored_keys;
use crate::model::failure::Failure;

/// One round starts a cluster that is down, one changes it, and one repairs what happened meanwhile.
const ROUNDS_MAX: usize = 3;

/// Which members restart.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Restart {
    Changed,
    All,
}

/// Prints the plan.
pub async fn dry_run(deployment: &mut Deployment, survey: &Survey) -> Result<(), Failure> {
    if deployment.state.restore.is_some() || !deployment.state.stopped_etcd.is_empty() {
        say(
            "Plan:\n  finish the interrupted restore, or cancel it if it has not replaced the data yet",
        );
        return Ok(());
    }
    checks::check_own_ca(deployment)?;
    let plan = checked_plan(deployment, survey, Restart::Changed).await?;
    show(&plan);
    warn(&plan.risks);
    Ok(())
}

/// Makes the hosts match the file.
///
/// # Errors
/// At the first step that fails. Running it again continues from there.
pub async fn run(
    deployment: &mut Deployment,
    mut survey: Survey,
    restart: Restart,
) -> Result<(), Failure> {
    let outcome = Box::pin(converge(deployment, &mut survey, restart)).await;
    if outcome.is_err()
        && let Err(error) = revocations::distribute(deployment, &survey).await
    {
        warn(&[format!("a host may still accept a revoked certificate: {error}")]);
    }
    outcome
}

async fn converge(
    deployment: &mut Deployment,
    survey: &mut Survey,
    mut restart: Restart,
) -> Result<(), Failure> {
    abandoned::stop_returned(deployment, survey).await?;
    let is_managed = deployment.origin != Origin::Arguments && survey.ours().next().is_some();
    if is_managed && restart == Restart::Changed && !checks::outages(survey).is_empty() {
        return update_only_certificates(deployment, survey).await;
    }
    checks::check_own_ca(deployment)?;
    for round in 0..=ROUNDS_MAX {
        let plan = checked_plan(deployment, survey, restart).await?;
        if round == 0 || !plan.steps.is_empty() {
            show(&plan);
        }
        if round == ROUNDS_MAX && !plan.steps.is_empty() {
            break;
        }
        deployment.confirm(&plan.risks).await?;
        if let Err(error) = apply(deployment, survey, &plan.steps).await {
            preflight::clean_up(survey).await;
            return Err(error);
        }
        if plan.steps.is_empty() {
            abandoned::fence(deployment, survey).await?;
            return summary::print(deployment, survey, round > 0).await;
        }
        *survey = Survey::take(deployment).await?;
        restart = Restart::Changed;
    }
    Err(failure(format!(
        "the hosts still need this plan after {ROUNDS_MAX} attempts; see journalctl -u quorate -u quorate-backup there"
    )))
}

/// Checks the surveyed hosts, and returns the steps that would make them match the file.
pub async fn checked_plan(
    deployment: &mut Deployment,
    survey: &Survey,
    restart: Restart,
) -> Result<Plan, Failure> {
    checks::check_no_conflict(survey)?;
    checks::check_hosts(deployment, survey, Etcd::Obstacle).await?;
    checks::check_cluster(deployment, survey)?;
    let mut situation = situation::observe(deployment, survey)?;
    if restart == Restart::All && situation.phase != Phase::Absent {
        for host in &mut situation.hosts {
            host.changes.push("your request".to_owned());
        }
    }
    let mut plan = plan(&situation).map_err(|error| failure(error.to_string()))?;
    plan.risks.extend(preflight::downgrades(deployment, survey).await?);
    plan.risks.extend(ignored_keys::risk(&deployment.directory).await);
    Ok(plan)
}

fn show(plan: &Plan) {
    let lines = Vec::from_iter(plan.steps.iter().filter_map(Step::describe));
    if lines.is_empty() {
        say(&format!("Nothing to change: the hosts match {NAME}."));
    } else {
        say(&format!("Plan:\n  {}", lines.join("\n  ")));
    }
}

async fn apply(
    deployment: &mut Deployment,
    survey: &Survey,
    steps: &[Step],
) -> Result<(), Failure> {
    let started = Vec::from_iter(steps.iter().filter_map(Step::started_host));
    let affected =
        Vec::from_iter(survey.wanted().filter(|report| started.contains(&report.host())));
    let found = preflight::run(deployment, survey, &affected).await?;
    let store = deployment.backups().to;
    if !found.is_empty() && matches!(steps.first(), Some(Step::Bootstrap(_))) {
        return Err(failure(format!(
            "{store} has backups already; begin from them with quoratectl cluster restore, or choose an empty store \
             in {NAME}"
        )));
    }
    if store_owner::is_foreign(deployment, survey, &found) {
        return Err(failure(format!(
            "{store} holds another cluster's backups; choose an empty store in {NAME}, or pass --take-over-store if \
             that cluster no longer exists"
        )));
    }
    if let Some(view) = survey.view() {
        store_owner::accept(deployment);
        deployment.state.note_cluster(view);
    }
    generation::publish_file(deployment, survey).await?;

    let mut executor = Executor::new(deployment, survey);
    let (mut number, count) = (0, steps.iter().filter_map(Step::describe).count());
    for step in steps {
        if let Some(line) = step.describe() {
            number += 1;
            say(&format!("[{number}/{count}] {line}"));
        }
        Box::pin(executor.run(step)).await?;
    }
    Ok(())
}

/// A renewal needs no restart, and cannot wait for a repair. Always fails, with the hosts to repair.
async fn update_only_certificates(
    deployment: &mut Deployment,
    survey: &Survey,
) -> Result<(), Failure> {
    if let Some(record) = &deployment.record {
        // Other names are an edit, which must be recorded before it is applied.
        deployment.file.certificate_names = record.applied.parsed()?.certificate_names;
    }
    let mut lines = checks::outages(survey);
    match update_certificates(deployment, survey).await {
        Ok(()) => lines.push("The other hosts have the current certificates and CRLs.".to_owned()),
        Err(error) => lines.push(error.to_string()),
    }
    if let Err(error) = generation::publish_ledgers(deployment, survey).await {
        lines.push(error.to_string());
    }
    lines.push(
        "Nothing else was changed. Run quoratectl cluster up again after the repair".to_owned(),
    );
    Err(failure(lines.join("\n")))
}

async fn update_certificates(deployment: &Deployment, survey: &Survey) -> Result<(), Failure> {
    checks::check_cluster(deployment, survey)?;
    let mut are_current = true;
    for report in survey.ours() {
        checks::check_revocations(deployment, report)?;
        checks::check_clock(report)?;
        are_current &= certificates::is_current(deployment, report)?;
    }
    deployment.renew_root()?;
    if are_current {
        return Ok(());
    }
    say("Updating the certificates and CRLs, without a restart");
    certificates::record_held(deployment, survey)?;
    certificates::distribute(deployment, survey).await
}
