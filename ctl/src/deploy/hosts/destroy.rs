//! `cluster destroy`: saves a last backup, then erases the hosts and the keys.

use std::fs::File;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use futures::future::join_all;

use super::console::{all_succeeded, failure, refuse_if_any, say};
use super::deployment::{CREDENTIALS_FILE, Deployment};
use super::file::{Backups, ClusterFile};
use super::remote::{ETC, SPARE_BYTES};
use super::survey::{Report, Survey};
use super::{abandoned, checks, file_base, state, waits};
use crate::deploy::tls::files::{self, PRIVATE, failed};
use crate::deploy::tls::host_files::{LOCAL_STORE, Variables, shell_word};
use crate::deploy::tls::pki::RECORD_FILES;
use crate::model::failure::Failure;
use crate::process::Interrupt;

pub async fn run(
    deployment: &mut Deployment,
    survey: &Survey,
    wants_backup: bool,
) -> Result<(), Failure> {
    refuse_if_any(&checks::unreachable(survey))?;
    all_succeeded(survey.wanted().map(|report| checks::check_owner(deployment, report)).collect())?;
    if deployment.existing_pki()?.is_none() {
        say("Nothing to destroy: this directory has no keys, and its hosts have no member.");
        return Ok(());
    }
    check_may_destroy(deployment, survey)?;
    let mut source = None;
    if wants_backup && needs_last_backup(deployment, survey) {
        checks::check_cluster(deployment, survey)?;
        source = Some(backup_source(survey)?);
    }
    deployment.confirm(&risks(deployment, survey, source.is_some())).await?;
    abandoned::stop_returned(deployment, survey).await?;
    let mut interrupt = Interrupt::new()?;
    if let Some(source) = source {
        save_last_backup(deployment, survey, source, &mut interrupt).await?;
    }
    deployment.state.is_destroying = true;
    deployment.save()?;
    if let Err(error) = unless_interrupted(&mut interrupt, erase_hosts(deployment, survey)).await {
        return Err(failure(format!(
            "{error}\nThe cluster is partly erased; run quoratectl cluster destroy again"
        )));
    }
    erase_keys(deployment)?;
    say(
        "The cluster is destroyed. cluster.yaml, the package, the audit logs and any other backup store are kept.",
    );
    Ok(())
}

/// Refuses while a stopped etcd, or a member outside `cluster.yaml`, depends on this directory.
fn check_may_destroy(deployment: &Deployment, survey: &Survey) -> Result<(), Failure> {
    if !deployment.state.stopped_etcd.is_empty() {
        return Err(failure(
            "an interrupted takeover has stopped etcd; run quoratectl cluster up first",
        ));
    }
    for departing in survey.departing(deployment) {
        if departing.is_alive {
            return Err(failure(format!(
                "{} serves with the keys of this directory, but is not in cluster.yaml; list it there to destroy it too",
                departing.label
            )));
        }
    }
    Ok(())
}

fn needs_last_backup(deployment: &Deployment, survey: &Survey) -> bool {
    let is_serving = survey.view().is_some();
    // An interrupted run has passed the backup step. A cluster that still serves may have newer writes.
    if deployment.state.is_destroying && !is_serving {
        return false;
    }
    survey.ours().any(Report::has_data)
}

fn risks(deployment: &Deployment, survey: &Survey, has_backup: bool) -> Vec<String> {
    let hosts = Vec::from_iter(survey.ours().map(|report| report.host().to_string())).join(", ");
    let mut risks = vec![format!("the keys in {} are deleted", deployment.tls().display())];
    if !hosts.is_empty() {
        let backup = if has_backup {
            "an unencrypted last backup is saved here"
        } else {
            "no backup is taken"
        };
        risks.push(format!(
            "everything in /var/lib/quorate, /var/backups/quorate and /etc/quorate on {hosts} is deleted; {backup}"
        ));
    }
    for departing in survey.departing(deployment).iter().filter(|departing| !departing.is_reachable)
    {
        risks.push(format!(
            "{} does not respond, and keeps its data and keys; erase it",
            departing.label
        ));
    }
    for path in named_host_files(&deployment.file, &deployment.credentials) {
        risks.push(format!("{path} is deleted on the hosts, and a restore needs it; keep a copy"));
    }
    for host in &deployment.state.abandoned {
        risks.push(format!("{host} may keep the data of an earlier cluster; erase it"));
    }
    risks
}

/// The operator's files in the hosts' `/etc/quorate` that the settings, the backup flags or the credentials name.
fn named_host_files<'a>(file: &'a ClusterFile, credentials: &'a Variables) -> Vec<&'a str> {
    let settings = file.settings.values().filter_map(|value| value.as_str());
    let backups = file.backup.flags.iter().chain(credentials.values()).map(String::as_str);
    let words = settings.chain(backups).flat_map(|value| value.split(['=', ',']));
    words.filter(|word| Path::new(word).starts_with(ETC)).collect()
}

/// A serving member with disk space for a snapshot, preferably the leader. Without a quorum, a stopped member may have
/// newer data than any that runs.
fn backup_source(survey: &Survey) -> Result<&Report, Failure> {
    if survey.view().is_none() {
        return Err(failure(
            "cannot take a last backup, because no member serves; run quoratectl cluster up or recover first, or \
             pass --no-backup",
        ));
    }
    let candidates = survey.serving().filter(|(report, status)| {
        report.facts.disks.data_free_bytes >= status.in_use_bytes / 4 * 5 + SPARE_BYTES
    });
    match candidates.max_by_key(|(_, status)| (status.is_leader, status.revision)) {
        Some((report, _)) => Ok(report),
        None => Err(failure(
            "no serving member has the free disk space for a last backup; take one with quoratectl snapshot save, \
             and pass --no-backup",
        )),
    }
}

/// The other members stop first, so that no write is acknowledged after the snapshot. After a failure or Ctrl-C they
/// start again.
async fn save_last_backup(
    deployment: &mut Deployment,
    survey: &Survey,
    source: &Report,
    interrupt: &mut Interrupt,
) -> Result<(), Failure> {
    let time = chrono::Utc::now().format("%Y%m%dT%H%M%SZ");
    let path = deployment.directory.join(format!("last-backup-{time}.db"));
    let partial = path.with_extension("part");
    let others = survey.ours().filter(|report| report.host() != source.host());
    let running = Vec::from_iter(others.filter(|report| !report.facts.member.is_stopped()));
    say(&format!("Saving a last backup from {}", source.host()));
    let save = async {
        stop_and_download(&running, source, &partial).await?;
        linux::files::rename(&partial, &path).map_err(|error| failed("write", &path, &error))
    };
    if let Err(error) = unless_interrupted(interrupt, save).await {
        let _ = files::remove(&partial);
        return Err(failure(match start_again(deployment, source, &running).await {
            Ok(()) => format!("{error}\nNothing was deleted, and the members were started again"),
            Err(other) => {
                format!("{error}\n{other}\nNothing was deleted; run quoratectl cluster up")
            }
        }));
    }
    let command = restore_command(&deployment.directory, &path, &deployment.backups());
    say(&format!("  {command} brings the data back"));
    Ok(())
}

async fn unless_interrupted(
    interrupt: &mut Interrupt,
    work: impl Future<Output = Result<(), Failure>>,
) -> Result<(), Failure> {
    tokio::select! {
        biased;
        () = interrupt.received() => Err(failure("interrupted")),
        outcome = work => outcome,
    }
}

/// Logs in again, because Ctrl-C also terminates ssh.
async fn start_again(
    deployment: &mut Deployment,
    source: &Report,
    stopped: &[&Report],
) -> Result<(), Failure> {
    say("Starting the members again");
    let hosts = Vec::from_iter(stopped.iter().chain([&source]).map(|report| report.host().clone()));
    deployment.pool.reconnect(&hosts).await?;
    let pool = &deployment.pool;
    let starts =
        stopped.iter().map(async |report| pool.remote(report.host())?.start_member().await);
    all_succeeded(join_all(starts).await)?;
    let source = pool.remote(source.host())?;
    waits::for_quorum(std::slice::from_ref(&source)).await?;
    source.discard_snapshot().await
}

/// The command that sets the destroyed cluster up again, with its backups in the same store.
fn restore_command(directory: &Path, snapshot: &Path, backups: &Backups) -> String {
    let quoted = |path: &Path| shell_word(&path.to_string_lossy());
    let mut command = format!("quoratectl cluster restore --snapshot {}", quoted(snapshot));
    if directory != Path::new(".") {
        command += &format!(" --dir {}", quoted(directory));
    }
    if backups.to != LOCAL_STORE {
        command += " --take-over-store";
    }
    command
}

async fn stop_and_download(
    others: &[&Report],
    source: &Report,
    path: &Path,
) -> Result<(), Failure> {
    let unwritable = |error| failed("write", path, &error);
    let mut file = File::options()
        .write(true)
        .create_new(true)
        .mode(PRIVATE)
        .open(path)
        .map_err(unwritable)?;
    // One at a time: the last leader to stop brings the source up to date for the leadership transfer.
    for report in others {
        report.remote.stop_member().await?;
    }
    let before = source.remote.member_facts().await?;
    source.remote.download_snapshot(&mut file).await?;
    // A single voter keeps its quorum.
    let after = source.remote.member_facts().await?;
    if let (Some(before), Some(after)) = (&before.status, after.serving())
        && before.revision != after.revision
    {
        return Err(source.remote.failure(
            "clients have written during the last backup; stop them, or pass --no-backup",
        ));
    }
    file.sync_all().map_err(unwritable)
}

async fn erase_hosts(deployment: &Deployment, survey: &Survey) -> Result<(), Failure> {
    all_succeeded(join_all(survey.ours().map(|report| report.remote.switch_off())).await)?;
    for report in survey.ours() {
        say(&format!("{}: delete the data, the local backups and the keys", report.host()));
        report.remote.erase(&deployment.file.backup).await?;
    }
    Ok(())
}

/// Files of the operator stay: one of them may be the only key of encrypted backups. The credentials stay as long as
/// the store that they open.
fn erase_keys(deployment: &Deployment) -> Result<(), Failure> {
    let tls = deployment.tls();
    deployment.pki()?.erase()?;
    files::remove(&tls.join(state::NAME))?;
    file_base::erase(&deployment.directory)?;
    if std::fs::remove_dir(&tls).is_err() {
        let unreadable = |error| failed("read", &tls, &error);
        for entry in std::fs::read_dir(&tls).map_err(unreadable)? {
            let path = entry.map_err(unreadable)?.path();
            let reason = if path.ends_with(CREDENTIALS_FILE) {
                "a restore needs the backup store's credentials"
            } else if RECORD_FILES.iter().any(|name| path.ends_with(name)) {
                "a restore with your CA needs the record of issued and revoked certificates"
            } else {
                "quoratectl has not written it"
            };
            say(&format!("Note: {} is kept, because {reason}", path.display()));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restore_command_names_the_directory_and_takes_the_store_back() {
        let plain = restore_command(Path::new("."), Path::new("./a.db"), &Backups::default());
        assert_eq!(plain, "quoratectl cluster restore --snapshot './a.db'");
        let bucket = Backups { to: "s3://bucket".to_owned(), flags: Vec::new() };
        assert_eq!(
            restore_command(Path::new("my prod"), Path::new("my prod/a.db"), &bucket),
            "quoratectl cluster restore --snapshot 'my prod/a.db' --dir 'my prod' --take-over-store"
        );
    }

    #[test]
    fn files_that_a_restore_needs_on_the_hosts_are_named() {
        let text = "hosts: [a]\nbackup: {flags: [--encrypt-to=/etc/quorate/age.pub]}\n\
                    settings: {auth-token: 'jwt,priv-key=/etc/quorate/jwt.key,pub-key=/etc/jwt.pub'}";
        let credentials = [("AWS_CA_BUNDLE".to_owned(), "/etc/quorate/s3.pem".to_owned())].into();
        assert_eq!(
            named_host_files(&ClusterFile::parse(text).unwrap(), &credentials),
            ["/etc/quorate/jwt.key", "/etc/quorate/age.pub", "/etc/quorate/s3.pem"]
        );
    }
}
