//! `cluster status`: members, services, backups, disks and certificates, as ssh shows them. Changes nothing.

use std::time::Duration;

use json_types::status::WaitStatus;
use serde::Serialize;
use tls::ExpiryStage;
use tls::make::inspect;

use super::console::say;
use super::deployment::Deployment;
use super::file::{Host, NAME};
use super::remote::admin::{ListedMember, MemberList, Status};
use super::survey::{Report, Survey};
use super::{abandoned, certificates, checks, generation, revocations, situation, summary};
use crate::deploy::tls::host_certificates::Purpose;
use crate::model::failure::Failure;
use crate::output::{Align, Format, Printer, columns, duration, size, time_left};
use crate::process::now_s;

const TITLES: [&str; 8] =
    ["NAME", "ADDRESS", "ROLE", "QUORATE", "SERVICE", "BACKUPS", "DISK FREE", "CERTIFICATES"];

/// With less free space, a member shortens its raft log.
const LOW_SPACE_BYTES: u64 = 256 << 20;

/// The command's output.
#[derive(Default, Serialize)]
struct Overview {
    cluster_id: Option<String>,
    generation: Option<u64>,
    last_backup_age_s: Option<u32>,
    hosts: Vec<HostRow>,
    /// Each needs an operator, and makes the exit code 1.
    problems: Vec<String>,
    notes: Vec<String>,
}

/// A host of the file. What is unknown is `None`.
#[derive(Default, Serialize)]
struct HostRow {
    name: String,
    address: String,
    role: &'static str,
    version: Option<String>,
    service: Option<String>,
    backup_service: Option<String>,
    free_bytes: Option<u64>,
    /// When the first of the host's certificates expires.
    certificates_expire_s: Option<i64>,
}

pub async fn run(deployment: &mut Deployment, printer: &mut Printer) -> Result<(), Failure> {
    let mut overview = Overview::default();
    let survey = match generation::catch_up(deployment).await {
        Ok(survey) => survey,
        Err(refusal) => {
            overview.add(refusal.to_string());
            Survey::take(deployment).await?
        }
    };
    overview.generation = deployment.record.as_ref().map(|record| record.state.generation);
    overview.hosts = deployment.file.hosts.iter().map(|host| HostRow::of(host, &survey)).collect();
    overview.check_abandoned(deployment, &survey).await?;
    overview.problems.extend(checks::outages(&survey));
    overview.check_cluster(deployment, &survey);
    for report in survey.wanted() {
        overview.check_host(deployment, &survey, report)?;
    }
    overview.check_directory(deployment)?;
    if printer.format == Format::Json {
        printer.json_line(&overview)?;
        printer.flush()?;
    } else {
        overview.print();
    }
    if overview.problems.is_empty() { Ok(()) } else { Err(Failure::AlreadyReported) }
}

impl Overview {
    fn add(&mut self, problem: String) {
        let is_repeated = |shown: &String| {
            *shown == problem
                || shown.contains(WaitStatus::CONFLICT) && problem.contains(WaitStatus::CONFLICT)
        };
        if !self.problems.iter().any(is_repeated) {
            self.problems.push(problem);
        }
    }

    fn add_failure(&mut self, outcome: Result<(), Failure>) {
        if let Err(error) = outcome {
            error.to_string().lines().for_each(|line| self.add(line.to_owned()));
        }
    }

    async fn check_abandoned(
        &mut self,
        deployment: &mut Deployment,
        survey: &Survey,
    ) -> Result<(), Failure> {
        let (hosts, returned) = abandoned::survey(deployment).await?;
        let silent = hosts.iter().filter(|host| returned.of(host).is_none());
        self.notes.extend(silent.map(abandoned::notice));
        let holders = abandoned::holders(deployment, survey, &returned)?;
        if let Some(conflict) = abandoned::conflict(survey, &holders) {
            self.add(conflict);
            return Ok(());
        }
        for holder in holders.iter().filter(|holder| !holder.facts.member.service.is_off()) {
            let host = holder.host();
            self.add(format!(
                "{host} runs a member of the old cluster; quoratectl cluster up stops it"
            ));
        }
        Ok(())
    }

    fn check_cluster(&mut self, deployment: &Deployment, survey: &Survey) {
        self.add_failure(checks::check_no_conflict(survey));
        self.add_failure(checks::check_cluster(deployment, survey));
        for departing in survey.departing(deployment) {
            self.notes.push(format!("{} is not in {NAME}; cluster up removes it", departing.label));
        }
        match (deployment.file.authentication, survey.has_authentication()) {
            (true, Some(false)) => self.add(format!(
                "authentication is off, so every client certificate has root's rights, but {NAME} has it on; run quoratectl cluster up"
            )),
            (false, Some(true)) => self.notes.push(format!(
                "authentication is on, although {NAME} has authentication: false, which never disables it"
            )),
            _ => {}
        }
        if let Some(view) = survey.view() {
            self.check_view(view);
        } else if survey.ours().next().is_some() {
            let problem = "no member that ssh reaches has a quorum; start the members with quoratectl cluster up. \
                           If the quorum is lost permanently, run quoratectl cluster recover";
            self.add(problem.to_owned());
        }
    }

    fn check_view(&mut self, view: &Status) {
        self.cluster_id.clone_from(&view.cluster_id);
        for line in &view.advice {
            self.add(line.clone());
        }
        for finding in &view.findings {
            if health::FindingKind::is_only_a_note(&finding.kind) {
                self.notes.push(finding.message.clone());
            } else if finding.kind == health::FindingKind::NoBackup.as_str() {
                self.add(summary::NO_BACKUP.to_owned());
            } else {
                self.add(finding.message.clone());
            }
        }
        self.last_backup_age_s = view.last_backup.as_ref().map(|last| last.age_s);
    }

    fn check_host(
        &mut self,
        deployment: &Deployment,
        survey: &Survey,
        report: &Report,
    ) -> Result<(), Failure> {
        let (host, facts) = (report.host(), &report.facts);
        self.add_failure(checks::check_owner(deployment, report));
        self.add_failure(checks::check_clock(report));
        self.add_failure(checks::check_edits(deployment, report));
        if facts.member.serving().is_none() && facts.member.conflict().is_none() {
            self.add(format!("{host} does not serve ({})", facts.member.condition()));
        }
        for (unit, service) in
            [("quorate", facts.member.service), ("quorate-backup", facts.backup_service)]
        {
            if !service.is_in_service() {
                self.add(format!(
                    "{host}: {unit}.service is {}; see journalctl -u {unit} there, and run quoratectl cluster up",
                    service.describe()
                ));
            }
        }
        if !report.has_full_disk() && report.free_bytes() < LOW_SPACE_BYTES {
            let free = size(report.free_bytes());
            self.add(format!(
                "{host} has only {free} of free disk space; delete files, or enlarge the disk"
            ));
        }
        if !report.is_ours {
            return Ok(());
        }
        let mut changes = situation::member_changes(deployment, report);
        changes.extend(situation::backup_changes(deployment, report)?);
        changes.dedup();
        if !changes.is_empty() {
            self.notes.push(format!("{host} awaits cluster up for {}", changes.join("; ")));
        }
        self.check_certificates(deployment, survey, report)
    }

    fn check_certificates(
        &mut self,
        deployment: &Deployment,
        survey: &Survey,
        report: &Report,
    ) -> Result<(), Failure> {
        let (host, files) = (report.host(), &report.facts.files);
        self.add_failure(checks::check_revocations(deployment, report));
        for problem in
            report.facts.member.status.iter().flat_map(|status| &status.certificate_problems)
        {
            self.add(format!("{host}: {problem}"));
        }
        let mut revoked = revocations::known(deployment, report)?;
        revoked.extend(survey.ours().map(|other| other.facts.files.revocations.as_str()));
        if revocations::lacks_revocation(&files.revocations, &revoked) {
            self.add(format!("{host} may accept a revoked certificate; run quoratectl cluster up"));
        } else if !certificates::is_current(deployment, report)? {
            self.notes.push(format!("{host} awaits cluster up for its certificates"));
        }
        if let Some(expiry_s) = first_expiry_s(report) {
            self.check_expiry(&format!("a certificate of {host}"), expiry_s, "cluster up");
        }
        Ok(())
    }

    fn check_directory(&mut self, deployment: &Deployment) -> Result<(), Failure> {
        let state = &deployment.state;
        if state.restore.is_some() || !state.stopped_etcd.is_empty() {
            self.add("a restore is unfinished; run quoratectl cluster up".to_owned());
        }
        if state.is_destroying {
            self.add("the cluster is partly erased; run quoratectl cluster destroy".to_owned());
        }
        self.notes.extend(summary::notes(deployment));
        let Some(pki) = deployment.existing_pki()? else { return Ok(()) };
        for (name, ca) in [("the client CA", pki.clients()), ("the peer CA", pki.peers()?)] {
            if let Ok(found) = inspect(ca.signing_cert()) {
                self.check_expiry(name, found.not_after, "cluster rotate-ca");
            }
        }
        for name in pki.clients().names()? {
            if let Some(found) = pki.clients().trusted(&name) {
                self.check_expiry(&format!("tls/{name}.pem"), found.not_after, "tls renew");
            }
        }
        Ok(())
    }

    fn check_expiry(&mut self, what: &str, expiry_s: i64, command: &str) {
        let when = match ExpiryStage::at(expiry_s, now_s()) {
            ExpiryStage::Fine => return,
            ExpiryStage::Month | ExpiryStage::Week => {
                format!("expires in {}", time_left(expiry_s, now_s()))
            }
            ExpiryStage::Expired => "has expired".to_owned(),
        };
        self.add(format!("{what} {when}; run quoratectl {command}"));
    }

    fn print(&self) {
        let mut heading = format!("Cluster {}", self.cluster_id.as_deref().unwrap_or("unknown"));
        if let Some(generation) = self.generation {
            heading += &format!(", generation {generation}");
        }
        if let Some(age_s) = self.last_backup_age_s {
            heading +=
                &format!(", last backup {} ago", duration(Duration::from_secs(age_s.into())));
        }
        let rows = Vec::from_iter(self.hosts.iter().map(HostRow::cells));
        say(&format!("{heading}\n{}", columns(&TITLES.map(|title| (title, Align::Left)), &rows)));
        for note in &self.notes {
            say(&format!("Note: {note}"));
        }
        for problem in &self.problems {
            say(&format!("Problem: {problem}"));
        }
        if self.problems.is_empty() {
            say("Nothing to do.");
        }
    }
}

impl HostRow {
    fn of(host: &Host, survey: &Survey) -> Self {
        let (name, address) = (host.member.name.clone(), host.member.address.clone());
        let Some(report) = survey.of(host) else {
            return Self { name, address, role: "unreachable", ..Self::default() };
        };
        let facts = &report.facts;
        let listed = facts.member.status.as_ref().and_then(|status| status.listed(&host.member));
        let running_version = listed.and_then(|listed| listed.version.clone());
        Self {
            name,
            address,
            role: listed.map_or("none", ListedMember::role),
            version: running_version.or_else(|| facts.installation.version.clone()),
            service: Some(facts.member.service.describe()),
            backup_service: Some(facts.backup_service.describe()),
            free_bytes: Some(report.free_bytes()),
            certificates_expire_s: first_expiry_s(report),
        }
    }

    fn cells(&self) -> Vec<String> {
        let mut cells = vec![self.name.clone(), self.address.clone(), self.role.to_owned()];
        let optional = [
            self.version.clone(),
            self.service.clone(),
            self.backup_service.clone(),
            self.free_bytes.map(size),
            self.certificates_expire_s.map(|expiry_s| time_left(expiry_s, now_s())),
        ];
        cells.extend(optional.map(|cell| cell.unwrap_or_else(|| "-".to_owned())));
        cells
    }
}

fn first_expiry_s(report: &Report) -> Option<i64> {
    let held = Purpose::ALL.map(|purpose| inspect(certificates::held(report, purpose)));
    held.into_iter().flatten().map(|cert| cert.not_after).min()
}
