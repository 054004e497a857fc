//! Catch-up of unsynced watchers. It runs in turns: each is planned under the hub's lock, reads the history without the
//! lock, and delivers the events under the lock again.

use std::collections::HashMap;
use std::ops::ControlFlow;
use std::sync::Arc;

use super::Limits;
use super::event::Event;
use super::hub::{Hub, StreamId};
use super::span::Span;
use super::survey::Survey;
use super::watcher::Progress;
use crate::model::change::RowKind;
use crate::model::history::HistoryError;
use crate::model::ids::Revision;
use crate::model::record::Record;

/// If `prev_kv` watchers have more distinct ranges than this, a turn loads previous versions for all events.
const SPANS_MAX: usize = 64;

/// Events times watchers one turn considers, so that the hub's lock is held for a few milliseconds
/// at most; the turn ends with the revision that exceeds it.
const OFFERS_MAX: usize = 1 << 16;

/// What a loaded event counts towards [`Limits::revision_bytes_max`] besides its record: its own memory, and its
/// places in the outboxes of sixteen watchers.
const EVENT_BYTES: usize = 512;

/// The read access to the store's history that watchers need. Calls may block on I/O.
pub trait WatchHistory: Send + Sync {
    /// The history below this main revision has been compacted.
    fn compact_revision(&self) -> i64;

    /// As [`crate::SharedStore::retained_revision`]. A read is reliable if this has not passed its revision afterwards.
    fn retained_revision(&self) -> i64;

    /// The record of one row; `None` when compaction removed it.
    ///
    /// # Errors
    /// When it cannot be read.
    fn load(&self, revision: Revision) -> Result<Option<Record>, HistoryError>;

    /// What `key` held at main revision `at`; `None` when it did not exist or when compaction has
    /// removed that version.
    ///
    /// # Errors
    /// When it cannot be read.
    fn version_at(&self, key: &[u8], at: i64) -> Result<Option<Record>, HistoryError>;

    /// As [`crate::History::scan_from`]: the rows from `first` up to the main revision `to`, in order.
    ///
    /// # Errors
    /// When a row cannot be read.
    fn scan(
        &self,
        first: Revision,
        to: i64,
        visit: &mut dyn FnMut(Revision, RowKind, Record) -> ControlFlow<()>,
    ) -> Result<(), HistoryError>;
}

/// What one turn has to read.
#[derive(Debug)]
pub struct CatchUp {
    turn: u64,
    from: i64,
    to: i64,
    limits: Limits,
    source: Source,
    previous: PreviousWanted,
}

/// Where a turn finds its events.
#[derive(Debug)]
enum Source {
    /// They were still in memory.
    Recent(Vec<Arc<Event>>),
    History,
    /// The turn reads the next slice of a [`Survey`], from this row on.
    Survey(Revision),
}

/// What one turn has read.
#[derive(Debug)]
pub struct Replay {
    turn: u64,
    pub(super) from: i64,
    /// Last main revision that was read completely. Below `from` if that revision is too large to be loaded.
    pub(super) reached: i64,
    pub(super) events: Vec<Arc<Event>>,
    /// [`WatchHistory::retained_revision`] after the read. Events up to it may lack their previous versions.
    retained: i64,
}

/// Which events need their previous version.
#[derive(Debug)]
enum PreviousWanted {
    Of(Vec<Span>),
    All,
}

impl Hub {
    /// Plans the next catch-up turn; `compacted` is the store's current compact revision. Returns `None` if every
    /// watcher is synced or waiting for outbox space. At most one turn may be in progress.
    pub fn plan(&mut self, compacted: i64) -> Option<CatchUp> {
        self.cancel_behind(compacted);
        if let Some(next) = self.survey.as_ref().map(Survey::next_row) {
            self.settle_bookmarks();
            self.publish();
            // The turn's number stays, so watchers that become ready meanwhile take no part.
            return Some(CatchUp {
                turn: self.turn,
                from: next.main,
                to: next.main,
                limits: self.limits,
                source: Source::Survey(next),
                previous: PreviousWanted::Of(Vec::new()),
            });
        }
        // Round robin: watchers served by the last turn wait for those at later revisions, so that a watcher replaying
        // the whole history does not delay one that is only slightly behind.
        let beyond = self.turned_to + 2;
        let from = self.first_with_room(beyond).or_else(|| self.first_with_room(0));
        self.settle_bookmarks();
        self.publish();
        let from = from?;
        let to = (from + self.limits.catch_up_revisions_max - 1).min(self.position);
        let previous = self.previous_wanted(from, to);
        self.turn += 1;
        self.turned_to = to;
        Some(CatchUp {
            turn: self.turn,
            from,
            to,
            limits: self.limits,
            source: self.recent.between(from, to).map_or(Source::History, Source::Recent),
            previous,
        })
    }

    /// Delivers the events that a turn has read; `compacted` is the store's compact revision after the read.
    pub fn replay(&mut self, replay: Replay, compacted: i64) {
        assert_eq!(replay.turn, self.turn, "only one catch-up turn runs at a time");
        self.cancel_behind(compacted);
        self.cancel_without_previous(replay.retained, compacted);
        if self.survey.is_some() || replay.reached < replay.from {
            self.survey_slice(&replay);
        } else {
            self.replay_revisions(replay);
        }
        self.settle_bookmarks();
        self.publish();
    }

    /// Resumes a stream's parked watchers once its outbox has space again ([`super::Encoded::made_room`]).
    /// Does nothing if the stream is closed. A watcher that is resumed too early is parked again.
    pub fn resume(&mut self, stream: StreamId) {
        if self.streams.get(stream.0).is_none() {
            return;
        }
        for slot in std::mem::take(&mut self.streams[stream.0].parked) {
            let watcher = &mut self.watchers[slot];
            let Progress::Parked(next) = watcher.progress else {
                unreachable!("the list holds parked watchers");
            };
            watcher.progress = Progress::Ready { next, turn: self.turn };
            self.ready.insert((next, slot));
        }
    }

    fn cancel_behind(&mut self, compacted: i64) {
        while let Some(&(_, slot)) = self.ready.first().filter(|(next, _)| *next < compacted) {
            self.cancel_compacted(slot, compacted);
        }
    }

    /// Cancels the watchers whose next events have lost their previous versions.
    fn cancel_without_previous(&mut self, retained: i64, compacted: i64) {
        let affected: Vec<(i64, u32)> =
            self.ready.range(..=(retained, u32::MAX)).copied().collect();
        for (next, slot) in affected {
            if self.watchers[slot].needs_previous(next) {
                self.cancel_compacted(slot, compacted);
            }
        }
    }

    /// The earliest revision, at or after `at_least`, needed by a watcher whose outbox has space. Parks the watchers
    /// with full outboxes that it passes.
    fn first_with_room(&mut self, at_least: i64) -> Option<i64> {
        while let Some(&(next, slot)) = self.ready.range((at_least, 0)..).next() {
            if self.has_room(slot) || !self.park(slot, next) {
                return Some(next);
            }
        }
        None
    }

    /// Parks a watcher until its outbox has space. Returns false if space became available meanwhile.
    fn park(&mut self, slot: u32, next: i64) -> bool {
        let watcher = &mut self.watchers[slot];
        let stream = &mut self.streams[watcher.stream];
        if !stream.outbox.starve() {
            return false;
        }
        watcher.progress = Progress::Parked(next);
        stream.parked.push(slot);
        self.ready.remove(&(next, slot));
        true
    }

    fn previous_wanted(&self, from: i64, to: i64) -> PreviousWanted {
        let mut spans = Vec::new();
        for &(_, slot) in self.ready.range((from, 0)..=(to, u32::MAX)) {
            let watcher = &self.watchers[slot];
            if !watcher.event_options.previous || spans.contains(&watcher.span) {
                continue;
            }
            if spans.len() == SPANS_MAX {
                return PreviousWanted::All;
            }
            spans.push(watcher.span.clone());
        }
        PreviousWanted::Of(spans)
    }

    fn replay_revisions(&mut self, mut replay: Replay) {
        let events = std::mem::take(&mut replay.events);
        let mut offers_left = OFFERS_MAX;
        for revision in events.chunk_by(|a, b| a.revision().main == b.revision().main) {
            let offers = self.replay_revision(revision, &replay);
            offers_left = offers_left.saturating_sub(offers);
            if offers_left == 0 {
                replay.reached = revision[0].revision().main;
                break;
            }
        }
        self.advance(&replay);
        self.note_empty_revisions();
    }

    /// Delivers one revision's events and returns the number of event-watcher pairs considered.
    fn replay_revision(&mut self, events: &[Arc<Event>], replay: &Replay) -> usize {
        let mut found = std::mem::take(&mut self.found);
        let mut offers = 0;
        for event in events {
            self.unsynced.matching(event.record().view().key, &mut found);
            found.sort_unstable();
            offers += found.len();
            for &slot in &found {
                self.replay_to(slot, event, replay);
            }
        }
        self.found = found;
        offers
    }

    fn replay_to(&mut self, slot: u32, event: &Arc<Event>, replay: &Replay) {
        let main = event.revision().main;
        let watcher = &self.watchers[slot];
        let Some(next) = replay.next_of(watcher.progress).filter(|next| *next <= main) else {
            return;
        };
        if !watcher.filters.accept(event.kind()) {
            return;
        }
        if watcher.last != main && !self.has_room(slot) {
            // The outbox is full, so the watcher resumes here in a later turn. `set_next` excludes it from this one.
            self.set_next(slot, next, main);
        } else {
            self.give(slot, event);
        }
    }

    /// Advances every watcher served by this turn past the last revision read.
    pub(super) fn advance(&mut self, replay: &Replay) {
        let range = (replay.from, 0)..=(replay.reached, u32::MAX);
        let slots: Vec<u32> = self.ready.range(range).map(|&(_, slot)| slot).collect();
        for slot in slots {
            let Some(next) = replay.next_of(self.watchers[slot].progress) else { continue };
            if replay.reached >= self.position {
                self.join_synced(slot);
            } else {
                self.set_next(slot, next, replay.reached + 1);
            }
        }
    }

    pub(super) fn set_next(&mut self, slot: u32, old: i64, next: i64) {
        self.ready.remove(&(old, slot));
        self.ready.insert((next, slot));
        self.watchers[slot].progress = Progress::Ready { next, turn: self.turn };
    }
}

impl CatchUp {
    /// Whether [`Self::read`] will wait for I/O, so that it belongs on a blocking thread.
    pub fn blocks(&self) -> bool {
        let unknown = |event: &Arc<Event>| {
            !event.knows_previous() && self.previous.includes(event.record().view().key)
        };
        match &self.source {
            Source::Recent(events) => events.iter().any(unknown),
            Source::History | Source::Survey(_) => true,
        }
    }

    /// Reads what the turn needs. Blocks on I/O unless the events were in memory.
    ///
    /// # Errors
    /// When history cannot be read, which is fatal for the member.
    pub fn read(self, past: &dyn WatchHistory) -> Result<Replay, HistoryError> {
        let Self { turn, from, to, .. } = self;
        let mut replay = Replay { turn, from, reached: to, events: Vec::new(), retained: 0 };
        match self.source {
            Source::Recent(events) => replay.events = events,
            Source::History => replay.scan(past, &self.limits)?,
            Source::Survey(first) => replay.scan_slice(past, first, &self.limits)?,
        }
        replay.resolve_previous(past, &self.previous, &self.limits)?;
        replay.retained = past.retained_revision();
        Ok(replay)
    }
}

impl Replay {
    /// The next revision that a watcher needs, if this turn serves it. That requires that the watcher was ready when
    /// the turn was planned (so its `prev_kv` option was considered), has not been stopped during the turn, and needs a
    /// revision within the range read.
    pub(super) fn next_of(&self, progress: Progress) -> Option<i64> {
        match progress {
            Progress::Ready { next, turn } if turn < self.turn => {
                (self.from <= next && next <= self.reached).then_some(next)
            }
            _ => None,
        }
    }

    /// Reads whole revisions until they take [`Limits::catch_up_bytes_max`], or the next one is too large.
    fn scan(&mut self, past: &dyn WatchHistory, limits: &Limits) -> Result<(), HistoryError> {
        let (mut bytes, mut revision_bytes) = (0, 0);
        past.scan(Revision::new(self.from, 0), self.reached, &mut |revision, kind, record| {
            if self.events.last().is_some_and(|last| last.revision().main != revision.main) {
                if bytes >= limits.catch_up_bytes_max {
                    self.end_before(revision.main);
                    return ControlFlow::Break(());
                }
                revision_bytes = 0;
            }
            bytes += record.memory_bytes();
            revision_bytes += EVENT_BYTES + record.memory_bytes();
            if revision_bytes > limits.revision_bytes_max {
                self.end_before(revision.main);
                return ControlFlow::Break(());
            }
            self.events.push(Arc::new(Event::from_history(revision, kind, record)));
            ControlFlow::Continue(())
        })
    }

    /// Reads the rows of one revision from `first` on, until they take [`Limits::catch_up_bytes_max`].
    fn scan_slice(
        &mut self,
        past: &dyn WatchHistory,
        first: Revision,
        limits: &Limits,
    ) -> Result<(), HistoryError> {
        let mut bytes = 0;
        past.scan(first, first.main, &mut |revision, kind, record| {
            if bytes > limits.catch_up_bytes_max {
                self.reached = first.main - 1;
                return ControlFlow::Break(());
            }
            bytes += EVENT_BYTES + record.memory_bytes();
            self.events.push(Arc::new(Event::from_history(revision, kind, record)));
            ControlFlow::Continue(())
        })
    }

    /// Loads previous versions within the same limits as [`Self::scan`]: a small deletion can replace a large value.
    fn resolve_previous(
        &mut self,
        past: &dyn WatchHistory,
        wanted: &PreviousWanted,
        limits: &Limits,
    ) -> Result<(), HistoryError> {
        if matches!(wanted, PreviousWanted::Of(spans) if spans.is_empty()) {
            return Ok(());
        }
        let unresolved = std::mem::take(&mut self.events);
        let mut latest: HashMap<&[u8], &Event> = HashMap::new();
        let mut bytes = 0;
        for events in unresolved.chunk_by(|a, b| a.revision().main == b.revision().main) {
            let main = events[0].revision().main;
            if bytes > limits.catch_up_bytes_max {
                self.end_before(main);
                return Ok(());
            }
            let mut revision_bytes = 0;
            for event in events {
                let key = event.record().view().key;
                let is_wanted = wanted.includes(key);
                let seen = if is_wanted { latest.insert(key, event.as_ref()) } else { None };
                if !is_wanted || event.knows_previous() {
                    self.events.push(event.clone());
                    continue;
                }
                let previous = previous_of(past, event, seen)?;
                revision_bytes += previous.as_ref().map_or(0, Record::memory_bytes);
                if revision_bytes > limits.revision_bytes_max {
                    self.end_before(main);
                    return Ok(());
                }
                self.events.push(Arc::new(event.with_previous(previous)));
            }
            bytes += revision_bytes;
        }
        Ok(())
    }

    /// Leaves the main revision `main` and all later ones to another turn.
    fn end_before(&mut self, main: i64) {
        let kept = self.events.partition_point(|event| event.revision().main < main);
        self.events.truncate(kept);
        self.reached = main - 1;
    }
}

/// The version that an event replaced. Also `None` if the revision before is no longer retained, so the caller must
/// check [`WatchHistory::retained_revision`] afterwards.
pub(super) fn previous_of(
    past: &dyn WatchHistory,
    event: &Event,
    seen: Option<&Event>,
) -> Result<Option<Record>, HistoryError> {
    let before = event.revision().main - 1;
    let view = event.record().view();
    let created = event.kind() == RowKind::Put && view.create_revision == view.mod_revision;
    if created || before < past.retained_revision() {
        return Ok(None);
    }
    // An earlier event in the same revision does not show the key's state at the revision before.
    let seen = seen.filter(|seen| seen.revision().main <= before);
    match (seen, event.cold_previous()) {
        (Some(seen), _) => Ok((seen.kind() == RowKind::Put).then(|| seen.record().clone())),
        (None, Some(revision)) => match past.load(revision)? {
            // However old the version is, only a compaction beyond `before` removes it.
            None if before >= past.retained_revision() => Err(HistoryError::Missing(revision)),
            found => Ok(found),
        },
        (None, None) => past.version_at(view.key, before),
    }
}

impl PreviousWanted {
    fn includes(&self, key: &[u8]) -> bool {
        match self {
            Self::All => true,
            Self::Of(spans) => spans.iter().any(|span| span.contains(key)),
        }
    }
}
