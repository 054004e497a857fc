//! The few calls the benchmark itself makes, each blocking and bounded.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail};
use api::etcdserverpb::{CompactionRequest, StatusRequest};
use tokio::time::timeout;

use crate::load::requests;
use client::usage::{DEPTH_DEFAULT, LIMIT_DEFAULT, UsageRequest, UsageResponse};
use client::{Channel, Credentials, Fields, Keep, Method, block_on, encode};

/// The interval between polls of a server that is not ready.
const POLL: Duration = Duration::from_millis(2);

/// The timeout of one request.
const CALL_MAX: Duration = Duration::from_millis(500);

/// Timeout for a snapshot or a compaction.
const SNAPSHOT_MAX: Duration = Duration::from_secs(300);

/// Waits until every endpoint serves a linearizable read, calling `alive` between polls.
///
/// # Errors
/// When `alive` fails or `max` elapses.
pub fn wait_healthy(
    endpoints: &[String],
    max: Duration,
    alive: &dyn Fn() -> Result<()>,
) -> Result<()> {
    let deadline = Instant::now() + max;
    block_on(async {
        for endpoint in endpoints {
            let channel = Channel::new(endpoint, &Credentials::default())?;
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
pub fn leader(endpoints: &[String]) -> Result<usize> {
    let deadline = Instant::now() + Duration::from_secs(10);
    block_on(async {
        while Instant::now() < deadline {
            for (index, endpoint) in endpoints.iter().enumerate() {
                if leads(&Channel::new(endpoint, &Credentials::default())?).await == Some(true) {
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

/// Compacts the history up to the current revision.
///
/// # Errors
/// When the server refuses.
pub fn compact(endpoint: &str) -> Result<()> {
    let calls = async {
        let channel = Channel::new(endpoint, &Credentials::default())?;
        let now = channel.call(Method::Range, requests::get("health".into(), false), Keep::Head);
        let request = CompactionRequest { revision: now.await?.revision()?, physical: false };
        channel.call(Method::Compact, encode(&request), Keep::Head).await?;
        Ok(())
    };
    block_on(async { timeout(SNAPSHOT_MAX, calls).await })?.context("the compaction timed out")?
}

/// Asks for the usage of all keys, and returns how many keys were counted.
///
/// # Errors
/// When the server refuses.
pub fn usage(endpoint: &str) -> Result<u64> {
    let call = async {
        let channel = Channel::new(endpoint, &Credentials::default())?;
        let request =
            UsageRequest { prefix: Vec::new(), depth: DEPTH_DEFAULT, limit: LIMIT_DEFAULT };
        let reply = channel.ask(Method::Usage, encode(&request), Keep::Whole).await?;
        Ok(<UsageResponse as prost::Message>::decode(reply.message)?.total.keys)
    };
    block_on(async { timeout(SNAPSHOT_MAX, call).await })?.context("the usage call timed out")?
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
