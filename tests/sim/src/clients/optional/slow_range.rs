//! A client that stalls in the middle of a range stream, while it overwrites and compacts what it has yet to read.
//!
//! The stream may fail. If it completes, it must have the keys of its revision.

use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{
    PutRequest, PutResponse, RangeRequest, RangeResponse, RangeStreamResponse, RequestOp,
    ResponseHeader, TxnRequest,
};
use api::mvccpb::KeyValue;
use tokio::time::{sleep, timeout};

use crate::clients::compaction::compact;
use crate::clients::grpc::{Call, Connection};
use crate::clients::held::Held;
use crate::clients::{Clients, MACHINE, Shared};
use crate::machine::clock::{self, seconds_between};
use crate::setup::pick;
use crate::trace;

const PREFIX: &str = "list/";
const PREFIX_END: &str = "list0";

/// More than the 30 rows of a stream's first two messages, which a member may read ahead.
const KEYS: usize = 32;

/// Less than the first message.
const WINDOW_BYTES: u32 = 128;

const PAUSE_MAX_S: f64 = 25.0;

/// The longer stall lasts through faults and a snapshot installation.
const STALLS_MAX_S: [f64; 2] = [1.5, 20.0];

/// The time for a round, besides its stall.
const ROUND_TIMEOUT: Duration = Duration::from_secs(6);

pub fn start(clients: &Clients) {
    drop(clients.process.spawn(run(clients.shared.clone())));
}

async fn run(shared: Rc<Shared>) {
    while !shared.is_read_only.get() {
        let connection = shared.connect().await;
        let stall = seconds_between(0.0, pick(&STALLS_MAX_S));
        let _ended = timeout(ROUND_TIMEOUT + stall, read_slowly(&shared, &connection, stall)).await;
        drop(connection);
        sleep(seconds_between(0.0, PAUSE_MAX_S)).await;
    }
}

async fn read_slowly(shared: &Shared, connection: &Connection, stall: Duration) -> Result<()> {
    let (began_at, server) = (clock::now(), connection.server);
    let expected: RangeResponse = connection.unary("KV/Range", &range_at(0)).await?;
    if expected.kvs.is_empty() {
        return create_keys(shared, connection).await;
    }
    let ResponseHeader { cluster_id, revision, .. } = expected.header.context("no header")?;
    let (network, address) = (shared.network.clone(), shared.address_of(server));
    let slow =
        Connection::open_with_window(network, MACHINE, server, address, WINDOW_BYTES).await?;
    let call = slow.begin("KV/RangeStream", &range_at(revision), true, false).await?;
    let held = Held::begin("range stream");
    replace_last_key(shared, connection).await?;
    sleep(stall).await;
    let (header, found) = read_to_end(call).await?;
    ensure!(header.cluster_id == cluster_id, "the cluster ID has changed");
    trace::count("client range stream across a compaction");
    held.note_use(server);
    if found != expected.kvs {
        let violation = format!(
            "a range stream of server {server} at revision {revision} has {found:?} instead of {:?}",
            expected.kvs
        );
        shared.record.borrow_mut().violation_unless_forked(began_at, violation);
    }
    Ok(())
}

async fn create_keys(shared: &Shared, connection: &Connection) -> Result<()> {
    ensure!(!shared.is_read_only.get(), "the clients have stopped writing");
    let write = |number| RequestOp { request: Some(Request::RequestPut(put(number))) };
    let txn = TxnRequest { success: (0..KEYS).map(write).collect(), ..TxnRequest::default() };
    connection.unary("KV/Txn", &txn).await
}

/// Overwrites the last key, and compacts its earlier versions.
async fn replace_last_key(shared: &Shared, connection: &Connection) -> Result<()> {
    ensure!(!shared.is_read_only.get(), "the clients have stopped writing");
    let written: PutResponse = connection.unary("KV/Put", &put(KEYS - 1)).await?;
    compact(shared, connection, written.header.context("no header")?.revision).await
}

/// Only the last message has a header.
async fn read_to_end(mut call: Call) -> Result<(ResponseHeader, Vec<KeyValue>)> {
    let mut found = Vec::new();
    loop {
        let message: RangeStreamResponse = call.next().await?;
        let chunk = message.range_response.unwrap_or_default();
        found.extend(chunk.kvs);
        if let Some(header) = chunk.header {
            return Ok((header, found));
        }
    }
}

fn range_at(revision: i64) -> RangeRequest {
    let (key, range_end) = (PREFIX.into(), PREFIX_END.into());
    RangeRequest { key, range_end, revision, ..RangeRequest::default() }
}

fn put(number: usize) -> PutRequest {
    let key = format!("{PREFIX}{number:02}").into();
    PutRequest { key, value: super::unique_value().into(), ..PutRequest::default() }
}
