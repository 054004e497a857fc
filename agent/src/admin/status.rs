//! `GET /v1/status`: everything this member knows, in every state of the process.

use std::path::PathBuf;
use std::sync::Arc;

use ::health::{Finding, FindingKind, Impairment, Verdict};
use api::ETCD_VERSION;
use api::etcdserverpb::AlarmMember;
use client::member_version;
use client::redact::hide_passwords;
use raft::{Operation, Tombstone};
use serde::Serialize;
use store::MemberId;

use crate::member::Member;
use crate::member::certificates::{Certificates, FileExpiry, now};
use crate::member::health::advice::{self, Advice};
use crate::member::health::{self, Survey, SurveyedMember};
use crate::member::largest_prefixes::PrefixSize;
use crate::member::lifecycle::{Lifecycle, State};
use crate::member::report;
use crate::member::transfers::SnapshotTransfer;
use crate::services::diagnostics;

/// The status response; docs/reference/admin.md describes each field.
#[derive(Debug, Default, Serialize)]
pub struct Status {
    name: String,
    version: &'static str,
    etcd_version: &'static str,
    began_s: u64,
    state: &'static str,
    reason: String,
    cluster_id: Option<String>,
    recovered_from: Vec<String>,
    member_id: Option<String>,
    leader: Option<String>,
    is_leader: bool,
    is_learner: bool,
    is_ready: bool,
    term: u64,
    revision: i64,
    applied_index: u64,
    committed_index: u64,
    members: Vec<MemberStatus>,
    operation: Option<OperationStatus>,
    tombstones: Vec<TombstoneStatus>,
    alarms: Vec<Alarm>,
    health: Option<Verdict>,
    advice: Vec<String>,
    findings: Vec<FindingStatus>,
    waits: Vec<WaitStatus>,
    in_use_bytes: u64,
    quota_bytes: u64,
    largest_prefixes: Vec<PrefixSize>,
    archives: Vec<PathBuf>,
    snapshots: Vec<SnapshotTransfer>,
    certificates: Vec<CertificateStatus>,
    certificates_read_ms: Option<u64>,
    certificate_problems: Vec<String>,
    last_backup: Option<BackupStatus>,
    is_migrating: bool,
    version_notice: Option<String>,
    desired_size: Option<usize>,
    size_notice: Option<String>,
}

#[derive(Debug, Serialize)]
struct MemberStatus {
    id: String,
    name: String,
    peer_urls: Vec<String>,
    client_urls: Vec<String>,
    is_learner: bool,
    is_leader: bool,
    is_alive: Option<bool>,
    version: Option<String>,
    impairments: Vec<Impairment>,
}

#[derive(Debug, Serialize)]
struct FindingStatus {
    kind: &'static str,
    member: Option<String>,
    message: String,
}

impl From<Advice> for FindingStatus {
    fn from(Advice { kind, member, message }: Advice) -> Self {
        Self { kind: kind.as_str(), member: member.map(hex), message }
    }
}

#[derive(Debug, Serialize)]
struct BackupStatus {
    revision: i64,
    age_s: u32,
    interval_s: u32,
}

/// A condition that needs an operator.
#[derive(Debug, Serialize)]
struct WaitStatus {
    kind: &'static str,
    message: String,
}

/// A certificate or CA bundle in use.
#[derive(Debug, Serialize)]
struct CertificateStatus {
    used_by: &'static str,
    used_as: &'static str,
    file: PathBuf,
    not_after_s: i64,
    standing: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    trusted: Option<Vec<TrustedStatus>>,
}

/// One certificate of a CA bundle.
#[derive(Debug, Serialize)]
struct TrustedStatus {
    sha256: String,
    subject: String,
    not_after_s: i64,
    is_ca: bool,
}

impl From<tls::TrustedCertificate> for TrustedStatus {
    fn from(certificate: tls::TrustedCertificate) -> Self {
        let tls::TrustedCertificate { sha256, subject, not_after_s, is_ca } = certificate;
        Self { sha256, subject, not_after_s, is_ca }
    }
}

#[derive(Debug, Serialize)]
struct OperationStatus {
    kind: &'static str,
    member: String,
    name: String,
    phase: &'static str,
    started_s: u64,
    deadline_s: u64,
}

#[derive(Debug, Serialize)]
struct TombstoneStatus {
    id: String,
    name: String,
    reason: &'static str,
}

/// An active alarm.
#[derive(Debug, Serialize)]
pub struct Alarm {
    pub(super) member: String,
    pub(super) alarm: &'static str,
}

impl From<&AlarmMember> for Alarm {
    fn from(alarm: &AlarmMember) -> Self {
        Self { member: hex(MemberId(alarm.member_id)), alarm: health::alarm_name(alarm) }
    }
}

/// Collects the current status.
pub async fn status(lifecycle: &Arc<Lifecycle>) -> Status {
    let stage = lifecycle.stage();
    let waits = lifecycle.waits().list().into_iter();
    let process = Status {
        name: lifecycle.name().to_owned(),
        version: env!("CARGO_PKG_VERSION"),
        etcd_version: ETCD_VERSION,
        began_s: lifecycle.began_s(),
        state: stage.state.as_str(),
        reason: stage.reason,
        waits: waits
            .map(|wait| WaitStatus {
                kind: wait.kind,
                message: hide_passwords(&wait.message).into_owned(),
            })
            .collect(),
        certificates: lifecycle.certificates().map(|all| certificates(all)).unwrap_or_default(),
        // Read before the problems, so that a reload in between cannot attach its time to older problems.
        certificates_read_ms: lifecycle.certificates().and_then(|all| all.read_ms()),
        certificate_problems: lifecycle
            .certificates()
            .map(|all| all.problems())
            .unwrap_or_default(),
        ..Status::default()
    };
    let Some(member) = lifecycle.member() else { return process };
    let survey = Survey::gather(&member).await;
    let serves = matches!(stage.state, State::Starting | State::Member) && member.is_open();
    let status =
        Status { is_ready: serves && survey.is_ready, ..of_member(&member, process, &survey) };
    if stage.state != State::Member {
        return status;
    }
    with_findings(&member, status, &survey).await
}

async fn with_findings(member: &Arc<Member>, status: Status, survey: &Survey) -> Status {
    let findings = survey.findings();
    let mut largest_prefixes = Vec::new();
    if findings.iter().any(|finding| matches!(finding, Finding::NoSpace { .. })) {
        largest_prefixes = diagnostics::largest_prefixes(member).await;
    }
    let lines = advice::of(&findings, &largest_prefixes);
    let problems = lines.iter().filter(|line| line.kind.verdict() != Verdict::Healthy);
    let wrong_size = lines.iter().find(|line| line.kind == FindingKind::WrongSize);
    Status {
        health: Some(Verdict::of(&findings)),
        advice: problems.map(|line| line.message.clone()).collect(),
        size_notice: wrong_size.map(|line| line.message.clone()),
        findings: lines.into_iter().map(FindingStatus::from).collect(),
        largest_prefixes,
        ..status
    }
}

fn of_member(member: &Member, process: Status, survey: &Survey) -> Status {
    let node = &member.node;
    let raft = node.status();
    let versions = survey.members.iter().filter_map(SurveyedMember::version);
    let alarms = member.store.read(|store| store.alarms());
    Status {
        cluster_id: Some(format!("{:016x}", node.cluster_id())),
        recovered_from: node.parents().iter().map(|id| format!("{id:016x}")).collect(),
        member_id: Some(hex(node.member_id())),
        leader: raft.leader.map(hex),
        is_leader: raft.is_leader,
        is_learner: raft.is_learner(),
        term: raft.term,
        revision: member.store.current_revision(),
        applied_index: raft.applied_index,
        committed_index: raft.committed_index,
        members: survey.members.iter().map(|peer| of_peer(peer, raft.leader)).collect(),
        operation: node.operation().map(operation),
        tombstones: node.tombstones().into_iter().map(tombstone).collect(),
        alarms: alarms.iter().map(Alarm::from).collect(),
        in_use_bytes: member.applied.bytes_in_use(),
        quota_bytes: member.quota.bytes(),
        archives: archives(member),
        snapshots: SnapshotTransfer::all_of(member),
        last_backup: member.backup_report().map(|last| BackupStatus {
            revision: last.revision,
            age_s: last.age_s,
            interval_s: last.interval_s,
        }),
        is_migrating: member.is_migrating(),
        version_notice: member_version::notice(versions),
        desired_size: member.size().map(|size| size.desired),
        ..process
    }
}

fn of_peer(peer: &SurveyedMember, leader: Option<MemberId>) -> MemberStatus {
    let info = peer.info.clone();
    MemberStatus {
        id: hex(info.id),
        is_leader: leader == Some(info.id),
        is_alive: peer.is_alive,
        version: peer.version(),
        impairments: peer.impairments.clone(),
        name: info.name,
        peer_urls: info.peer_urls,
        client_urls: info.client_urls,
        is_learner: !info.votes,
    }
}

/// Empty while the data directory's disk is stalled, because listing the directory could block this thread.
fn archives(member: &Member) -> Vec<PathBuf> {
    if report::own_impairments(member).contains(&Impairment::DatabaseStalled) {
        return Vec::new();
    }
    member.node.archives()
}

fn certificates(all: &Certificates) -> Vec<CertificateStatus> {
    let now = now();
    let status = |expiry: FileExpiry| CertificateStatus {
        used_by: expiry.used.by,
        used_as: expiry.used.as_what,
        not_after_s: expiry.not_after_s,
        standing: expiry.standing(now),
        file: expiry.file,
        trusted: all.trusted(expiry.used).map(|list| list.into_iter().map(Into::into).collect()),
    };
    all.expiries().into_iter().map(status).collect()
}

fn operation(operation: Operation) -> OperationStatus {
    OperationStatus {
        kind: operation.kind.as_str(),
        member: hex(operation.member),
        name: operation.name,
        phase: operation.phase,
        started_s: operation.started_s,
        deadline_s: operation.deadline_s,
    }
}

fn tombstone(tombstone: Tombstone) -> TombstoneStatus {
    TombstoneStatus {
        id: hex(tombstone.id),
        name: tombstone.name,
        reason: tombstone.reason.as_str(),
    }
}

fn hex(id: MemberId) -> String {
    format!("{:016x}", id.0)
}
