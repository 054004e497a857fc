//! One look at all hosts, and the [`Situation`] that follows from it.

use std::time::Duration;

use futures::future::join_all;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::deployment::Deployment;
use super::facts::{Facts, Status};
use super::file::{self, Host};
use super::plan::{Departing, HostSituation, Phase, Role, SIZE_MAX, Situation};
use super::settings::{self, Start};
use super::ssh::printable;
use crate::commands::tls::pki::Pki;
use crate::model::failure::Failure;

/// How long running members may take to elect a leader before the cluster counts as down.
const ELECTION_MAX: Duration = Duration::from_secs(8);

const RETENTION: &str = "auto-compaction-retention";

/// The pause between two looks at a member.
pub const POLL_PAUSE: Duration = Duration::from_millis(300);

/// The facts of the hosts.
pub struct Survey {
    /// The hosts that responded: those of the file first, in its order.
    pub reports: Vec<Report>,
    /// Why hosts of the file did not respond.
    pub failures: Vec<Failure>,
}

/// The facts of one host.
#[derive(Clone)]
pub struct Report {
    pub host: Host,
    pub facts: Facts,
    /// Our peer CA has issued the host's certificate.
    pub is_ours: bool,
}

impl Survey {
    /// Probes the hosts of the file, the earlier hosts, and the hosts of other listed members.
    ///
    /// # Errors
    /// When the CAs cannot be read.
    pub async fn take(deployment: &Deployment) -> Result<Self, Failure> {
        let (pki, known) = (deployment.existing_pki()?, deployment.known_hosts());
        let mut survey = Self { reports: Vec::new(), failures: Vec::new() };
        survey.add(deployment, pki.as_ref(), known.clone()).await;
        let is_member =
            |it: &Report| it.facts.status.as_ref().is_some_and(|it| it.state == "member");
        let deadline = Instant::now() + ELECTION_MAX;
        while survey.view().is_none() && survey.ours().any(is_member) && Instant::now() < deadline {
            sleep(POLL_PAUSE).await;
            let hosts = survey.reports.drain(..).map(|report| report.host).collect();
            survey.add(deployment, pki.as_ref(), hosts).await;
        }
        let listed = survey.view().into_iter().flat_map(|view| &view.members);
        let others = listed.filter(|it| !known.iter().any(|host| it.is_at(&host.member)));
        let others = others.filter_map(|listed| listed.host()).collect();
        survey.add(deployment, pki.as_ref(), others).await;
        Ok(survey)
    }

    async fn add(&mut self, deployment: &Deployment, pki: Option<&Pki>, hosts: Vec<Host>) {
        let probed = join_all(hosts.iter().map(Facts::probe)).await;
        let peers = pki.and_then(|pki| pki.peers().ok());
        for (host, facts) in hosts.into_iter().zip(probed) {
            match facts {
                Ok(facts) => {
                    let is_ours =
                        peers.is_some_and(|ca| ca.has_issued(facts.field("tls/peer.pem")));
                    self.reports.push(Report { host, facts, is_ours });
                }
                Err(failure) => {
                    self.failures.extend(deployment.wants(&host.member).then_some(failure))
                }
            }
        }
    }

    /// The hosts that have been set up for this cluster.
    pub fn ours(&self) -> impl Iterator<Item = &Report> {
        self.reports.iter().filter(|report| report.is_ours)
    }

    /// The report of the host at this address.
    pub fn of(&self, host: &Host) -> Option<&Report> {
        self.reports.iter().find(|report| report.host.member.has_address_of(&host.member))
    }

    /// The status of a serving member, whose member list is therefore current.
    pub fn view(&self) -> Option<&Status> {
        self.ours().find_map(|report| report.facts.serving())
    }

    /// Whether authentication is on; `None` if no serving member has said.
    pub fn has_authentication(&self) -> Option<bool> {
        let mut serving = self.ours().filter(|report| report.facts.serving().is_some());
        serving.find_map(|it| {
            serde_json::from_str::<Value>(it.facts.field("auth")).ok()?["enabled"].as_bool()
        })
    }

    /// The input of the plan. Every host of the file must have responded.
    ///
    /// # Errors
    /// When a cluster has existed and no host has its data, or a file cannot be read.
    pub fn situation(&self, deployment: &Deployment) -> Result<Situation, Failure> {
        let (pki, phase) = (deployment.existing_pki()?, self.phase(deployment)?);
        let wanted = self.reports.iter().filter(|report| deployment.wants(&report.host.member));
        let hosts = wanted.map(|report| self.host_situation(deployment, pki.as_ref(), report));
        let size = |report: &Report| report.facts.settings()?.get("cluster-size")?.as_u64();
        let sizes = self.ours().filter(|report| report.facts.serving().is_some()).filter_map(size);
        let has_valid_root = |report: &Report| {
            let (cert, clients) =
                (report.facts.field("tls/root.pem"), pki.as_ref().map(Pki::clients));
            clients.is_some_and(|ca| ca.has_issued(cert) && !ca.ledger().is_revoked(cert))
        };
        let is_unknown = self.view().is_some() && self.has_authentication().is_none();
        if deployment.file.authentication && is_unknown {
            let text = "no member reports whether authentication is enabled; check sudo quorate admin auth on a \
                        host, and run the command again";
            return Err(Failure::Other(text.to_owned()));
        }
        let keeps_history = |report: &Report| {
            report.facts.has("database")
                && report.facts.settings().is_some_and(|it| !it.contains_key(RETENTION))
        };
        Ok(Situation {
            phase,
            hosts: hosts.collect::<Result<_, _>>()?,
            departing: self.departing(deployment),
            capacity: sizes.filter(|size| *size > 0).min().map_or(SIZE_MAX, |size| size as usize),
            lacks_authentication: deployment.file.authentication
                && (phase == Phase::Absent || self.has_authentication() == Some(false)),
            begins_compaction: !deployment.file.settings.contains_key(RETENTION)
                && self.ours().any(keeps_history),
            is_root_exposed: self.ours().any(has_valid_root),
        })
    }

    fn phase(&self, deployment: &Deployment) -> Result<Phase, Failure> {
        if let Some(view) = self.view() {
            let is_unsealed = |it: &Report| {
                settings::is_unedited(it.facts.field("quorate.yaml")) && !it.facts.is_sealed()
            };
            let is_bootstrapping = view.members.len() == 1 && self.ours().any(is_unsealed);
            return Ok(if is_bootstrapping { Phase::Bootstrapping } else { Phase::Serving });
        }
        if self.ours().any(|report| report.facts.has("database")) {
            return Ok(Phase::Down);
        }
        let has_existed = deployment.state.cluster_id.is_some()
            || self
                .reports
                .iter()
                .any(|report| report.facts.is_sealed() || report.facts.has("backups"));
        match has_existed {
            false => Ok(Phase::Absent),
            true => Err(Failure::Other(
                "a cluster has existed here, and no host has its data; mount /var/lib/quorate, or restore a backup \
                 with quoratectl cluster restore. To begin empty, use a new --dir, and clear /etc/quorate and \
                 /var/backups/quorate on the hosts"
                    .to_owned(),
            )),
        }
    }

    fn host_situation(
        &self,
        deployment: &Deployment,
        pki: Option<&Pki>,
        report: &Report,
    ) -> Result<HostSituation, Failure> {
        let (Report { host, facts, is_ours }, file) = (report, &deployment.file);
        let role = match self.view().and_then(|view| view.listed(&host.member)) {
            None => Role::Unlisted,
            Some(_) if *is_ours && facts.serving().is_some() => Role::Serving,
            Some(_) => Role::Absent,
        };
        let files = pki.filter(|pki| pki.is_host_current(&host.member, file.certificate_days));
        let files = files.map(|pki| deployment.reloadable_files(pki, &host.member)).transpose()?;
        let has_backups = facts.field("backup.env")
            == settings::backup_file(&file.backup, &deployment.credentials)
            && facts.is_enabled("backup-service")
            && facts.property("backup-service", "ActiveState") == "active"
            && !facts.has("tls/root.pem");
        Ok(HostSituation {
            host: host.clone(),
            role,
            is_ours: *is_ours,
            changes: report.changes(deployment),
            lacks_files: !files
                .is_some_and(|all| all.iter().all(|(path, text)| facts.has_file(path, text))),
            lacks_backups: !has_backups,
        })
    }

    /// The earlier hosts and the listed members that the file does not name.
    pub fn departing(&self, deployment: &Deployment) -> Vec<Departing> {
        let known = deployment.known_hosts();
        let members = self.view().map_or(&[][..], |view| &view.members);
        let earlier = known.iter().filter(|host| !deployment.wants(&host.member));
        let earlier = earlier
            .map(|host| (Some(host.clone()), members.iter().find(|it| it.is_at(&host.member))));
        let others = members.iter().filter(|it| !known.iter().any(|host| it.is_at(&host.member)));
        let all = earlier.chain(others.map(|listed| (listed.host(), Some(listed))));
        all.map(|(host, listed)| {
            let serves =
                host.as_ref().and_then(|host| self.of(host)).map(|it| it.facts.serving().is_some());
            let stranger = listed
                .map(|it| printable(&format!("member {} of no host in {}", it.id, file::NAME)));
            Departing {
                label: host.as_ref().map(Host::to_string).or(stranger).unwrap_or_default(),
                id: listed.map(|listed| listed.id.clone()),
                is_alive: listed.is_some_and(|it| {
                    !it.is_learner && serves.unwrap_or(it.is_alive == Some(true))
                }),
                is_reachable: serves.is_some(),
                host,
            }
        })
        .collect()
    }
}

impl Report {
    /// Whether the host has another package than the file's.
    pub fn lacks_package(&self, deployment: &Deployment) -> bool {
        let installed = self.facts.field("package").trim();
        deployment
            .package
            .as_ref()
            .is_some_and(|(_, sum)| sum != installed || !self.facts.has("program"))
    }

    /// Why the member must be restarted.
    fn changes(&self, deployment: &Deployment) -> Vec<String> {
        let (file, member) = (&deployment.file, &self.host.member);
        let mut changes =
            Vec::from_iter(self.lacks_package(deployment).then(|| "the package".to_owned()));
        if self.facts.field("quorate.yaml") != settings::member_file(file, member, Start::Join) {
            let (present, wanted) = (
                self.facts.settings().unwrap_or_default(),
                settings::member_settings(file, member, Start::Join),
            );
            let keys = wanted.keys().chain(present.keys().filter(|key| !wanted.contains_key(key)));
            let keys = keys
                .filter(|key| present.get(key) != wanted.get(key))
                .filter_map(|key| key.as_str());
            let keys = printable(&Vec::from_iter(keys).join(", "));
            changes.push(if keys.is_empty() {
                "its settings file".to_owned()
            } else {
                format!("the settings {keys}")
            });
        }
        let is_running =
            self.facts.status.as_ref().is_some_and(|it| !["left", "refused"].contains(&&*it.state));
        if changes.is_empty() && !(is_running && self.facts.is_enabled("service")) {
            changes.push("a service that is stopped or disabled".to_owned());
        }
        changes
    }
}
