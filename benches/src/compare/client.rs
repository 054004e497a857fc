//! The few calls the benchmark itself makes, each blocking and bounded.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail};
use api::etcdserverpb::{
    CompactionRequest, MemberAddRequest, MemberListRequest, MemberListResponse,
    MemberRemoveRequest, StatusRequest,
};
use bytes::Bytes;
use tokio::time::timeout;

use crate::load::requests;
use client::{Channel, Credentials, Fields, Keep, Method, block_on, encode};

/// The interval between polls of a server that is not ready.
const POLL: Duration = Duration::from_millis(2);

/// The timeout of one request.
const CALL_MAX: Duration = Duration::from_millis(500);

/// Timeout for a snapshot or a compaction.
const SNAPSHOT_MAX: Duration = Duration::from_secs(1800);

/// How long a membership change is retried. It is refused until the members have been connected for 5 s.
const MEMBERSHIP_MAX: Duration = Duration::from_secs(60);

/// Waits until every endpoint serves a linearizable read, calling `alive` between polls.
///
/// # Errors
/// When `alive` fails or `max` elapses.
pub fn wait_healthy(
    endpoints: &[String],
    credentials: &Credentials,
    max: Duration,
    alive: &dyn Fn() -> Result<()>,
) -> Result<()> {
    let deadline = Instant::now() + max;
    block_on(async {
        for endpoint in endpoints {
            let channel = Channel::new(endpoint, credentials)?;
            while !answers(&channel).await {
                alive()?;
                if Instant::now() > deadline {
                    bail!("{endpoint} is not healthy after {max:?}");
                }
                tokio::time::sleep(POLL).await;
            }
        }
        Ok(())
    })?
}

/// The index of the leader's endpoint.
///
/// # Errors
/// When no member reports itself as leader within 10 s.
pub fn leader(endpoints: &[String], credentials: &Credentials) -> Result<usize> {
    let deadline = Instant::now() + Duration::from_secs(10);
    block_on(async {
        while Instant::now() < deadline {
            for (index, endpoint) in endpoints.iter().enumerate() {
                if leads(&Channel::new(endpoint, credentials)?).await == Some(true) {
                    return Ok(index);
                }
            }
            tokio::time::sleep(POLL).await;
        }
        bail!("none of the members {endpoints:?} reports being the leader")
    })?
}

/// Streams a snapshot into `sink` and returns its size in bytes.
///
/// # Errors
/// When the stream fails or `sink` does.
pub fn snapshot(endpoint: &str, sink: &mut dyn std::io::Write) -> Result<u64> {
    /// SnapshotResponse.blob.
    const BLOB: u64 = 3;
    let stream = async {
        let channel = Channel::new(endpoint, &Credentials::default())?;
        let mut stream = channel.stream(Method::Snapshot).await?;
        stream.send(encode(&StatusRequest {}))?; // SnapshotRequest has no fields either
        stream.finish()?;
        let mut bytes = 0;
        while let Some(message) = stream.next().await? {
            let blob = Fields::bytes(&message, BLOB).unwrap_or_default();
            sink.write_all(blob)?;
            bytes += blob.len() as u64;
        }
        Ok(bytes)
    };
    block_on(async { timeout(SNAPSHOT_MAX, stream).await })?.context("the snapshot timed out")?
}

/// The current revision.
///
/// # Errors
/// When the server refuses.
pub fn revision(endpoint: &str, credentials: &Credentials) -> Result<i64> {
    let response =
        call(endpoint, credentials, Method::Range, requests::get("health".into(), false))?;
    Ok(client::header_revision(&response)?)
}

/// Compacts the history up to `revision`. With `physical`, returns when the rows are removed.
///
/// # Errors
/// When the server refuses.
pub fn compact(
    endpoint: &str,
    credentials: &Credentials,
    revision: i64,
    physical: bool,
) -> Result<()> {
    call(endpoint, credentials, Method::Compact, encode(&CompactionRequest { revision, physical }))
        .map(drop)
}

/// Removes the member with this peer URL and adds a new one with the same URL.
///
/// # Errors
/// When the server keeps refusing.
pub fn replace_member(endpoint: &str, credentials: &Credentials, peer_url: &str) -> Result<()> {
    let list =
        call(endpoint, credentials, Method::MemberList, encode(&MemberListRequest::default()))?;
    let members = <MemberListResponse as prost::Message>::decode(list)?.members;
    let old = members.iter().find(|member| member.peer_ur_ls.iter().any(|url| url == peer_url));
    let remove = MemberRemoveRequest { id: old.context("the member is not listed")?.id };
    let add = MemberAddRequest { peer_ur_ls: vec![peer_url.to_owned()], ..Default::default() };
    let deadline = Instant::now() + MEMBERSHIP_MAX;
    for (method, frame) in
        [(Method::MemberRemove, encode(&remove)), (Method::MemberAdd, encode(&add))]
    {
        while let Err(error) = call(endpoint, credentials, method, frame.clone()) {
            if Instant::now() > deadline {
                return Err(error);
            }
            std::thread::sleep(CALL_MAX);
        }
    }
    Ok(())
}

/// One request on a new connection; returns the response message.
///
/// # Errors
/// When the server rejects the request or does not respond in time.
pub fn call(
    endpoint: &str,
    credentials: &Credentials,
    method: Method,
    frame: Bytes,
) -> Result<Bytes> {
    let call = async {
        let channel = Channel::new(endpoint, credentials)?;
        Ok(channel.ask(method, frame, Keep::Whole).await?.message)
    };
    let outcome = block_on(async { timeout(SNAPSHOT_MAX, call).await })?;
    outcome.with_context(|| format!("{} timed out", method.name()))?
}

/// The status and the body of a GET. `max` bounds the connection attempt and each read.
///
/// # Errors
/// When there is no valid response in time.
pub fn http_get(endpoint: &str, path: &str, max: Duration) -> Result<(u16, String)> {
    let mut stream = TcpStream::connect_timeout(&endpoint.parse()?, max)?;
    stream.set_read_timeout(Some(max))?;
    // HTTP/1.0 has no chunks: the body ends with the connection.
    let request = format!("GET {path} HTTP/1.0\r\nHost: {endpoint}\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes())?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    let (head, body) = response.split_once("\r\n\r\n").context("the response is incomplete")?;
    let status = head.split(' ').nth(1).context("the response has no status")?;
    Ok((status.parse()?, body.to_owned()))
}

async fn answers(channel: &Channel) -> bool {
    let read = requests::get("health".into(), false);
    matches!(timeout(CALL_MAX, channel.call(Method::Range, read, Keep::Head)).await, Ok(Ok(_)))
}

async fn leads(channel: &Channel) -> Option<bool> {
    /// ResponseHeader.member_id and StatusResponse.leader.
    const MEMBER_ID: u64 = 2;
    const LEADER: u64 = 4;
    let call = channel.call(Method::Status, encode(&StatusRequest {}), Keep::Whole);
    let reply = timeout(CALL_MAX, call).await.ok()?.ok()?;
    let member = Fields::number(Fields::bytes(&reply.message, 1)?, MEMBER_ID)?;
    Some(Fields::number(&reply.message, LEADER)? == member)
}
