//! `cluster restore`: replaces the cluster's data with a backup or a snapshot.
//!
//! The snapshot is complete and verified on one host before any member stops. That host's member restores it through
//! `--restore-file`, and the others join, so there is one cluster whichever stores the hosts have.

use std::path::PathBuf;

use clap::Args;
use serde_json::Value;

use super::deployment::{Deployment, say};
use super::facts::Facts;
use super::file::Host;
use super::plan::Departing;
use super::settings::Start;
use super::ssh::{file_checksum, printable};
use super::state::PendingRestore;
use super::steps::{Executor, report_archive};
use super::up::{self, Mode};
use super::waits;
use crate::commands::tls::files;
use crate::model::failure::Failure;
use crate::output::size;

/// The disk space that a member needs besides its database.
const SPARE_BYTES: u64 = 128 << 20;

/// Which data to restore. By default the newest backup.
#[derive(Args, Debug)]
pub struct Source {
    /// Restore this snapshot file instead of a backup
    #[arg(long, value_name = "path",
        conflicts_with_all = ["id", "revision", "time", "line", "identity_file", "from_host"])]
    snapshot: Option<PathBuf>,
    /// Restore the backup with this ID
    #[arg(long, value_name = "id", conflicts_with_all = ["revision", "time"])]
    id: Option<String>,
    /// Restore the state at exactly this revision
    #[arg(long, value_name = "number", conflicts_with = "time")]
    revision: Option<u64>,
    /// Restore the last backup taken at or before this time, such as 2026-01-31T12:00:00Z
    #[arg(long, value_name = "time")]
    time: Option<String>,
    /// Restore from this timeline (LINE in backup list) instead of the newest
    #[arg(long, value_name = "number")]
    line: Option<u64>,
    /// File with the age private key of encrypted backups
    #[arg(long, value_name = "path")]
    identity_file: Option<PathBuf>,
    /// Read the backups on this host; by default on the host that has the newest one
    #[arg(long, value_name = "host")]
    from_host: Option<String>,
}

/// Restores, and then applies the file.
///
/// # Errors
/// When the data cannot be read, the operator declines, or a step fails.
pub async fn run(deployment: &mut Deployment, source: &Source) -> Result<(), Failure> {
    let survey = up::checked_survey(deployment).await?;
    // The snapshot of a restore that has not begun is about to be replaced.
    deployment.state.restore.take_if(|pending| !pending.is_cleared);
    deployment.write_files()?;
    let mut executor = Executor { deployment, survey: &survey };
    executor.record_certificates()?;
    let hosts = executor.deployment.file.hosts.clone();
    for host in &hosts {
        say(&format!("{host}: check the package and the settings"));
        executor.prepare(host, Start::Join).await?;
    }
    let (host, what) = match &source.snapshot {
        Some(path) => {
            say(&format!("{}: upload and verify the snapshot", hosts[0]));
            let found = hosts[0]
                .call(&["upload_snapshot", &file_checksum(path)?])
                .upload(path)
                .run()
                .await?;
            let found: Value = serde_json::from_str(&found).unwrap_or_default();
            (hosts[0].clone(), format!("revision {} from {}", found["revision"], path.display()))
        }
        None => export(&executor, source).await?,
    };
    let mut risks = vec![match survey.view() {
        Some(_) => format!(
            "the running cluster stops, and continues at {what}; all later writes are lost to clients"
        ),
        None => format!("the cluster continues at {what}; any later writes are lost to clients"),
    }];
    if survey.view().is_none() && survey.ours().any(|report| report.facts.has("database")) {
        risks.push(
            "a host still has data, which may be newer; quoratectl cluster recover would keep it"
                .to_owned(),
        );
    }
    risks.extend(survey.departing(executor.deployment).iter().map(Departing::risk));
    if let Err(refusal) =
        check_space(&host, &hosts).await.and_then(|()| executor.deployment.confirm(&risks))
    {
        host.call(&["discard_snapshot"]).run().await?;
        return Err(refusal);
    }
    executor.deployment.state.restore = Some(PendingRestore { source: host, is_cleared: false });
    executor.deployment.save()?;
    finish(&mut executor).await?;
    up::run(deployment, Mode::Apply).await
}

/// Continues an interrupted restore. If the old cluster still serves, it may have new writes, so the restore is canceled.
///
/// # Errors
/// When the operator declines, or a step fails.
pub async fn resume(deployment: &mut Deployment) -> Result<(), Failure> {
    let Some(pending) = deployment.state.restore.clone() else { return Ok(()) };
    let survey = up::checked_survey(deployment).await?;
    if !pending.is_cleared && survey.view().is_some() {
        say(
            "A restore was interrupted while the cluster still served. It is canceled; run cluster restore again if you need it.",
        );
        if let Some(report) = survey.of(&pending.source) {
            report.host.call(&["cancel_restore"]).run().await?;
        }
        deployment.state.restore = None;
        return deployment.save();
    }
    if !pending.is_cleared {
        deployment.confirm(&[
            "an interrupted restore continues, and archives the data of all hosts".to_owned(),
        ])?;
    }
    deployment.write_files()?;
    finish(&mut Executor { deployment, survey: &survey }).await
}

/// The old data stays on disk, so each host needs space for a second database.
async fn check_space(source: &Host, hosts: &[Host]) -> Result<(), Failure> {
    let snapshot_bytes: u64 =
        source.call(&["snapshot_bytes"]).run().await?.trim().parse().unwrap_or_default();
    let needed = snapshot_bytes / 4 * 5 + SPARE_BYTES;
    for host in hosts {
        let free = Facts::probe(host).await?.free_bytes();
        if free < needed {
            let (free, needed) = (size(free), size(needed));
            return Err(Failure::Other(format!(
                "{host}: /var/lib/quorate has {free} of free disk space, and the restore needs {needed}"
            )));
        }
    }
    Ok(())
}

/// Completes the confirmed restore of the state.
async fn finish(executor: &mut Executor<'_>) -> Result<(), Failure> {
    let Some(PendingRestore { source, is_cleared }) = executor.deployment.state.restore.clone()
    else {
        return Ok(());
    };
    let hosts = executor.deployment.file.hosts.clone();
    let is_source = |host: &Host| host.member.has_address_of(&source.member);
    if !hosts.iter().any(is_source) {
        let text =
            format!("an interrupted restore needs {source}; run quoratectl cluster restore again");
        return Err(Failure::Other(text));
    }
    if !is_cleared {
        say("Stopping all members");
        report_archive(&source, &source.call(&["clear_for_restore", "true"]).run().await?);
        for departing in
            executor.survey.departing(executor.deployment).into_iter().filter_map(|it| it.host)
        {
            executor.retire(&departing).await?;
        }
        for host in hosts.iter().filter(|host| !is_source(host)) {
            report_archive(host, &host.call(&["clear_for_restore", "false"]).run().await?);
        }
        executor.deployment.state.restore =
            Some(PendingRestore { source: source.clone(), is_cleared: true });
        executor.deployment.save()?;
    }
    say(&format!("Restoring on {source}; the other members join it"));
    for host in &hosts {
        if Facts::of_member(host).await?.status.is_none() {
            executor.prepare(host, Start::Join).await?;
            host.call(&["restart"]).run().await?;
        }
    }
    let wait = executor.deployment.options.wait;
    let is_over = |facts: &Facts| facts.serving().is_some() || facts.has("refused");
    let status = waits::for_member(&source, wait, is_over).await?;
    source.call(&["check_restore"]).run().await?;
    executor.deployment.state.restore = None;
    executor.record_cluster(&status)?;
    for host in &hosts {
        waits::for_member(host, wait, |facts| facts.serving().is_some()).await?;
    }
    Ok(())
}

/// Writes the chosen backup as a snapshot on one host. Returns that host, and what the snapshot holds.
async fn export(executor: &Executor<'_>, source: &Source) -> Result<(Host, String), Failure> {
    let (host, words) = (host_with_backups(executor, source).await?, source.flags());
    say(&format!("{host}: read and verify the backup"));
    let words =
        Vec::from_iter(["export_snapshot"].into_iter().chain(words.iter().map(String::as_str)));
    let mut variables = executor.deployment.credentials.clone();
    if let Some(path) = &source.identity_file {
        variables.insert("QUORATE_BACKUP_IDENTITY".to_owned(), files::read(path)?);
    }
    let exported = executor.in_store(&host, &words).variables(&variables).transfer().run().await;
    let exported =
        exported.map_err(|failure| match executor.deployment.file.backup.directory() {
            Some(_) => {
                Failure::Other(format!("{failure}; --from-host reads another host's backups"))
            }
            None => failure,
        })?;
    let backup: Value = serde_json::from_str(&exported).unwrap_or_default();
    for warning in backup["warnings"].as_array().into_iter().flatten().filter_map(Value::as_str) {
        say(&format!("Warning: {}", printable(warning)));
    }
    if backup.get("lost").is_some() {
        say("Warning: a newer backup is damaged, so an older one is used");
    }
    let time = backup["time"].as_str().unwrap_or_default();
    Ok((host, printable(&format!("revision {} from the backup of {time}", backup["revision"]))))
}

/// Each host may have a store of its own. Revisions only rise, also across restores, so the newest backup has the
/// highest revision.
async fn host_with_backups(executor: &Executor<'_>, source: &Source) -> Result<Host, Failure> {
    let file = &executor.deployment.file;
    if let Some(name) = &source.from_host {
        let host = file
            .hosts
            .iter()
            .find(|host| [&host.member.name, &host.member.address].contains(&name));
        return host
            .cloned()
            .ok_or_else(|| Failure::Arguments(format!("cluster.yaml has no host {name:?}")));
    }
    let mut best: Option<(i64, &Host)> = None;
    let candidates =
        if file.backup.directory().is_some() { &file.hosts[..] } else { &file.hosts[..1] };
    for host in candidates {
        let backups = executor.list_backups(host).await?;
        let has_id =
            source.id.as_ref().is_none_or(|id| backups.iter().any(|it| it["id"] == id.as_str()));
        let revision = backups.iter().filter_map(|backup| backup["revision"].as_i64()).max();
        if let Some(revision) =
            revision.filter(|it| has_id && best.is_none_or(|(highest, _)| *it > highest))
        {
            best = Some((revision, host));
        }
    }
    best.map(|(_, host)| host.clone()).ok_or_else(|| {
        Failure::Other(format!(
            "no host finds such a backup in {}; if the backups are elsewhere, run quoratectl backup export there \
             and pass its file with --snapshot",
            file.backup.to
        ))
    })
}

impl Source {
    /// The flags of `backup export`.
    fn flags(&self) -> Vec<String> {
        let number = |value: Option<u64>| value.map(|value| value.to_string());
        let values = [
            ("id", self.id.clone()),
            ("revision", number(self.revision)),
            ("time", self.time.clone()),
            ("line", number(self.line)),
        ];
        values
            .into_iter()
            .filter_map(|(name, value)| Some(format!("--{name}={}", value?)))
            .collect()
    }
}
