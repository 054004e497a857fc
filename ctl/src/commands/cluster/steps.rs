//! Executes the steps of a plan on the hosts.

use std::time::Duration;

use serde_json::{Value, json};

use super::deployment::{Deployment, say};
use super::facts::{Facts, Status};
use super::file::Host;
use super::plan::{Departing, Step};
use super::settings::{self, Start};
use super::ssh::{Call, printable};
use super::survey::Survey;
use super::waits;
use crate::commands::tls::host_files::HostFiles;
use crate::commands::tls::pki::ROOT;
use crate::model::failure::Failure;

/// A member checks its certificate files every 5 s.
const RELOAD_MAX: Duration = Duration::from_secs(30);

/// A deployment, and the survey from which its plan was made.
pub struct Executor<'a> {
    pub deployment: &'a mut Deployment,
    pub survey: &'a Survey,
}

impl Executor<'_> {
    /// Records the certificates that the hosts hold, which an earlier release may have issued, for their revocation.
    ///
    /// # Errors
    /// When the record cannot be written.
    pub fn record_certificates(&self) -> Result<(), Failure> {
        let pki = self.deployment.pki()?;
        for report in self.survey.ours() {
            let (name, clients) = (report.host.member.name.as_str(), pki.clients());
            for (ca, name, file) in [
                (clients, name, "tls/server.pem"),
                (pki.peers()?, name, "tls/peer.pem"),
                (clients, ROOT, "tls/root.pem"),
            ] {
                if ca.has_issued(report.facts.field(file)) {
                    ca.ledger().record(name, report.facts.field(file))?;
                }
            }
        }
        Ok(())
    }

    /// Runs one step.
    ///
    /// # Errors
    /// When the step fails; the message names the host.
    pub async fn run(&mut self, step: &Step) -> Result<(), Failure> {
        match step {
            Step::Bootstrap(host) => self.bootstrap(host).await,
            Step::EnableAuthentication => self.enable_authentication().await,
            Step::RevokeRoot => {
                self.deployment.pki()?.revoke(ROOT)?;
                self.deployment.write_root()
            }
            Step::CopyFiles(host) => self.copy_files(host).await,
            Step::Start(host, changes) if changes.is_empty() => self.copy_files(host).await,
            Step::Start(host, _) => {
                self.prepare(host, Start::Join).await?;
                self.await_spare_vote(host).await?;
                host.call(&["restart"]).run().await.map(drop)
            }
            Step::Join(host) => {
                self.prepare(host, Start::Join).await?;
                self.join(host).await
            }
            Step::Await(host) => {
                let is_serving = |facts: &Facts| facts.serving().is_some();
                let status =
                    waits::for_member(host, self.deployment.options.wait, is_serving).await?;
                self.record_cluster(&status)
            }
            Step::AwaitQuorum => waits::for_quorum(&self.member_hosts()).await.map(drop),
            Step::StartBackups(host) => self.start_backups(host).await,
            Step::Remove(departing) => self.remove(departing).await,
        }
    }

    /// From now on no run bootstraps a cluster.
    ///
    /// # Errors
    /// When the state cannot be written.
    pub fn record_cluster(&mut self, status: &Status) -> Result<(), Failure> {
        self.deployment.state.cluster_id.clone_from(&status.cluster_id);
        self.deployment.save()
    }

    /// Stages the package and the settings, and checks them. Does not disturb a running member.
    ///
    /// # Errors
    /// When the host's program refuses the settings.
    pub async fn prepare(&self, host: &Host, start: Start) -> Result<(), Failure> {
        // An earlier step of this plan may have installed the package.
        let mut report =
            self.survey.of(host).expect("every host of the file has responded").clone();
        if report.lacks_package(self.deployment) {
            report.facts = Facts::probe(host).await?;
        }
        let package =
            self.deployment.package.as_ref().filter(|_| report.lacks_package(self.deployment));
        if let Some((path, sum)) = package {
            host.call(&["upload_package", sum]).upload(path).run().await?;
        }
        let mut files = self.reloadable_files(host)?;
        files.insert(
            "quorate.yaml.staged",
            settings::member_file(&self.deployment.file, &host.member, start),
        );
        host.call(&["prepare", &package.is_some().to_string()]).files(files).run().await.map(drop)
    }

    /// Writes the certificates, CRLs and seeds, and waits until a running member has loaded them.
    ///
    /// # Errors
    /// When the member cannot load a file.
    pub async fn copy_files(&self, host: &Host) -> Result<(), Failure> {
        let written_ms = host.call(&["copy"]).files(self.reloadable_files(host)?).run().await?;
        let written_ms = written_ms.trim().parse().unwrap_or(u64::MAX);
        let loaded = waits::until(RELOAD_MAX, async || {
            let facts = Facts::of_member(host).await?;
            if facts.status.is_none() && facts.property("service", "ActiveState") == "active" {
                return Ok(Err("its admin socket does not respond".to_owned()));
            }
            let status = facts.status.unwrap_or_default();
            Ok(match (status.certificates_read_ms, status.certificate_problems.first()) {
                (_, Some(problem)) => Err(printable(problem)),
                (Some(read_ms), None) if read_ms < written_ms => {
                    Err("it has not read them yet".to_owned())
                }
                _ => Ok(()),
            })
        });
        loaded
            .await?
            .map_err(|why| Failure::Other(format!("{host} did not load its certificates: {why}")))
    }

    /// The backups in the store, as the host sees them, oldest first.
    ///
    /// # Errors
    /// When the host cannot read the store.
    pub async fn list_backups(&self, host: &Host) -> Result<Vec<Value>, Failure> {
        let listed = self
            .in_store(host, &["backup", "list", "--write-out=json", "--retry-for=10s"])
            .run()
            .await;
        let remedy = |failure| {
            Failure::Other(format!("{failure}; check backup in cluster.yaml, and tls/backup.env"))
        };
        serde_json::from_str(&listed.map_err(remedy)?).map_err(|error| {
            Failure::Other(format!("{host}: cannot read the list of backups: {error}"))
        })
    }

    /// A call that reads the backup store.
    pub fn in_store<'h>(&self, host: &'h Host, words: &[&str]) -> Call<'h> {
        let backups = &self.deployment.file.backup;
        let access = backups
            .flags
            .iter()
            .map(String::as_str)
            .filter(|flag| *flag == "--instance-credentials");
        let words =
            Vec::from_iter(words.iter().copied().chain(["--from", &backups.to]).chain(access));
        host.call(&words).variables(&self.deployment.credentials)
    }

    /// Stops a departing host if it responds, and revokes its certificates. Its member must be unable to rejoin.
    ///
    /// # Errors
    /// When the host responds and cannot be stopped.
    pub async fn retire(&mut self, host: &Host) -> Result<(), Failure> {
        self.stop_for_good(host).await?;
        self.forget(host, false)
    }

    async fn stop_for_good(&self, host: &Host) -> Result<(), Failure> {
        if self.survey.of(host).is_some_and(|report| report.is_ours) {
            report_archive(host, &host.call(&["retire"]).run().await?);
        }
        Ok(())
    }

    /// `was_removed`: a quorum has removed the host's member.
    fn forget(&mut self, host: &Host, was_removed: bool) -> Result<(), Failure> {
        if !was_removed && self.survey.of(host).is_none() {
            self.deployment.state.note_abandoned(host);
        }
        self.deployment.pki()?.revoke(&host.member.name)?;
        self.deployment.state.hosts.retain(|known| !known.member.has_address_of(&host.member));
        self.deployment.save()
    }

    /// A store with backups belongs to a cluster whose data somebody wants back.
    async fn bootstrap(&self, host: &Host) -> Result<(), Failure> {
        self.prepare(host, Start::Bootstrap).await?;
        if !self.list_backups(host).await?.is_empty() {
            return Err(Failure::Other(format!(
                "{host}: {} has backups already; begin from them with quoratectl cluster restore, or choose an \
                 empty store in cluster.yaml",
                self.deployment.file.backup.to
            )));
        }
        host.call(&["restart"]).run().await.map(drop)
    }

    /// A member that has joined by itself since the survey keeps its data.
    async fn join(&self, host: &Host) -> Result<(), Failure> {
        let hosts = self.member_hosts();
        match waits::for_quorum(&hosts).await?.1.listed(&host.member) {
            Some(_) => self.await_spare_vote(host).await?,
            None => report_archive(host, &host.call(&["archive"]).run().await?),
        }
        host.call(&["restart"]).run().await?;
        waits::for_member(host, self.deployment.options.wait, |facts| facts.status.is_some())
            .await
            .map(drop)
    }

    async fn enable_authentication(&self) -> Result<(), Failure> {
        let hosts = self.member_hosts();
        let (host, _) = waits::for_quorum(&hosts).await?;
        let auth: Value =
            serde_json::from_str(&host.call(&["admin", "auth"]).run().await?).unwrap_or_default();
        if auth["enabled"] == true {
            return Ok(());
        }
        let mut changes = Vec::from_iter(
            auth["users"].get(ROOT).is_none().then(|| json!({"op": "add-user", "user": ROOT})),
        );
        changes.extend([
            json!({"op": "grant-role", "user": ROOT, "role": ROOT}),
            json!({"op": "enable"}),
        ]);
        host.call(&["change_auth", &Value::from(changes).to_string()]).run().await.map(drop)
    }

    async fn start_backups(&self, host: &Host) -> Result<(), Failure> {
        self.list_backups(host).await?;
        let (backups, credentials) = (&self.deployment.file.backup, &self.deployment.credentials);
        let files = [("backup.env", settings::backup_file(backups, credentials))].into();
        host.call(&["start_backups", backups.directory().unwrap_or_default()])
            .files(files)
            .run()
            .await
            .map(drop)
    }

    /// A serving member leaves by itself, which fails no request. Any other one is stopped first, or it would rejoin.
    async fn remove(&mut self, departing: &Departing) -> Result<(), Failure> {
        let (hosts, wait) = (self.member_hosts(), self.deployment.options.wait);
        if let Some(host) = &departing.host {
            if departing.is_alive || departing.is_reachable && departing.id.is_some() {
                self.await_spare_vote(host).await?;
            }
            if departing.is_alive && self.survey.of(host).is_some_and(|report| report.is_ours) {
                change_membership(host, &["leave"], wait).await?;
            }
            self.stop_for_good(host).await?;
        }
        let others =
            Vec::from_iter(hosts.into_iter().filter(|host| Some(host) != departing.host.as_ref()));
        if let Some(id) = &departing.id {
            let (through, view) = waits::for_quorum(&others).await?;
            if view.members.iter().any(|listed| listed.id == *id) {
                change_membership(through, &["remove", id, "--reason", "scale-in"], wait).await?;
            }
        }
        departing.host.as_ref().map_or(Ok(()), |host| self.forget(host, departing.id.is_some()))
    }

    async fn await_spare_vote(&self, host: &Host) -> Result<(), Failure> {
        waits::for_spare_vote(host, &self.member_hosts(), self.survey.view().is_none()).await
    }

    fn reloadable_files(&self, host: &Host) -> Result<HostFiles, Failure> {
        let pki = self.deployment.pki()?;
        pki.issue_host(&host.member, self.deployment.file.certificate_days, false)?;
        self.deployment.reloadable_files(&pki, &host.member)
    }

    /// The hosts that may run a member of this cluster, and that ssh has reached.
    fn member_hosts(&self) -> Vec<Host> {
        let reports = self.survey.reports.iter();
        let reports = reports.filter(|it| it.is_ours || self.deployment.wants(&it.host.member));
        reports.map(|report| report.host.clone()).collect()
    }
}

/// Repeats the request, because the leader makes one change at a time.
async fn change_membership(host: &Host, words: &[&str], wait: Duration) -> Result<(), Failure> {
    let words = [&["admin", "--timeout-s", "90"], words].concat();
    let changed = waits::until(wait, async || match host.call(&words).run().await {
        Err(Failure::Other(refusal)) => Ok(Err(refusal)),
        outcome => outcome.map(Ok),
    });
    changed.await?.map(drop).map_err(Failure::Other)
}

/// Says where a host's old data is, if it had any.
pub fn report_archive(host: &Host, output: &str) {
    if !output.trim().is_empty() {
        say(&format!("  {host} keeps its old data in {}", printable(output.trim())));
    }
}
