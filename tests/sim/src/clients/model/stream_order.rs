//! Checks each response of a watch stream against what the earlier ones have revealed about the member.
//!
//! A member reorders the events of different watchers, but never across a response without events.

use std::collections::BTreeMap;

use super::journal::{Notification, WatchStream};
use super::state::by_revision;
use super::watches::NO_WATCHER;

#[derive(Default)]
pub struct StreamOrder {
    /// By watch ID: the member's revision when it created the watcher.
    created_at: BTreeMap<i64, i64>,
    /// The number of progress notifications for the whole stream.
    progress_responses: usize,
    /// The highest revision of any event.
    delivered: i64,
    /// The member has compacted the revisions up to this one, and its live feed has passed them.
    unavailable: i64,
}

impl StreamOrder {
    pub fn check(&mut self, stream: &WatchStream, received: &Notification) -> Result<(), String> {
        let (response, revision) = (&received.response, received.header.revision);
        if response.created {
            self.created_at.insert(response.watch_id, revision);
        }
        if response.compact_revision > 0 {
            self.unavailable = self.delivered.min(response.compact_revision - 1);
        }
        if response.watch_id == NO_WATCHER && !response.canceled {
            return self.check_progress(stream, revision);
        }
        by_revision(&response.events).try_for_each(|(revision, _)| self.check_event(revision))
    }

    /// A member may merge or drop progress requests, so the nth response is for the nth request or a later one.
    fn check_progress(&mut self, stream: &WatchStream, revision: i64) -> Result<(), String> {
        let Some(watch_id) = stream.progress_requests.get(self.progress_responses) else {
            return Err("there are more progress responses than requests".to_owned());
        };
        self.progress_responses += 1;
        if let Some(before) = self.created_at.get(watch_id)
            && revision < *before
        {
            return Err(format!(
                "the requested progress is at revision {revision}, but the member had {before} before the request"
            ));
        }
        Ok(())
    }

    /// Compacted history may have lost any of its rows, so no catch-up may use it.
    fn check_event(&mut self, revision: i64) -> Result<(), String> {
        if revision <= self.unavailable {
            return Err(format!(
                "a watcher has caught up on revision {revision}, after the member had reported {} as compacted",
                self.unavailable
            ));
        }
        self.delivered = self.delivered.max(revision);
        Ok(())
    }
}
