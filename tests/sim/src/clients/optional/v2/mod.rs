//! Clients that set, swap, delete, read and watch a few v2 keys.
//!
//! Every response has an index. The [`History`] checks the states at those indexes against each other. A write or a
//! quorum read must also not be behind any response that arrived before it was sent, or behind what any member had
//! applied by then.

mod histories;
mod history;
mod request;
pub mod ttls;
pub mod users;

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tokio::time::sleep;

use self::histories::Histories;
use self::history::{History, State};
use self::request::{Node, Response};
use crate::clients::{Clients, Shared};
use crate::machine::clock::{self, seconds_between};
use crate::machine::network::MachineId;
use crate::setup::pick;
use crate::state::v2_freshness::{V2Baseline, V2Header};
use crate::trace;

const KEY_CLIENTS: usize = 2;
/// Enough that one of them often waits on a member that lags.
const WATCHERS: usize = 4;
const DIRECTORY: &str = "/sim";
const KEYS: [&str; 3] = ["/sim/a", "/sim/b", "/sim/c"];
const PAUSE_MAX_S: f64 = 1.2;

/// How far before the next index a watch begins.
const WATCH_LAGS: [u64; 5] = [0, 0, 0, 2, 20];

const KEY_NOT_FOUND: u16 = 100;
const COMPARE_FAILED: u16 = 101;

#[derive(Clone)]
struct Client {
    shared: Rc<Shared>,
    histories: Rc<RefCell<Histories>>,
}

/// A request with a definite result.
struct Exchange {
    /// The request and the server, for a failure's text.
    source: String,
    /// The highest index that any client had seen in the responding cluster when the request was sent.
    floor: u64,
    baseline: V2Baseline,
    response: Response,
}

pub fn start(clients: &Clients) {
    let client = Client { shared: clients.shared.clone(), histories: Rc::default() };
    for _ in 0..KEY_CLIENTS {
        drop(clients.process.spawn(client.clone().run(false)));
    }
    for _ in 0..WATCHERS {
        drop(clients.process.spawn(client.clone().run(true)));
    }
}

impl Client {
    async fn run(self, is_watcher: bool) {
        while !self.shared.is_read_only.get() {
            if self.has_forked_since(self.histories.borrow().since) {
                self.histories.take();
            }
            let (server, key) = (pick(&self.shared.servers.borrow()), pick(&KEYS));
            let _unknown = match rand::random_range(0..10) {
                _ if is_watcher => self.watch(server).await,
                0..3 => self.write(server, key, Some(super::unique_value()), None).await,
                3..5 => self.compare_and_swap(server, key).await,
                5 => self.write(server, key, None, None).await,
                _ => self.read(server, key, true).await.map(drop),
            };
            sleep(seconds_between(0.05, PAUSE_MAX_S)).await;
        }
    }

    /// Swaps or deletes the key if it is unchanged since a local read.
    async fn compare_and_swap(&self, server: MachineId, key: &str) -> Result<()> {
        let expected = self.read(server, key, false).await?.context("nothing to compare")?;
        let value = rand::random_bool(0.8).then(super::unique_value);
        self.write(server, key, value, Some(expected)).await
    }

    /// Returns the key's modified index.
    async fn read(&self, server: MachineId, key: &str, is_quorum: bool) -> Result<Option<u64>> {
        let exchange = self.send(server, "GET", format!("{key}?quorum={is_quorum}")).await?;
        if is_quorum {
            exchange.check_freshness();
        }
        let Exchange { source, floor, response, .. } = &exchange;
        let (node, index) = (response.node.as_ref(), response.etcd_index);
        self.check(&exchange.response, |history| {
            check_index(index, if is_quorum { *floor } else { 0 }, source)?;
            history.state(key, index, state_of(node), source)
        });
        trace::count("client v2 read");
        Ok(node.map(|node| node.modified_index))
    }

    /// Sets the key, or deletes it without a `value`. `expected` is the modified index to compare with.
    async fn write(
        &self,
        server: MachineId,
        key: &str,
        value: Option<String>,
        expected: Option<u64>,
    ) -> Result<()> {
        let parameters = value.iter().map(|value| format!("value={value}"));
        let query: Vec<_> =
            parameters.chain(expected.map(|it| format!("prevIndex={it}"))).collect();
        let method = if value.is_some() { "PUT" } else { "DELETE" };
        let exchange = self.send(server, method, format!("{key}?{}", query.join("&"))).await?;
        exchange.check_freshness();
        self.check(&exchange.response, |history| match &exchange.response.node {
            Some(node) => {
                let previous = exchange.response.prev_node.as_ref().map(|it| it.modified_index);
                if node.key != key || node.value != value || expected.or(previous) != previous {
                    return Err(format!("{} returned {:?}", exchange.source, exchange.response));
                }
                check_index(node.modified_index, exchange.floor + 1, &exchange.source)?;
                exchange.record_event(history, node)
            }
            None => exchange.record_rejection(history, key, value.as_deref(), expected),
        });
        trace::count("client v2 write");
        Ok(())
    }

    /// Waits for the first event from a recent index on.
    async fn watch(&self, server: MachineId) -> Result<()> {
        let since = self.histories.borrow().recent_index.saturating_sub(pick(&WATCH_LAGS)) + 1;
        let target = format!("{DIRECTORY}?wait=true&recursive=true&waitIndex={since}");
        let exchange = self.send(server, "GET", target).await?;
        let node = exchange.response.node.as_ref().context("no event")?;
        self.check(&exchange.response, |history| {
            check_index(node.modified_index, since, &exchange.source)?;
            history.skip(since..node.modified_index, &exchange.source)?;
            exchange.record_event(history, node)
        });
        trace::count("client v2 watch event");
        Ok(())
    }

    /// Fails unless the response has a node, or an error that describes the key.
    async fn send(&self, server: MachineId, method: &str, target: String) -> Result<Exchange> {
        let (floors, sent_at) = (self.histories.borrow().floors(), clock::now());
        let baseline = V2Baseline::now(server);
        let response = request::send(&self.shared, server, method, &target).await?;
        ensure!(!self.has_forked_since(sent_at), "the response may be that of a lost history");
        let is_rejected = matches!(response.error_code, Some(KEY_NOT_FOUND | COMPARE_FAILED));
        ensure!(response.node.is_some() || is_rejected, "the outcome is unknown");
        let modified = response.node.as_ref().map_or(0, |node| node.modified_index);
        let index = response.etcd_index.max(modified);
        self.check(&response, |history| {
            history.index_max = history.index_max.max(index);
            Ok(())
        });
        let floor = floors.get(&response.cluster_id).copied().unwrap_or_default();
        self.histories.borrow_mut().recent_index = floor.max(index);
        let source = format!("{method} {target} on server {server}");
        Ok(Exchange { source, floor, baseline, response })
    }

    /// Runs `check` on the history of the cluster that has sent `response`.
    fn check(&self, response: &Response, check: impl FnOnce(&mut History) -> Result<(), String>) {
        let mut histories = self.histories.borrow_mut();
        if let Err(violation) = histories.of(response.cluster_id).and_then(check) {
            let text = format!("in the v2 API, {violation}");
            self.shared.record.borrow_mut().violation_unless_forked(histories.since, text);
        }
    }

    fn has_forked_since(&self, since: Duration) -> bool {
        self.shared.record.borrow().has_forked(&(since..=clock::now()))
    }
}

impl Exchange {
    fn check_freshness(&self) {
        let Response { cluster_id, etcd_index, raft_term, .. } = self.response;
        self.baseline.check(&self.source, V2Header { cluster_id, etcd_index, raft_term });
    }

    /// Records the change of `node`, and the key's states before and after it.
    fn record_event(&self, history: &mut History, node: &Node) -> Result<(), String> {
        let (key, index, source) = (&node.key, node.modified_index, &self.source);
        history.change(key, index, source)?;
        history.state(key, index - 1, state_of(self.response.prev_node.as_ref()), source)?;
        history.state(key, index, state_of(Some(node)), source)
    }

    fn record_rejection(
        &self,
        history: &mut History,
        key: &str,
        value: Option<&str>,
        expected: Option<u64>,
    ) -> Result<(), String> {
        let (index, source) = (self.response.etcd_index, &self.source);
        let state = match (self.response.error_code, expected) {
            (Some(COMPARE_FAILED), Some(expected)) => State::NotModifiedAt(expected),
            (Some(KEY_NOT_FOUND), _) if expected.is_some() || value.is_none() => State::Absent,
            _ => return Err(format!("{source} returned {:?}", self.response)),
        };
        check_index(index, self.floor, source)?;
        history.state(key, index, state, source)?;
        value.map_or(Ok(()), |value| history.reject(value, source))
    }
}

fn check_index(index: u64, index_min: u64, source: &str) -> Result<(), String> {
    if index >= index_min {
        Ok(())
    } else {
        Err(format!("{source} returned index {index}, not {index_min} or later"))
    }
}

fn state_of(node: Option<&Node>) -> State {
    match node {
        Some(Node { value: Some(value), modified_index, .. }) => {
            State::Present { value: value.clone(), modified: *modified_index }
        }
        _ => State::Absent,
    }
}
