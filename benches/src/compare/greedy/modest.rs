//! The modest client: alternating puts and linearizable gets on a fixed schedule.

use std::rc::Rc;
use std::thread;
use std::time::{Duration, Instant};

use bytes::Bytes;
use client::{CallError, Channel, Keep, Method};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::compare::cases::VALUE_BYTES;
use crate::compare::security::PREFIX;
use crate::load::{Tally, requests};

/// 100 calls per second.
const INTERVAL: Duration = Duration::from_millis(10);

/// A call fails after this time, which also bounds the calls in flight.
const CALL_MAX: Duration = Duration::from_secs(5);

/// Due calls that the client's thread has not yet started.
const WAITING_MAX: usize = 1024;

/// The latencies and failures of the modest client's calls.
#[derive(Default)]
pub struct ModestCalls {
    pub puts: Tally,
    pub gets: Tally,
}

/// Calls the members in turn until `end`, and waits for the calls in flight.
pub async fn run(channels: &[Rc<Channel>], end: Instant) -> ModestCalls {
    let key = Bytes::from(format!("{PREFIX}modest"));
    let put = requests::put(key.clone(), vec![b'v'; VALUE_BYTES].into());
    let get = requests::get(key, false);
    let mut turns = channels
        .iter()
        .flat_map(|channel| [(channel, Method::Put, &put), (channel, Method::Range, &get)])
        .cycle();
    let mut due_times = schedule(end);
    let mut in_flight = JoinSet::<FinishedCall>::new();
    let mut calls = ModestCalls::default();
    loop {
        tokio::select! {
            Some(due) = due_times.recv() => {
                let (channel, method, frame) = turns.next().expect("a cluster has a member");
                in_flight.spawn_local(call(Rc::clone(channel), method, frame.clone(), due));
            }
            Some(finished) = in_flight.join_next() => {
                calls.record(&finished.expect("a call does not panic"));
            }
            else => return calls,
        }
    }
}

struct FinishedCall {
    method: Method,
    latency: Duration,
    error: Option<CallError>,
}

impl ModestCalls {
    fn record(&mut self, call: &FinishedCall) {
        let is_put = matches!(call.method, Method::Put);
        let tally = if is_put { &mut self.puts } else { &mut self.gets };
        // A failed call's latency counts too: otherwise timeouts would improve the p99.
        tally.succeeded(u64::from(call.error.is_none()), call.latency);
        if let Some(error) = &call.error {
            tally.failed(error);
        }
    }
}

/// Uses a thread, because tokio's timers round up to a millisecond.
fn schedule(end: Instant) -> mpsc::Receiver<Instant> {
    let (sender, due_times) = mpsc::channel(WAITING_MAX);
    thread::spawn(move || {
        let mut due = Instant::now();
        while due < end && sender.blocking_send(due).is_ok() {
            due += INTERVAL;
            thread::sleep(due.saturating_duration_since(Instant::now()));
        }
    });
    due_times
}

async fn call(channel: Rc<Channel>, method: Method, frame: Bytes, due: Instant) -> FinishedCall {
    let error = match timeout(CALL_MAX, channel.call(method, frame, Keep::Head)).await {
        Ok(outcome) => outcome.err(),
        Err(_) => Some(CallError::Late(format!("no response in {CALL_MAX:?}").into())),
    };
    FinishedCall { method, latency: due.elapsed(), error }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_call_counts_as_a_failure_and_as_a_latency() {
        let (mut calls, error) = (ModestCalls::default(), Some(CallError::Reply("empty")));
        calls.record(&FinishedCall { method: Method::Put, latency: CALL_MAX, error });
        calls.record(&FinishedCall { method: Method::Range, latency: INTERVAL, error: None });
        assert_eq!((calls.puts.operations, calls.puts.errors.len()), (0, 1));
        assert!(calls.puts.quantile_us(0.99) >= 5e6);
        assert_eq!((calls.gets.operations, calls.gets.errors.len()), (1, 0));
    }
}
