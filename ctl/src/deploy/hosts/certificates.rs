//! The files that a member rereads while it runs: certificates, CRLs and seeds.

use std::net::Ipv4Addr;
use std::time::Duration;

use futures::future::join_all;
use tls::make::{Pair, inspect, matches};

use super::console::{all_succeeded, say};
use super::deadline::Deadline;
use super::deployment::Deployment;
use super::file::Host;
use super::remote::Remote;
use super::remote::services::Activity;
use super::state::Rotation;
use super::survey::{Report, Survey};
use crate::deploy::tls::host_certificates::{HostRequest, Purpose, Renewal};
use crate::deploy::tls::host_files::{self, HostFiles};
use crate::deploy::tls::pki::{Pki, ROOT};
use crate::model::failure::Failure;

/// A member checks its files every 5 s, and its status takes as long while a peer is down.
const RELOAD_MAX: Duration = Duration::from_secs(60);

/// The first reload that is seen to complete may have begun before the files were written.
const RELOADS_NEEDED: usize = 2;

const REVOCATIONS_FILE: &str = "tls/revoked";

fn request<'a>(deployment: &'a Deployment, report: &'a Report) -> HostRequest<'a> {
    let (file, state) = (&deployment.file, &deployment.state);
    let mut request =
        HostRequest::new(&report.host().member, file.certificate_days, Renewal::WhenDue);
    request.source_addresses = &report.facts.source_addresses;
    if state.rotation == Some(Rotation::Switched) {
        request.renewal = Renewal::InLastWeek;
    }
    if state.has_certificate_names || !file.certificate_names.is_empty() {
        request.server_names = Some(&file.certificate_names);
    }
    request
}

/// The certificate that the host has.
pub fn held(report: &Report, purpose: Purpose) -> &str {
    match purpose {
        Purpose::Server => &report.facts.files.server_cert,
        Purpose::Peer => &report.facts.files.peer_cert,
        Purpose::Backup => &report.facts.files.backup_cert,
    }
}

/// Whether the host's server certificate lacks the loopback address, or the next one will.
pub fn lacks_loopback(deployment: &Deployment, report: &Report) -> Result<bool, Failure> {
    let loopback = Ipv4Addr::LOCALHOST.to_string();
    if inspect(held(report, Purpose::Server)).is_ok_and(|cert| !cert.sans.contains(&loopback)) {
        return Ok(true);
    }
    match deployment.existing_pki()? {
        Some(pki) => Ok(!pki.clients().permits(&loopback)?),
        None => Ok(false),
    }
}

/// Whether the host has all that [`issue`] would return.
pub fn is_current(deployment: &Deployment, report: &Report) -> Result<bool, Failure> {
    let Some(pki) = deployment.existing_pki()? else { return Ok(false) };
    Ok(pki.is_host_current(&request(deployment, report))?
        && report.facts.files.has_all(&tls_files(&pki, report)?))
}

/// Issues what is missing or due, and returns the content of the host's `tls`.
pub fn issue(deployment: &Deployment, report: &Report) -> Result<HostFiles, Failure> {
    let pki = deployment.pki()?;
    pki.issue_host(&request(deployment, report))?;
    tls_files(&pki, report)
}

fn tls_files(pki: &Pki, report: &Report) -> Result<HostFiles, Failure> {
    let mut files = pki.host_files(&report.host().member)?;
    files.insert(REVOCATIONS_FILE, pki.revocations()?);
    Ok(files)
}

/// The host's file `seeds`.
pub fn seeds(deployment: &Deployment, report: &Report) -> HostFiles {
    let mut all = Vec::from_iter(deployment.known_hosts().into_iter().map(|host| host.member));
    all.sort_by(|one, other| one.address.cmp(&other.address));
    HostFiles::from([("seeds", host_files::seeds(&report.host().member, &all))])
}

/// The files of [`issue`] and [`seeds`].
pub fn reloadable_files(deployment: &Deployment, report: &Report) -> Result<HostFiles, Failure> {
    let mut files = issue(deployment, report)?;
    files.extend(seeds(deployment, report));
    Ok(files)
}

/// Records the certificates that the hosts hold, which an earlier release may have issued, for their revocation.
pub fn record_held(deployment: &Deployment, survey: &Survey) -> Result<(), Failure> {
    let pki = deployment.pki()?;
    for report in survey.ours() {
        for purpose in Purpose::ALL {
            let slot = pki.slot(&report.host().member, purpose)?;
            if slot.ca.has_issued(held(report, purpose)) {
                slot.ca.ledger().record(&slot.name, held(report, purpose))?;
            }
        }
        if pki.clients().has_issued(&report.facts.files.root_cert) {
            pki.clients().ledger().record(ROOT, &report.facts.files.root_cert)?;
        }
    }
    Ok(())
}

/// Adds the hosts' certificates to the state, which the other copies of the directory get.
pub fn note_held(deployment: &mut Deployment, survey: &Survey) {
    for report in survey.ours().filter(|report| report.is_wanted) {
        let certs = Purpose::ALL.map(|purpose| held(report, purpose).to_owned());
        deployment.state.host_certificates.insert(report.host().member.address.clone(), certs);
    }
}

/// Revokes a host's certificates, also those that another copy of the directory has issued.
pub fn revoke(deployment: &mut Deployment, host: &Host) -> Result<(), Failure> {
    let pki = deployment.pki()?;
    if let Some(certs) = deployment.state.host_certificates.remove(&host.member.address) {
        for (purpose, cert) in Purpose::ALL.into_iter().zip(certs) {
            let slot = pki.slot(&host.member, purpose)?;
            if slot.ca.has_issued(&cert) {
                slot.ca.ledger().record(&slot.name, &cert)?;
            }
        }
    }
    pki.revoke(&host.member.name).map(drop)
}

/// Takes over the certificates that another copy of the directory has renewed, and those of a lost directory.
pub async fn take_newer(deployment: &Deployment, survey: &Survey) -> Result<(), Failure> {
    let Some(pki) = deployment.existing_pki()? else { return Ok(()) };
    for report in survey.ours().filter(|report| report.is_wanted) {
        for purpose in Purpose::ALL {
            let (slot, cert) = (pki.slot(&report.host().member, purpose)?, held(report, purpose));
            let Ok(found) = inspect(cert) else { continue };
            let is_newer = match slot.ca.trusted(&slot.name) {
                Some(own) => found.not_before > own.not_before,
                None => deployment.state.rotation.is_some(),
            };
            let is_for_slot = found.common_name.is_some_and(|name| slot.has_common_name(&name));
            if is_newer && is_for_slot && slot.ca.accepts(cert) {
                let [_, key_pem] = report.remote.read_files(purpose.files()).await?;
                if matches(cert, &key_pem) {
                    slot.ca.store(&slot.name, &Pair { cert_pem: cert.to_owned(), key_pem })?;
                }
            }
        }
    }
    Ok(())
}

/// Gives the CA bundles and CRLs to all our hosts that respond.
pub async fn distribute_trust(deployment: &Deployment, survey: &Survey) -> Result<(), Failure> {
    let files = deployment.pki()?.trust_files()?;
    let copies = survey.ours().map(|report| copy(&report.remote, &files));
    all_succeeded(join_all(copies).await).map(drop)
}

/// Gives the certificates to all our hosts that respond. One that fails does not keep them from the others.
pub async fn distribute(deployment: &Deployment, survey: &Survey) -> Result<(), Failure> {
    let updates =
        survey.ours().filter(|report| report.is_wanted).map(|report| update(deployment, report));
    all_succeeded(join_all(updates).await).map(drop)
}

pub async fn update(deployment: &Deployment, report: &Report) -> Result<(), Failure> {
    copy(&report.remote, &issue(deployment, report)?).await?;
    say(&format!("  {} has the current certificates", report.host()));
    Ok(())
}

/// Gives the CRLs to a host, even if its disk is full.
pub async fn copy_crls(pki: &Pki, report: &Report) -> Result<(), Failure> {
    let mut files = pki.crl_files()?;
    files.insert(REVOCATIONS_FILE, pki.revocations()?);
    if let Err(error) = report.remote.write_files(&files).await {
        if !report.has_full_disk() {
            return Err(error);
        }
        for (name, content) in pki.crl_files()? {
            report.remote.overwrite_pem(name, &content).await?;
        }
    }
    await_reload(&report.remote).await?;
    say(&format!("  {} rejects the revoked certificates", report.host()));
    Ok(())
}

/// Writes the files, and waits until a running member has loaded them.
pub async fn copy(remote: &Remote, files: &HostFiles) -> Result<(), Failure> {
    remote.write_files(files).await?;
    await_reload(remote).await
}

/// The files' checksums have been verified, so it is enough to count the member's reloads. No clock is involved.
async fn await_reload(remote: &Remote) -> Result<(), Failure> {
    let (mut deadline, mut stamps) = (Deadline::after(RELOAD_MAX), Vec::new());
    loop {
        let member = remote.member_facts().await?;
        let mut missing = "its admin socket does not respond";
        if let Some(status) = &member.status {
            let Some(stamp) = status.certificates_read_ms else { return Ok(()) };
            stamps.push(stamp);
            stamps.dedup();
            missing = match status.certificate_problems.first() {
                Some(problem) => problem,
                None if stamps.len() > RELOADS_NEEDED => return Ok(()),
                None => "it has not read them yet",
            };
            remote.signal_reload().await?;
        } else if member.service.activity != Activity::Running {
            return Ok(());
        }
        if !deadline.pause(&format!("{} to load its certificates", remote.host)).await {
            return Err(remote.failure(format!("it did not load its certificates: {missing}")));
        }
    }
}
