//! Quorate's extension of Status: takes the report of a backup, and tells what etcd's message has no field for.

use api::Error;
use aws_lc_rs::digest::{SHA256, digest};
use client::details::{
    BackupReport, Details, DetailsRequest, DetailsResponse, FindingsRequest, FindingsResponse,
    MemberPlacement, ReportedFinding,
};
use raft::MemberInfo;

use crate::member::Member;
use crate::member::identify::auth::Access;
use crate::member::identify::certificates::now;
use crate::member::status::health::{Survey, advice};

/// Handles Quorate's fields of a `StatusRequest`. The response is empty unless the client asked for details.
///
/// # Errors
/// If a backup is reported without the root role, or for another cluster.
pub(super) async fn respond(
    member: &Member,
    access: &Access,
    request: DetailsRequest,
) -> Result<DetailsResponse, Error> {
    if let Some(report) = &request.backup {
        record(member, access, report).await?;
    }
    if let Some(report) = request.backup_space {
        access.check_root(member).await?;
        member.backup_space.record(report, member.last_backup.current(), now());
    }
    Ok(DetailsResponse { details: request.wants_details.then(|| details(member, access)) })
}

/// The health findings, if the client asked for them. They name no key, because any user may ask.
pub(super) async fn findings(member: &Member, request: FindingsRequest) -> FindingsResponse {
    if !request.wants_findings {
        return FindingsResponse::default();
    }
    // Boxed, so that the survey does not enlarge the future of every unary call.
    let survey = Box::pin(Survey::gather(member)).await;
    let lines = advice::of(&survey.findings(), &[]).into_iter().map(|line| ReportedFinding {
        kind: line.kind.as_str().to_owned(),
        member: line.member.map_or(0, |id| id.0),
        message: line.message,
    });
    FindingsResponse { findings: lines.collect() }
}

async fn record(member: &Member, access: &Access, report: &BackupReport) -> Result<(), Error> {
    access.check_root(member).await?;
    if report.cluster != member.node.cluster_id() {
        return Err(Error::Unknown("the reported backup belongs to another cluster".to_owned()));
    }
    member.last_backup.record(report, member.node.status().applied_index, now());
    Ok(())
}

fn details(member: &Member, access: &Access) -> Details {
    let is_root = access.ask(member, |store, who| store.auth().check_admin(who)).is_ok();
    let token = if is_root { member.cluster_token.as_ref() } else { None };
    let token_sha256 = token.map(|token| digest(&SHA256, token.as_bytes()).as_ref().to_vec());
    Details {
        last_backup: member.backup_report(),
        is_migrating: member.is_migrating(),
        parents: member.node.parents(),
        lineage_json: serde_json::to_string(&member.node.ancestry())
            .expect("numbers and text are JSON"),
        token_sha256: token_sha256.unwrap_or_default(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        desired_size: member.size().map_or(0, |size| size.desired.try_into().unwrap_or(u32::MAX)),
        placements: member.node.members().iter().filter_map(placement).collect(),
    }
}

fn placement(info: &MemberInfo) -> Option<MemberPlacement> {
    let (is_replica, is_tiebreaker) = (info.is_replica, info.is_tiebreaker());
    let zone = info.zone().unwrap_or_default().to_owned();
    let is_plain = zone.is_empty() && !is_replica && !is_tiebreaker;
    (!is_plain).then_some(MemberPlacement { member: info.id.0, zone, is_replica, is_tiebreaker })
}
