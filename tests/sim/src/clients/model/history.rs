//! The state of the keys at each revision of one cluster ID, as far as the journal reveals it.

use std::collections::BTreeMap;

use api::etcdserverpb::RangeRequest;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::response_op::Response;

use super::journal::{ClusterFacts, Exchange, Journal};
use super::requests::read_all;
use super::state::{State, is_modelled};
use crate::lineage;

pub struct History<'a> {
    pub cluster: u64,
    pub facts: &'a ClusterFacts,
    /// A missing revision has an unknown state.
    pub states: BTreeMap<i64, State>,
}

impl<'a> History<'a> {
    /// A read of all keys gives a state only where the events give none. Otherwise the read is checked like any other.
    pub fn new(journal: &Journal, cluster: u64, facts: &'a ClusterFacts) -> Self {
        let mut states: BTreeMap<i64, State> =
            journal.exchanges.iter().filter_map(|it| state_read_by(it, cluster)).collect();
        states.extend(first_state(cluster));
        for (revision, events) in &facts.events {
            if let Some(mut state) = states.get(&(revision - 1)).cloned() {
                events.iter().for_each(|event| state.apply(event));
                states.insert(*revision, state);
            }
        }
        Self { cluster, facts, states }
    }
}

/// The keys that the cluster has inherited, or none, and its first revision.
fn first_state(cluster: u64) -> Option<(i64, State)> {
    let origin = lineage::origin(cluster)?;
    let pairs = origin.contents.keys.as_ref()?.values().filter(|it| is_modelled(&it.key));
    let keys = pairs.map(|it| (it.key.clone(), it.clone())).collect();
    Some((origin.contents.revision, State { keys }))
}

fn state_read_by(exchange: &Exchange, cluster: u64) -> Option<(i64, State)> {
    let outcome = exchange.outcome_in(cluster)?;
    let (Request::RequestRange(request), Ok(Response::ResponseRange(response))) =
        (&exchange.request, &outcome.result)
    else {
        return None;
    };
    let (revision, serializable) = (request.revision, request.serializable);
    if *request != (RangeRequest { revision, serializable, ..read_all() }) {
        return None;
    }
    let keys = response.kvs.iter().map(|it| (it.key.clone(), it.clone())).collect();
    Some((if revision > 0 { revision } else { outcome.header.revision }, State { keys }))
}
