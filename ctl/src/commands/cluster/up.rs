//! `cluster up` and `cluster restart`: survey, plan and execute, until the hosts match the file.

use std::time::Duration;

use futures::future::join_all;

use super::checks::{check_cluster, check_hosts};
use super::deployment::{Deployment, say};
use super::facts::{Facts, ListedMember, Status};
use super::file::NAME;
use super::plan::{Phase, Plan, Step, plan};
use super::ssh::printable;
use super::steps::{Executor, report_archive};
use super::survey::Survey;
use super::{new_file, restore, state, waits};
use crate::model::failure::Failure;
use crate::output::{Align, columns};

/// One round starts a cluster that is down, one changes it, and one repairs what happened meanwhile.
const ROUNDS_MAX: usize = 3;

/// How long the final status waits for the first backup, and for the members to see each other.
const FIRST_BACKUP_MAX: Duration = Duration::from_secs(20);

/// What a run does besides applying the file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    Apply,
    /// Prints the plan and changes nothing.
    DryRun,
    /// Also restarts the members that have no change.
    Restart,
}

/// Surveys and checks the hosts, and completes a new file from them.
///
/// # Errors
/// When a host is unreachable or unfit.
pub async fn checked_survey(deployment: &mut Deployment) -> Result<Survey, Failure> {
    say("Checking the hosts");
    let survey = Survey::take(deployment).await?;
    if deployment.is_new {
        new_file::complete(deployment, &survey);
        deployment.file.check()?;
    }
    check_hosts(deployment, &survey).await.map(|()| survey)
}

/// The steps that would make the surveyed hosts match the file.
///
/// # Errors
/// When the hosts run another cluster, or the change is not possible.
pub fn plan_for(deployment: &Deployment, survey: &Survey, restarts: bool) -> Result<Plan, Failure> {
    check_cluster(deployment, survey)?;
    let mut situation = survey.situation(deployment)?;
    if restarts && situation.phase != Phase::Absent {
        situation.hosts.iter_mut().for_each(|host| host.changes.push("your request".to_owned()));
    }
    plan(&situation).map_err(Failure::Other)
}

/// Makes the hosts match the file.
///
/// # Errors
/// At the first step that fails. Running it again continues from there.
pub async fn run(deployment: &mut Deployment, mode: Mode) -> Result<(), Failure> {
    if mode != Mode::DryRun {
        stop_abandoned(deployment).await?;
        restore::resume(deployment).await?;
    } else if deployment.state.restore.is_some() {
        say(
            "Plan:\n  finish the interrupted restore, or cancel it if the old cluster still serves",
        );
        return Ok(());
    }
    for round in 0..=ROUNDS_MAX {
        let survey = checked_survey(deployment).await?;
        let Plan { steps, risks } =
            plan_for(deployment, &survey, mode == Mode::Restart && round == 0)?;
        let lines = Vec::from_iter(steps.iter().filter_map(Step::describe));
        match lines.is_empty() {
            true if round == 0 => say(&format!("Nothing to change: the hosts match {NAME}.")),
            true => {}
            false => say(&format!("Plan:\n  {}", lines.join("\n  "))),
        }
        if mode == Mode::DryRun {
            risks.iter().for_each(|risk| say(&format!("Warning: {risk}")));
            return Ok(());
        }
        if round == ROUNDS_MAX && !steps.is_empty() {
            break;
        }
        deployment.confirm(&risks)?;
        deployment.write_files()?;
        let mut executor = Executor { deployment, survey: &survey };
        executor.record_certificates()?;
        survey.view().map_or(Ok(()), |view| executor.record_cluster(view))?;
        if steps.is_empty() {
            return report(deployment, round > 0).await;
        }
        execute(&mut executor, &steps, lines.len()).await?;
    }
    Err(Failure::Other(format!(
        "the hosts still need this plan after {ROUNDS_MAX} attempts; see journalctl -u quorate -u quorate-backup there"
    )))
}

/// Stops the abandoned hosts that have returned. An address that has gone to another machine is only forgotten.
async fn stop_abandoned(deployment: &mut Deployment) -> Result<(), Failure> {
    let (hosts, known) = (deployment.state.abandoned.clone(), deployment.known_hosts());
    for (host, facts) in hosts.iter().zip(join_all(hosts.iter().map(Facts::probe)).await) {
        let Ok(facts) = facts else {
            say(&format!(
                "Note: {host} may still hold the old cluster; once it is erased, delete it in tls/{}",
                state::NAME
            ));
            continue;
        };
        let is_known = known.iter().any(|known| known.member.has_address_of(&host.member));
        if !is_known && deployment.pki()?.peers()?.ledger().is_revoked(facts.field("tls/peer.pem"))
        {
            say(&format!("{host} has returned with the old cluster: stop it"));
            report_archive(host, &host.call(&["retire"]).run().await?);
        }
        deployment.state.abandoned.retain(|other| other != host);
        deployment.save()?;
    }
    Ok(())
}

async fn execute(executor: &mut Executor<'_>, steps: &[Step], count: usize) -> Result<(), Failure> {
    let mut numbers = 1..;
    for step in steps {
        if let Some((line, number)) =
            step.describe().map(|line| (line, numbers.next().unwrap_or(count)))
        {
            say(&format!("[{number}/{count}] {line}"));
        }
        executor.run(step).await?;
    }
    Ok(())
}

/// Prints the members, what needs attention, and how to connect.
async fn report(deployment: &Deployment, has_changed: bool) -> Result<(), Failure> {
    let (hosts, mut status) = (&deployment.file.hosts, Status::default());
    let wait = if has_changed { FIRST_BACKUP_MAX } else { Duration::ZERO };
    let settled = waits::until(wait, async || {
        status = waits::for_quorum(hosts).await?.1;
        let has_all = status.members.iter().all(|listed| listed.is_alive == Some(true));
        Ok((has_all && status.last_backup.is_some())
            .then_some(())
            .ok_or("the first backup".to_owned()))
    });
    // The lines below say what is missing.
    let _ = settled.await?;
    let row = |listed: &ListedMember| {
        let role = if listed.is_leader { "leader" } else { "follower" };
        let address = listed.host().map(|host| host.member.address).unwrap_or_default();
        vec![
            listed.name.clone(),
            address,
            role.to_owned(),
            listed.version.clone().unwrap_or_default(),
        ]
    };
    let mut rows = Vec::from_iter(status.members.iter().map(row));
    rows.sort();
    let titles = ["NAME", "ADDRESS", "ROLE", "QUORATE"].map(|title| (title, Align::Left));
    let (id, health) = (status.cluster_id.unwrap_or_default(), status.health.unwrap_or_default());
    say(&printable(&format!("\nCluster {id} is {health}.\n{}", columns(&titles, &rows))));
    let backups = &deployment.file.backup;
    let notes = [
        (
            status.last_backup.is_none(),
            "no backup has completed yet; see journalctl -u quorate-backup on the hosts",
        ),
        (
            backups.directory().is_some(),
            "backups in a directory of the hosts are lost with them; set a bucket in cluster.yaml",
        ),
        (
            deployment.state.rotation.is_some(),
            "the old CAs are still trusted; see quoratectl cluster rotate-ca --finish",
        ),
    ];
    let notes = notes.into_iter().filter(|(applies, _)| *applies).map(|(_, note)| note);
    status
        .advice
        .iter()
        .map(String::as_str)
        .chain(notes)
        .for_each(|note| say(&format!("Note: {}", printable(note))));
    let tls = deployment.tls();
    let tls = tls.strip_prefix(".").unwrap_or(&tls).display();
    say(&format!("Keep {tls} private, and keep a copy: it holds the CA keys. To connect as root:"));
    say(&format!("  source {tls}/root.env && quoratectl status"));
    Ok(())
}
