//! Shares the issued and revoked certificates among the copies of the directory, through the hosts' record.

use std::collections::BTreeSet;

use futures::future::join_all;

use super::checksum::checksum;
use super::console::{all_succeeded, say};
use super::deployment::Deployment;
use super::survey::{Report, Survey};
use super::{certificates, checks, generation};
use crate::deploy::tls::ca_directory::CaDirectory;
use crate::deploy::tls::files;
use crate::model::failure::Failure;
use crate::process::now_s;

/// Takes over what other copies have issued and revoked, and brings the directory's CRLs up to date.
pub async fn merge_ledgers(deployment: &Deployment, survey: &Survey) -> Result<(), Failure> {
    if deployment.record.is_none() {
        return Ok(());
    }
    let pki = deployment.pki()?;
    let (clients, peers, mut missed) = (pki.clients(), pki.peers()?, BTreeSet::new());
    for report in survey.ours() {
        let Some(record) = &report.facts.files.record else { continue };
        for (ca, records) in [(clients, &record.ledgers.clients), (peers, &record.ledgers.peers)] {
            missed.extend(
                ca.merge(records).map_err(|error| report.remote.failure(error.to_string()))?,
            );
        }
    }
    for name in missed {
        say(&format!(
            "Revoked a further certificate of {name:?}: another copy of tls has issued it, or has revoked that name."
        ));
    }
    update_crl(clients, "tls/crl.pem", survey).await?;
    update_crl(peers, "tls/peer-crl.pem", survey).await
}

async fn update_crl(ca: &CaDirectory, name: &'static str, survey: &Survey) -> Result<(), Failure> {
    let mut preferred = files::read_if_present(&ca.crl_path())?.unwrap_or_default();
    let own = checksum(&preferred);
    let is_held = survey.ours().any(|report| report.facts.files.checksums.get(name) == Some(&own));
    if !is_held && let Some(report) = survey.ours().next() {
        [preferred] = report.remote.read_files([name]).await?;
    }
    ca.prefer_crl(&preferred)
}

/// The directory's revocations. A read-only run has merged nothing, so it adds those of the host's record.
pub fn known(deployment: &Deployment, report: &Report) -> Result<String, Failure> {
    let mut lines = deployment.pki()?.revocations()?;
    if deployment.options.is_read_only
        && let Some(record) = &report.facts.files.record
    {
        lines += &record.ledgers.revocations();
    }
    Ok(lines)
}

/// Whether `other` has a revocation of an unexpired certificate that `own` lacks. Both are as [`known`] returns them.
pub fn lacks_revocation(own: &str, other: &str) -> bool {
    let has_expired = |line: &str| {
        let Some((_, expiry)) = line.split_once(' ') else { return false };
        expiry.parse::<i64>().is_ok_and(|expiry_s| expiry_s < now_s())
    };
    other.lines().any(|line| !own.contains(line) && !has_expired(line))
}

/// Delivers the revocations after a failure: whatever has stopped a run must not keep a leaked key valid.
pub async fn distribute(deployment: &Deployment, survey: &Survey) -> Result<(), Failure> {
    let Some(pki) = deployment.existing_pki()? else { return Ok(()) };
    let (revocations, mut updates) = (pki.revocations()?, Vec::new());
    for report in survey.ours() {
        if lacks_revocation(&report.facts.files.revocations, &revocations) {
            checks::check_revocations(deployment, report)?;
            if report.is_wanted && !pki.peers()?.accepts(&report.facts.files.peer_cert) {
                // A member that stays needs its new certificate before its peers reject the old one.
                certificates::update(deployment, report).await?;
            }
            updates.push(certificates::copy_crls(&pki, report));
        }
    }
    if updates.is_empty() {
        return Ok(());
    }
    let outcomes = join_all(updates).await;
    let published = generation::publish_ledgers(deployment, survey).await;
    all_succeeded(outcomes).and(published)
}

/// The risk of restoring with the earlier cluster's CA, if the directory may lack some of that cluster's revocations.
pub fn revival_risk(deployment: &Deployment) -> Result<Option<String>, Failure> {
    if deployment.state.cluster_id.is_some() && deployment.record.is_none() {
        let risk = "no host has the record of revocations, so certificates that only another copy of tls has revoked \
                    work again; restore with the copy that was used last, or revoke them again";
        return Ok(Some(risk.to_owned()));
    }
    if deployment.file.ca.is_none() || deployment.state.cluster_id.is_some() {
        return Ok(None);
    }
    if !deployment.pki()?.revocations()?.is_empty() {
        return Ok(None);
    }
    let risk = "this directory knows of no revocations, so certificates of your CA that the earlier cluster had revoked \
                work again; name another CA to shut them out";
    Ok(Some(risk.to_owned()))
}
