//! `cluster rotate-ca --lost-keys`: rebuilds the directory from the hosts.
//!
//! A rotation never needs the old CAs' keys, only their certificates, which the hosts have. So the new directory begins
//! in the middle of a rotation, and `--finish` completes it.

use std::collections::BTreeSet;
use std::path::Path;

use super::console::{failure, refuse_if_any, say};
use super::deployment::{Deployment, Origin};
use super::record::file_differences;
use super::remote::admin::{ListedMember, MemberEntry};
use super::state::Rotation;
use super::survey::{Report, Survey};
use super::{certificates, checks, file, generation, new_file, rotate_ca};
use crate::deploy::tls::files::{self, PUBLIC, failed};
use crate::deploy::tls::ignored_keys;
use crate::deploy::tls::pki::Pki;
use crate::model::failure::Failure;

/// Where the new directory is built, so that `tls` is either missing or complete.
const UNFINISHED_DIRECTORY: &str = "tls.unfinished";

pub async fn run(deployment: &mut Deployment) -> Result<(), Failure> {
    let is_repeated =
        deployment.state.rotation == Some(Rotation::Switched) && deployment.pki().is_ok();
    if !is_repeated {
        rebuild(deployment).await?;
    }
    let survey = generation::catch_up(deployment).await?;
    for report in survey.wanted() {
        checks::check_owner(deployment, report)?;
        checks::check_revocations(deployment, report)?;
    }
    deployment.write_files()?;
    certificates::record_held(deployment, &survey)?;
    rotate_ca::trust_all_cas(deployment, &survey).await?;
    rotate_ca::reissue_for_clients(deployment, &survey).await?;
    for error in &survey.failures {
        say(&format!("Note: {error}; run quoratectl cluster up when the host is back"));
    }
    say(&format!(
        "{0}/root.env works again, and the applications go on working. Issue each one a certificate with quoratectl tls \
         client NAME, and give it that and {0}/ca.pem.\nThen drop the replaced CAs: quoratectl cluster rotate-ca --finish",
        deployment.tls().display()
    ));
    Ok(())
}

async fn rebuild(deployment: &mut Deployment) -> Result<(), Failure> {
    let tls = deployment.tls();
    if std::fs::read_dir(&tls).is_ok_and(|mut entries| entries.next().is_some()) {
        return Err(failure(format!(
            "{} is not empty; move it away if it lacks the cluster's keys, or else omit --lost-keys",
            tls.display()
        )));
    }
    let survey = find_hosts(deployment).await?;
    let set_up = Vec::from_iter(survey.wanted().filter(|report| is_set_up(report)));
    if set_up.is_empty() {
        refuse_if_any(&checks::unreachable(&survey))?;
        return Err(failure(
            "no host has a cluster's certificates; set one up with quoratectl cluster up",
        ));
    }
    for report in &set_up {
        checks::check_clock(report)?;
        if report.has_full_disk() {
            return Err(report.remote.failure("its disk is full; free disk space first"));
        }
    }
    let hosts = Vec::from_iter(deployment.file.hosts.iter().map(ToString::to_string)).join(", ");
    let risk = format!(
        "the cluster on {hosts} gets new CAs, and no other copy of tls can manage it any more"
    );
    let mut risks = vec![risk];
    risks.extend(ignored_keys::risk(&deployment.directory).await);
    deployment.confirm(&risks).await?;

    if deployment.origin == Origin::Hosts {
        // First, so that the operator can correct the path of the organisation's CA.
        files::replace(&deployment.directory.join(file::NAME), &deployment.text, PUBLIC)?;
    }
    let same_ca = rotate_ca::same_ca_risk(deployment, &set_up[0].facts.files.client_cas)?;
    deployment.confirm(&Vec::from_iter(same_ca)).await?;
    let unfinished = deployment.directory.join(UNFINISHED_DIRECTORY);
    files::remove_directory(&unfinished)?;
    if let Err(error) = fill(&unfinished, deployment, &set_up).await {
        files::remove_directory(&unfinished)?;
        return Err(error);
    }
    linux::files::rename(&unfinished, &tls).map_err(|error| failed("create", &tls, &error))?;
    if deployment.origin == Origin::Arguments { Ok(()) } else { deployment.write_file() }
}

/// A removed host keeps its certificate, but not the key.
fn is_set_up(report: &Report) -> bool {
    report.facts.files.checksums.contains_key("tls/peer.key")
}

/// Completes the hosts from the record, or from the member list if the hosts have none.
async fn find_hosts(deployment: &mut Deployment) -> Result<Survey, Failure> {
    let given = Survey::take(deployment).await?;
    deployment.record = generation::newest(given.wanted()).cloned();
    if deployment.origin == Origin::Directory {
        if let Some(record) = &deployment.record {
            let undone = file_differences(&record.applied.parsed()?, &deployment.file);
            if !undone.is_empty() {
                return Err(failure(record.refusal(&undone)));
            }
        }
        return Ok(given);
    }
    let statuses = given.wanted().filter_map(|report| report.facts.member.status.as_ref());
    for listed in statuses.flat_map(|status| &status.members).filter_map(ListedMember::host) {
        let hosts = &mut deployment.file.hosts;
        match hosts.iter_mut().find(|host| host.member.has_address_of(&listed.member)) {
            Some(host) => host.member = listed.member,
            None => hosts.push(listed),
        }
    }
    generation::fetch(deployment)?;
    let all = Survey::take(deployment).await?;
    deployment.record = generation::newest(all.wanted()).cloned();
    generation::fetch(deployment)?;
    Ok(all)
}

/// Creates new CAs that also trust the hosts' CAs, and keep every revocation that any host knows.
async fn fill(
    directory: &Path,
    deployment: &mut Deployment,
    hosts: &[&Report],
) -> Result<(), Failure> {
    let pki = Pki::create(directory, deployment.own_ca()?)?;
    let newest = hosts.iter().find(|report| report.facts.files.record == deployment.record);
    let newest = newest.unwrap_or(&hosts[0]);
    for (ca, bundle_file, crl_file) in [
        (pki.clients(), "tls/ca.pem", "tls/crl.pem"),
        (pki.peers()?, "tls/peer-ca.pem", "tls/peer-crl.pem"),
    ] {
        let mut crls = BTreeSet::new();
        for report in hosts {
            crls.extend(report.remote.read_files([crl_file]).await?);
        }
        let [bundle] = newest.remote.read_files([bundle_file]).await?;
        ca.inherit(&bundle, &String::from_iter(crls))?;
    }
    let mut revocations = BTreeSet::new();
    for report in hosts {
        if !pki.peers()?.has_issued(&report.facts.files.peer_cert) {
            let problem = format!(
                "it belongs to another cluster than {}; give the hosts of one",
                newest.host()
            );
            return Err(report.remote.failure(problem));
        }
        revocations.extend(report.facts.files.revocations.split_inclusive('\n'));
    }
    pki.inherit_revocations(&String::from_iter(revocations))?;
    if let Some(record) = &deployment.record {
        deployment.state = record.state.clone();
        deployment.credentials = record.applied.credentials.clone();
    } else if deployment.origin == Origin::Directory {
        deployment.credentials = new_file::credentials_of_host(newest)?;
    }
    deployment.state.rotation = Some(Rotation::Switched);
    deployment.state.hosts = deployment.known_hosts();
    deployment.state.write(directory)
}
