//! `cluster restore`: replaces the cluster's data with a backup, a snapshot, or the data of an etcd on the hosts.
//!
//! The snapshot is complete and verified on one host before any member stops. That host's member restores it through
//! `--restore-file`, and the others join, so there is one cluster whichever stores the hosts have.

mod from_etcd;
mod selection;
mod source;

use futures::future::join_all;

use super::checks::{self, Etcd};
use super::console::{failure, say};
use super::deployment::Deployment;
use super::plan::Departing;
use super::remote::admin::MemberList;
use super::remote::{DATA, SPARE_BYTES};
use super::settings::Start;
use super::state::PendingRestore;
use super::steps::Executor;
use super::survey::{Report, Survey};
use super::up::{self, Restart};
use super::waits::{self, Goal};
use super::{generation, preflight, revocations, store_owner};
use crate::deploy::tls::ignored_keys;
use crate::model::failure::Failure;
pub use source::Source;

/// With this much free space beyond four databases, a staged snapshot does not make the backup service delete anything.
const AMPLE_BYTES: u64 = 2 << 30;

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
    let begun = if source.from_etcd {
        from_etcd::begin(&mut executor).await
    } else {
        begin(&mut executor, source).await
    };
    if let Err(error) = begun {
        preflight::clean_up(&survey).await;
        join_all(survey.wanted().map(|report| report.remote.discard_snapshot())).await;
        join_all(endangered_stores(&survey).map(|report| report.remote.resume_backups())).await;
        return Err(error);
    }
    finish(&mut executor).await?;
    let survey = Survey::take(deployment).await?;
    up::run(deployment, survey, Restart::Changed).await
}

/// Continues an interrupted restore, if there is one, and returns a current survey. If the old cluster still serves, it
/// may have new writes, so the restore is canceled.
pub async fn resume(deployment: &mut Deployment, survey: Survey) -> Result<Survey, Failure> {
    from_etcd::roll_back_interrupted(deployment).await?;
    let Some(pending) = deployment.state.restore.clone() else { return Ok(survey) };
    if pending.is_cleared && deployment.state.cluster_id.is_none() {
        from_etcd::discard_outdated(deployment, &survey).await?;
    }
    checks::check_hosts(deployment, &survey, Etcd::Obstacle).await?;
    if !pending.is_cleared && survey.view().is_some() {
        say(
            "A restore was interrupted while the cluster still served. It is canceled; run cluster restore again if you need it.",
        );
        if let Some(report) = survey.of(&pending.source) {
            report.remote.cancel_restore().await?;
        }
        deployment.state.restore = None;
        generation::publish_state(deployment, &survey).await?;
        return Ok(survey);
    }
    let mut risks = preflight::downgrades(deployment, &survey).await?;
    if !pending.is_cleared {
        risks.push(
            "an interrupted restore continues, and archives the data of all hosts".to_owned(),
        );
    }
    deployment.confirm(&risks).await?;
    preflight::run(deployment, &survey, &Vec::from_iter(survey.wanted())).await?;
    finish(&mut Executor::new(deployment, &survey)).await?;
    Survey::take(deployment).await
}

/// Stages the snapshot, asks, and notes the restore in the state. Stops no member.
async fn begin(executor: &mut Executor<'_>, source: &Source) -> Result<(), Failure> {
    let survey = executor.survey;
    // The snapshot of a restore that has not begun is about to be replaced.
    executor.deployment.state.restore.take_if(|pending| !pending.is_cleared);
    let mut risks = prepare(executor.deployment, survey).await?;
    risks.extend(revocations::revival_risk(executor.deployment)?);
    for report in endangered_stores(survey) {
        report.remote.pause_backups().await?;
    }
    let (report, what) = source.stage(executor.deployment, survey).await?;
    // The old data stays on disk, so each host needs space for a second database.
    let needed_bytes = report.remote.snapshot_bytes().await? / 4 * 5 + SPARE_BYTES;
    for wanted in survey.wanted() {
        wanted.remote.check_space(DATA, needed_bytes, "the restore").await?;
    }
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
    risks.extend(survey.departing(executor.deployment).iter().map(Departing::risk));
    confirm_and_install(executor, &risks).await?;
    let source = report.host().clone();
    executor.deployment.state.restore = Some(PendingRestore { source, is_cleared: false });
    executor.deployment.save()
}

/// The hosts whose backup service would make up for a staged snapshot by deleting the backups to choose from.
fn endangered_stores(survey: &Survey) -> impl Iterator<Item = &Report> {
    let ample_bytes = AMPLE_BYTES + survey.view().map_or(0, |view| view.in_use_bytes * 4);
    survey.wanted().filter(move |report| {
        report.facts.backup_service.is_in_service()
            && report.facts.disks.data_free_bytes < ample_bytes
    })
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

/// Completes the confirmed restore of the state.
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
    if !pending.is_cleared {
        say("Stopping all members");
        source.remote.commit_restore().await?;
        for departing in survey.departing(executor.deployment) {
            if let Some(host) = &departing.host {
                executor.retire(host).await?;
            }
        }
        for report in survey.wanted().filter(|report| report.host() != source.host()) {
            report.remote.archive().await?;
            report.remote.cancel_restore().await?;
        }
        executor.deployment.state.restore = Some(PendingRestore { is_cleared: true, ..pending });
        generation::publish_state(executor.deployment, survey).await?;
    }
    say(&format!("Restoring on {}; the other members join it", source.host()));
    for report in survey.wanted() {
        if report.remote.member_facts().await?.status.is_none() {
            executor.start(report, Start::Join).await?;
        }
    }
    let status = waits::for_member(&source.remote, Goal::Restored, wait).await?;
    executor.deployment.state.restore = None;
    executor.deployment.state.note_cluster(&status);
    generation::publish_state(executor.deployment, survey).await?;
    for report in survey.wanted() {
        waits::for_member(&report.remote, Goal::Serving, wait).await?;
    }
    Ok(())
}
