//! `cluster restore --from-etcd`: takes over the etcd that runs on the hosts.
//!
//! The data comes from the files of the stopped members. A snapshot would need etcd's credentials, and would lack the v2
//! keys and the writes between the snapshot and the stop. Until the import is complete, any failure starts etcd again.

use futures::future::join_all;

use super::{confirm_and_install, prepare};
use crate::deploy::hosts::console::{all_succeeded, failure, say};
use crate::deploy::hosts::deployment::Deployment;
use crate::deploy::hosts::etcd_settings::{self, EtcdSettings, QUOTA};
use crate::deploy::hosts::file::{self, ClusterFile, Host, NAME};
use crate::deploy::hosts::remote::Remote;
use crate::deploy::hosts::remote::etcd::{EtcdLog, RunningEtcd};
use crate::deploy::hosts::state::PendingRestore;
use crate::deploy::hosts::steps::Executor;
use crate::deploy::hosts::survey::Survey;
use crate::deploy::tls::ca_directory;
use crate::deploy::tls::files::{self, PUBLIC};
use crate::deploy::tls::host_files::yaml;
use crate::model::failure::Failure;
use crate::output::size;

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
        members.push((&report.remote, report.remote.find_etcd().await?));
    }
    if members.is_empty() {
        return Err(failure(
            "no host runs etcd.service; start it, or restore its snapshot with --snapshot",
        ));
    }
    let hosts = Vec::from_iter(members.iter().map(|(remote, _)| remote.host.clone()));
    let settings = Vec::from_iter(members.iter().map(|(_, etcd)| &etcd.settings));
    let effect = effect_on_clients(executor.deployment, &members)?;
    executor.deployment.write_file()?;
    inherit_settings(executor.deployment, &settings)?;
    check_quota(executor.deployment, &members).await?;
    let mut risks = prepare(executor.deployment, survey).await?;
    let names = Vec::from_iter(hosts.iter().map(ToString::to_string)).join(", ");
    risks.push(format!("etcd is stopped and disabled on {names}; {effect}"));
    let dropped = etcd_settings::dropped(&settings, &executor.deployment.file.settings);
    if !dropped.is_empty() {
        risks.push(format!(
            "these settings of etcd are not kept: {}; see settings in {NAME}",
            Vec::from_iter(dropped).join(", ")
        ));
    }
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

/// What etcd's clients need afterwards. Fails if the new cluster would accept certificates that etcd rejects.
fn effect_on_clients(
    deployment: &Deployment,
    members: &[(&Remote, RunningEtcd)],
) -> Result<&'static str, Failure> {
    let own_ca = match deployment.existing_pki()? {
        Some(pki) => pki.clients().signing_cert().to_owned(),
        None => deployment.own_ca()?.map(|ca| ca.pair.cert_pem).unwrap_or_default(),
    };
    let mut keeps_ca = true;
    for (remote, etcd) in members {
        if !ca_directory::contains(&etcd.client_cas, &own_ca) {
            keeps_ca = false;
        } else if let Some(filter) = etcd.settings.certificate_filter() {
            return Err(remote.failure(format!(
                "the new cluster would accept the certificates that etcd rejects with {filter}; use another ca in \
                 {NAME}, or none"
            )));
        }
    }
    if !keeps_ca {
        return Ok("its clients then need a certificate from quoratectl tls client");
    }
    if deployment.file.authentication {
        return Ok("its clients then need a user, unless cluster.yaml has authentication: false");
    }
    Ok("its clients keep their certificates")
}

/// Writes etcd's limits and timeouts into `cluster.yaml`, unless that file has its own.
fn inherit_settings(deployment: &mut Deployment, etcd: &[&EtcdSettings]) -> Result<(), Failure> {
    let added = etcd_settings::inherited(etcd, &deployment.file.settings)?;
    if added.is_empty() {
        return Ok(());
    }
    let lines = yaml(&added).trim_end().replace('\n', "\n  ");
    let Some(text) = file::with_settings(&deployment.text, &added) else {
        return Err(failure(format!(
            "{NAME} lacks settings of etcd; add these to its settings:\n  {lines}"
        )));
    };
    files::replace(&deployment.directory.join(NAME), &text, PUBLIC)?;
    deployment.file = ClusterFile::parse(&text)?;
    deployment.text = text;
    say(&format!("{NAME} gets these settings from etcd:\n  {lines}"));
    Ok(())
}

async fn check_quota(
    deployment: &Deployment,
    members: &[(&Remote, RunningEtcd)],
) -> Result<(), Failure> {
    if deployment.file.settings.contains_key(QUOTA) {
        return Ok(());
    }
    for (remote, etcd) in members {
        let bytes = remote.etcd_database_bytes(&etcd.files).await?;
        if bytes > DEFAULT_QUOTA_BYTES {
            return Err(remote.failure(format!(
                "etcd's database has {}, more than the default quota; put {QUOTA} into the settings of {NAME}",
                size(bytes)
            )));
        }
    }
    Ok(())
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
async fn import(members: &[(&Remote, RunningEtcd)]) -> Result<Host, Failure> {
    say("Stopping etcd");
    all_succeeded(join_all(members.iter().map(|(remote, _)| remote.stop_etcd())).await)?;
    say("Importing etcd's data");
    let imports = members.iter().map(|(remote, etcd)| remote.import_etcd(&etcd.files));
    let (source, etcd) = &members[newest(&all_succeeded(join_all(imports).await)?)?];
    source.commit_import().await?;
    all_succeeded(join_all(members.iter().map(|(remote, _)| remote.discard_import())).await)?;
    say(&format!("  etcd's own files stay on the hosts, such as {}", etcd.files.snap));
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
