//! `cluster rotate-ca`: replaces both CAs without a restart.
//!
//! Applications need the new CA before the members present its certificates, and new certificates before the members
//! drop the old CA. Both fit into one pause, so the rotation has two halves.

use super::certificates::{distribute, distribute_trust, lacks_loopback};
use super::checks::{self, Etcd};
use super::console::{failure, say};
use super::deployment::Deployment;
use super::generation::{publish_file, publish_state};
use super::situation::backup_changes;
use super::state::Rotation;
use super::survey::Survey;
use super::up::{self, Restart};
use crate::deploy::tls::ca_directory::certificates;
use crate::model::failure::Failure;

/// Lets the members trust new CAs, and issues the clients' certificates from them.
pub async fn begin(deployment: &mut Deployment, survey: &Survey) -> Result<(), Failure> {
    let plan = up::checked_plan(deployment, survey, Restart::Changed).await?;
    if deployment.state.rotation.is_none() {
        if !plan.steps.is_empty() {
            return Err(failure(
                "the hosts do not match cluster.yaml; run quoratectl cluster up first, before you name another CA",
            ));
        }
        let trusted = deployment.pki()?.clients().bundle()?;
        deployment.confirm(&Vec::from_iter(same_ca_risk(deployment, &trusted)?)).await?;
        deployment.state.rotation = Some(Rotation::Trusting);
        publish_file(deployment, survey).await?;
    }
    if deployment.state.rotation == Some(Rotation::Trusting) {
        deployment.pki()?.add_next_cas(deployment.own_ca()?)?;
        trust_all_cas(deployment, survey).await?;
        deployment.pki()?.switch_to_next_cas()?;
        deployment.state.rotation = Some(Rotation::Switched);
    }
    publish_state(deployment, survey).await?;
    reissue_for_clients(deployment, survey).await?;
    say(&format!(
        "Give every application the new ca.pem and its new certificate and key from {}.\n\
         Then run: quoratectl cluster rotate-ca --finish",
        deployment.tls().display()
    ));
    Ok(())
}

/// Moves the members to the new CAs, and drops the old ones.
pub async fn finish(deployment: &mut Deployment, survey: &Survey) -> Result<(), Failure> {
    if deployment.state.rotation != Some(Rotation::Switched) {
        return Err(failure(
            "no rotation is ready to finish; run quoratectl cluster rotate-ca first",
        ));
    }
    checks::check_hosts(deployment, survey, Etcd::Obstacle).await?;
    if let Some(departing) = survey.departing(deployment).first() {
        let label = &departing.label;
        return Err(failure(format!(
            "{label} is not in cluster.yaml; run quoratectl cluster up first"
        )));
    }
    for report in survey.ours() {
        if lacks_loopback(deployment, report)? && !backup_changes(deployment, report)?.is_empty() {
            return Err(report.remote.failure(
                "the new CA does not permit 127.0.0.1, which its backup service uses; run quoratectl cluster up first",
            ));
        }
    }
    let risk = "applications that still have the old ca.pem or an old certificate are locked out";
    deployment.confirm(&[risk.to_owned()]).await?;
    let (pki, days) = (deployment.pki()?, deployment.file.certificate_days);
    let (cas, trust) = ([pki.clients(), pki.peers()?], pki.trust_files()?);
    if !survey.ours().all(|report| report.facts.files.has_all(&trust)) {
        // A host may have been down when lost keys were replaced.
        trust_all_cas(deployment, survey).await?;
    }
    say("Moving the members to certificates of the new CAs");
    for ca in cas {
        ca.reissue(days, |_| true)?;
    }
    distribute(deployment, survey).await?;
    say("Dropping the old CAs");
    for ca in cas {
        ca.drop_other_cas()?;
    }
    publish_state(deployment, survey).await?;
    distribute_trust(deployment, survey).await?;
    deployment.state.rotation = None;
    publish_state(deployment, survey).await?;
    say(
        "The replaced CAs are no longer trusted. Give the applications ca.pem once more, so that they drop the old CA too.",
    );
    Ok(())
}

/// The risk of a rotation in which the organisation's CA keeps a key of the `trusted` bundle.
pub fn same_ca_risk(deployment: &Deployment, trusted: &str) -> Result<Option<String>, Failure> {
    let Some(own) = deployment.own_ca()? else { return Ok(None) };
    if !certificates(trusted).any(|cert| tls::make::matches(cert, &own.pair.key_pem)) {
        return Ok(None);
    }
    let risk = "the CA in cluster.yaml stays trusted, so all old client certificates, also root's, remain valid after \
                --finish; name another CA to shut them out";
    Ok(Some(risk.to_owned()))
}

/// The record comes first, so that no older copy of the directory takes the new CAs away again.
pub async fn trust_all_cas(deployment: &mut Deployment, survey: &Survey) -> Result<(), Failure> {
    say("Letting the members trust the old and the new CAs");
    publish_state(deployment, survey).await?;
    distribute_trust(deployment, survey).await
}

/// Issues the certificates of the clients, which include the hosts' backup services, from the new CA.
pub async fn reissue_for_clients(deployment: &Deployment, survey: &Survey) -> Result<(), Failure> {
    say("Issuing the clients' certificates from the new CA");
    let days = deployment.file.certificate_days;
    deployment.pki()?.clients().reissue(days, |cert| cert.sans.is_empty())?;
    distribute(deployment, survey).await
}
