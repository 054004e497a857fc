//! `GET /v1/status`: everything this member knows, in every state of the process.

use std::path::PathBuf;
use std::sync::Arc;

use ::health::{Finding, FindingKind, Impairment, StopVerdict, Verdict};
use api::ETCD_VERSION;
use api::etcdserverpb::AlarmMember;
use client::member_version;
use client::redact::hide_passwords;
use json_types::status::{
    Alarm, CertificateStatus, LastBackup, Member as MemberStatus, OperationStatus, ReportedFinding,
    Status, TombstoneStatus, TrustedStatus, WaitStatus,
};
use raft::{Operation, Tombstone, VotingStatus};
use store::MemberId;

use crate::member::Member;
use crate::member::identify::certificates::{Certificates, FileExpiry, now};
use crate::member::lifecycle::{Lifecycle, State};
use crate::member::status::health::advice::{self, Advice};
use crate::member::status::health::{self, StopFacts, Survey, SurveyedMember};
use crate::member::status::{report, transfers};
use crate::services::diagnostics;

/// Collects the current status.
pub async fn status(lifecycle: &Arc<Lifecycle>) -> Status {
    let stage = lifecycle.stage();
    let waits = lifecycle.waits().list().into_iter();
    let process = Status {
        name: lifecycle.name().to_owned(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        etcd_version: ETCD_VERSION.to_owned(),
        began_s: lifecycle.began_s(),
        state: stage.state,
        reason: stage.reason,
        waits: waits
            .map(|wait| WaitStatus {
                kind: wait.kind.to_owned(),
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
        // A process without a running member has no vote.
        stop: Some(StopVerdict::Safe),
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
        largest_prefixes = diagnostics::largest_prefixes(member).await.largest;
    }
    let mut lines = advice::of(&findings, &largest_prefixes);
    if let Some(line) = lines.iter_mut().find(|line| line.kind == FindingKind::HistoryShortened) {
        let most_history = diagnostics::largest_prefixes(member).await.most_history;
        line.message = advice::history_shortened(most_history.as_ref());
    }
    let problems = lines.iter().filter(|line| line.kind.verdict() != Verdict::Healthy);
    let wrong_size = lines.iter().find(|line| line.kind == FindingKind::WrongSize);
    Status {
        health: Some(Verdict::of(&findings)),
        advice: problems.map(|line| line.message.clone()).collect(),
        size_notice: wrong_size.map(|line| line.message.clone()),
        findings: lines.into_iter().map(of_advice).collect(),
        largest_prefixes,
        ..status
    }
}

fn of_member(member: &Member, process: Status, survey: &Survey) -> Status {
    let node = &member.node;
    let raft = node.status();
    let versions = survey.members.iter().filter_map(SurveyedMember::version);
    let alarms = member.store.read(|store| store.alarms());
    let stop_facts = StopFacts::of(survey);
    Status {
        cluster_id: Some(format!("{:016x}", node.cluster_id())),
        recovered_from: node.parents().iter().map(|id| format!("{id:016x}")).collect(),
        lineage: Some(node.ancestry()),
        history: Some(node.history()),
        member_id: Some(hex(node.member_id())),
        leader: raft.leader.map(hex),
        is_leader: raft.is_leader,
        is_learner: raft.is_learner(),
        is_replica: raft.voting_status == VotingStatus::Replica,
        term: raft.term,
        revision: member.store.current_revision().cast_unsigned(),
        applied_index: raft.applied_index,
        committed_index: raft.committed_index,
        members: survey
            .members
            .iter()
            .map(|peer| of_peer(peer, raft.leader, &stop_facts))
            .collect(),
        stop: Some(stop_facts.stop_verdict(node.member_id()).map(hex)),
        operation: node.operation().map(operation),
        tombstones: node.tombstones().into_iter().map(tombstone).collect(),
        alarms: alarms.iter().map(of_alarm).collect(),
        in_use_bytes: member.applied.bytes_in_use(),
        quota_bytes: member.space.quota.bytes(),
        archives: archives(member),
        snapshots: transfers::all_of(member),
        last_backup: member.backup_report().map(|last| LastBackup {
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

fn of_peer(
    peer: &SurveyedMember,
    leader: Option<MemberId>,
    stop_facts: &StopFacts,
) -> MemberStatus {
    let info = peer.info.clone();
    MemberStatus {
        id: hex(info.id),
        is_leader: leader == Some(info.id),
        is_alive: peer.is_alive,
        version: peer.version(),
        impairments: peer.impairments.clone(),
        removal: Some(stop_facts.removal_verdict(info.id).map(hex)),
        zone: info.zone().map(str::to_owned),
        leader_priority: info.placement.as_ref().map(|placement| placement.leader_priority),
        is_replica: info.is_replica,
        name: info.name,
        peer_urls: info.peer_urls,
        client_urls: info.client_urls,
        is_learner: !info.votes,
    }
}

fn of_advice(Advice { kind, member, message }: Advice) -> ReportedFinding {
    ReportedFinding { kind: kind.as_str().to_owned(), member: member.map(hex), message }
}

pub(super) fn of_alarm(alarm: &AlarmMember) -> Alarm {
    Alarm { member: hex(MemberId(alarm.member_id)), alarm: health::alarm_name(alarm).to_owned() }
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
        used_by: expiry.used.by.to_owned(),
        used_as: expiry.used.as_what.to_owned(),
        not_after_s: expiry.not_after_s,
        standing: expiry.standing(now).to_owned(),
        file: expiry.file,
        trusted: all.trusted(expiry.used).map(|list| list.into_iter().map(trusted).collect()),
    };
    all.expiries().into_iter().map(status).collect()
}

fn trusted(certificate: tls::TrustedCertificate) -> TrustedStatus {
    let tls::TrustedCertificate { sha256, subject, not_after_s, is_ca } = certificate;
    TrustedStatus { sha256, subject, not_after_s, is_ca }
}

fn operation(operation: Operation) -> OperationStatus {
    OperationStatus {
        kind: operation.kind.as_str().to_owned(),
        member: hex(operation.member),
        name: operation.name,
        phase: operation.phase.to_owned(),
        started_s: operation.started_s,
        deadline_s: operation.deadline_s,
    }
}

fn tombstone(tombstone: Tombstone) -> TombstoneStatus {
    TombstoneStatus {
        id: hex(tombstone.id),
        name: tombstone.name,
        reason: tombstone.reason.as_str().to_owned(),
    }
}

fn hex(id: MemberId) -> String {
    format!("{:016x}", id.0)
}
