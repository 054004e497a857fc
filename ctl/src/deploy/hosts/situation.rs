//! Compares a survey with `cluster.yaml`. The result is the input of the plan.

use super::certificates;
use super::console::failure;
use super::deployment::Deployment;
use super::file::Host;
use super::plan::{HostSituation, Phase, Role, SIZE_MAX, Situation};
use super::remote::admin::{MemberList, MemberState};
use super::settings::{self, Start};
use super::survey::{Report, Survey};
use crate::deploy::tls::host_files::Variables;
use crate::deploy::tls::member::CLIENT_PORT;
use crate::model::failure::Failure;

const RETENTION: &str = "auto-compaction-retention";

const ENDPOINTS: &str = "ETCDCTL_ENDPOINTS";

const NOT_IN_SERVICE: &str = "a service that is stopped or disabled";

/// Every host of the file must have responded.
///
/// # Errors
/// When a cluster has existed and no host has its data, or a file cannot be read.
pub fn observe(deployment: &Deployment, survey: &Survey) -> Result<Situation, Failure> {
    let phase = phase(deployment, survey)?;
    let mut situation = Situation {
        phase,
        hosts: Vec::new(),
        departing: survey.departing(deployment),
        capacity: capacity(survey),
        lacks_authentication: deployment.file.authentication
            && lacks_authentication(survey, phase)?,
        begins_compaction: !deployment.file.settings.contains_key(RETENTION)
            && survey.ours().any(keeps_history),
        is_root_exposed: false,
    };
    for report in survey.ours() {
        situation.is_root_exposed |=
            deployment.pki()?.clients().accepts(&report.facts.files.root_cert);
    }
    for report in survey.wanted() {
        situation.hosts.push(HostSituation {
            host: report.host().clone(),
            role: role(survey, report),
            changes_role: changes_role(survey, report.host()),
            is_ours: report.is_ours,
            changes: member_changes(deployment, report),
            lacks_files: !certificates::is_current(deployment, report)?
                || !report.facts.files.has_all(&certificates::seeds(deployment, report)),
            backup_changes: backup_changes(deployment, report)?,
        });
    }
    Ok(situation)
}

fn phase(deployment: &Deployment, survey: &Survey) -> Result<Phase, Failure> {
    if let Some(view) = survey.view() {
        let is_bootstrapping = view.members.len() == 1 && survey.ours().any(may_bootstrap);
        return Ok(if is_bootstrapping { Phase::Bootstrapping } else { Phase::Serving });
    }
    if survey.ours().any(|report| report.facts.disks.has_database) {
        return Ok(Phase::Down);
    }
    let has_traces =
        |report: &Report| report.facts.files.is_sealed() || report.facts.disks.has_local_backups;
    if deployment.state.cluster_id.is_some() || survey.reports.iter().any(has_traces) {
        return Err(failure(
            "a cluster has existed here, and no host has its data; mount /var/lib/quorate, or restore a backup with \
             quoratectl cluster restore. To begin empty, use a new --dir, and clear /etc/quorate and \
             /var/backups/quorate on the hosts",
        ));
    }
    Ok(Phase::Absent)
}

fn may_bootstrap(report: &Report) -> bool {
    settings::is_unedited(&report.facts.files.settings) && !report.facts.files.is_sealed()
}

fn capacity(survey: &Survey) -> usize {
    let settings = survey.serving().filter_map(|(report, _)| report.facts.files.parsed_settings());
    let sizes = settings.filter_map(|settings| settings.get("cluster-size")?.as_u64());
    sizes.filter(|size| *size > 0).min().map_or(SIZE_MAX, |size| size as usize)
}

fn lacks_authentication(survey: &Survey, phase: Phase) -> Result<bool, Failure> {
    match (phase, survey.has_authentication()) {
        (Phase::Absent, _) => Ok(true),
        (Phase::Down, _) => Ok(false),
        (_, Some(is_enabled)) => Ok(!is_enabled),
        (_, None) => Err(failure(
            "no member reports whether authentication is enabled; check sudo quorate admin auth on a host, and run \
             the command again",
        )),
    }
}

fn keeps_history(report: &Report) -> bool {
    let Some(settings) = report.facts.files.parsed_settings() else { return false };
    report.facts.disks.has_database && !settings.contains_key(RETENTION)
}

fn changes_role(survey: &Survey, host: &Host) -> bool {
    let listed = survey.view().and_then(|view| view.listed(&host.member));
    listed
        .is_some_and(|listed| if host.is_replica { !listed.is_learner } else { listed.is_replica })
}

fn role(survey: &Survey, report: &Report) -> Role {
    let listed = survey.view().and_then(|view| view.listed(&report.host().member));
    if listed.is_none_or(|listed| listed.is_replica && !report.host().is_replica) {
        Role::Unlisted
    } else if report.is_ours && report.facts.member.serving().is_some() {
        Role::Serving
    } else {
        Role::Absent
    }
}

/// Why the member must be restarted.
pub fn member_changes(deployment: &Deployment, report: &Report) -> Vec<String> {
    let (file, member, facts) = (&deployment.file, &report.host().member, &report.facts);
    let mut changes = Vec::new();
    if report.lacks_package(deployment) {
        let fields = deployment.package.as_ref().and_then(|package| package.fields.as_ref());
        changes.push(match (&facts.installation.version, fields) {
            (Some(old), Some(new)) if *old == new.version => {
                "another build of the package".to_owned()
            }
            (Some(old), Some(new)) => format!("the package {old} -> {}", new.version),
            _ => "the package".to_owned(),
        });
    }
    if facts.files.settings != settings::member_file(file, member, Start::Join) {
        let wanted = settings::member_settings(file, member, Start::Join);
        match facts.files.parsed_settings() {
            Some(present) if report.is_ours && present != wanted => {
                changes.extend(settings::differences(&present, &wanted));
            }
            _ => changes.push("its settings file".to_owned()),
        }
    }
    let is_idle =
        matches!(facts.member.state(), None | Some(MemberState::Left | MemberState::Refused));
    if changes.is_empty() && (is_idle || !facts.member.service.is_enabled) {
        changes.push(NOT_IN_SERVICE.to_owned());
    }
    changes
}

/// Why the backup service must be restarted. Shows no credentials.
pub fn backup_changes(deployment: &Deployment, report: &Report) -> Result<Vec<String>, Failure> {
    let (wanted, files) = (backup_variables(deployment, report)?, &report.facts.files);
    let mut changes = Vec::new();
    if let Ok(present) = settings::parse_variables(&files.backup_variables) {
        for (name, key) in
            [("STORE", "backup.to"), ("BACKUP_FLAGS", "backup.flags"), (ENDPOINTS, "the endpoint")]
        {
            if let Some(old) = present.get(name)
                && *old != wanted[name]
            {
                changes.push(format!("{key}: {old:?} -> {:?}", wanted[name]));
            }
        }
    }
    if changes.is_empty() && !report.facts.backup_service.is_in_service() {
        changes.push(NOT_IN_SERVICE.to_owned());
    }
    let has_credentials =
        files.root_cert.is_empty() && files.backup_variables == settings::backup_file(&wanted);
    if changes.is_empty() && !has_credentials {
        changes.push("new credentials".to_owned());
    }
    Ok(changes)
}

/// The variables of the host's backup service. It connects over loopback, unless name constraints forbid that SAN.
pub fn backup_variables(deployment: &Deployment, report: &Report) -> Result<Variables, Failure> {
    let mut variables = settings::backup_variables(&deployment.backups(), &deployment.credentials);
    if certificates::lacks_loopback(deployment, report)? {
        variables.insert(ENDPOINTS.to_owned(), report.host().member.url(CLIENT_PORT));
    }
    Ok(variables)
}
