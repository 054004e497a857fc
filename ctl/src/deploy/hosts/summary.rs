//! What `cluster up` prints last: the members, what needs attention, and how to connect.

use std::time::Duration;

use super::console::say;
use super::deadline::Deadline;
use super::deployment::Deployment;
use super::file::Host;
use super::remote::admin::{ListedMember, MemberEntry, MemberList, Status};
use super::survey::Survey;
use super::{abandoned, store_owner, waits};
use crate::model::failure::Failure;
use crate::output::{Align, columns};

/// How long the summary waits for the first backup, and for the members to see each other.
const FIRST_BACKUP_MAX: Duration = Duration::from_secs(20);

pub const NO_BACKUP: &str =
    "the cluster has no recent backup; see journalctl -u quorate-backup on the hosts";

pub async fn print(
    deployment: &Deployment,
    survey: &Survey,
    has_changed: bool,
) -> Result<(), Failure> {
    let mut deadline = Deadline::after(FIRST_BACKUP_MAX);
    let (_, mut status) = waits::for_quorum(&survey.remotes()).await?;
    while has_changed
        && !is_settled(deployment, &status)
        && deadline.pause("the first backup").await
    {
        (_, status) = waits::for_quorum(&survey.remotes()).await?;
    }
    let mut rows = Vec::from_iter(status.members.iter().map(row));
    rows.sort();
    let titles = ["NAME", "ADDRESS", "ROLE", "QUORATE", "ZONE"].map(|title| (title, Align::Left));
    let id = status.cluster_id.unwrap_or_default();
    let health = status.health.map(|verdict| verdict.to_string()).unwrap_or_default();
    say(&format!("\nCluster {id} is {health}.\n{}", columns(&titles, &rows)));

    let mut all = status.advice;
    if status.last_backup.is_none() {
        all.push(NO_BACKUP.to_owned());
    }
    all.extend(notes(deployment));
    all.extend(deployment.state.abandoned.iter().map(abandoned::notice));
    for note in all {
        say(&format!("Note: {note}"));
    }
    let tls = deployment.tls();
    let tls = tls.strip_prefix(".").unwrap_or(&tls).display();
    say(&format!("Keep {tls} private, and keep a copy: it holds the CA keys. To connect as root:"));
    say(&format!("  source {tls}/root.env && quoratectl status"));
    Ok(())
}

/// What the operator has chosen, and should not forget.
pub fn notes(deployment: &Deployment) -> Vec<String> {
    let mut notes = Vec::new();
    if deployment.has_read_only_store() {
        notes.push(store_owner::read_only_notice(deployment));
    } else if deployment.file.backup.directory().is_some() {
        let note =
            "backups in a directory of the hosts are lost with them; set a bucket in cluster.yaml";
        notes.push(note.to_owned());
    }
    if deployment.state.rotation.is_some() {
        let note = "the old CAs are still trusted; see quoratectl cluster rotate-ca --finish";
        notes.push(note.to_owned());
    }
    notes
}

fn is_settled(deployment: &Deployment, status: &Status) -> bool {
    let has_role =
        |host: &Host| status.listed(&host.member).is_none_or(|it| it.is_replica == host.is_replica);
    status.last_backup.is_some()
        && deployment.file.hosts.iter().all(has_role)
        && status.members.iter().all(|listed| listed.is_alive == Some(true))
}

fn row(listed: &ListedMember) -> Vec<String> {
    let address = listed.host().map(|host| host.member.address).unwrap_or_default();
    let version = listed.version.clone().unwrap_or_default();
    let zone = listed.zone.clone().unwrap_or_default();
    vec![listed.name.clone(), address, listed.role().to_owned(), version, zone]
}
