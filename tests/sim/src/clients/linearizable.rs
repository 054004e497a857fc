//! Which requests are linearizable, and a client that sends every kind of them that only reads.
//!
//! [`Connection::unary`] checks each response, so the client needs no record of its own.

use std::rc::Rc;
use std::time::Duration;

use anyhow::Result;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{
    AuthRoleGetRequest, AuthUserGetRequest, LeaseTimeToLiveRequest, MemberListRequest,
    RangeRequest, RangeStreamResponse, RequestOp, ResponseHeader, TxnRequest,
};
use prost::Message;
use tokio::time::error::Elapsed;

use super::grpc::{AnyResponse, Connection};
use super::{Shared, mix};
use crate::machine::clock::seconds_between;

/// Short, so that the client tries many kinds on a member that is cut off, before that member notices.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(500);

const READS_AT_ONCE: usize = 2;
const PAUSE_MAX_S: f64 = 0.8;
const RECONNECT_PROBABILITY: f64 = 0.03;

#[derive(Clone, Copy)]
enum Read {
    Range,
    RangeStream,
    Txn,
    TimeToLive,
    MemberList,
    AuthStatus,
    Users,
    Roles,
    User,
    Role,
}

const READS: [(&str, u32, Read); 10] = [
    ("range", 1, Read::Range),
    ("range stream", 2, Read::RangeStream),
    ("read-only transaction", 2, Read::Txn),
    ("time to live", 2, Read::TimeToLive),
    ("member list", 2, Read::MemberList),
    ("auth status", 1, Read::AuthStatus),
    ("user list", 1, Read::Users),
    ("role list", 1, Read::Roles),
    ("user", 1, Read::User),
    ("role", 1, Read::Role),
];

/// The header of `response`, if the API promises that the request is linearizable.
pub fn header(method: &str, request: &impl Message, response: &[u8]) -> Option<ResponseHeader> {
    if !is_linearizable(method, &request.encode_to_vec()) {
        return None;
    }
    if method == "KV/RangeStream" {
        return decode::<RangeStreamResponse>(response).range_response?.header;
    }
    decode::<AnyResponse>(response).header
}

fn is_linearizable(method: &str, request: &[u8]) -> bool {
    match method {
        "KV/Range" | "KV/RangeStream" => !decode::<RangeRequest>(request).serializable,
        "KV/Txn" => {
            let txn: TxnRequest = decode(request);
            let is_serializable = |op: &RequestOp| matches!(&op.request, Some(Request::RequestRange(range)) if range.serializable);
            !txn.success.iter().chain(&txn.failure).all(is_serializable)
        }
        "Cluster/MemberList" => decode::<MemberListRequest>(request).linearizable,
        "Lease/LeaseGrant" | "Lease/LeaseRevoke" | "Lease/LeaseTimeToLive" => true,
        _ => ["KV/", "Auth/", "v3lockpb.", "v3electionpb."]
            .iter()
            .any(|service| method.starts_with(service)),
    }
}

fn decode<M: Message + Default>(bytes: &[u8]) -> M {
    M::decode(bytes).expect("the message is of its method's type")
}

/// Stays on a member for as long as the connection works, also while its reads time out.
pub async fn run(shared: Rc<Shared>) {
    while !shared.is_read_only.get() {
        let mut connection = shared.connect().await;
        connection.request_timeout = REQUEST_TIMEOUT;
        while !shared.is_read_only.get() && !rand::random_bool(RECONNECT_PROBABILITY) {
            let reads = (0..READS_AT_ONCE).map(|_| read(&connection, mix::choose(&READS)));
            let outcomes = futures::future::join_all(reads).await;
            let has_failed =
                |outcome: &Result<()>| outcome.as_ref().is_err_and(|error| !error.is::<Elapsed>());
            if outcomes.iter().all(has_failed) {
                break;
            }
            shared.pause(seconds_between(0.0, PAUSE_MAX_S)).await;
        }
    }
}

async fn read(connection: &Connection, kind: Read) -> Result<()> {
    let range = RangeRequest { key: "none".into(), ..RangeRequest::default() };
    let (user, role) = ("root".to_owned(), "root".to_owned());
    match kind {
        Read::Range => connection.unary("KV/Range", &range).await,
        Read::RangeStream => connection.unary("KV/RangeStream", &range).await,
        Read::Txn => connection.unary("KV/Txn", &read_only_txn(&range)).await,
        Read::TimeToLive => {
            connection
                .unary("Lease/LeaseTimeToLive", &LeaseTimeToLiveRequest { id: -1, keys: false })
                .await
        }
        Read::MemberList => {
            connection.unary("Cluster/MemberList", &MemberListRequest { linearizable: true }).await
        }
        Read::AuthStatus => connection.unary("Auth/AuthStatus", &()).await,
        Read::Users => connection.unary("Auth/UserList", &()).await,
        Read::Roles => connection.unary("Auth/RoleList", &()).await,
        Read::User => connection.unary("Auth/UserGet", &AuthUserGetRequest { name: user }).await,
        Read::Role => connection.unary("Auth/RoleGet", &AuthRoleGetRequest { role }).await,
    }
}

/// One linearizable range, at any place among up to two serializable ones.
fn read_only_txn(range: &RangeRequest) -> TxnRequest {
    let count = rand::random_range(1..=3);
    let linearizable = rand::random_range(0..count);
    let ranges = (0..count).map(|place| {
        let range = RangeRequest { serializable: place != linearizable, ..range.clone() };
        RequestOp { request: Some(Request::RequestRange(range)) }
    });
    let mut success: Vec<RequestOp> = ranges.collect();
    let failure = success.split_off(rand::random_range(0..=count));
    TxnRequest { compare: Vec::new(), success, failure }
}
