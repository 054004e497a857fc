//! Tries the package, the settings and the backup flags on every affected host, before the first member is disturbed.

use futures::future::join_all;

use super::certificates;
use super::console::{all_succeeded, say};
use super::deployment::{Deployment, Package};
use super::remote::backups::{Backup, Store};
use super::remote::package::Programs;
use super::settings::{self, Start};
use super::situation::backup_changes;
use super::survey::{Report, Survey};
use crate::model::failure::Failure;

/// One risk for each host whose package is newer than the file's.
pub async fn downgrades(deployment: &Deployment, survey: &Survey) -> Result<Vec<String>, Failure> {
    let mut risks = Vec::new();
    let Some(Package { fields: Some(new), .. }) = &deployment.package else { return Ok(risks) };
    for report in survey.wanted().filter(|report| report.lacks_package(deployment)) {
        if let Some(old) = &report.facts.installation.version
            && report.remote.is_older(&new.version, old).await?
        {
            risks.push(format!("{} is downgraded from {old} to {}", report.host(), new.version));
        }
    }
    Ok(risks)
}

/// Runs the checks, and writes the workstation's files. An empty host gets the package and its certificates, with the
/// service disabled. Any other host keeps the uploaded package for its restart.
///
/// Returns the backups that the hosts find in the store, if they are about to start writing to it.
pub async fn run(
    deployment: &mut Deployment,
    survey: &Survey,
    affected: &[&Report],
) -> Result<Vec<Backup>, Failure> {
    upload_packages(deployment, affected).await?;
    deployment.write_files()?;
    let deployment = &*deployment;
    certificates::record_held(deployment, survey)?;
    if !affected.is_empty() {
        say("Checking the settings");
    }
    let checks = affected.iter().map(|report| check(deployment, report));
    Ok(all_succeeded(join_all(checks).await)?.concat())
}

/// Frees the disk space of uploaded packages after a failure, which is the error to report.
pub async fn clean_up(survey: &Survey) {
    join_all(survey.wanted().map(|report| report.remote.discard_package())).await;
}

/// Whether [`run`] leaves a package on the host that is yet to be installed.
pub fn stages_package(deployment: &Deployment, report: &Report) -> bool {
    report.lacks_package(deployment) && report.facts.installation.is_present
}

async fn upload_packages(deployment: &Deployment, affected: &[&Report]) -> Result<(), Failure> {
    let Some(Package { path, fields: Some(fields), .. }) = &deployment.package else {
        return Ok(());
    };
    let mut checks = Vec::new();
    for report in affected.iter().filter(|report| report.lacks_package(deployment)) {
        say(&format!("Uploading the package to {}", report.host()));
        report.remote.upload_package(path, fields).await?;
        checks.push(report.remote.check_package(deployment.options.wait));
    }
    all_succeeded(join_all(checks).await).map(drop)
}

async fn check(deployment: &Deployment, report: &Report) -> Result<Vec<Backup>, Failure> {
    let (remote, programs) = (&report.remote, provide_programs(deployment, report).await?);
    let mut files = certificates::reloadable_files(deployment, report)?;
    if report.facts.member.status.is_some() {
        // The check only needs the files to exist.
        files.retain(|name, _| !report.facts.files.checksums.contains_key(*name));
    }
    remote.write_files(&files).await?;
    let settings = settings::member_file(&deployment.file, &report.host().member, Start::Join);
    remote.check_settings(programs, &settings).await?;
    let store = Store { backups: deployment.backups(), variables: deployment.credentials.clone() };
    remote.check_backups(programs, &store.backups).await?;
    let mut found = Vec::new();
    if !backup_changes(deployment, report)?.is_empty() {
        found = remote.list_backups(programs, &store).await?;
    }
    remote.discard_unpacked().await?;
    Ok(found)
}

async fn provide_programs(deployment: &Deployment, report: &Report) -> Result<Programs, Failure> {
    if stages_package(deployment, report) {
        report.remote.unpack_package().await?;
        return Ok(Programs::Unpacked);
    }
    if let Some(package) = &deployment.package
        && !report.facts.installation.is_present
    {
        report.remote.install_package(deployment.options.wait).await?;
        report.remote.record_package(&package.checksum).await?;
    }
    Ok(Programs::Installed)
}
