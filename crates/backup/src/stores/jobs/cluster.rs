//! The etcd API calls that a backup needs, other than reading the history.

use std::collections::BTreeMap;
use std::io::Write;
use std::time::Duration;

use api::etcdserverpb::*;
use api::limits::TABLE_GENERATION;
use api::v2_backup::{V2Query, V2Request};
use client::details::{BackupReport, DetailsRequest};
use client::{CallError, Method, Stream, encode};
use futures::StreamExt;
use prost::Message;
use sha2::{Digest, Sha256};
use tokio::time::timeout;

use super::session::Session;
use crate::format::increment::LimitRoles;
use crate::stores::catalog::entry::Entry;
use crate::stores::catalog::manifest::hex;
use crate::stores::error::Error;
use crate::stores::location::scratch::TempBackupFile;
use crate::support::progress;

/// Long, because a Quorate member writes the whole snapshot before it sends the first byte.
const SNAPSHOT_SILENCE_MAX: Duration = Duration::from_secs(30 * 60);
const LEASE_CALLS_MAX: usize = 32;
const UNIMPLEMENTED: u32 = 12;

/// The cluster's ID and revision. The read is linearizable, so the member has all acknowledged writes afterwards.
pub async fn header(session: &Session) -> Result<ResponseHeader, CallError> {
    session
        .ask(&probe(0))
        .await?
        .message
        .header
        .ok_or(CallError::Reply("the response has no header"))
}

/// Whether the responding member is the leader.
pub async fn is_leader(session: &Session) -> Result<bool, CallError> {
    let status = session.ask(&StatusRequest {}).await?.message;
    Ok(status.header.is_some_and(|header| header.member_id == status.leader))
}

/// The last backup that any runner has reported; `None` on etcd.
pub(super) async fn last_backup(session: &Session) -> Result<Option<BackupReport>, CallError> {
    let details = session.ask(&DetailsRequest::ASK).await?.message.details;
    Ok(details.and_then(|details| details.last_backup))
}

/// Tells the cluster that the store held its state `age` ago, in `entry`. Only the cluster's status depends on that, so
/// callers treat a failure as a warning. etcd ignores the report.
pub async fn report(
    session: &Session,
    entry: &Entry,
    age: Duration,
    interval: Option<Duration>,
) -> Result<(), CallError> {
    let backup = Some(BackupReport {
        cluster: entry.line.cluster,
        revision: entry.revision,
        age_s: seconds(age),
        interval_s: interval_s(interval),
    });
    session.ask(&DetailsRequest { backup, ..DetailsRequest::default() }).await.map(drop)
}

/// The interval as a report carries it: 0 means that there is no schedule.
pub(super) fn interval_s(interval: Option<Duration>) -> u32 {
    interval.map_or(0, |interval| seconds(interval).max(1))
}

fn seconds(time: Duration) -> u32 {
    u32::try_from(time.as_secs()).unwrap_or(u32::MAX)
}

/// Whether a compaction has gone past `revision`.
pub async fn is_compacted(session: &Session, revision: i64) -> Result<bool, CallError> {
    match session.ask(&probe(revision)).await {
        Err(error) if error.is(&api::Error::Compacted) => Ok(true),
        answer => answer.map(|_| false),
    }
}

/// Finds the compaction revision, between `known` and `limit`, by binary search: no cheap RPC reports it.
pub async fn compacted(session: &Session, known: i64, limit: i64) -> Result<i64, CallError> {
    let (mut gone, mut there) = (known.max(1), limit);
    if !is_compacted(session, gone).await? {
        return Ok(known);
    }
    while there - gone > 1 {
        let middle = gone.midpoint(there);
        if is_compacted(session, middle).await? { gone = middle } else { there = middle }
    }
    Ok(there)
}

/// Maps every lease ID to its granted TTL in seconds.
pub async fn leases(session: &Session) -> Result<BTreeMap<i64, i64>, CallError> {
    let listed = session.ask(&LeaseLeasesRequest {}).await?.message.leases;
    let calls = futures::stream::iter(listed).map(async |lease| {
        session.ask(&LeaseTimeToLiveRequest { id: lease.id, keys: false }).await
    });
    let (mut answers, mut leases) = (calls.buffer_unordered(LEASE_CALLS_MAX), BTreeMap::new());
    while let Some(answer) = answers.next().await {
        let lease = answer?.message;
        if lease.granted_ttl > 0 {
            leases.insert(lease.id, lease.granted_ttl);
        }
    }
    Ok(leases)
}

/// A text that changes when users or roles do.
pub async fn auth_version(session: &Session) -> Result<String, CallError> {
    match session.ask(&AuthStatusRequest {}).await.map(|answer| answer.message) {
        Ok(status) => Ok(format!("{}/{}", status.enabled, status.auth_revision)),
        Err(CallError::Status { code: UNIMPLEMENTED, .. }) => auth_sum(session).await,
        Err(error) => Err(error),
    }
}

/// The limits, unless the server stores them as roles. etcd has none.
pub async fn limits(session: &Session) -> Result<Option<LimitRoles>, CallError> {
    match session.limits().await {
        Ok(listed) if listed.is_in_table => {
            let names =
                listed.to_limits().iter().map(|it| it.role_name(TABLE_GENERATION)).collect();
            Ok(Some(LimitRoles { names }))
        }
        Ok(_) | Err(CallError::Status { code: UNIMPLEMENTED, .. }) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Downloads a snapshot into the file that `create` makes for its size.
pub async fn snapshot(
    session: &Session,
    query: V2Query,
    create: impl FnOnce(u64) -> Result<TempBackupFile, Error>,
) -> Result<TempBackupFile, Error> {
    let mut stream = session.stream(Method::Snapshot).await?;
    stream.send(encode(&V2Request::from(query)))?;
    stream.finish()?;
    let mut piece: Option<SnapshotResponse> = next(&mut stream, SNAPSHOT_SILENCE_MAX).await?;
    let bytes = piece.as_ref().map_or(0, |first| first.blob.len() as u64 + first.remaining_bytes);
    let (mut file, bar) = (create(bytes)?, progress::bytes(bytes));
    while let Some(SnapshotResponse { blob, .. }) = piece {
        file.write_all(&blob)?;
        bar.inc(blob.len() as u64);
        piece = next(&mut stream, SNAPSHOT_SILENCE_MAX).await?;
    }
    Ok(file)
}

/// The next message of a stream; `None` at its end.
pub async fn next<M: Message + Default>(
    stream: &mut Stream,
    within: Duration,
) -> Result<Option<M>, CallError> {
    let late = |_| CallError::Late("the member stopped sending the snapshot".into());
    let message = timeout(within, stream.next()).await.map_err(late)??;
    message.map(M::decode).transpose().map_err(|_| CallError::Reply("cannot decode the response"))
}

/// A checksum of users and roles, for etcd 3.4, which does not report its auth revision. It misses password changes.
async fn auth_sum(session: &Session) -> Result<String, CallError> {
    let mut sum = Sha256::new().chain_update([u8::from(session.client.token().is_some())]);
    for name in session.ask(&AuthUserListRequest {}).await?.message.users {
        let request = AuthUserGetRequest { name };
        let user = session.ask(&request).await?.message;
        sum.update(request.encode_to_vec());
        sum.update(AuthUserGetResponse { header: None, ..user }.encode_to_vec());
    }
    for role in session.ask(&AuthRoleListRequest {}).await?.message.roles {
        let request = AuthRoleGetRequest { role };
        let role = session.ask(&request).await?.message;
        sum.update(request.encode_length_delimited_to_vec());
        sum.update(AuthRoleGetResponse { header: None, ..role }.encode_to_vec());
    }
    Ok(hex(sum))
}

fn probe(revision: i64) -> RangeRequest {
    RangeRequest { key: vec![0].into(), revision, count_only: true, ..RangeRequest::default() }
}
