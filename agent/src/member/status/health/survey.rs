//! Gathers the facts about the cluster: this member's own view, a commit, and the other members' reports.

use std::fmt;
use std::time::Duration;

use api::etcdserverpb::AlarmType;
use futures::FutureExt;
use futures::future::join_all;
use health::{Facts, Finding, Impairment, MissingBackup, Progress, Validity, VoterState};
use raft::{MemberInfo, OperationKind};
use store::MemberId;
use tokio::time::timeout;

use super::quorum::{CommitCheck, VoterView, quorum};
use super::{conditions, name_of};
use crate::member::admit::readiness::{self, NotReady};
use crate::member::handle::Member;
use crate::member::identify::certificates::now;
use crate::member::status::report::{self, Report, ReportOutcome};
use crate::member::status::transfers;

/// How long the report requests wait for the commit. Its entry gives every disk a write, without which a hung disk of an
/// idle member goes unnoticed. A commit that takes longer has long reached the members that it can reach.
const COMMIT_HEAD_START: Duration = Duration::from_millis(500);

/// The voters survey the cluster before they stop, and must not wait long for a replica.
const REPLICA_REPORT_MAX: Duration = Duration::from_secs(1);

/// The timeout of the read that stands in for the commit on a member that takes no writes.
const READ_TIMEOUT: Duration = Duration::from_secs(2);

/// The cluster as one member sees it.
#[derive(Debug)]
pub struct Survey {
    /// The input of [`health::findings`].
    pub facts: Facts<NamedMember>,
    /// Every member, by ID.
    pub members: Vec<SurveyedMember>,
    /// The member has a quorum and passes [`readiness::check_apart_from_disk_space`]. A full disk alone leaves it ready
    /// while no other member can serve, so that clients can delete keys. Always false in [`Self::passive`].
    pub is_ready: bool,
    /// The new member of a replacement that was open when the member list was read. `None` in [`Self::passive`].
    pub replacement: Option<MemberId>,
}

/// A member in a finding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedMember {
    /// The member's ID.
    pub id: MemberId,
    /// The member's name, or its ID until it has published one.
    pub name: String,
}

/// What a [`Survey`] has learned about one member.
#[derive(Debug)]
pub struct SurveyedMember {
    /// The entry in the member list.
    pub info: MemberInfo,
    /// `None` if no report was requested, which is so for the other members in [`Survey::passive`].
    pub report: Option<ReportOutcome>,
    /// Whether the member responds; `None` if that is not known yet.
    pub is_alive: Option<bool>,
    /// Worst first.
    pub impairments: Vec<Impairment>,
    /// Entries that were committed before the survey and that the member had not applied; 0 without its report.
    pub entries_behind: u64,
    /// True unless the member is known to lack a leader.
    pub(super) has_leader: bool,
}

impl Survey {
    /// Runs the readiness check, which commits an empty entry, and has every member check its disks. Takes milliseconds
    /// in a healthy cluster, and at most about 5 s.
    pub async fn gather(member: &Member) -> Self {
        // Read first, so that entries committed meanwhile do not count as lag.
        let committed_index = member.node.status().committed_index;
        let infos = member.node.members();
        let operation = member.node.operation();
        let replacement =
            operation.filter(|it| it.kind == OperationKind::Replace).map(|it| it.member);
        let commit = check_commit(member).shared();
        let reports = async {
            let _ = timeout(COMMIT_HEAD_START, commit.clone()).await;
            join_all(infos.iter().map(|info| fetch_report(member, info))).await
        };
        let (commit, reports) = tokio::join!(commit.clone(), reports);
        let members = infos
            .into_iter()
            .zip(reports)
            .map(|(info, report)| SurveyedMember::new(member, info, Some(report), committed_index));
        Self { replacement, ..Self::new(member, commit, members.collect()) }
    }

    /// Uses only what this member already knows. Never writes, sends or waits.
    pub fn passive(member: &Member) -> Self {
        let members = member.node.members().into_iter().map(|info| {
            let is_own = info.id == member.node.member_id();
            let report = is_own.then(|| ReportOutcome::Received(Report::of(member)));
            SurveyedMember::new(member, info, report, 0)
        });
        Self::new(member, CommitCheck::Skipped, members.collect())
    }

    /// The findings, worst first.
    pub fn findings(&self) -> Vec<Finding<NamedMember>> {
        health::findings(self.facts.clone())
    }

    fn new(member: &Member, commit: CommitCheck, mut members: Vec<SurveyedMember>) -> Self {
        members.sort_by_key(|surveyed| surveyed.info.id);
        let infos: Vec<_> = members.iter().map(|surveyed| surveyed.info.clone()).collect();
        let mut facts = local_facts(member, &infos);
        for surveyed in &members {
            let is_own = surveyed.info.id == member.node.member_id();
            surveyed.add_to(&mut facts, NamedMember::of(&infos, surveyed.info.id), is_own);
        }
        let impairments = report::own_impairments(member);
        let own =
            VoterView { state: VoterState::with(&impairments), has_leader: member.has_leader() };
        let voters = members.iter().filter(|surveyed| surveyed.info.votes);
        let voters: Vec<_> = voters.map(SurveyedMember::as_voter).collect();
        facts.quorum = quorum(commit, own, &voters);
        let is_ready = matches!(commit, CommitCheck::Passed | CommitCheck::OnlyRead);
        Self { facts, members, is_ready, replacement: None }
    }
}

impl NamedMember {
    fn of(members: &[MemberInfo], id: MemberId) -> Self {
        Self { id, name: name_of(members, id) }
    }
}

impl fmt::Display for NamedMember {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

impl SurveyedMember {
    /// The member's Quorate version as status shows it; `None` if the member did not respond.
    pub fn version(&self) -> Option<String> {
        self.report.as_ref()?.version()
    }

    /// What the findings assume of the member, if it votes. They name no fault that is not known yet.
    fn state(&self) -> VoterState {
        if self.is_alive == Some(false) {
            return VoterState::Absent;
        }
        VoterState::with(&self.impairments)
    }

    fn new(
        member: &Member,
        info: MemberInfo,
        report: Option<ReportOutcome>,
        committed_index: u64,
    ) -> Self {
        let condition = member.node.peer_condition(info.id);
        let (impairments, entries_behind) = match &report {
            Some(ReportOutcome::Received(report)) => {
                (report.impairments.clone(), committed_index.saturating_sub(report.applied_index))
            }
            _ => (condition.map(report::impairments_in).unwrap_or_default(), 0),
        };
        let is_alive = if !impairments.is_empty() {
            // A stalled member may have stopped responding to raft, but it has just told us why.
            Some(true)
        } else if info.votes && report == Some(ReportOutcome::Unreachable) {
            Some(false)
        } else {
            member.is_alive(info.id)
        };
        let has_leader = if info.id == member.node.member_id() {
            member.has_leader()
        } else {
            condition.is_none_or(|condition| !condition.is_leaderless)
        };
        Self { info, report, is_alive, impairments, entries_behind, has_leader }
    }

    fn as_voter(&self) -> VoterView {
        VoterView { state: self.state(), has_leader: self.has_leader }
    }

    fn add_to(&self, facts: &mut Facts<NamedMember>, named: NamedMember, is_own: bool) {
        facts.replicas.extend(self.info.is_replica.then(|| named.clone()));
        if self.info.votes {
            facts.voter_zones.push(self.info.zone().map(str::to_owned));
        }
        let (unreachable, impaired) = if self.info.votes {
            (&mut facts.unreachable_voters, &mut facts.impaired_voters)
        } else {
            (&mut facts.unreachable_learners, &mut facts.impaired_learners)
        };
        if self.is_alive == Some(false) {
            unreachable.push(named.clone());
        }
        impaired.extend(self.impairments.iter().map(|impairment| (named.clone(), *impairment)));
        let Some(ReportOutcome::Received(report)) = &self.report else { return };
        // This member's own conditions are local ones.
        if !is_own {
            // All members report the same conflict between two clusters.
            let is_conflict =
                |line: &String| line.starts_with(json_types::status::WaitStatus::CONFLICT);
            let remote = facts.remote_conditions.iter().map(|(_, line)| line);
            let has_conflict = remote.chain(&facts.local_conditions).any(is_conflict);
            let waits = report.waits.iter().filter(|wait| !(has_conflict && is_conflict(wait)));
            let waits = waits.map(|wait| (named.clone(), wait.clone()));
            facts.remote_conditions.extend(waits);
        }
        if let Some(shortage) = report.backup_shortage {
            facts.backup_shortages.push((named.clone(), shortage));
        }
        facts.is_history_shortened |= report.is_history_shortened;
        if let Some(index) = &report.large_index {
            facts.large_indexes.push((named.clone(), **index));
        }
        facts.limits.push((named.clone(), report.limits));
        facts.without_join_proof.extend(report.lacks_join_proof.then(|| named.clone()));
        facts.open_ports.push((named.clone(), report.open_ports));
        if let Some(not_after_s) = report.certificate_ends_s {
            facts.certificates.push((named.clone(), Validity { not_before_s: None, not_after_s }));
        }
        let progress =
            Progress { entries_behind: self.entries_behind, is_learner: !self.info.votes };
        facts.progress.push((named, progress));
    }
}

async fn check_commit(member: &Member) -> CommitCheck {
    match readiness::check_apart_from_disk_space(member).await {
        Ok(()) => {}
        Err(NotReady::NoCommit(_) | NotReady::LogStalled | NotReady::DatabaseStalled) => {
            return CommitCheck::Failed;
        }
        Err(
            NotReady::DiskFull | NotReady::QuorumDiskFull | NotReady::Lagging | NotReady::Shedding,
        ) => {
            return CommitCheck::Skipped;
        }
    }
    if member.voting_status().serves_all() && member.is_open() && member.disk_has_space() {
        return CommitCheck::Passed;
    }
    // The readiness check has proposed nothing, so only a read can show that there is a quorum.
    if member.has_leader()
        && matches!(timeout(READ_TIMEOUT, member.node.read_index()).await, Ok(Ok(())))
    {
        return CommitCheck::OnlyRead;
    }
    CommitCheck::Failed
}

/// Skips a member that is known to be down, so that it does not delay every survey.
async fn fetch_report(member: &Member, info: &MemberInfo) -> ReportOutcome {
    let id = info.id;
    if member.is_alive(id) == Some(false) && member.node.peer_condition(id).is_none() {
        return ReportOutcome::Unreachable;
    }
    let asking = report::ask(member, id);
    if info.is_replica && id != member.node.member_id() {
        return timeout(REPLICA_REPORT_MAX, asking).await.unwrap_or(ReportOutcome::Unreachable);
    }
    asking.await
}

/// The facts that need no other member.
fn local_facts(member: &Member, members: &[MemberInfo]) -> Facts<NamedMember> {
    let named = |id| NamedMember::of(members, MemberId(id));
    let alarms = member.store.read(|store| store.alarms());
    let raised = |kind: AlarmType| {
        alarms.iter().filter(move |alarm| alarm.alarm == kind as i32).map(|alarm| alarm.member_id)
    };
    let mut local_conditions = conditions(member);
    let snapshots = transfers::all_of(member);
    local_conditions.extend(snapshots.iter().filter_map(transfers::advice));
    Facts {
        corrupt: raised(AlarmType::Corrupt)
            .map(|id| (id != store::WHOLE_CLUSTER).then(|| named(id)))
            .collect(),
        no_space: raised(AlarmType::Nospace).map(named).collect(),
        quotas: vec![(named(member.id()), member.space.quota.usage(member.applied.bytes_in_use()))],
        local_conditions,
        size: member.size(),
        missing_backup: match member.backup_report() {
            None => Some(MissingBackup::Never),
            Some(last) => last.is_late().then_some(MissingBackup::Late),
        },
        now_s: now(),
        ..Facts::default()
    }
}
