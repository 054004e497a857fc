//! `cluster rotate-ca`: replaces both CAs without a restart.
//!
//! Applications need the new CA before the members present its certificates, and new certificates before the members
//! drop the old CA. Both fit into one pause, so the rotation has two halves.

use super::deployment::{Deployment, say};
use super::state::Rotation;
use super::steps::Executor;
use super::up;
use crate::model::failure::Failure;

/// Lets the members trust new CAs, and issues the clients' certificates from them.
///
/// # Errors
/// When the hosts do not match the file, or a member does not load its files.
pub async fn begin(deployment: &mut Deployment) -> Result<(), Failure> {
    let survey = up::checked_survey(deployment).await?;
    if deployment.state.rotation.is_none() {
        if !up::plan_for(deployment, &survey, false)?.steps.is_empty() {
            let text = "the hosts do not match cluster.yaml; run quoratectl cluster up first";
            return Err(Failure::Other(text.to_owned()));
        }
        enter(deployment, Some(Rotation::Trusting))?;
    }
    if deployment.state.rotation == Some(Rotation::Trusting) {
        deployment.pki()?.add_next_cas()?;
        copy_to_all(&Executor { deployment, survey: &survey }, "trust the old and the new CAs")
            .await?;
        deployment.pki()?.switch_to_next_cas()?;
        enter(deployment, Some(Rotation::Switched))?;
    }
    deployment
        .pki()?
        .clients()
        .reissue(deployment.file.certificate_days, |cert| cert.sans.is_empty())?;
    copy_to_all(&Executor { deployment, survey: &survey }, "use a new certificate for backups")
        .await?;
    say(&format!(
        "Give every application the new ca.pem and its new certificate and key from {}.\n\
         Then run: quoratectl cluster rotate-ca --finish",
        deployment.tls().display()
    ));
    Ok(())
}

/// Moves the members to the new CAs, and drops the old ones.
///
/// # Errors
/// When no rotation has begun, the operator declines, or a member does not load its files.
pub async fn finish(deployment: &mut Deployment) -> Result<(), Failure> {
    if deployment.state.rotation != Some(Rotation::Switched) {
        let text = "no rotation is ready to finish; run quoratectl cluster rotate-ca first";
        return Err(Failure::Other(text.to_owned()));
    }
    let survey = up::checked_survey(deployment).await?;
    if let Some(departing) = survey.departing(deployment).first() {
        let text =
            format!("{} is not in cluster.yaml; run quoratectl cluster up first", departing.label);
        return Err(Failure::Other(text));
    }
    deployment.confirm(&[
        "applications that still have the old ca.pem or an old certificate are locked out"
            .to_owned(),
    ])?;
    let (pki, days) = (deployment.pki()?, deployment.file.certificate_days);
    let (cas, executor) = ([pki.clients(), pki.peers()?], Executor { deployment, survey: &survey });
    cas.iter().try_for_each(|ca| ca.reissue(days, |_| true).map(drop))?;
    copy_to_all(&executor, "use certificates of the new CAs").await?;
    cas.iter().try_for_each(|ca| ca.drop_other_cas())?;
    copy_to_all(&executor, "trust only the new CAs").await?;
    enter(deployment, None)?;
    say(
        "The old CAs are no longer trusted. Give the applications ca.pem once more, so that they drop the old CA too.",
    );
    Ok(())
}

fn enter(deployment: &mut Deployment, rotation: Option<Rotation>) -> Result<(), Failure> {
    deployment.state.rotation = rotation;
    deployment.save()
}

async fn copy_to_all(executor: &Executor<'_>, purpose: &str) -> Result<(), Failure> {
    for host in &executor.deployment.file.hosts {
        say(&format!("{host}: {purpose}"));
        executor.copy_files(host).await?;
    }
    Ok(())
}
