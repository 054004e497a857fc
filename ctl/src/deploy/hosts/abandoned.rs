//! Hosts that a recovery or restore has left behind. Together they may serve the old cluster again.

use lineage::{Meeting, Outcome};
use tls::make::inspect;

use super::console::{failure, say};
use super::deployment::Deployment;
use super::file::Host;
use super::survey::{Report, Survey};
use super::{certificates, generation, state};
use crate::model::failure::Failure;

/// Probes the abandoned hosts. One that is in the file again is an ordinary host.
pub async fn survey(deployment: &mut Deployment) -> Result<(Vec<Host>, Survey), Failure> {
    let mut hosts = deployment.state.abandoned.clone();
    hosts.retain(|host| !deployment.knows(&host.member));
    let survey = Survey::of_hosts(deployment, &hosts).await?;
    Ok((hosts, survey))
}

/// Whether the host still has the old cluster. Its address may have gone to another machine, even to a `current` one.
fn holds_old_cluster(
    deployment: &Deployment,
    current: &Survey,
    report: &Report,
) -> Result<bool, Failure> {
    let peer_cert = &report.facts.files.peer_cert;
    let is_current_host = current.ours().any(|host| host.facts.files.peer_cert == *peer_cert);
    if is_current_host || serves_current_cluster(deployment, report) {
        return Ok(false);
    }
    let Ok(cert) = inspect(peer_cert) else { return Ok(false) };
    if report.is_ours {
        return Ok(true);
    }
    let is_revoked_by_us = deployment.pki()?.revocations()?.contains(&cert.serial);
    Ok(is_revoked_by_us)
}

fn serves_current_cluster(deployment: &Deployment, report: &Report) -> bool {
    let Some(status) = &report.facts.member.status else { return false };
    let Some(cluster_id) = &deployment.state.cluster_id else { return false };
    status.is_ready && status.continues(cluster_id)
}

/// What to say about an abandoned host that does not respond.
pub fn notice(host: &Host) -> String {
    format!(
        "{host} may still hold the old cluster; keep it switched off, and out of the applications' endpoints. Once it \
         is erased, delete it in tls/{}",
        state::NAME
    )
}

/// The hosts among `returned` that still have the old cluster.
pub fn holders<'a>(
    deployment: &Deployment,
    current: &Survey,
    returned: &'a Survey,
) -> Result<Vec<&'a Report>, Failure> {
    let mut holders = Vec::new();
    for report in &returned.reports {
        if holds_old_cluster(deployment, current, report)? {
            holders.push(report);
        }
    }
    Ok(holders)
}

/// Compares the histories that the members have reported over ssh, so the two clusters need no contact. `None` unless both
/// members run.
fn compare(current: &Survey, holder: &Report) -> Option<Meeting> {
    let old = holder.facts.member.status.as_ref()?.history.as_ref()?;
    Some(old.weigh(current.view()?.history.as_ref()?))
}

/// What to say if one of `holders` has writes that the current cluster lacks.
pub fn conflict(current: &Survey, holders: &[&Report]) -> Option<String> {
    let hosts = Vec::from_iter(holders.iter().map(|holder| holder.host().to_string())).join(", ");
    let remedy = format!(
        "To give those writes up, run systemctl disable --now quorate on {hosts}, and then quoratectl cluster up"
    );
    for holder in holders {
        if let Some(message) = holder.facts.member.conflict() {
            return Some(format!("{}: {message}. {remedy}", holder.host()));
        }
    }
    let meetings = holders.iter().filter_map(|holder| compare(current, holder));
    let held = meetings.filter(|meeting| meeting.outcome == Outcome::Hold);
    let Meeting { own, other_writes, .. } = held.max_by_key(|meeting| meeting.own.writes)?;
    Some(format!(
        "histories have diverged: the old cluster on {hosts} still runs, and has {} writes after revision {} that the \
         new cluster lacks, which has {other_writes} of its own. Take those hosts out of the applications' endpoints, \
         and save their data with quorate admin snapshot FILE there. {remedy}",
        own.writes, own.after_revision
    ))
}

/// Stops and forgets the abandoned hosts that have returned.
///
/// # Errors
/// If one has writes that the current cluster lacks, or may have some and the operator does not confirm.
pub async fn stop_returned(deployment: &mut Deployment, current: &Survey) -> Result<(), Failure> {
    if deployment.state.abandoned.is_empty() {
        return Ok(());
    }
    let (mut hosts, returned) = survey(deployment).await?;
    let holders = holders(deployment, current, &returned)?;
    if let Some(conflict) = conflict(current, &holders) {
        return Err(failure(conflict));
    }
    let mut risks = Vec::new();
    for holder in &holders {
        if holder.facts.disks.has_database && compare(current, holder).is_none() {
            let host = holder.host();
            risks.push(format!("{host} has data of the old cluster, which is archived; it may have writes that the new one lacks"));
        }
    }
    deployment.confirm(&risks).await?;
    for report in &returned.reports {
        if holders.iter().any(|holder| holder.host() == report.host()) {
            say(&format!("{} has returned with the old cluster: stop it", report.host()));
            if let Err(error) = report.remote.retire().await {
                say(&format!("Warning: {error}; switch that host off"));
                continue;
            }
        }
        hosts.retain(|host| host != report.host());
    }
    deployment.state.abandoned = hosts;
    deployment.save()
}

/// Issues the clients' certificates from a CA that the abandoned hosts do not know.
///
/// The old certificates stay valid, because a recovery must not lock the applications out. The peer CA stays too: an
/// old member learns of the recovery only from a member that it trusts.
pub async fn fence(deployment: &mut Deployment, survey: &Survey) -> Result<(), Failure> {
    if !deployment.state.needs_ca_for_clients {
        return Ok(());
    }
    if deployment.file.ca.is_some() {
        say(
            "Warning: if the lost hosts return, they accept the certificates of your CA. To prevent that, name \
             another CA in cluster.yaml, and run quoratectl cluster rotate-ca",
        );
    } else {
        say("Issuing the clients' certificates from a CA that the lost hosts do not know");
        deployment.pki()?.add_ca_for_clients()?;
        generation::publish_state(deployment, survey).await?;
        certificates::distribute_trust(deployment, survey).await?;
        let days = deployment.file.certificate_days;
        deployment.pki()?.clients().reissue(days, |cert| cert.sans.is_empty())?;
        certificates::distribute(deployment, survey).await?;
        say(&format!(
            "Give every application its new certificate and key from {}: the old cluster rejects them, so it cannot \
             take writes if the lost hosts return. The old files go on working with both clusters.",
            deployment.tls().display()
        ));
    }
    deployment.state.needs_ca_for_clients = false;
    generation::publish_state(deployment, survey).await
}
