//! Checks that each change of the keys has a cause: one request that was not rejected, or the end of a lease.

use std::collections::BTreeMap;

use api::mvccpb::Event;

use super::history::History;
use super::journal::{Exchange, Journal};
use super::state::{State, is_modelled, pair_of};
use crate::trace;

pub fn check(journal: &Journal, history: &History<'_>) -> Result<(), String> {
    let acknowledged = acknowledged_writes(journal, history.cluster)?;
    let unknown: Vec<&Exchange> =
        journal.exchanges.iter().filter(|it| it.outcome_in(history.cluster).is_none()).collect();
    // By index in `unknown`: the revision that only this request can have caused.
    let mut applied = BTreeMap::new();
    for (&revision, events) in &history.facts.events {
        let Some(before) = history.states.get(&(revision - 1)) else { continue };
        if acknowledged.contains_key(&revision)
            || !events.iter().any(|it| is_modelled(&pair_of(it).key))
            || is_revocation(before, revision, events)
        {
            continue;
        }
        let is_cause = |index: &usize| {
            let exchange = unknown[*index];
            exchange.known_before(history.cluster).current < revision
                && before
                    .execute(&exchange.request, revision)
                    .is_some_and(|it| it.events == *events)
        };
        let causes: Vec<usize> = (0..unknown.len()).filter(is_cause).collect();
        if causes.is_empty() {
            return Err(format!(
                "revision {revision} has {events:?} after {before:?}, which neither a lease nor an open request \
                 explains{}",
                repeated_request(journal, before, revision, events)
            ));
        }
        trace::count("model: write with an unknown outcome found");
        if let [only] = causes[..]
            && let Some(earlier) = applied.insert(only, revision)
        {
            return Err(format!(
                "a write was applied twice, at revisions {earlier} and {revision}: {}",
                unknown[only]
            ));
        }
    }
    check_ended_leases(history)
}

fn acknowledged_writes(
    journal: &Journal,
    cluster: u64,
) -> Result<BTreeMap<i64, &Exchange>, String> {
    let mut writes = BTreeMap::new();
    for exchange in &journal.exchanges {
        if let Some(outcome) = exchange.outcome_in(cluster).filter(|it| it.has_written())
            && let Some(other) = writes.insert(outcome.header.revision, exchange)
        {
            return Err(format!("two writes have one revision: {other}; and {exchange}"));
        }
    }
    Ok(writes)
}

/// Whether the events delete exactly the keys of one lease.
fn is_revocation(before: &State, revision: i64, events: &[Event]) -> bool {
    let first = before.keys.get(&pair_of(&events[0]).key);
    first.is_some_and(|it| it.lease != 0 && before.revocation(it.lease, revision) == events)
}

/// For the failure text: a request that would cause these events if it were applied twice or despite its rejection.
fn repeated_request(journal: &Journal, before: &State, revision: i64, events: &[Event]) -> String {
    let fits = |exchange: &&Exchange| {
        before.execute(&exchange.request, revision).is_some_and(|it| it.events == events)
    };
    let found = journal.exchanges.iter().find(fits);
    found.map(|it| format!(". The events fit {it}")).unwrap_or_default()
}

fn check_ended_leases(history: &History<'_>) -> Result<(), String> {
    for (&lease, &ended) in &history.facts.ended_leases {
        for (revision, state) in history.states.range(ended..) {
            if let Some(pair) = state.keys.values().find(|it| it.lease == lease) {
                return Err(format!(
                    "lease {lease} had ended at revision {ended}, but revision {revision} has {pair:?}"
                ));
            }
        }
    }
    Ok(())
}
