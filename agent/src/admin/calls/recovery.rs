//! `GET /v1/recovery` compares the survivors after quorum loss; `POST /v1/recovery` recovers from this member.

use std::sync::Arc;

use http::{Request, StatusCode};
use hyper::body::Incoming;
use json_types::error_code;
use json_types::recovery::{
    MemberLog, MemberName, PlanVerdict, PossibleLoss, Recovered, RecoveryPlan as PlanResponse,
    SurvivorState,
};
use json_types::requests::RecoverRequest;
use raft::{MemberCondition, MemberInfo, REVISIONS_SKIPPED, RecoveryPlan, RecoveryVerdict};
use store::MemberId;

use super::member;
use crate::admin::error::AdminError;
use crate::admin::request;
use crate::member::lifecycle::Lifecycle;
use crate::member::status::health::name_of;

/// The largest revision bump, as in `quorate recover`.
const BUMP_REVISION_MAX: i64 = 1 << 52;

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
            held_by: plan.unaccounted().map(member_name).collect(),
        });
    let (verdict, advice) = explain(&plan);
    Ok(PlanResponse {
        verdict,
        advice,
        cluster_id: hex(plan.cluster),
        member_id: hex(plan.own.0),
        recover_on: newest.map(|(member, _)| member_name(member)),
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
) -> Result<Recovered, AdminError> {
    let RecoverRequest { confirm, bump_revision } = request::json(request).await?;
    let bump_revision = checked_bump(bump_revision)?;
    let plan = member(lifecycle)?.node.recovery_plan().await;
    if plan.verdict() != RecoveryVerdict::RecoverHere {
        let (verdict, advice) = explain(&plan);
        return Err(AdminError::new(StatusCode::CONFLICT, verdict.as_str(), advice));
    }
    if plan.confirmation() != Some(confirm) {
        let error = "the confirmation does not match the current survivors; run quorate admin recover \
                     again and review the new plan";
        return Err(AdminError::new(StatusCode::CONFLICT, error_code::PLAN_CHANGED, error));
    }
    let outcome = lifecycle.recover(bump_revision).await;
    let recovered = outcome.map_err(|error| AdminError::failed(error.to_string()))?;
    Ok(Recovered {
        cluster_id: hex(recovered.cluster),
        recovered_from: hex(plan.cluster),
        last_revision: recovered.last_revision.cast_unsigned(),
        revision: recovered.revision.cast_unsigned(),
        archive: recovered.kept.display().to_string(),
    })
}

/// The requested number of revisions to skip, or the default.
pub(super) fn checked_bump(requested: Option<i64>) -> Result<i64, AdminError> {
    let bump_revision = requested.unwrap_or(REVISIONS_SKIPPED);
    if !(0..=BUMP_REVISION_MAX).contains(&bump_revision) {
        let error = format!("bump_revision must be between 0 and {BUMP_REVISION_MAX}");
        return Err(AdminError::bad_request(error));
    }
    Ok(bump_revision)
}

/// The verdict as a code for programs and as a line for the operator.
fn explain(plan: &RecoveryPlan) -> (PlanVerdict, String) {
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
            (PlanVerdict::RecoverHere, advice)
        }
        RecoveryVerdict::RecoverOn(id) => {
            let step = if is_rolled_back(id) {
                "stop that member and run there: quorate recover".to_owned()
            } else {
                format!("run there: {}", confirm())
            };
            let advice = format!("quorum is lost and {} has the newest log; {step}", name(id));
            (PlanVerdict::RecoverElsewhere, advice)
        }
        RecoveryVerdict::QuorumAvailable => (
            PlanVerdict::QuorumAvailable,
            "the running members are a quorum, so no recovery is needed; if they elect no leader, check the \
             network between them"
                .to_owned(),
        ),
        RecoveryVerdict::Undecided(id) => (
            PlanVerdict::Undecided,
            format!(
                "member {} has data but does not report its log; retry when it has started, or stop it and \
                 compare with quorate recover --dry-run",
                name(id)
            ),
        ),
        RecoveryVerdict::AlreadyRecovered(cluster) => (
            PlanVerdict::AlreadyRecovered,
            format!("the cluster was already recovered as {cluster:016x}; restart this member to join it"),
        ),
        RecoveryVerdict::NotAMember => (
            PlanVerdict::NotAMember,
            "this member was removed or has not received any data yet; recover on another member".to_owned(),
        ),
    }
}

fn report(member: &MemberInfo, condition: &MemberCondition) -> MemberLog {
    let (state, detail) = match condition {
        MemberCondition::Running(_) => (SurvivorState::Running, String::new()),
        MemberCondition::HasQuorum => (SurvivorState::HasQuorum, String::new()),
        MemberCondition::Starting => (SurvivorState::Starting, String::new()),
        MemberCondition::RolledBack(_) => (SurvivorState::RolledBack, String::new()),
        MemberCondition::Forked => (SurvivorState::Forked, String::new()),
        MemberCondition::NoData(reason) => (SurvivorState::NoData, (*reason).to_owned()),
        MemberCondition::RemovedThis => {
            (SurvivorState::Running, "it has removed this member".to_owned())
        }
        MemberCondition::Recovered(cluster) => {
            (SurvivorState::Recovered, format!("cluster {cluster:016x}"))
        }
        MemberCondition::Unreachable(reason) => (SurvivorState::Unreachable, reason.clone()),
    };
    let last = condition.last_entry();
    MemberLog {
        id: hex(member.id.0),
        name: member.name.clone(),
        peer_urls: member.peer_urls.clone(),
        is_learner: !member.votes,
        state,
        detail,
        last_term: last.map(|last| last.term),
        last_index: last.map(|last| last.index),
    }
}

fn member_name(member: &MemberInfo) -> MemberName {
    MemberName { id: hex(member.id.0), name: member.name.clone() }
}

fn hex(id: u64) -> String {
    format!("{id:016x}")
}
