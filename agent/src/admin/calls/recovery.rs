//! `GET /v1/recovery` compares the survivors after quorum loss; `POST /v1/recovery` recovers from this member.

use std::path::PathBuf;
use std::sync::Arc;

use http::{Request, StatusCode};
use hyper::body::Incoming;
use raft::{MemberCondition, MemberInfo, REVISIONS_SKIPPED, RecoveryPlan, RecoveryVerdict};
use serde::{Deserialize, Serialize};
use store::MemberId;

use super::member;
use crate::admin::error::AdminError;
use crate::admin::request;
use crate::member::health::name_of;
use crate::member::lifecycle::Lifecycle;

/// The largest revision bump, as in `quorate recover`.
const BUMP_REVISION_MAX: i64 = 1 << 52;

/// The comparison of the survivors; docs/reference/admin.md describes each field.
#[derive(Serialize)]
pub struct PlanResponse {
    verdict: &'static str,
    advice: String,
    cluster_id: String,
    member_id: String,
    recover_on: Option<MemberName>,
    members: Vec<MemberReport>,
    may_lose: Option<PossibleLoss>,
    confirmation: Option<String>,
}

#[derive(Serialize)]
struct MemberName {
    id: String,
    name: String,
}

#[derive(Serialize)]
struct MemberReport {
    #[serde(flatten)]
    member: MemberName,
    peer_urls: Vec<String>,
    is_learner: bool,
    state: &'static str,
    detail: String,
    last_term: Option<u64>,
    last_index: Option<u64>,
}

/// The writes that a recovery gives up.
#[derive(Serialize)]
struct PossibleLoss {
    after_index: u64,
    /// Known only on the member that would be recovered.
    after_revision: Option<i64>,
    held_by: Vec<MemberName>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RecoverRequest {
    confirm: String,
    bump_revision: Option<i64>,
}

/// The cluster that a recovery has created.
#[derive(Serialize)]
pub struct RecoverResponse {
    cluster_id: String,
    recovered_from: String,
    last_revision: i64,
    revision: i64,
    archive: PathBuf,
}

/// Asks the other members about their logs, and changes nothing.
///
/// # Errors
/// `no-member`.
pub async fn plan_recovery(lifecycle: &Arc<Lifecycle>) -> Result<PlanResponse, AdminError> {
    let member = member(lifecycle)?;
    let plan = member.node.recovery_plan().await;
    let verdict = plan.verdict();
    let newest = plan.members.iter().find(|(member, _)| match verdict {
        RecoveryVerdict::RecoverHere => member.id == plan.own,
        RecoveryVerdict::RecoverOn(id) => member.id == id,
        _ => false,
    });
    let may_lose =
        newest.and_then(|(_, condition)| condition.last_entry()).map(|last| PossibleLoss {
            after_index: last.index,
            after_revision: (verdict == RecoveryVerdict::RecoverHere)
                .then(|| member.store.current_revision()),
            held_by: plan.unaccounted().map(MemberName::of).collect(),
        });
    let (verdict, advice) = explain(&plan);
    Ok(PlanResponse {
        verdict,
        advice,
        cluster_id: hex(plan.cluster),
        member_id: hex(plan.own.0),
        recover_on: newest.map(|(member, _)| MemberName::of(member)),
        members: plan.members.iter().map(|(member, condition)| report(member, condition)).collect(),
        may_lose,
        confirmation: plan.confirmation(),
    })
}

/// Compares the survivors again and, if the confirmed plan still holds, recovers the cluster from this member.
///
/// # Errors
/// The verdict unless it is `recover-here`; `plan-changed`, `no-member`, `bad-request`, `failed`.
pub async fn recover(
    lifecycle: &Arc<Lifecycle>,
    request: Request<Incoming>,
) -> Result<RecoverResponse, AdminError> {
    let RecoverRequest { confirm, bump_revision } = request::json(request).await?;
    let bump_revision = bump_revision.unwrap_or(REVISIONS_SKIPPED);
    if !(0..=BUMP_REVISION_MAX).contains(&bump_revision) {
        let error = format!("bump_revision must be between 0 and {BUMP_REVISION_MAX}");
        return Err(AdminError::bad_request(error));
    }
    let plan = member(lifecycle)?.node.recovery_plan().await;
    if plan.verdict() != RecoveryVerdict::RecoverHere {
        let (code, advice) = explain(&plan);
        return Err(AdminError::new(StatusCode::CONFLICT, code, advice));
    }
    if plan.confirmation() != Some(confirm) {
        let error = "the confirmation does not match the current survivors; run quorate admin recover \
                     again and review the new plan";
        return Err(AdminError::new(StatusCode::CONFLICT, "plan-changed", error));
    }
    let failed = |error| AdminError::new(StatusCode::INTERNAL_SERVER_ERROR, "failed", error);
    let recovered = lifecycle.recover(bump_revision).await.map_err(failed)?;
    Ok(RecoverResponse {
        cluster_id: hex(recovered.cluster),
        recovered_from: hex(plan.cluster),
        last_revision: recovered.last_revision,
        revision: recovered.revision,
        archive: recovered.kept,
    })
}

/// The verdict as a code for programs and as a line for the operator.
fn explain(plan: &RecoveryPlan) -> (&'static str, String) {
    let members: Vec<MemberInfo> = plan.members.iter().map(|(member, _)| member.clone()).collect();
    let name = |id: MemberId| name_of(&members, id);
    let confirm =
        || format!("quorate admin recover --confirm {}", plan.confirmation().unwrap_or_default());
    let is_rolled_back = |id| {
        let mut all = plan.members.iter();
        all.any(|(member, condition)| {
            member.id == id && matches!(condition, MemberCondition::RolledBack(_))
        })
    };
    match plan.verdict() {
        RecoveryVerdict::RecoverHere => {
            let lost: Vec<String> = plan.unaccounted().map(|member| name(member.id)).collect();
            let loss = if lost.is_empty() {
                "a rolled-back disk had".to_owned()
            } else {
                format!("{} had", lost.join(", "))
            };
            let advice = format!(
                "quorum is lost and this member has the newest log; recovery discards the writes that only \
                 {loss}; if those disks are permanently lost, run: {}",
                confirm()
            );
            ("recover-here", advice)
        }
        RecoveryVerdict::RecoverOn(id) => {
            let step = if is_rolled_back(id) {
                "stop that member and run there: quorate recover".to_owned()
            } else {
                format!("run there: {}", confirm())
            };
            let advice = format!("quorum is lost and {} has the newest log; {step}", name(id));
            ("recover-elsewhere", advice)
        }
        RecoveryVerdict::QuorumAvailable => (
            "quorum-available",
            "the running members are a quorum, so no recovery is needed; if they elect no leader, check the \
             network between them"
                .to_owned(),
        ),
        RecoveryVerdict::Undecided(id) => (
            "undecided",
            format!(
                "member {} has data but does not report its log; retry when it has started, or stop it and \
                 compare with quorate recover --dry-run",
                name(id)
            ),
        ),
        RecoveryVerdict::AlreadyRecovered(cluster) => (
            "already-recovered",
            format!("the cluster was already recovered as {cluster:016x}; restart this member to join it"),
        ),
        RecoveryVerdict::NotAMember => (
            "not-a-member",
            "this member was removed or has not received any data yet; recover on another member".to_owned(),
        ),
    }
}

fn report(member: &MemberInfo, condition: &MemberCondition) -> MemberReport {
    let (state, detail) = match condition {
        MemberCondition::Running(_) => ("running", String::new()),
        MemberCondition::HasQuorum => ("has-quorum", String::new()),
        MemberCondition::Starting => ("starting", String::new()),
        MemberCondition::RolledBack(_) => ("rolled-back", String::new()),
        MemberCondition::Forked => ("forked", String::new()),
        MemberCondition::NoData(reason) => ("no-data", (*reason).to_owned()),
        MemberCondition::RemovedThis => ("running", "it has removed this member".to_owned()),
        MemberCondition::Recovered(cluster) => ("recovered", format!("cluster {cluster:016x}")),
        MemberCondition::Unreachable(reason) => ("unreachable", reason.clone()),
    };
    let last = condition.last_entry();
    MemberReport {
        member: MemberName::of(member),
        peer_urls: member.peer_urls.clone(),
        is_learner: !member.votes,
        state,
        detail,
        last_term: last.map(|last| last.term),
        last_index: last.map(|last| last.index),
    }
}

impl MemberName {
    fn of(member: &MemberInfo) -> Self {
        Self { id: hex(member.id.0), name: member.name.clone() }
    }
}

fn hex(id: u64) -> String {
    format!("{id:016x}")
}
