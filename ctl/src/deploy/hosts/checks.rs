//! The checks of the hosts that come before any change. All problems are reported at once.

use futures::future::join_all;

use super::console::{all_succeeded, failure, refuse_if_any};
use super::deployment::{CREDENTIALS_FILE, Deployment, KEYS_REMEDY};
use super::file::NAME;
use super::remote::DATA;
use super::remote::admin::{MemberList, Status};
use super::revocations::{self, lacks_revocation};
use super::settings::{self, Start};
use super::survey::{Report, Survey};
use super::{situation, state, window};
use crate::data::backup::check_run_flags;
use crate::deploy::tls::host_files::yaml;
use crate::deploy::tls::{ca_directory, own_ca};
use crate::model::failure::Failure;
use crate::output::size;

/// A new certificate is valid from five minutes before the workstation's time.
const CLOCK_SKEW_MAX_S: i64 = 120;

/// The space for the raft log and the package, besides 1.25 times the database.
const FREE_BYTES_MIN: u64 = 1 << 30;

/// What an etcd on a host means to the command.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Etcd {
    Obstacle,
    Source,
}

/// Checks that the file can be applied to each of its hosts, and reads the package's version if a host lacks it.
pub async fn check_hosts(
    deployment: &mut Deployment,
    survey: &Survey,
    etcd: Etcd,
) -> Result<(), Failure> {
    if deployment.state.is_destroying {
        return Err(failure("the cluster is partly erased; run quoratectl cluster destroy again"));
    }
    deployment.read_package()?;
    check_run_flags(&deployment.file.backup.flags)
        .map_err(|error| Failure::Input(format!("the backup flags in {NAME}: {error}")))?;
    let mut problems = outages(survey);
    for report in survey.wanted() {
        let outcomes = [
            check_owner(deployment, report),
            check_clock(report),
            check_revocations(deployment, report),
            check_edits(deployment, report),
            check_empty_host(report, survey.view(), etcd),
            check_installation(deployment, report),
        ];
        problems
            .extend(outcomes.into_iter().filter_map(Result::err).map(|error| error.to_string()));
    }
    refuse_if_any(&problems)?;
    check_routes(survey).await?;
    let lacking = survey.wanted().find(|report| report.lacks_package(deployment));
    if let (Some(report), Some(package)) = (lacking, &mut deployment.package) {
        package.fields = Some(report.remote.inspect_package(&package.path).await?);
    }
    window::check(deployment, survey)
}

/// One line for each host of the file that does not respond.
pub fn unreachable(survey: &Survey) -> Vec<String> {
    let line = |error: &Failure| match error {
        Failure::Connection(_) => {
            format!("{error}; start that host, or remove it from the list of hosts")
        }
        _ => error.to_string(),
    };
    survey.failures.iter().map(line).collect()
}

/// One line for each host of the file that does not respond, or whose disk is full.
pub fn outages(survey: &Survey) -> Vec<String> {
    let mut lines = unreachable(survey);
    for report in survey.wanted().filter(|report| report.has_full_disk()) {
        lines.push(format!(
            "{}: its disk is full ({} free); free disk space for {DATA} and /etc/quorate, or replace the host",
            report.host(),
            size(report.free_bytes())
        ));
    }
    lines
}

/// Checks that the CA that the file names is the one that signs.
pub fn check_own_ca(deployment: &Deployment) -> Result<(), Failure> {
    let Some(ca) = &deployment.file.ca else { return Ok(()) };
    let Some(pki) = deployment.existing_pki()? else { return deployment.own_ca().map(drop) };
    let named = own_ca::read_chain(&deployment.directory.join(&ca.cert))?;
    if deployment.state.rotation.is_some()
        || ca_directory::contains(pki.clients().signing_cert(), &named[0])
    {
        return Ok(());
    }
    Err(failure(format!(
        "{NAME} names another CA than the cluster's; run quoratectl cluster rotate-ca to move to it"
    )))
}

/// Checks that no member awaits an operator's choice between two clusters. A plan would archive one side's writes.
pub fn check_no_conflict(survey: &Survey) -> Result<(), Failure> {
    let reporting =
        survey.ours().filter_map(|report| Some((report, report.facts.member.conflict()?)));
    // A member of the newer cluster knows all members of both sides.
    let best = reporting.min_by_key(|(report, _)| report.facts.member.serving().is_none());
    let Some((report, message)) = best else { return Ok(()) };
    Err(failure(format!("{}: {message}", report.host())))
}

/// Checks that the serving members are the cluster of the state, under the names of the file.
pub fn check_cluster(deployment: &Deployment, survey: &Survey) -> Result<(), Failure> {
    let Some(view) = survey.view() else { return Ok(()) };
    let id = view.cluster_id.as_deref().unwrap_or_default();
    let outcomes = survey.serving().map(|(report, own)| check_same_cluster(report, own, view));
    all_succeeded(outcomes.collect())?;
    if let Some(recorded) = &deployment.state.cluster_id
        && !view.continues(recorded)
    {
        return Err(failure(format!(
            "the hosts serve cluster {id} instead of {recorded}; if you restored it by hand, delete cluster_id \
             in tls/{}. Otherwise they serve an old cluster: stop them",
            state::NAME
        )));
    }
    for report in survey.wanted() {
        check_identity(report, view)?;
    }
    for departing in survey.departing(deployment) {
        if let Some(host) = &departing.host
            && departing.is_alive
            && deployment.file.hosts.iter().any(|wanted| wanted.member.name == host.member.name)
        {
            return Err(failure(format!("{host} still runs; give the new host another name")));
        }
    }
    Ok(())
}

fn check_same_cluster(report: &Report, own: &Status, view: &Status) -> Result<(), Failure> {
    let [own_id, id] = [own, view].map(|status| status.cluster_id.as_deref().unwrap_or_default());
    if own_id == id {
        return Ok(());
    }
    if view.continues(own_id) {
        return Err(report.remote.failure(format!(
            "it runs a member of the old cluster {own_id}, whose later writes the new one lacks; run systemctl stop quorate there, \
             then quoratectl cluster up"
        )));
    }
    Err(report.remote.failure(format!(
        "the hosts serve different clusters, {own_id} here and {id} elsewhere; stop the wrong one and move its data away"
    )))
}

fn check_identity(report: &Report, view: &Status) -> Result<(), Failure> {
    let member = &report.host().member;
    if report.facts.member.serving().is_some_and(|own| own.listed(member).is_none()) {
        return Err(report.remote.failure(
            "it serves as a member under another address; write its address as quoratectl member list shows it",
        ));
    }
    if let Some(listed) = view.listed(member)
        && !listed.name.is_empty()
        && listed.name != member.name
    {
        return Err(failure(format!(
            "the member at {} is named {:?}, and cannot be renamed; write NAME=HOST with that name",
            member.address, listed.name
        )));
    }
    Ok(())
}

/// Checks that the host has no member of which this directory knows nothing.
pub fn check_owner(deployment: &Deployment, report: &Report) -> Result<(), Failure> {
    if report.is_ours || !report.has_member() {
        return Ok(());
    }
    if report.facts.files.peer_cert.is_empty() {
        return Err(report.remote.failure(format!(
            "it has a member of another cluster; stop quorate, and move {DATA}/member away"
        )));
    }
    Err(report.remote.failure(format!(
        "its member has certificates of other CAs than those in {}; {KEYS_REMEDY}",
        deployment.tls().display()
    )))
}

pub fn check_clock(report: &Report) -> Result<(), Failure> {
    let seconds = report.facts.clock_ahead_s.abs();
    if seconds <= CLOCK_SKEW_MAX_S {
        return Ok(());
    }
    let side = if report.facts.clock_ahead_s > 0 { "ahead of" } else { "behind" };
    Err(report.remote.failure(format!(
        "its clock is {seconds} s {side} this machine's; synchronise both with NTP"
    )))
}

/// An older copy of the certificate directory would let a revoked certificate in again. It cannot take over a revocation
/// that the hosts' record lacks.
pub fn check_revocations(deployment: &Deployment, report: &Report) -> Result<(), Failure> {
    if report.is_ours
        && lacks_revocation(
            &revocations::known(deployment, report)?,
            &report.facts.files.revocations,
        )
    {
        return Err(report.remote.failure(
            "it knows of a revocation that this directory tls lacks; use the newest copy of tls and cluster.yaml and \
             repeat your own changes there, or delete /etc/quorate/tls/revoked on the host to undo its revocation",
        ));
    }
    Ok(())
}

fn check_installation(deployment: &Deployment, report: &Report) -> Result<(), Failure> {
    if report.facts.installation.is_present || deployment.package.is_some() {
        return Ok(());
    }
    Err(report.remote.failure(format!(
        "Quorate is not installed; give the Debian package with --package, or as package in {NAME}"
    )))
}

fn check_empty_host(report: &Report, view: Option<&Status>, etcd: Etcd) -> Result<(), Failure> {
    let facts = &report.facts;
    if report.has_member() || !facts.member.is_stopped() {
        return Ok(());
    }
    let has_etcd = !facts.etcd_service.is_off();
    if has_etcd && etcd == Etcd::Obstacle {
        return Err(report.remote.failure(
            "etcd.service is enabled or running; take over its data with quoratectl cluster restore --from-etcd, or \
             disable it",
        ));
    }
    if !has_etcd && facts.has_listener {
        let problem = "port 2379 or 2380 is in use; stop the program that listens there";
        return Err(report.remote.failure(problem));
    }
    let needed_bytes = FREE_BYTES_MIN + view.map_or(0, |view| view.in_use_bytes / 4 * 5);
    if !report.is_ours && facts.disks.data_free_bytes < needed_bytes {
        let (free, needed) = (size(facts.disks.data_free_bytes), size(needed_bytes));
        let problem = format!("{DATA} has {free} of free disk space, and needs {needed}");
        return Err(report.remote.failure(problem));
    }
    Ok(())
}

/// Checks that the file has everything that somebody has changed on the host.
pub fn check_edits(deployment: &Deployment, report: &Report) -> Result<(), Failure> {
    if !report.is_ours {
        return Ok(());
    }
    let mut lost = edited_settings(deployment, report)?;
    let variables = &report.facts.files.backup_variables;
    if !settings::is_unedited(variables) {
        let wanted = situation::backup_variables(deployment, report)?;
        match settings::parse_variables(variables) {
            Ok(present) => lost.extend(settings::edited_variables(present, &wanted).into_keys()),
            Err(line) => lost.push(format!("line {line} of backup.env")),
        }
    }
    if lost.is_empty() || deployment.options.discards_host_edits {
        return Ok(());
    }
    Err(report.remote.failure(format!(
        "/etc/quorate has edits that would be lost: {}; put them into {NAME} or tls/{CREDENTIALS_FILE}, or pass \
         --discard-host-edits",
        lost.join(", ")
    )))
}

fn edited_settings(deployment: &Deployment, report: &Report) -> Result<Vec<String>, Failure> {
    let files = &report.facts.files;
    // The package's own file is still there if a run was interrupted before the member's first start.
    if settings::is_unedited(&files.settings) || !files.settings.contains("tls/peer.pem") {
        return Ok(Vec::new());
    }
    let Some(present) = files.parsed_settings() else {
        return Ok(vec!["an invalid quorate.yaml".to_owned()]);
    };
    let wanted = settings::member_settings(&deployment.file, &report.host().member, Start::Join);
    let edits = settings::edited_settings(present, &wanted);
    if edits.contains_key("data-dir") || edits.contains_key("wal-dir") {
        let problem =
            format!("its data-dir or wal-dir is not {DATA}; move or mount the data there");
        return Err(report.remote.failure(problem));
    }
    Ok(edits.keys().map(|key| yaml(key).trim().to_owned()).collect())
}

/// Tries the peer ports between each new host and the others.
async fn check_routes(survey: &Survey) -> Result<(), Failure> {
    let mut attempts = Vec::new();
    for from in survey.wanted() {
        for to in survey.wanted() {
            if from.host() != to.host() && !(from.is_ours && to.is_ours) {
                attempts.push(from.remote.check_route(&to.host().member.address));
            }
        }
    }
    all_succeeded(join_all(attempts).await).map(drop)
}
