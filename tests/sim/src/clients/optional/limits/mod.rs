//! Sets, changes and removes limits during the faults, while a client writes more than the limits allow.
//!
//! That client has its own prefix and address, because the availability rules need the other clients to be unlimited.
//! A refused put is recorded as rejected, so the run fails if a watcher ever sees its value.

mod healed;

use std::cell::Cell;
use std::net::{IpAddr, Ipv4Addr};
use std::rc::Rc;
use std::time::Duration;

use anyhow::Result;
use api::etcdserverpb::{DeleteRangeRequest, PutRequest, PutResponse};
use api::limits::{LimitTarget, LimitValues, REFUSAL_PREFIX};
use client::limits::{LimitRemoveRequest, LimitRemoveResponse, LimitSetRequest, LimitSetResponse};
use tokio::task::JoinHandle;
use tokio::time::sleep;

use super::has_text;
use crate::clients::grpc::Connection;
use crate::clients::{Clients, Shared, keys};
use crate::machine::clock::seconds_between;
use crate::machine::network::{Interface, LIMITED_CLIENT_MACHINE, MachineId};
use crate::setup::pick;
use crate::trace;

const ADDRESS: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 1, 0, 2));

const OUTER_PREFIX: &str = "limited/";
const INNER_PREFIX: &str = "limited/inner/";
const KEYS_PER_PREFIX: usize = 4;
const FILLER_BYTES: [usize; 3] = [0, 40, 300];

/// The numbers of concurrent puts. Only concurrent calls get far enough above a rate to be refused.
const BURST_PUTS: [usize; 4] = [1, 2, 3, 8];
const BURST_PAUSE_MAX_S: f64 = 6.0;

/// A change fills the token buckets, so a rate needs this long to refuse anything.
const CHANGE_PAUSE_MIN_S: f64 = 3.0;
const CHANGE_PAUSE_MAX_S: f64 = 14.0;

const REMOVAL_PROBABILITY: f64 = 0.25;
const REPORT_ONLY_PROBABILITY: f64 = 0.2;

thread_local! {
    /// Whether this run may have set a limit.
    static IS_USED: Cell<bool> = const { Cell::new(false) };
    static IS_STOPPED: Cell<bool> = const { Cell::new(false) };
}

pub fn start(clients: &Clients) {
    IS_USED.set(true);
    let interface = Interface { ip: ADDRESS, is_up: true, delay: Duration::ZERO };
    clients.shared.network.lock().interfaces.insert(LIMITED_CLIENT_MACHINE, interface);
    drop(clients.process.spawn(administer(clients.shared.clone())));
    drop(clients.process.spawn(write(clients.shared.clone())));
}

impl Clients {
    /// Stops the changes of limits and the limited client. The limits stay, also through a disaster.
    pub fn stop_limit_clients(&self) {
        IS_STOPPED.set(true);
    }

    /// See [`healed::check`]. `None` in a run without limits.
    pub fn check_limits(&self, servers: Vec<MachineId>) -> Option<JoinHandle<Result<()>>> {
        IS_USED.get().then(|| self.process.spawn(healed::check(self.shared.clone(), servers)))
    }
}

async fn administer(shared: Rc<Shared>) {
    let targets = [
        LimitTarget::Prefix(OUTER_PREFIX.into()),
        LimitTarget::Prefix(INNER_PREFIX.into()),
        LimitTarget::Address(ADDRESS),
    ];
    loop {
        let connection = shared.connect().await;
        if IS_STOPPED.get() {
            return;
        }
        let _unknown = change(&connection, &pick(&targets)).await;
        drop(connection);
        sleep(seconds_between(CHANGE_PAUSE_MIN_S, CHANGE_PAUSE_MAX_S)).await;
    }
}

async fn change(connection: &Connection, target: &LimitTarget) -> Result<()> {
    if rand::random_bool(REMOVAL_PROBABILITY) {
        if remove(connection, target).await?.previous.is_some() {
            trace::count("client limit removed");
        }
        return Ok(());
    }
    let is_new = set(connection, target, random_values(target)).await?.previous.is_none();
    trace::count(if is_new { "client limit set" } else { "client limit changed" });
    Ok(())
}

fn random_values(target: &LimitTarget) -> LimitValues {
    let report_only = rand::random_bool(REPORT_ONLY_PROBABILITY);
    let (count, bytes) = (Some(pick(&[1, 1, 2, 5])), Some(pick(&[100, 400, 1000])));
    let (count, bytes) = pick(&[(count, None), (None, bytes), (count, bytes)]);
    let unlimited = LimitValues { report_only, ..LimitValues::default() };
    if matches!(target, LimitTarget::Prefix(_)) {
        LimitValues { keys: count, bytes, ..unlimited }
    } else {
        LimitValues { calls_per_s: count, bytes_per_s: bytes, ..unlimited }
    }
}

async fn set(
    connection: &Connection,
    target: &LimitTarget,
    values: LimitValues,
) -> Result<LimitSetResponse> {
    let request = LimitSetRequest { target: target.into(), values };
    connection.unary("quoratepb.Limits/LimitSet", &request).await
}

async fn remove(connection: &Connection, target: &LimitTarget) -> Result<LimitRemoveResponse> {
    let request = LimitRemoveRequest { target: target.into() };
    connection.unary("quoratepb.Limits/LimitRemove", &request).await
}

async fn write(shared: Rc<Shared>) {
    while !IS_STOPPED.get() {
        let server = pick(&shared.servers.borrow());
        let _unreachable = put_burst(&shared, server).await;
        if rand::random() {
            let _unknown = delete(&shared, server).await;
        }
        sleep(seconds_between(0.2, BURST_PAUSE_MAX_S)).await;
    }
}

async fn put_burst(shared: &Shared, server: MachineId) -> Result<()> {
    let (network, address) = (shared.network.clone(), shared.address_of(server));
    let connection = Connection::open(network, LIMITED_CLIENT_MACHINE, server, address).await?;
    let puts = (0..pick(&BURST_PUTS)).map(|_| put(shared, &connection, random_key()));
    for error in futures::future::join_all(puts).await.into_iter().filter_map(Result::err) {
        if is_refusal(&error) {
            let kind = if has_text(&error, &ADDRESS.to_string()) { "rate" } else { "prefix" };
            trace::count(format!("client put refused by a {kind} limit"));
        }
    }
    Ok(())
}

/// Records the outcome in the history.
async fn put(shared: &Shared, connection: &Connection, key: String) -> Result<()> {
    let (write, mut value) = shared.record.borrow_mut().begin_write(usize::MAX, &key);
    value.push_str(&" ".repeat(pick(&FILLER_BYTES)));
    let request = PutRequest { key: key.into(), value: value.into(), ..PutRequest::default() };
    let outcome: Result<PutResponse> = connection.unary("KV/Put", &request).await;
    if outcome.as_ref().is_err_and(is_refusal) {
        shared.record.borrow_mut().reject(write);
        return outcome.map(drop);
    }
    keys::record_put(shared, write, outcome)
}

/// Deletes a range from the unlimited address, so that only a prefix limit could refuse the request.
async fn delete(shared: &Shared, server: MachineId) -> Result<()> {
    let (key, range_end) = (random_key().into(), prefix_end(OUTER_PREFIX.as_bytes()).into());
    let request = DeleteRangeRequest { key, range_end, prev_kv: false };
    let connection = shared.connect_to(server).await?;
    let outcome: Result<()> = connection.unary("KV/DeleteRange", &request).await;
    if let Err(error) = &outcome
        && is_refusal(error)
    {
        let violation = format!("server {server} has refused a deletion: {error}");
        shared.record.borrow_mut().violation(violation);
    }
    outcome
}

fn random_key() -> String {
    format!("{}{}", pick(&[OUTER_PREFIX, INNER_PREFIX]), rand::random_range(0..KEYS_PER_PREFIX))
}

fn prefix_end(prefix: &[u8]) -> Vec<u8> {
    let mut end = prefix.to_vec();
    *end.last_mut().expect("every prefix ends with a slash") += 1;
    end
}

fn is_refusal(error: &anyhow::Error) -> bool {
    has_text(error, REFUSAL_PREFIX)
}
