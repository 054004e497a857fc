//! Checks that each watcher gets every event in its range once and in order, and no progress notification ahead of one.

use std::collections::BTreeMap;

use api::etcdserverpb::WatchCreateRequest;
use api::etcdserverpb::watch_create_request::FilterType;
use api::mvccpb::Event;
use api::mvccpb::event::EventType;

use super::history::History;
use super::journal::{Journal, Notification, WatchStream};
use super::state::{by_revision, is_in_range, is_modelled, pair_of, without_previous};
use super::stream_order::StreamOrder;
use crate::trace;

/// The watch ID of a progress notification for a whole stream, and of a rejected create request.
pub const NO_WATCHER: i64 = -1;

#[derive(Debug)]
struct Watcher<'a> {
    request: &'a WatchCreateRequest,
    /// The watcher has had all its events up to this revision.
    position: i64,
}

pub fn check(journal: &Journal, history: &History<'_>) -> Result<(), String> {
    for stream in &journal.streams {
        let (mut running, mut order) = (BTreeMap::new(), StreamOrder::default());
        for received in stream.responses.iter().filter(|it| it.header.cluster_id == history.cluster)
        {
            let outcome = check_response(history, stream, &mut running, received);
            outcome.and_then(|()| order.check(stream, received)).map_err(|cause| {
                format!(
                    "on a watch stream of server {} at {:.2?}, {cause}. The watchers were {running:?}, and the \
                     response was {:?}",
                    stream.server, received.received_at, received.response
                )
            })?;
        }
    }
    Ok(())
}

fn check_response<'a>(
    history: &History<'_>,
    stream: &'a WatchStream,
    running: &mut BTreeMap<i64, Watcher<'a>>,
    received: &Notification,
) -> Result<(), String> {
    let response = &received.response;
    let id = response.watch_id;
    if id == NO_WATCHER && response.canceled {
        return Ok(());
    }
    if id == NO_WATCHER {
        return running.values_mut().try_for_each(|it| it.advance(history, received));
    }
    if response.created {
        let request = stream.requests.get(&id).ok_or("no client has requested this watcher")?;
        let position = match request.start_revision {
            0 => received.header.revision,
            start => start - 1,
        };
        running.insert(id, Watcher { request, position });
        return Ok(());
    }
    let watcher = running.get_mut(&id).ok_or("the response is for no running watcher")?;
    if response.canceled {
        watcher.check_cancellation(received)?;
        running.remove(&id);
        return Ok(());
    }
    watcher.advance(history, received)
}

impl Watcher<'_> {
    /// Takes a response with events, or a progress notification.
    fn advance(&mut self, history: &History<'_>, received: &Notification) -> Result<(), String> {
        let (id, events) = (self.request.watch_id, &received.response.events);
        let (mut last, mut delivered) = (self.position, BTreeMap::new());
        for (revision, run) in by_revision(events) {
            if revision <= last {
                return Err(format!("watcher {id} got revision {revision} after revision {last}"));
            }
            last = revision;
            delivered.insert(revision, without_previous(run));
        }
        if events.is_empty() {
            last = received.header.revision;
            trace::count("model: progress notification checked");
        }
        if last < self.position {
            return Err(format!("the progress of watcher {id} went back to revision {last}"));
        }
        let passed = history.facts.events.range(self.position + 1..);
        for (revision, all) in passed.take_while(|(revision, _)| **revision <= last) {
            let expected: Vec<Event> = all.iter().filter(|it| self.wants(it)).cloned().collect();
            let got = delivered.remove(revision).unwrap_or_default();
            if got != expected {
                return Err(format!(
                    "watcher {id} got {got:?} for revision {revision} instead of {expected:?}"
                ));
            }
        }
        events.iter().try_for_each(|it| self.check_event(history, it, received.compacted_max))?;
        self.position = last;
        Ok(())
    }

    fn check_event(
        &self,
        history: &History<'_>,
        event: &Event,
        compacted_max: i64,
    ) -> Result<(), String> {
        let (key, before) = (&pair_of(event).key, pair_of(event).mod_revision - 1);
        if !self.wants(event) {
            return Err(format!("the watcher has not asked for {event:?}"));
        }
        let expected = match history.states.get(&before) {
            _ if !self.request.prev_kv => None,
            Some(state) if is_modelled(key) => state.keys.get(key),
            _ => return Ok(()),
        };
        // As in etcd, a watcher that starts at the compact revision has no `prev_kv` for that revision.
        let is_first = before + 1 == self.request.start_revision;
        let may_be_compacted = event.prev_kv.is_none() && is_first && before < compacted_max;
        if may_be_compacted || event.prev_kv.as_ref() == expected {
            Ok(())
        } else {
            Err(format!("the prev_kv of {event:?} must be {expected:?}"))
        }
    }

    fn check_cancellation(&self, received: &Notification) -> Result<(), String> {
        let compacted = received.response.compact_revision;
        if compacted == 0 {
            return Ok(());
        }
        trace::count("model: compacted watcher checked");
        let oldest_needed = self.position + 1 - i64::from(self.request.prev_kv);
        if compacted <= oldest_needed {
            return Err("the watcher was cancelled, but needs no compacted revision".to_owned());
        }
        if compacted > received.compacted_max {
            return Err(format!("no client has compacted above {}", received.compacted_max));
        }
        Ok(())
    }

    fn wants(&self, event: &Event) -> bool {
        let filter = match event.r#type() {
            EventType::Put => FilterType::Noput,
            EventType::Delete => FilterType::Nodelete,
        };
        is_in_range(&pair_of(event).key, &self.request.key, &self.request.range_end)
            && !self.request.filters.contains(&i32::from(filter))
    }
}
