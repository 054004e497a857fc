//! `cluster restore --from-etcd`: takes over the etcd that runs on the hosts.
//!
//! The data comes from the files of the stopped members. A snapshot would need etcd's credentials, and would lack the v2
//! keys and the writes between the snapshot and the stop. Until the import is complete, any failure starts etcd again.

use futures::future::join_all;

use super::{confirm_and_install, prepare};
use crate::deploy::hosts::console::{all_succeeded, failure, say};
use crate::deploy::hosts::deployment::Deployment;
use crate::deploy::hosts::file::Host;
use crate::deploy::hosts::remote::Remote;
use crate::deploy::hosts::remote::etcd::{EtcdFiles, EtcdLog};
use crate::deploy::hosts::state::PendingRestore;
use crate::deploy::hosts::steps::Executor;
use crate::deploy::hosts::survey::Survey;
use crate::model::failure::Failure;
use crate::output::size;

const QUOTA: &str = "quota-backend-bytes";
const DEFAULT_QUOTA_BYTES: u64 = 2 << 30;

/// Asks, stops etcd, and leaves its data on one host, as a restore that only has to start the members.
pub async fn begin(executor: &mut Executor<'_>) -> Result<(), Failure> {
    let survey = executor.survey;
    if let Some(report) = survey.ours().find(|report| report.has_member()) {
        return Err(report
            .remote
            .failure("it has a Quorate member already; run quoratectl cluster up"));
    }
    let mut members = Vec::new();
    for report in survey.wanted().filter(|report| !report.facts.etcd_service.is_off()) {
        let files = report.remote.find_etcd().await?;
        let bytes = report.remote.etcd_database_bytes(&files).await?;
        if bytes > DEFAULT_QUOTA_BYTES && !executor.deployment.file.settings.contains_key(QUOTA) {
            executor.deployment.write_file()?;
            return Err(report.remote.failure(format!(
                "etcd's database has {}, more than the default quota; put {QUOTA} into the settings of cluster.yaml",
                size(bytes)
            )));
        }
        members.push((&report.remote, files));
    }
    if members.is_empty() {
        return Err(failure(
            "no host runs etcd.service; start it, or restore its snapshot with --snapshot",
        ));
    }
    let hosts = Vec::from_iter(members.iter().map(|(remote, _)| remote.host.clone()));
    let mut risks = prepare(executor.deployment, survey).await?;
    risks.push(format!(
        "etcd is stopped and disabled on {}; its clients then need a certificate from quoratectl tls client",
        Vec::from_iter(hosts.iter().map(ToString::to_string)).join(", ")
    ));
    confirm_and_install(executor, &risks).await?;

    let deployment = &mut *executor.deployment;
    deployment.state.stopped_etcd = hosts;
    deployment.save()?;
    match import(&members).await {
        Ok(source) => {
            deployment.state.stopped_etcd.clear();
            deployment.state.restore = Some(PendingRestore { source, is_cleared: true });
            deployment.save()
        }
        Err(error) => Err(roll_back(deployment, &error.to_string()).await),
    }
}

/// Fails if a takeover was interrupted, after starting etcd again.
pub async fn roll_back_interrupted(deployment: &mut Deployment) -> Result<(), Failure> {
    if deployment.state.stopped_etcd.is_empty() {
        return Ok(());
    }
    let cause = "a takeover was interrupted; run quoratectl cluster restore --from-etcd again";
    Err(roll_back(deployment, cause).await)
}

/// Fails if etcd has been started since an import that has not served yet, after archiving that import.
pub async fn discard_outdated(deployment: &mut Deployment, survey: &Survey) -> Result<(), Failure> {
    let is_import_serving = survey.view().is_some();
    let is_etcd_off = survey.wanted().all(|report| report.facts.etcd_service.is_off());
    if is_import_serving || is_etcd_off {
        return Ok(());
    }
    for report in survey.ours() {
        report.remote.archive().await?;
    }
    deployment.state.restore = None;
    deployment.save()?;
    Err(failure(
        "etcd has been started since its data was copied, and may have newer writes; run quoratectl cluster restore \
         --from-etcd again",
    ))
}

/// Returns the host that has the imported data.
async fn import(members: &[(&Remote, EtcdFiles)]) -> Result<Host, Failure> {
    say("Stopping etcd");
    all_succeeded(join_all(members.iter().map(|(remote, _)| remote.stop_etcd())).await)?;
    say("Importing etcd's data");
    let imports = members.iter().map(|(remote, files)| remote.import_etcd(files));
    let (source, files) = &members[newest(&all_succeeded(join_all(imports).await)?)?];
    source.commit_import().await?;
    all_succeeded(join_all(members.iter().map(|(remote, _)| remote.discard_import())).await)?;
    say(&format!("  etcd's own files stay on the hosts, such as {}", files.snap));
    Ok(source.host.clone())
}

/// The position of the log that has every acknowledged write.
fn newest(logs: &[EtcdLog]) -> Result<usize, Failure> {
    if let Some(log) = logs.iter().find(|log| log.members != logs.len()) {
        return Err(failure(format!(
            "etcd's cluster has {} members, but {} of the hosts run etcd; list exactly the hosts of one cluster in \
             cluster.yaml, and remove its dead members with etcdctl member remove",
            log.members,
            logs.len()
        )));
    }
    Ok((0..logs.len()).max_by_key(|place| logs[*place].end).expect("a host runs etcd"))
}

/// Starts etcd again, and returns the error to report.
async fn roll_back(deployment: &mut Deployment, cause: &str) -> Failure {
    let mut outcomes = Vec::new();
    for host in &deployment.state.stopped_etcd {
        outcomes.push(roll_back_host(deployment, host).await);
    }
    if outcomes.iter().all(Result::is_ok) {
        deployment.state.stopped_etcd.clear();
        outcomes.push(deployment.save());
    }
    match all_succeeded(outcomes) {
        Ok(_) => failure(format!("{cause}\netcd was started again, with its data unchanged")),
        Err(error) => {
            failure(format!("{cause}\n{error}\nRun the command again to start etcd on all hosts"))
        }
    }
}

async fn roll_back_host(deployment: &Deployment, host: &Host) -> Result<(), Failure> {
    let remote = deployment.pool.remote(host)?;
    // First, because the import may have filled etcd's disk.
    let discarded = remote.discard_import().await;
    remote.start_etcd().await?;
    discarded.and(remote.archive().await)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn highest_term_wins_among_all_members_of_one_cluster() {
        let logs = [(2, 90), (3, 41), (3, 40)].map(|end| EtcdLog { members: 3, end: Some(end) });
        assert_eq!(newest(&logs).unwrap(), 1);
        assert!(newest(&logs[..2]).is_err(), "a member goes on running");
        let single = EtcdLog { members: 1, end: None };
        assert_eq!(newest(&[single]).unwrap(), 0);
        assert!(newest(&[single; 3]).is_err(), "three clusters");
    }
}
