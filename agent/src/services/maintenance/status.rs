//! Status: this member's local status. Other members are contacted only for a client that asks for the findings.

use api::etcdserverpb::{AlarmMember, AlarmType, DowngradeInfo, StatusResponse};
use api::v2_backup::V2Request;
use api::{ETCD_VERSION, Error};
use bytes::Bytes;
use json_types::phrases::OPERATOR_NEEDED;
use prost::Message;
use store::MemberId;

use super::{details, v2_backup};
use crate::member::identify::auth::Access;
use crate::member::status::database_size::DatabaseSize;
use crate::member::status::health;
use crate::member::{Member, decode};
use transport::rpc::caller::Caller;
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// The database format that goes with the reported version, as etcd writes it: minor level. It
/// follows the cluster version down, as etcd's does.
const STORAGE_VERSION: &str = "3.7.0";

/// Answers a `StatusRequest`.
///
/// # Errors
/// If the request is malformed, or its report of a backup is rejected. A request about v2 data also fails without a
/// quorum.
pub async fn status(
    member: &Member,
    caller: &Caller<'_>,
    access: &Access,
    raw: Bytes,
) -> Result<Frame, Failure> {
    if let V2Request { query: Some(query) } = decode(raw.clone())? {
        return v2_backup::status(member, caller, &query).await;
    }
    let details = details::respond(member, access, decode(raw.clone())?).await?;
    let findings = details::findings(member, decode(raw)?).await;
    let status = member.node.status();
    let size = DatabaseSize::of(member);
    let alarms = member.store.read(|store| store.alarms());
    let versions = member.store.read(|store| {
        let owned = |version: Option<&str>| version.map(str::to_owned);
        (owned(store.cluster_version()), owned(store.downgrade_target()))
    });
    let mut errors = errors(status.leader, &alarms);
    let waits = health::conditions(member);
    errors.extend(waits.iter().map(|wait| format!("{OPERATOR_NEEDED}{wait}")));
    let response = StatusResponse {
        header: Some(member.header()),
        version: ETCD_VERSION.to_owned(),
        db_size: signed(size.total_bytes),
        leader: status.leader.map_or(0, |MemberId(id)| id),
        raft_index: status.committed_index,
        raft_term: status.term,
        raft_applied_index: status.applied_index,
        errors,
        db_size_in_use: signed(size.in_use_bytes),
        is_learner: status.is_learner(),
        storage_version: versions.0.unwrap_or_else(|| STORAGE_VERSION.to_owned()),
        db_size_quota: signed(member.space.quota.bytes()),
        downgrade_info: Some(downgrade_info(versions.1)),
    };
    // Concatenated protobuf messages decode as one message with the fields of all.
    let parts = [response.encode_to_vec(), details.encode_to_vec(), findings.encode_to_vec()];
    Ok(Frame::message(parts.concat().into()))
}

/// Where a downgrade goes, if there is one.
fn downgrade_info(target: Option<String>) -> DowngradeInfo {
    DowngradeInfo { enabled: target.is_some(), target_version: target.unwrap_or_default() }
}

/// The `errors` field, with etcd's texts.
fn errors(leader: Option<MemberId>, alarms: &[AlarmMember]) -> Vec<String> {
    let no_leader = leader.is_none().then(|| Error::NoLeader.text().to_owned());
    let alarms = alarms.iter().map(|alarm| {
        let kind = AlarmType::try_from(alarm.alarm).map_or("UNKNOWN", |kind| kind.as_str_name());
        // A field that is zero is left out.
        let member = match alarm.member_id {
            0 => String::new(),
            id => format!("memberID:{id} "),
        };
        format!("{member}alarm:{kind} ")
    });
    no_leader.into_iter().chain(alarms).collect()
}

fn signed(bytes: u64) -> i64 {
    i64::try_from(bytes).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn status_errors_use_etcds_texts() {
        let alarm = AlarmMember { member_id: 7, alarm: AlarmType::Nospace.into() };
        assert_eq!(errors(None, &[alarm]), ["etcdserver: no leader", "memberID:7 alarm:NOSPACE "]);
        assert!(errors(Some(MemberId(1)), &[]).is_empty());
    }
}
