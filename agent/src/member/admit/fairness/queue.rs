//! A semaphore that shares its capacity equally between flows. A flow is one caller's requests of one size.
//!
//! Free capacity goes to the flow that holds the least, so a flow pays for both the cost and the duration of its turns.
//! A flow within its equal share does not wait for the others to finish. The connections of a flow take turns.
//!
//! A flow exists only while it holds or awaits a turn, so memory does not grow with the number of callers seen.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use foldhash::fast::RandomState;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use crate::member::model::caller::{CallerId, Size};

/// Flows within their share may raise the cost in progress to this many times the capacity. One more turn can exceed it.
const OVERCOMMIT_MAX: usize = 16;

/// When the queue is full, flows within their share may lengthen it to this many times its bound.
const OVERFILL_MAX: usize = 2;

type FlowId = (u32, Size);

/// A waiter's round in its flow, then a number that is unique in the queue.
type Position = (u64, u64);

/// The cost that a flow holds, then a number that is unique in the queue. The lowest goes next.
type Rank = (usize, u64);

/// An amount of waiting work.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Backlog {
    pub(super) turns: usize,
    pub(super) cost: usize,
}

/// A handle to one queue.
#[derive(Clone)]
pub(super) struct FairQueue(Arc<Mutex<State>>);

/// A place in a queue, and then the right to work. Dropping it gives up either.
pub struct Turn {
    queue: FairQueue,
    flow: FlowId,
    cost: usize,
    /// `None` once the turn is known to have begun.
    wait: Option<(Position, oneshot::Receiver<()>)>,
}

#[derive(Default)]
struct State {
    capacity: usize,
    held: usize,
    backlog: Backlog,
    flows: HashMap<FlowId, Flow, RandomState>,
    /// Exactly the flows that have waiters.
    ranking: BTreeMap<Rank, FlowId>,
    last_number: u64,
}

#[derive(Default)]
struct Flow {
    held: usize,
    waiting_cost: usize,
    waiters: BTreeMap<Position, Waiter>,
    /// The connections that have waiters.
    connections: HashMap<u32, ConnectionWaiters, RandomState>,
    rank: Option<Rank>,
}

struct ConnectionWaiters {
    count: usize,
    next_round: u64,
}

struct Waiter {
    cost: usize,
    connection: u32,
    begin: oneshot::Sender<()>,
}

impl FairQueue {
    pub(super) fn new(capacity: usize) -> Self {
        Self(Arc::new(Mutex::new(State { capacity, ..State::default() })))
    }

    /// Asks for a turn. `cost` is above 0, and may exceed the capacity.
    pub(super) fn join(&self, caller: CallerId, size: Size, cost: usize) -> Turn {
        assert!(cost > 0, "a turn without a cost would not keep its flow");
        let flow = (caller.name_hash, size);
        let wait = self.0.lock().join(flow, caller.connection_hash, cost);
        Turn { queue: self.clone(), flow, cost, wait }
    }

    pub(super) fn set_capacity(&self, capacity: usize) {
        let mut state = self.0.lock();
        state.capacity = capacity;
        state.begin_turns();
    }

    /// The cost of the turns in progress.
    pub(super) fn held(&self) -> usize {
        self.0.lock().held
    }

    pub(super) fn waiting(&self) -> usize {
        self.0.lock().backlog.turns
    }
}

impl Turn {
    pub(super) fn must_wait(&self) -> bool {
        self.wait.is_some()
    }

    /// Returns when the turn has begun.
    pub(super) async fn begin(&mut self) {
        if let Some((_, begun)) = &mut self.wait {
            begun.await.expect("only this turn removes its waiter without a signal");
            self.wait = None;
        }
    }

    /// Whether the queue is longer than `bound`, and this turn's flow is one that must give way.
    pub(super) fn overflows(&self, bound: Backlog) -> bool {
        let state = self.queue.0.lock();
        let flow = &state.flows[&self.flow];
        let exceeds = |all: usize, own: usize, max: usize| {
            let is_above_share = own > max / state.flows.len();
            all > max * OVERFILL_MAX || (all > max && is_above_share)
        };
        exceeds(state.backlog.turns, flow.waiters.len(), bound.turns)
            || exceeds(state.backlog.cost, flow.waiting_cost, bound.cost)
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        let position = self.wait.as_ref().map(|(position, _)| *position);
        self.queue.0.lock().leave(self.flow, position, self.cost);
    }
}

impl State {
    /// Returns `None` if the turn begins at once.
    fn join(
        &mut self,
        id: FlowId,
        connection: u32,
        cost: usize,
    ) -> Option<(Position, oneshot::Receiver<()>)> {
        let flow = self.flows.entry(id).or_default();
        let (is_first, held) = (flow.waiters.is_empty(), flow.held);
        if is_first && self.admits(held, cost) {
            self.hold(id, cost);
            return None;
        }
        let (begin, begun) = oneshot::channel();
        let number = self.next_number();
        let position = self.flow(id).push(Waiter { cost, connection, begin }, number);
        self.backlog.turns += 1;
        self.backlog.cost += cost;
        if is_first {
            self.rank(id);
        }
        Some((position, begun))
    }

    fn leave(&mut self, id: FlowId, position: Option<Position>, cost: usize) {
        let waiter = position.and_then(|position| self.take_waiter(id, position));
        if waiter.is_none() {
            self.held -= cost;
            self.flow(id).held -= cost;
        }
        let flow = self.flow(id);
        let has_waiters = !flow.waiters.is_empty();
        let is_unused = !has_waiters && flow.held == 0;
        // A canceled waiter does not cost the flow its place.
        if waiter.is_none() || !has_waiters {
            self.rank(id);
        }
        if is_unused {
            self.flows.remove(&id);
        }
        self.begin_turns();
    }

    /// Whether a flow that holds `flow_held` may begin a turn of `cost`.
    fn admits(&self, flow_held: usize, cost: usize) -> bool {
        if self.held < self.capacity {
            return true;
        }
        let is_within_share = flow_held + cost <= self.capacity / self.flows.len();
        is_within_share && self.held < self.capacity * OVERCOMMIT_MAX
    }

    fn begin_turns(&mut self) {
        while let Some((_, &id)) = self.ranking.first_key_value() {
            let flow = &self.flows[&id];
            let (&position, next) = flow.waiters.first_key_value().expect("a ranked flow waits");
            if !self.admits(flow.held, next.cost) {
                return;
            }
            let waiter = self.take_waiter(id, position).expect("it was found just now");
            self.hold(id, waiter.cost);
            self.rank(id);
            // A turn removes its waiter before it drops the receiver.
            let _ = waiter.begin.send(());
        }
    }

    fn hold(&mut self, id: FlowId, cost: usize) {
        self.held += cost;
        self.flow(id).held += cost;
    }

    fn take_waiter(&mut self, id: FlowId, position: Position) -> Option<Waiter> {
        let waiter = self.flow(id).take(position)?;
        self.backlog.turns -= 1;
        self.backlog.cost -= waiter.cost;
        Some(waiter)
    }

    /// Ranks a flow behind all others that hold as much, or removes it from the ranking if it has no waiters.
    fn rank(&mut self, id: FlowId) {
        let number = self.next_number();
        let flow = self.flow(id);
        let new = if flow.waiters.is_empty() { None } else { Some((flow.held, number)) };
        if let Some(old) = std::mem::replace(&mut flow.rank, new) {
            self.ranking.remove(&old);
        }
        if let Some(new) = new {
            self.ranking.insert(new, id);
        }
    }

    fn flow(&mut self, id: FlowId) -> &mut Flow {
        self.flows.get_mut(&id).expect("a flow exists while it has a turn")
    }

    fn next_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }
}

impl Flow {
    /// Each connection has at most one waiter in a round.
    fn push(&mut self, waiter: Waiter, number: u64) -> Position {
        // Not the current round, which new connections could then prolong for ever.
        let next_round = self.waiters.first_key_value().map_or(0, |((round, _), _)| round + 1);
        let connection = self.connections.entry(waiter.connection);
        let connection = connection.or_insert(ConnectionWaiters { count: 0, next_round });
        let position = (connection.next_round, number);
        connection.count += 1;
        connection.next_round += 1;
        self.waiting_cost += waiter.cost;
        self.waiters.insert(position, waiter);
        position
    }

    fn take(&mut self, position: Position) -> Option<Waiter> {
        let waiter = self.waiters.remove(&position)?;
        self.waiting_cost -= waiter.cost;
        let connection = self.connections.get_mut(&waiter.connection).expect("it has a waiter");
        connection.count -= 1;
        if connection.count == 0 {
            self.connections.remove(&waiter.connection);
        }
        Some(waiter)
    }
}
