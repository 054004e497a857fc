//! Finds the watchers of a revision that is too large to be loaded, a slice in each catch-up turn. At the end, each of
//! them gets a [`StoredRun`] in place of the events.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::catch_up::Replay;
use super::event::Event;
use super::hub::Hub;
use super::outbox::Item;
use super::stored_run::{Extent, StoredRun};
use super::watcher::Progress;
use crate::model::ids::Revision;

/// The progress through one revision. No other catch-up runs meanwhile, but synced watchers are fed.
#[derive(Debug)]
pub(super) struct Survey {
    next_row: Revision,
    /// By the watcher's slot. A slot that is used again has a watcher which is too new for this turn.
    extents: BTreeMap<u32, Extent>,
}

impl Survey {
    /// The first row of the next slice.
    pub(super) fn next_row(&self) -> Revision {
        self.next_row
    }
}

impl Hub {
    /// Begins or continues the survey of the revision `replay.from`, and ends it after the last slice.
    pub(super) fn survey_slice(&mut self, replay: &Replay) {
        let mut survey = self.survey.take().unwrap_or_else(|| Survey {
            next_row: Revision::new(replay.from, 0),
            extents: BTreeMap::new(),
        });
        for event in &replay.events {
            self.survey_event(event, &mut survey);
        }
        if replay.reached < replay.from {
            self.survey = Some(survey);
            return;
        }
        self.run_revisions.retain(|revision| revision.strong_count() > 0);
        let main = replay.from;
        let waiting = self.ready.range((main, 0)..=(main, u32::MAX));
        let slots: Vec<u32> = waiting.map(|&(_, slot)| slot).collect();
        for slot in slots {
            if let Some(extent) = survey.extents.remove(&slot)
                && replay.next_of(self.watchers[slot].progress).is_some()
            {
                self.give_stored(slot, extent);
            }
        }
        self.advance(replay);
    }

    fn survey_event(&mut self, event: &Event, survey: &mut Survey) {
        let row = event.revision();
        survey.next_row = Revision::new(row.main, row.sub + 1);
        self.unsynced.matching(event.record().view().key, &mut self.found);
        for &slot in &self.found {
            let watcher = &self.watchers[slot];
            let is_next =
                matches!(watcher.progress, Progress::Ready { next, .. } if next == row.main);
            if is_next && watcher.filters.accept(event.kind()) {
                let empty = Extent { first: row, last: row, events: 0 };
                let extent = survey.extents.entry(slot).or_insert(empty);
                extent.last = row;
                extent.events += 1;
            }
        }
    }

    fn give_stored(&mut self, slot: u32, extent: Extent) {
        let main = extent.first.main;
        if !self.has_room(slot) {
            // As with loaded events, the watcher resumes here in a later turn.
            return self.set_next(slot, main, main);
        }
        let watcher = &mut self.watchers[slot];
        watcher.last = main;
        watcher.quiet = false;
        let (stream, run) = (watcher.stream, StoredRun::new(watcher, extent, &self.limits));
        self.run_revisions.push(Arc::downgrade(&run.oldest_revision));
        self.stage(stream, Item::Stored(Box::new(run)));
    }
}
