//! An independent copy of the `v3lockpb` and `v3electionpb` messages, and helpers for calls that block.

use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use quorate_tests::{Client, RpcResult, eventually, pb};
use tokio::task::JoinHandle;

use crate::wire::ask::{between, keys};

/// Timeout for a call that waits for a lock or for leadership.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Clone, PartialEq, Message)]
pub struct LockRequest {
    #[prost(bytes = "bytes", tag = "1")]
    pub name: Bytes,
    #[prost(int64, tag = "2")]
    pub lease: i64,
}

#[derive(Clone, PartialEq, Message)]
pub struct LockResponse {
    #[prost(message, optional, tag = "1")]
    pub header: Option<pb::Header>,
    #[prost(bytes = "bytes", tag = "2")]
    pub key: Bytes,
}

#[derive(Clone, PartialEq, Message)]
pub struct UnlockRequest {
    #[prost(bytes = "bytes", tag = "1")]
    pub key: Bytes,
}

#[derive(Clone, PartialEq, Message)]
pub struct CampaignRequest {
    #[prost(bytes = "bytes", tag = "1")]
    pub name: Bytes,
    #[prost(int64, tag = "2")]
    pub lease: i64,
    #[prost(bytes = "bytes", tag = "3")]
    pub value: Bytes,
}

#[derive(Clone, PartialEq, Message)]
pub struct LeaderKey {
    #[prost(bytes = "bytes", tag = "1")]
    pub name: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    pub key: Bytes,
    #[prost(int64, tag = "3")]
    pub rev: i64,
    #[prost(int64, tag = "4")]
    pub lease: i64,
}

#[derive(Clone, PartialEq, Message)]
pub struct CampaignResponse {
    #[prost(message, optional, tag = "1")]
    pub header: Option<pb::Header>,
    #[prost(message, optional, tag = "2")]
    pub leader: Option<LeaderKey>,
}

#[derive(Clone, PartialEq, Message)]
pub struct LeaderRequest {
    #[prost(bytes = "bytes", tag = "1")]
    pub name: Bytes,
}

#[derive(Clone, PartialEq, Message)]
pub struct LeaderResponse {
    #[prost(message, optional, tag = "1")]
    pub header: Option<pb::Header>,
    #[prost(message, optional, tag = "2")]
    pub kv: Option<pb::KeyValue>,
}

#[derive(Clone, PartialEq, Message)]
pub struct ResignRequest {
    #[prost(message, optional, tag = "1")]
    pub leader: Option<LeaderKey>,
}

#[derive(Clone, PartialEq, Message)]
pub struct ProclaimRequest {
    #[prost(message, optional, tag = "1")]
    pub leader: Option<LeaderKey>,
    #[prost(bytes = "bytes", tag = "2")]
    pub value: Bytes,
}

fn bytes(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}

pub async fn lock(client: &Client, name: &str, lease: i64) -> RpcResult<LockResponse> {
    let request = LockRequest { name: bytes(name), lease };
    client.with_timeout(QUEUE_TIMEOUT).unary("/v3lockpb.Lock/Lock", request).await
}

pub async fn unlock(client: &Client, key: &Bytes) -> RpcResult<pb::HeaderOnly> {
    client.unary("/v3lockpb.Lock/Unlock", UnlockRequest { key: key.clone() }).await
}

pub async fn campaign(
    client: &Client,
    name: &str,
    lease: i64,
    value: &str,
) -> RpcResult<CampaignResponse> {
    let request = CampaignRequest { name: bytes(name), lease, value: bytes(value) };
    client.with_timeout(QUEUE_TIMEOUT).unary("/v3electionpb.Election/Campaign", request).await
}

pub async fn proclaim(
    client: &Client,
    leader: Option<LeaderKey>,
    value: &str,
) -> RpcResult<pb::HeaderOnly> {
    let request = ProclaimRequest { leader, value: bytes(value) };
    client.unary("/v3electionpb.Election/Proclaim", request).await
}

pub async fn resign(client: &Client, leader: Option<LeaderKey>) -> RpcResult<pb::HeaderOnly> {
    client.unary("/v3electionpb.Election/Resign", ResignRequest { leader }).await
}

pub async fn leader(client: &Client, name: &str) -> RpcResult<LeaderResponse> {
    client.unary("/v3electionpb.Election/Leader", LeaderRequest { name: bytes(name) }).await
}

pub async fn observe(client: &Client, name: &str) -> tonic::Streaming<LeaderResponse> {
    let request = LeaderRequest { name: bytes(name) };
    client.server_stream("/v3electionpb.Election/Observe", request).await.unwrap()
}

pub async fn grant(client: &Client, id: i64, ttl: i64) {
    client.lease_grant(pb::LeaseGrantRequest { ttl, id }).await.unwrap();
}

/// The keys queued for a lock or election.
pub async fn line(client: &Client, name: &str) -> Vec<String> {
    let range = between(&format!("{name}/"), &format!("{name}0"));
    keys(&client.range(range).await.unwrap())
}

/// Requests a lock in a separate task, and returns once its key is queued.
pub async fn waiting_lock(
    client: &Client,
    name: &'static str,
    lease: i64,
) -> JoinHandle<RpcResult<LockResponse>> {
    let calling = client.clone();
    let task = tokio::spawn(async move { lock(&calling, name, lease).await });
    standing(client, name, lease).await;
    task
}

/// As [`waiting_lock`], for an election campaign.
pub async fn waiting_campaign(
    client: &Client,
    name: &'static str,
    lease: i64,
    value: &'static str,
) -> JoinHandle<RpcResult<CampaignResponse>> {
    let calling = client.clone();
    let task = tokio::spawn(async move { campaign(&calling, name, lease, value).await });
    standing(client, name, lease).await;
    task
}

async fn standing(client: &Client, name: &str, lease: i64) {
    let key = format!("{name}/{lease:x}");
    eventually("the key is queued", async || line(client, name).await.contains(&key).then_some(()))
        .await;
}
