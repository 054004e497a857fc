//! `cluster restore`: replaces the cluster's data with a backup, a snapshot, or the data of an etcd on the hosts.
//!
//! The snapshot is staged on one host, whose member verifies and restores it (`quorate admin restore`).

mod from_etcd;
mod member;
mod selection;
mod source;

use std::time::{Duration, Instant};

use futures::future::join_all;
use json_types::restore::RestorePlan;

use super::checks::{self, Etcd};
use super::console::{failure, say, warn};
use super::deadline::Deadline;
use super::deployment::Deployment;
use super::plan::Departing;
use super::remote::admin::MemberList;
use super::remote::services::Activity;
use super::remote::{DATA, SPARE_BYTES};
use super::settings::Start;
use super::state::PendingRestore;
use super::steps::Executor;
use super::survey::{Report, Survey};
use super::up::{self, Restart};
use super::waits::{self, Goal};
use super::{generation, preflight, revocations, store_owner};
use crate::deploy::tls::ignored_keys;
use crate::model::failure::{Failure, printable};
pub use source::Source;

/// With this much free space beyond four databases, a staged snapshot does not make the backup service delete anything.
const AMPLE_BYTES: u64 = 2 << 30;

/// A plan that is younger than this is confirmed without verifying the snapshot again. Its token lasts for 15 minutes.
const PLAN_AGE_MAX: Duration = Duration::from_mins(5);

/// Restores, and then applies the file.
pub async fn run(
    deployment: &mut Deployment,
    survey: Survey,
    source: &Source,
) -> Result<(), Failure> {
    if source.from_etcd && deployment.state.restore.is_some() {
        let survey = resume(deployment, survey).await?;
        return up::run(deployment, survey, Restart::Changed).await;
    }
    from_etcd::roll_back_interrupted(deployment).await?;
    let etcd = if source.from_etcd { Etcd::Source } else { Etcd::Obstacle };
    checks::check_hosts(deployment, &survey, etcd).await?;
    checks::check_own_ca(deployment)?;
    check_not_a_drill(&survey)?;
    let mut executor = Executor::new(deployment, &survey);
    let outcome = if source.from_etcd {
        from_etcd::begin(&mut executor).await
    } else {
        restore_snapshot(&mut executor, source).await
    };
    join_all(survey.wanted().map(|report| report.remote.discard_snapshot())).await;
    if let Err(error) = outcome {
        preflight::clean_up(&survey).await;
        join_all(backing_up(&survey).map(|report| report.remote.resume_backups())).await;
        return Err(error);
    }
    finish(&mut executor).await?;
    let survey = Survey::take(deployment).await?;
    up::run(deployment, survey, Restart::Changed).await
}

/// Ends an interrupted restore, if there is one, and returns a current survey. One that the member has not carried out is
/// canceled, because the old cluster may have new writes.
pub async fn resume(deployment: &mut Deployment, survey: Survey) -> Result<Survey, Failure> {
    from_etcd::roll_back_interrupted(deployment).await?;
    let Some(pending) = deployment.state.restore.clone() else { return Ok(survey) };
    if pending.is_cleared && deployment.state.cluster_id.is_none() {
        from_etcd::discard_outdated(deployment, &survey).await?;
    }
    checks::check_hosts(deployment, &survey, Etcd::Obstacle).await?;
    let source = survey.of(&pending.source);
    let is_restored = match source {
        Some(report) if !pending.is_cleared => {
            let found =
                member::await_loaded(&report.remote, &mut Deadline::after(deployment.options.wait))
                    .await?;
            found.is_some() && found != deployment.state.cluster_id
        }
        _ => pending.is_cleared,
    };
    if !is_restored {
        say(
            "A restore was interrupted, and is not continued. If the data is still the old one, run cluster restore again.",
        );
        if let Some(report) = source {
            report.remote.cancel_restore().await?;
        }
        deployment.state.restore = None;
        generation::publish_state(deployment, &survey).await?;
        return Ok(survey);
    }
    let risks = preflight::downgrades(deployment, &survey).await?;
    deployment.confirm(&risks).await?;
    preflight::run(deployment, &survey, &Vec::from_iter(survey.wanted())).await?;
    finish(&mut Executor::new(deployment, &survey)).await?;
    Survey::take(deployment).await
}

/// Stages the snapshot, asks, and has a member restore it.
async fn restore_snapshot(executor: &mut Executor<'_>, source: &Source) -> Result<(), Failure> {
    let survey = executor.survey;
    executor.deployment.state.restore.take_if(|pending| !pending.is_cleared);
    let mut risks = prepare(executor.deployment, survey).await?;
    risks.extend(revocations::revival_risk(executor.deployment)?);
    for report in endangered_stores(survey) {
        report.remote.pause_backups().await?;
    }
    let (holder, what) = source.stage(executor.deployment, survey).await?;
    // The old data stays on disk, so each host needs space for a second database.
    let needed_bytes = holder.remote.snapshot_bytes().await? / 4 * 5 + SPARE_BYTES;
    for wanted in survey.wanted() {
        wanted.remote.check_space(DATA, needed_bytes, "the restore").await?;
    }
    let (holder, shown) = member::plan_if_running(executor.deployment, survey, holder).await?;
    let shown_at = Instant::now();
    risks.extend(describe(survey, &what, shown.as_ref()));
    risks.extend(survey.departing(executor.deployment).iter().map(Departing::risk));
    confirm_and_install(executor, &risks).await?;

    generation::publish_file(executor.deployment, survey).await?;
    // A member that runs is stopped by the restore, and its writes are covered by the confirmation.
    if !member::start_all(executor).await? {
        // A waiting member restores only if no other runs.
        retire_departing(executor).await?;
    }
    let (holder, plan) = match shown {
        Some(plan) if shown_at.elapsed() < PLAN_AGE_MAX => (holder, plan),
        shown => {
            let (holder, plan) = member::await_plan(executor.deployment, survey, holder).await?;
            if shown.is_some_and(|shown| shown.cluster_id != plan.cluster_id) {
                return Err(failure(
                    "the cluster was replaced meanwhile; run quoratectl cluster restore again",
                ));
            }
            (holder, plan)
        }
    };
    // Before the restore, because they would join the new cluster.
    retire_departing(executor).await?;
    // `up` starts them again with the store that the new cluster may write to, and they back it up at once.
    for report in backing_up(survey) {
        report.remote.pause_backups().await?;
    }
    let source = holder.host().clone();
    say(&format!("Restoring on {source}"));
    executor.deployment.state.restore = Some(PendingRestore { source, is_cleared: false });
    executor.deployment.save()?;
    warn(&holder.remote.restore(&plan).await?.warnings);
    let source = holder.host().clone();
    executor.deployment.state.restore = Some(PendingRestore { source, is_cleared: true });
    executor.deployment.save()
}

async fn retire_departing(executor: &mut Executor<'_>) -> Result<(), Failure> {
    for departing in executor.survey.departing(executor.deployment) {
        if let Some(host) = &departing.host {
            executor.retire(host).await?;
        }
    }
    Ok(())
}

/// What the operator is asked about. `what` names the source.
fn describe(survey: &Survey, what: &str, plan: Option<&RestorePlan>) -> Vec<String> {
    let mut risks = Vec::new();
    if survey.view().is_some() {
        risks.push(format!("the running cluster stops, and continues at {what}; all later writes are lost to clients"));
    } else {
        risks
            .push(format!("the cluster continues at {what}; any later writes are lost to clients"));
        if survey.ours().any(|report| report.facts.disks.has_database) {
            let risk = "a host still has data, which may be newer; quoratectl cluster recover would keep it";
            risks.push(risk.to_owned());
        }
    }
    risks.extend(plan.map(|plan| printable(&plan.advice)));
    risks
}

/// The hosts whose backup service would make up for a staged snapshot by deleting the backups to choose from.
fn endangered_stores(survey: &Survey) -> impl Iterator<Item = &Report> {
    let ample_bytes = AMPLE_BYTES + survey.view().map_or(0, |view| view.in_use_bytes * 4);
    backing_up(survey).filter(move |report| report.facts.disks.data_free_bytes < ample_bytes)
}

/// The hosts whose backup service ran when the command began.
fn backing_up(survey: &Survey) -> impl Iterator<Item = &Report> {
    survey.wanted().filter(|report| report.facts.backup_service.is_in_service())
}

/// In a copy of a live cluster's directory with other hosts, a restore would retire the live hosts.
fn check_not_a_drill(survey: &Survey) -> Result<(), Failure> {
    let Some((live, view)) = survey.serving().next() else { return Ok(()) };
    if survey.wanted().any(|report| view.listed(&report.host().member).is_some()) {
        return Ok(());
    }
    Err(live.remote.failure(
        "it serves this directory's cluster, none of whose hosts is in cluster.yaml. For a drill, use an empty --dir \
         and --from. To replace that cluster, stop its members first",
    ))
}

/// Runs the preflight on all hosts, and returns the risks that the file itself brings.
async fn prepare(deployment: &mut Deployment, survey: &Survey) -> Result<Vec<String>, Failure> {
    let found = preflight::run(deployment, survey, &Vec::from_iter(survey.wanted())).await?;
    let mut risks = preflight::downgrades(deployment, survey).await?;
    risks.extend(ignored_keys::risk(&deployment.directory).await);
    let may_be_live = !found.is_empty() && store_owner::may_have_another_writer(deployment, survey);
    if may_be_live || store_owner::is_foreign(deployment, survey, &found) {
        deployment.state.read_only_store = Some(deployment.file.backup.to.clone());
        risks.push(store_owner::read_only_notice(deployment));
    }
    Ok(risks)
}

/// apt may still fail, so it runs while the old cluster serves.
async fn confirm_and_install(executor: &mut Executor<'_>, risks: &[String]) -> Result<(), Failure> {
    executor.deployment.confirm(risks).await?;
    store_owner::accept(executor.deployment);
    let survey = executor.survey;
    for report in survey.wanted() {
        executor.install(report).await?;
    }
    Ok(())
}

/// Waits until all members serve the data that the source host of the state has.
async fn finish(executor: &mut Executor<'_>) -> Result<(), Failure> {
    let (survey, wait) = (executor.survey, executor.deployment.options.wait);
    let pending = executor.deployment.state.restore.clone().expect("a restore has begun");
    let Some(source) = survey.of(&pending.source).filter(|report| report.is_wanted) else {
        let host = &pending.source;
        return Err(failure(format!(
            "an interrupted restore needs {host}; run quoratectl cluster restore again"
        )));
    };
    generation::publish_file(executor.deployment, survey).await?;
    say(&format!("The data is on {}; the other members join it", source.host()));
    for report in survey.wanted() {
        // A member that restarts in place does not respond for a moment.
        let member = report.remote.member_facts().await?;
        if member.status.is_none() && member.service.activity != Activity::Running {
            executor.start(report, Start::Join).await?;
        }
    }
    let status = waits::for_member(&source.remote, Goal::Serving, wait).await?;
    if executor.deployment.file.authentication {
        // Not left to `up`, which does nothing while another member has a problem.
        source.remote.enable_authentication().await?;
    }
    executor.deployment.state.restore = None;
    executor.deployment.state.note_cluster(&status);
    generation::publish_state(executor.deployment, survey).await?;
    for report in survey.wanted() {
        member::await_joined(&report.remote, &status, wait).await?;
    }
    Ok(())
}
