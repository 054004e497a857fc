//! Executes the steps of a plan on the hosts, after their preflight.

use std::time::Duration;

use super::deadline::Deadline;
use super::deployment::Deployment;
use super::file::Host;
use super::plan::{Departing, Step};
use super::preflight::stages_package;
use super::remote::Remote;
use super::remote::admin::{MemberList, Removal, Status};
use super::settings::{self, Start};
use super::survey::{Report, Survey};
use super::waits::{self, Goal};
use super::{certificates, situation};
use crate::deploy::tls::pki::ROOT;
use crate::model::failure::Failure;

/// A deployment, and the survey from which its plan was made.
pub struct Executor<'a> {
    pub deployment: &'a mut Deployment,
    pub survey: &'a Survey,
    /// The hosts on which this executor has installed the staged package.
    installed: Vec<Host>,
}

impl<'a> Executor<'a> {
    pub fn new(deployment: &'a mut Deployment, survey: &'a Survey) -> Self {
        Self { deployment, survey, installed: Vec::new() }
    }

    /// Runs one step. An error names the host.
    pub async fn run(&mut self, step: &Step) -> Result<(), Failure> {
        match step {
            Step::Bootstrap(host) => self.start(self.report(host), Start::Bootstrap).await,
            Step::EnableAuthentication => {
                let (remote, _) = waits::for_quorum(&self.survey.remotes()).await?;
                remote.enable_authentication().await
            }
            Step::RevokeRoot => {
                self.deployment.pki()?.revoke(ROOT)?;
                self.deployment.renew_root().map(drop)
            }
            Step::CopyFiles(host) => self.copy_files(self.report(host)).await,
            Step::Start(host, changes) if changes.is_empty() => {
                self.copy_files(self.report(host)).await
            }
            Step::Start(host, _) => self.restart(self.report(host)).await,
            Step::Join(host) => self.join(self.report(host)).await,
            Step::Await(host) => {
                let (remote, wait) = (&self.report(host).remote, self.deployment.options.wait);
                let status = waits::for_member(remote, Goal::Serving, wait).await?;
                if self.deployment.state.cluster_id.is_none() {
                    // From now on no run bootstraps a cluster.
                    self.deployment.state.note_cluster(&status);
                }
                self.deployment.save()
            }
            Step::AwaitQuorum => waits::for_quorum(&self.survey.remotes()).await.map(drop),
            Step::StartBackups(host, _) => {
                let report = self.report(host);
                let text =
                    settings::backup_file(&situation::backup_variables(self.deployment, report)?);
                report.remote.start_backups(&self.deployment.backups(), &text).await
            }
            Step::Remove(departing) => self.remove(departing).await,
        }
    }

    /// Installs the staged package, if any. The member goes on running, also if apt fails.
    pub async fn install(&mut self, report: &Report) -> Result<(), Failure> {
        if stages_package(self.deployment, report) && !self.installed.contains(report.host()) {
            report.remote.install_package(self.deployment.options.wait).await?;
            self.installed.push(report.host().clone());
        }
        Ok(())
    }

    /// Starts the member with the file's package and settings, whether the quorum can spare it or not. Does not wait.
    pub async fn start(&mut self, report: &Report, start: Start) -> Result<(), Failure> {
        self.install(report).await?;
        report
            .remote
            .write_files(&certificates::reloadable_files(self.deployment, report)?)
            .await?;
        let settings = settings::member_file(&self.deployment.file, &report.host().member, start);
        let package = self.deployment.package.as_ref().map(|package| package.checksum.as_str());
        report.remote.restart_member(&settings, package).await
    }

    /// Stops a departing host if it responds, and revokes its certificates. Its member must be unable to rejoin.
    pub async fn retire(&mut self, host: &Host) -> Result<(), Failure> {
        let Some(report) = self.survey.of(host) else {
            self.deployment.state.note_abandoned(host);
            return self.forget(host);
        };
        if report.is_ours {
            report.remote.retire().await?;
        }
        self.forget(host)
    }

    fn forget(&mut self, host: &Host) -> Result<(), Failure> {
        certificates::revoke(self.deployment, host)?;
        self.deployment.state.hosts.retain(|known| !known.member.has_address_of(&host.member));
        self.deployment.save()
    }

    async fn copy_files(&self, report: &Report) -> Result<(), Failure> {
        let files = certificates::reloadable_files(self.deployment, report)?;
        certificates::copy(&report.remote, &files).await
    }

    async fn restart(&mut self, report: &Report) -> Result<(), Failure> {
        self.install(report).await?;
        self.await_spare_vote(report.host()).await?;
        self.start(report, Start::Join).await
    }

    /// A member that has joined by itself since the survey keeps its data.
    async fn join(&mut self, report: &Report) -> Result<(), Failure> {
        let (_, view) = waits::for_quorum(&self.survey.remotes()).await?;
        if view.listed(&report.host().member).is_some() {
            self.restart(report).await?;
        } else if !self.rejoins_by_itself(report, &view).await? {
            report.remote.archive().await?;
            self.start(report, Start::Join).await?;
        }
        let wait = self.deployment.options.wait;
        waits::for_member(&report.remote, Goal::Responding, wait).await.map(drop)
    }

    /// A member that a recovery or restore has left behind may have writes that the cluster lacks, so it is started
    /// with its data, and compares the two histories.
    async fn rejoins_by_itself(&mut self, report: &Report, view: &Status) -> Result<bool, Failure> {
        let has_ancestors = view.lineage.as_ref().is_some_and(|it| !it.ancestors.is_empty());
        if !has_ancestors || !report.is_ours || !report.facts.disks.has_database {
            return Ok(false);
        }
        self.start(report, Start::Join).await?;
        waits::for_rejoin(&report.remote, view).await
    }

    async fn remove(&mut self, departing: &Departing) -> Result<(), Failure> {
        match (&departing.host, &departing.id) {
            (Some(host), Some(id)) => {
                self.stop_listed(host, departing).await?;
                self.remove_from_list(id).await?;
                self.forget(host)
            }
            (Some(host), None) => self.retire(host).await,
            (None, Some(id)) => self.remove_from_list(id).await,
            (None, None) => Ok(()),
        }
    }

    /// A serving member leaves by itself, which fails no request. Any other one is stopped first, or it would rejoin.
    async fn stop_listed(&self, host: &Host, departing: &Departing) -> Result<(), Failure> {
        if departing.is_alive || departing.is_reachable {
            self.await_spare_vote(host).await?;
        }
        let Some(report) = self.survey.of(host) else { return Ok(()) };
        if !report.is_ours {
            return Ok(());
        }
        let remote = &report.remote;
        if departing.is_alive {
            change_membership(remote, &Removal::Leave, self.deployment.options.wait).await?;
        }
        remote.retire().await
    }

    async fn remove_from_list(&self, id: &str) -> Result<(), Failure> {
        let (remote, view) = waits::for_quorum(&self.survey.remotes()).await?;
        if view.members.iter().all(|listed| listed.id != id) {
            return Ok(());
        }
        change_membership(&remote, &Removal::OtherMember { id }, self.deployment.options.wait).await
    }

    async fn await_spare_vote(&self, host: &Host) -> Result<(), Failure> {
        let was_down = self.survey.view().is_none();
        waits::for_spare_vote(host, &self.survey.remotes(), was_down).await
    }

    fn report(&self, host: &Host) -> &'a Report {
        self.survey.of(host).expect("every host of the file has responded")
    }
}

/// Repeats a refused request, because the leader makes one change at a time.
async fn change_membership(
    remote: &Remote,
    removal: &Removal<'_>,
    wait: Duration,
) -> Result<(), Failure> {
    let mut deadline = Deadline::after(wait);
    loop {
        let outcome = remote.remove_member(removal).await;
        let Err(refusal @ Failure::OnHost { .. }) = &outcome else { return outcome };
        if !deadline.pause(&refusal.to_string()).await {
            return outcome;
        }
    }
}
