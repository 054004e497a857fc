//! Checks each key-value response against the state at its revision, and that revision against real time.

use api::Error;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::response_op::Response;

use super::history::History;
use super::journal::{Exchange, Journal, KnownRevisions, Outcome};
use crate::trace;

pub fn check(journal: &Journal, history: &History<'_>) -> Result<(), String> {
    for exchange in &journal.exchanges {
        if let Some(outcome) = exchange.outcome_in(history.cluster) {
            check_outcome(history, exchange, outcome)
                .map_err(|cause| format!("{cause}. The request was {exchange}"))?;
        }
    }
    Ok(())
}

fn check_outcome(
    history: &History<'_>,
    exchange: &Exchange,
    outcome: &Outcome,
) -> Result<(), String> {
    // Every transaction of the clients is linearizable. A serializable read may find any earlier state.
    let known = match &exchange.request {
        Request::RequestRange(range) if range.serializable => KnownRevisions::default(),
        _ => exchange.known_before(history.cluster),
    };
    let found = outcome.header.revision - i64::from(outcome.has_written());
    if found < known.current {
        return Err(format!(
            "a request ran on revision {found}, although revision {} was known before it was sent",
            known.current
        ));
    }
    let revision = match &exchange.request {
        Request::RequestRange(range) if range.revision > 0 => range.revision,
        _ => found,
    };
    match &outcome.result {
        Ok(_) if revision > found => Err("a read of a future revision has succeeded".to_owned()),
        Ok(_) if revision < known.compacted => {
            Err(format!("a read has succeeded after the compaction at {}", known.compacted))
        }
        Ok(response) => check_response(history, &exchange.request, response, revision),
        Err(Error::FutureRevision) if revision <= known.current => {
            Err(format!("a read was rejected although revision {} was known", known.current))
        }
        Err(Error::Compacted) if revision >= outcome.compacted_max => {
            Err(format!("a read was rejected without a compaction above {}", outcome.compacted_max))
        }
        Err(Error::KeyNotFound) => {
            check_missing_key(history, &exchange.request, known.current, found)
        }
        Err(_) => Ok(()),
    }
}

/// The request has run on the state at `revision`.
fn check_response(
    history: &History<'_>,
    request: &Request,
    response: &Response,
    revision: i64,
) -> Result<(), String> {
    let Some(state) = history.states.get(&revision) else {
        trace::count("model: response at an unknown state");
        return Ok(());
    };
    trace::count("model: response checked");
    let Some(effect) = state.execute(request, revision + 1) else {
        return Err(format!("a put has kept a field of a key that is missing in {state:?}"));
    };
    if effect.response != *response {
        return Err(format!(
            "the response must be {:?}, because revision {revision} has {state:?}",
            effect.response
        ));
    }
    match history.facts.events.get(&(revision + 1)) {
        Some(events) if !effect.events.is_empty() && *events != effect.events => {
            Err(format!("a write must cause {:?}, but a watcher got {events:?}", effect.events))
        }
        _ => Ok(()),
    }
}

/// The key must have been missing at some revision from `first` to `last`.
fn check_missing_key(
    history: &History<'_>,
    request: &Request,
    first: i64,
    last: i64,
) -> Result<(), String> {
    let is_accepted = |revision: i64| {
        let state = history.states.get(&revision);
        state.is_some_and(|it| it.execute(request, revision + 1).is_some())
    };
    if (first..=last).all(is_accepted) {
        Err(format!("a put was rejected, but its key exists from revision {first} to {last}"))
    } else {
        Ok(())
    }
}
