//! One look at all hosts.

use std::time::Duration;

use futures::future::join_all;
use health::Impairment;

use super::deadline::Deadline;
use super::deployment::Deployment;
use super::file::{self, Host};
use super::plan::Departing;
use super::remote::Remote;
use super::remote::admin::{ListedMember, MemberEntry, MemberList, MemberState, Status};
use super::remote::facts::Facts;
use crate::model::failure::Failure;

/// How long running members may take to elect a leader before the cluster counts as down.
const ELECTION_MAX: Duration = Duration::from_secs(8);

/// With less free space a disk counts as full, also before the member has tried to write.
const FREE_BYTES_MIN: u64 = 4 << 20;

/// The facts of the hosts.
pub struct Survey {
    /// The hosts that responded: those of the file first, in its order.
    pub reports: Vec<Report>,
    /// Why hosts of the file did not respond.
    pub failures: Vec<Failure>,
}

/// The facts of one host.
pub struct Report {
    pub remote: Remote,
    pub facts: Facts,
    /// Our peer CA has issued the host's certificate.
    pub is_ours: bool,
    /// The file names the host.
    pub is_wanted: bool,
}

impl Survey {
    /// Probes the hosts of the file, the earlier hosts, and the hosts of other listed members.
    ///
    /// # Errors
    /// When the CAs cannot be read, or another run has locked a host.
    pub async fn take(deployment: &mut Deployment) -> Result<Self, Failure> {
        let known = deployment.known_hosts();
        let mut survey = Self::of_hosts(deployment, &known).await?;
        let mut deadline = Deadline::after(ELECTION_MAX);
        while survey.awaits_election() && deadline.pause("an election").await {
            survey = Self::of_hosts(deployment, &known).await?;
        }
        let strangers = Vec::from_iter(survey.strangers(&known).filter_map(ListedMember::host));
        survey.reports.extend(Self::of_hosts(deployment, &strangers).await?.reports);
        Ok(survey)
    }

    /// Probes only these hosts.
    pub async fn of_hosts(deployment: &mut Deployment, hosts: &[Host]) -> Result<Self, Failure> {
        let pki = deployment.existing_pki()?;
        deployment.pool.connect(hosts).await?;
        let deployment = &*deployment;
        let outcomes = join_all(hosts.iter().map(|host| probe(deployment, host))).await;
        let mut survey = Self { reports: Vec::new(), failures: Vec::new() };
        for (host, outcome) in hosts.iter().zip(outcomes) {
            let is_wanted = deployment.wants(&host.member);
            match outcome {
                Ok((remote, facts)) => {
                    let is_ours = match &pki {
                        Some(pki) => pki.peers()?.has_issued(&facts.files.peer_cert),
                        None => false,
                    };
                    survey.reports.push(Report { remote, facts, is_ours, is_wanted });
                }
                Err(failure) if is_wanted => survey.failures.push(failure),
                Err(_) => {}
            }
        }
        Ok(survey)
    }

    fn awaits_election(&self) -> bool {
        let is_member = |report: &Report| report.facts.member.state() == Some(MemberState::Member);
        self.view().is_none() && self.ours().any(is_member)
    }

    /// The hosts that have been set up for this cluster.
    pub fn ours(&self) -> impl Iterator<Item = &Report> {
        self.reports.iter().filter(|report| report.is_ours)
    }

    /// The hosts of the file that have responded.
    pub fn wanted(&self) -> impl Iterator<Item = &Report> {
        self.reports.iter().filter(|report| report.is_wanted)
    }

    /// Our hosts whose member serves, with its status.
    pub fn serving(&self) -> impl Iterator<Item = (&Report, &Status)> {
        self.ours().filter_map(|report| Some((report, report.facts.member.serving()?)))
    }

    /// The hosts that run, or will run, a member of this cluster.
    pub fn remotes(&self) -> Vec<Remote> {
        let members = self.reports.iter().filter(|report| report.is_ours || report.is_wanted);
        members.map(|report| report.remote.clone()).collect()
    }

    /// The report of the host at this address.
    pub fn of(&self, host: &Host) -> Option<&Report> {
        self.reports.iter().find(|report| report.host().member.has_address_of(&host.member))
    }

    /// The status of a serving member, whose member list is therefore current. A recovered cluster precedes the one
    /// that it has superseded.
    pub fn view(&self) -> Option<&Status> {
        let statuses = self.serving().map(|(_, status)| status);
        statuses.min_by_key(|status| std::cmp::Reverse(status.recovered_from.len()))
    }

    /// Whether authentication is on; `None` if no serving member has said.
    pub fn has_authentication(&self) -> Option<bool> {
        self.ours().find_map(|report| report.facts.has_authentication)
    }

    /// The earlier hosts and the listed members that the file does not name.
    pub fn departing(&self, deployment: &Deployment) -> Vec<Departing> {
        let (known, mut all) = (deployment.known_hosts(), Vec::new());
        for host in known.iter().filter(|host| !deployment.wants(&host.member)) {
            let listed = self.view().and_then(|view| view.listed(&host.member));
            all.push(self.departure(host.to_string(), Some(host.clone()), listed));
        }
        for listed in self.strangers(&known) {
            let label = match listed.host() {
                Some(host) => host.to_string(),
                None => format!("member {} of no host in {}", listed.id, file::NAME),
            };
            all.push(self.departure(label, listed.host(), Some(listed)));
        }
        all
    }

    fn departure(
        &self,
        label: String,
        host: Option<Host>,
        listed: Option<&ListedMember>,
    ) -> Departing {
        let report = host.as_ref().and_then(|host| self.of(host));
        let is_alive = listed.is_some_and(|listed| is_live_voter(listed, report));
        let id = listed.map(|listed| listed.id.clone());
        Departing { label, host, id, is_alive, is_reachable: report.is_some() }
    }

    /// The listed members on none of the `known` hosts.
    fn strangers<'a>(&'a self, known: &'a [Host]) -> impl Iterator<Item = &'a ListedMember> {
        let members = self.view().into_iter().flat_map(|view| &view.members);
        members.filter(move |listed| !known.iter().any(|host| listed.is_at(&host.member)))
    }
}

/// Whether a listed member is a voter that serves. `report` is that of its host, if ssh reaches the host.
fn is_live_voter(listed: &ListedMember, report: Option<&Report>) -> bool {
    if listed.is_learner {
        return false;
    }
    match report {
        Some(report) => report.facts.member.serving().is_some(),
        None => listed.is_alive == Some(true),
    }
}

async fn probe(deployment: &Deployment, host: &Host) -> Result<(Remote, Facts), Failure> {
    let remote = deployment.pool.remote(host)?;
    let peers = deployment.file.hosts.iter().filter(|peer| *peer != host);
    let peers = Vec::from_iter(peers.map(|peer| peer.member.address.as_str()));
    let facts = remote.facts(&peers).await?;
    Ok((remote, facts))
}

impl Report {
    pub fn host(&self) -> &Host {
        &self.remote.host
    }

    /// Whether the host has a member's data or process, of whichever cluster.
    pub fn has_member(&self) -> bool {
        self.facts.disks.has_database || self.facts.member.status.is_some()
    }

    /// Whether the host has a member or local backups, of whichever cluster.
    pub fn has_data(&self) -> bool {
        self.has_member() || self.facts.disks.has_local_backups
    }

    /// The free space of the fuller one of the data's and the settings' disks.
    pub fn free_bytes(&self) -> u64 {
        self.facts.disks.data_free_bytes.min(self.facts.disks.etc_free_bytes)
    }

    pub fn has_full_disk(&self) -> bool {
        let status = self.facts.member.status.as_ref();
        let own = status.and_then(|status| status.listed(&self.host().member));
        self.free_bytes() < FREE_BYTES_MIN
            || own.is_some_and(|own| own.impairments.contains(&Impairment::DiskFull))
    }

    /// Whether the host has another package than the file's.
    pub fn lacks_package(&self, deployment: &Deployment) -> bool {
        let Some(package) = &deployment.package else { return false };
        let installation = &self.facts.installation;
        !installation.is_present || installation.checksum.as_ref() != Some(&package.checksum)
    }
}
