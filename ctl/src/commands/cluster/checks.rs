//! The checks of the hosts that come before any change. All problems are reported at once.

use futures::future::try_join_all;

use super::deployment::{CREDENTIALS_FILE, Deployment};
use super::facts::Status;
use super::file::NAME;
use super::settings::{self, Start};
use super::ssh::printable;
use super::state;
use super::survey::{Report, Survey};
use crate::commands::status::now_s;
use crate::commands::tls::host_files::yaml;
use crate::model::failure::Failure;
use crate::output::size;

/// A new certificate is valid from five minutes before the workstation's time.
const CLOCK_SKEW_MAX_S: i64 = 120;

/// The space for the raft log and the package, besides 1.25 times the database.
const FREE_BYTES_MIN: u64 = 1 << 30;

/// Checks each host of the file, and that the new ones can reach the others.
///
/// # Errors
/// One line for each problem.
pub async fn check_hosts(deployment: &Deployment, survey: &Survey) -> Result<(), Failure> {
    let unreachable =
        |failure| format!("{failure}; start that host, or remove it from the list of hosts");
    let mut problems: Vec<String> = survey.failures.iter().map(unreachable).collect();
    let wanted =
        Vec::from_iter(survey.reports.iter().filter(|it| deployment.wants(&it.host.member)));
    let revocations =
        deployment.existing_pki()?.map(|pki| pki.revocations()).transpose()?.unwrap_or_default();
    for report in &wanted {
        let own = match report.is_ours {
            true => {
                lost_revocation(&revocations, report).or_else(|| lost_edits(deployment, report))
            }
            false => obstacle_on_new_host(deployment, report, survey.view()),
        };
        let all = own.into_iter().chain(obstacle(deployment, report));
        problems.extend(all.map(|problem| format!("{}: {}", report.host, printable(&problem))));
    }
    if problems.is_empty() {
        problems =
            try_join_all(wanted.iter().map(|from| blocked_peers(from, &wanted))).await?.concat();
    }
    match problems.is_empty() {
        true => Ok(()),
        false => Err(Failure::Other(problems.join("\n"))),
    }
}

/// Checks that the serving members are the cluster of the state, under the names of the file.
///
/// # Errors
/// The first problem.
pub fn check_cluster(deployment: &Deployment, survey: &Survey) -> Result<(), Failure> {
    let Some(view) = survey.view() else { return Ok(()) };
    let id = |status: &Status| printable(status.cluster_id.as_deref().unwrap_or_default());
    let serving =
        || survey.ours().filter_map(|report| Some((&report.host, report.facts.serving()?)));
    if serving().any(|(_, status)| id(status) != id(view)) {
        let all = serving().map(|(host, status)| format!("{host} serves {}", id(status)));
        return Err(Failure::Other(format!(
            "the hosts serve different clusters: {}; stop the wrong one and move its data away",
            Vec::from_iter(all).join(", ")
        )));
    }
    let recorded = deployment.state.cluster_id.as_ref();
    if let Some(recorded) =
        recorded.filter(|it| **it != id(view) && !view.recovered_from.contains(it))
    {
        return Err(Failure::Other(format!(
            "the hosts serve cluster {} instead of {recorded}; if you restored it by hand, delete cluster_id in tls/{}",
            id(view),
            state::NAME
        )));
    }
    for host in &deployment.file.hosts {
        let own = survey.of(host).and_then(|report| report.facts.serving());
        if own.is_some_and(|own| own.listed(&host.member).is_none()) {
            return Err(Failure::Other(format!(
                "{host} serves as a member under another address; write its address as quoratectl member list shows it"
            )));
        }
        let name = &host.member.name;
        let renamed =
            view.listed(&host.member).filter(|it| !it.name.is_empty() && it.name != *name);
        if let Some(listed) = renamed {
            return Err(Failure::Other(format!(
                "the member at {} is named {:?}, and cannot be renamed; write NAME=HOST with that name",
                host.member.address, listed.name
            )));
        }
    }
    let is_name_wanted = |name| deployment.file.hosts.iter().any(|host| host.member.name == name);
    let departing =
        survey.departing(deployment).into_iter().filter(|it| it.is_alive).filter_map(|it| it.host);
    match departing.into_iter().find(|host| is_name_wanted(host.member.name.clone())) {
        None => Ok(()),
        Some(host) => {
            Err(Failure::Other(format!("{host} still runs; give the new host another name")))
        }
    }
}

fn obstacle(deployment: &Deployment, Report { facts, .. }: &Report) -> Option<String> {
    if !facts.has("systemd") {
        Some("it does not run systemd; see the installation guide for other hosts".to_owned())
    } else if facts.clock_ahead_s.abs() > CLOCK_SKEW_MAX_S {
        let (seconds, side) = (
            facts.clock_ahead_s.abs(),
            if facts.clock_ahead_s > 0 { "ahead of" } else { "behind" },
        );
        Some(format!("its clock is {seconds} s {side} this machine's; synchronise both with NTP"))
    } else if !facts.has("program") && deployment.package.is_none() {
        Some(format!(
            "Quorate is not installed; give the Debian package with --package, or as package in {NAME}"
        ))
    } else {
        None
    }
}

fn obstacle_on_new_host(
    deployment: &Deployment,
    report: &Report,
    view: Option<&Status>,
) -> Option<String> {
    let facts = &report.facts;
    let needed = FREE_BYTES_MIN + view.map_or(0, |view| view.in_use_bytes / 4 * 5);
    let free = facts.free_bytes();
    if facts.has("tls/peer.pem") && (facts.has("database") || facts.status.is_some()) {
        Some(format!(
            "it runs a member with certificates of other CAs than those in {}; run this command beside that \
             cluster's directory tls, or stop the member and move /var/lib/quorate/member away",
            deployment.tls().display()
        ))
    } else if facts.has("database") || facts.status.is_some() {
        Some("it has a member of another cluster; stop quorate, and move /var/lib/quorate/member away".to_owned())
    } else if facts.has("etcd") {
        Some("etcd.service is enabled or running; disable it, or see quoratectl migrate for its data".to_owned())
    } else if facts.has("listeners") {
        Some("port 2379 or 2380 is in use; stop the program that listens there".to_owned())
    } else if free < needed {
        Some(format!(
            "/var/lib/quorate has {} of free disk space, and needs {}",
            size(free),
            size(needed)
        ))
    } else {
        None
    }
}

/// An older copy of the certificate directory would let a revoked certificate in again.
fn lost_revocation(own: &str, Report { facts, .. }: &Report) -> Option<String> {
    let is_unexpired =
        |line: &&str| line.rsplit(' ').next().and_then(|s| s.parse().ok()) >= Some(now_s());
    let lost =
        facts.field("tls/revoked").lines().filter(is_unexpired).any(|line| !own.contains(line));
    lost.then(|| {
        "it knows of a revocation that this directory tls lacks; use the newest copy of tls, or delete \
         /etc/quorate/tls/revoked there to undo the revocation"
            .to_owned()
    })
}

/// What somebody has changed on the host, and the file does not have.
fn lost_edits(deployment: &Deployment, Report { host, facts, .. }: &Report) -> Option<String> {
    let is_edited = |name| !settings::is_unedited(facts.field(name));
    let mut lost = Vec::new();
    // The package's own file is still there if a run was interrupted before the member's first start.
    if is_edited("quorate.yaml") && facts.field("quorate.yaml").contains("tls/peer.pem") {
        let wanted = settings::member_settings(&deployment.file, &host.member, Start::Join);
        let edits = facts.settings().map(|present| settings::edited_settings(present, &wanted));
        if edits
            .as_ref()
            .is_some_and(|edits| edits.contains_key("data-dir") || edits.contains_key("wal-dir"))
        {
            return Some(
                "its data-dir or wal-dir is not /var/lib/quorate; move or mount the data there"
                    .to_owned(),
            );
        }
        match edits {
            Some(edits) => lost.extend(edits.keys().map(|key| yaml(key).trim().to_owned())),
            None => lost.push("an invalid quorate.yaml".to_owned()),
        }
    }
    if is_edited("backup.env") {
        let wanted = settings::backup_variables(&deployment.file.backup, &deployment.credentials);
        match settings::parse_variables(facts.field("backup.env")) {
            Ok(present) => lost.extend(settings::edited_variables(present, &wanted).into_keys()),
            Err(line) => lost.push(format!("line {line} of backup.env")),
        }
    }
    (!lost.is_empty() && !deployment.options.discards_host_edits).then(|| {
        format!(
            "/etc/quorate has edits that would be lost: {}; put them into {NAME} or tls/{CREDENTIALS_FILE}, or pass \
             --discard-host-edits",
            lost.join(", ")
        )
    })
}

/// Tries the peer ports between a new host and the others.
async fn blocked_peers(from: &Report, all: &[&Report]) -> Result<Vec<String>, Failure> {
    let others = all.iter().filter(|to| to.host != from.host && !(to.is_ours && from.is_ours));
    let words = Vec::from_iter(
        ["reach"].into_iter().chain(others.map(|to| to.host.member.address.as_str())),
    );
    if words.len() == 1 {
        return Ok(Vec::new());
    }
    let blocked = printable(&from.host.call(&words).run().await?);
    let problem = |to| {
        format!("{}: cannot reach port 2380 of {to}; check the address and the firewall", from.host)
    };
    Ok(blocked.lines().map(problem).collect())
}
