//! Hosts that a recovery or restore has left behind. Together they may serve the old cluster again.

use tls::make::inspect;

use super::console::say;
use super::deployment::Deployment;
use super::file::Host;
use super::survey::{Report, Survey};
use super::{certificates, checks, generation, state};
use crate::model::failure::Failure;

/// Probes the abandoned hosts. One that is in the file again is an ordinary host.
pub async fn survey(deployment: &mut Deployment) -> Result<(Vec<Host>, Survey), Failure> {
    let mut hosts = deployment.state.abandoned.clone();
    hosts.retain(|host| !deployment.knows(&host.member));
    let survey = Survey::of_hosts(deployment, &hosts).await?;
    Ok((hosts, survey))
}

/// Whether the host still has the old cluster. Its address may have gone to another machine, even to a `current` one.
pub fn holds_old_cluster(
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

/// Stops and forgets the abandoned hosts that have returned.
pub async fn stop_returned(deployment: &mut Deployment, current: &Survey) -> Result<(), Failure> {
    if deployment.state.abandoned.is_empty() {
        return Ok(());
    }
    let (mut hosts, returned) = survey(deployment).await?;
    checks::check_no_conflict(&returned)?;
    for report in &returned.reports {
        if holds_old_cluster(deployment, current, report)? {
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
