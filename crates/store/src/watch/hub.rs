//! The watch hub: all streams and watchers, and the handling of their requests.

use std::collections::{BTreeSet, HashMap};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use api::etcdserverpb::{ResponseHeader, WatchCreateRequest, WatchResponse};

use super::Limits;
use super::counters::Counters;
use super::event::Event;
use super::matcher::Matcher;
use super::outbox::{Item, Outbox};
use super::recent::Recent;
use super::response::Delivery;
use super::slots::Slots;
use super::span::Span;
use super::stored_run::StoredRun;
use super::survey::Survey;
use super::watcher::{Progress, Watcher};

/// The watch ID of responses that belong to no watcher: rejections, and bookmarks for a whole stream.
pub(super) const NO_WATCHER: i64 = -1;

/// Identifies a stream in the hub that opened it; valid until [`Hub::close`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct StreamId(pub(super) u32);

/// One client's stream.
#[derive(Debug)]
pub(super) struct Stream {
    pub(super) outbox: Arc<Outbox>,
    /// Put into the outbox at the end of the current operation.
    pub(super) staged: Vec<Item>,
    pub(super) staged_bytes: usize,
    /// Slots by watch id.
    watchers: HashMap<i64, u32>,
    next_watch_id: i64,
    /// How many of the watchers are not synced.
    pub(super) unsynced: usize,
    /// Watchers that are waiting for outbox space.
    pub(super) parked: Vec<u32>,
    /// The store's revision when the client requested a bookmark for the whole stream, while that request is pending.
    bookmark_wanted: Option<i64>,
}

/// The ID and key range of a new watcher, or the reason for rejecting it.
type Admission = Result<(i64, Span), Rejection>;

/// Why a watcher is not created.
#[derive(Clone, Copy)]
enum Rejection {
    NegativeRevision,
    EmptyRange,
    DuplicateId,
}

impl Rejection {
    /// etcd's text for `cancel_reason`.
    fn text(self) -> String {
        match self {
            Self::NegativeRevision => api::Error::Compacted.text().to_owned(),
            Self::EmptyRange => "mvcc: watcher range is empty".to_owned(),
            Self::DuplicateId => "mvcc: duplicate watch ID provided on the WatchStream".to_owned(),
        }
    }
}

impl Stream {
    /// Returns the requested watch ID, or the next free one if `asked` is 0. `None` if the ID is in use.
    fn assign_id(&mut self, asked: i64) -> Option<i64> {
        if asked != 0 {
            return (!self.watchers.contains_key(&asked)).then_some(asked);
        }
        while self.watchers.contains_key(&self.next_watch_id) {
            self.next_watch_id += 1;
        }
        self.next_watch_id += 1;
        Some(self.next_watch_id - 1)
    }
}

/// Matches applied rows with watchers; see the module's description.
#[derive(Debug)]
pub struct Hub {
    pub(super) limits: Limits,
    /// Last main revision that was offered to the synced watchers.
    pub(super) position: i64,
    pub(super) synced: Matcher,
    pub(super) unsynced: Matcher,
    pub(super) watchers: Slots<Watcher>,
    watchers_created: u64,
    pub(super) streams: Slots<Stream>,
    /// Watchers ready to catch up, by the revision they need next.
    pub(super) ready: BTreeSet<(i64, u32)>,
    /// Catch-up turns planned so far.
    pub(super) turn: u64,
    /// Last main revision of the last turn.
    pub(super) turned_to: i64,
    pub(super) recent: Recent,
    /// Set while the turns read a revision that is too large to be loaded.
    pub(super) survey: Option<Survey>,
    /// The oldest revision that each [`StoredRun`] reads, while the run exists.
    pub(super) run_revisions: Vec<Weak<i64>>,
    /// Streams that wait for a bookmark.
    waiting: Vec<u32>,
    /// Streams with something staged.
    touched: Vec<u32>,
    /// Scratch for matching.
    pub(super) found: Vec<u32>,
    pub(super) counters: Arc<Counters>,
}

impl Hub {
    /// A hub without streams over a store at `position`.
    pub fn new(limits: Limits, position: i64) -> Self {
        Self {
            limits,
            position,
            synced: Matcher::default(),
            unsynced: Matcher::default(),
            watchers: Slots::default(),
            watchers_created: 0,
            streams: Slots::default(),
            ready: BTreeSet::new(),
            turn: 0,
            turned_to: 0,
            recent: Recent::new(limits.recent_bytes_max, position + 1),
            survey: None,
            run_revisions: Vec::new(),
            waiting: Vec::new(),
            touched: Vec::new(),
            found: Vec::new(),
            counters: Arc::default(),
        }
    }

    /// The gauges and counters.
    pub fn counters(&self) -> &Arc<Counters> {
        &self.counters
    }

    /// Last main revision that was fed.
    pub fn position(&self) -> i64 {
        self.position
    }

    /// Whether there are no watchers, so that feeding can be skipped ([`Self::skip_to`]).
    pub fn is_idle(&self) -> bool {
        self.watchers.is_empty()
    }

    /// The number of watchers of a stream; 0 if it is closed.
    pub fn watcher_count(&self, stream: StreamId) -> usize {
        self.streams.get(stream.0).map_or(0, |stream| stream.watchers.len())
    }

    /// The number of watchers that are behind and have outbox space.
    pub fn catching_up(&self) -> usize {
        self.ready.len()
    }

    /// The revision up to which the rows of a compaction at `compacted` may be removed now, without canceling a watcher
    /// that has reached `compacted` or a [`StoredRun`]. Those that need a revision below `retained`
    /// ([`super::WatchHistory::retained_revision`]) are lost already. Visits every watcher.
    pub fn removable_revision(&self, compacted: i64, retained: i64) -> i64 {
        let needs_previous = |watcher: &Watcher| {
            let will_get_revision = match watcher.progress {
                Progress::Synced => self.position < compacted,
                Progress::Ready { next, .. } | Progress::Parked(next) => next == compacted,
            };
            will_get_revision && watcher.needs_previous(compacted)
        };
        let is_previous_needed = self.watchers.iter().any(|(_, watcher)| needs_previous(watcher));
        let of_watchers = compacted - i64::from(is_previous_needed);
        let of_runs = self.run_revisions.iter().filter_map(Weak::upgrade).map(|main| *main);
        let needed = of_runs.filter(|main| *main >= retained).fold(of_watchers, i64::min);
        needed.max(retained).min(compacted)
    }

    /// Opens a stream.
    pub fn open(&mut self) -> (StreamId, Delivery) {
        let outbox = Arc::new(Outbox::new(self.limits, self.counters.clone()));
        self.counters.streams.fetch_add(1, Ordering::Relaxed);
        let slot = self.streams.insert(Stream {
            outbox: outbox.clone(),
            staged: Vec::new(),
            staged_bytes: 0,
            watchers: HashMap::new(),
            next_watch_id: 0,
            unsynced: 0,
            parked: Vec::new(),
            bookmark_wanted: None,
        });
        (StreamId(slot), Delivery::new(outbox, self.limits))
    }

    /// Forgets a stream and its watchers.
    pub fn close(&mut self, stream: StreamId) {
        let slots: Vec<u32> = self.streams[stream.0].watchers.values().copied().collect();
        for slot in slots {
            self.remove(slot);
        }
        self.waiting.retain(|&waiting| waiting != stream.0);
        self.streams.remove(stream.0);
        self.counters.streams.fetch_sub(1, Ordering::Relaxed);
    }

    /// Handles a create request. `current` and `compacted` are the store's revisions; the response header carries
    /// `current`.
    ///
    /// Returns true if the request was accepted. Otherwise the response gives the reason: a duplicate ID, an empty
    /// range, or a negative start revision (reported as compacted).
    pub fn create(
        &mut self,
        stream: StreamId,
        request: &WatchCreateRequest,
        current: i64,
        compacted: i64,
    ) -> bool {
        let admitted = self.admit(stream, request);
        self.control(stream.0, created_answer(&admitted, current));
        let is_created = admitted.is_ok();
        if let Ok((watch_id, span)) = admitted {
            self.start(stream, watch_id, span, request, current.max(self.position), compacted);
        }
        self.publish();
        is_created
    }

    /// Rejects a create request that the client has no permission for; `current` is the store's revision.
    pub fn refuse(&mut self, stream: StreamId, reason: String, current: i64) {
        self.control(stream.0, rejected_answer(reason, current));
        self.publish();
    }

    /// Cancels a watcher and sends the confirmation. Does nothing if the ID is unknown.
    pub fn cancel(&mut self, stream: StreamId, watch_id: i64, current: i64) {
        let Some(&slot) = self.streams[stream.0].watchers.get(&watch_id) else { return };
        let delivered = self.watchers[slot].delivered(self.position).min(current);
        self.remove(slot);
        let answer = WatchResponse { watch_id, canceled: true, ..at_revision(delivered) };
        self.control(stream.0, answer);
        self.settle_bookmarks();
        self.publish();
    }

    /// After a permission change, cancels the stream's watchers for which `refusal(key, range_end)` returns a reason.
    /// Returns their IDs, which must be passed to [`Delivery::mute`] before anything else is encoded.
    pub fn revoke(
        &mut self,
        stream: StreamId,
        refusal: impl Fn(&[u8], &[u8]) -> Option<String>,
        current: i64,
    ) -> Vec<i64> {
        let watchers: Vec<(i64, u32)> =
            self.streams[stream.0].watchers.iter().map(|(id, slot)| (*id, *slot)).collect();
        let mut revoked = Vec::new();
        for (watch_id, slot) in watchers {
            let (key, range_end) = self.watchers[slot].span.to_request();
            let Some(cancel_reason) = refusal(key, range_end) else { continue };
            let delivered = self.watchers[slot].delivered(self.position).min(current);
            self.remove(slot);
            let answer =
                WatchResponse { watch_id, canceled: true, cancel_reason, ..at_revision(delivered) };
            self.control(stream.0, answer);
            revoked.push(watch_id);
        }
        self.settle_bookmarks();
        self.publish();
        revoked
    }

    /// Gives up a run of which nothing has been sent if its watcher is gone, or must be canceled because the run's rows are
    /// removed. Returns true then, and `delivery` drops the watcher's later events too. Call before each piece.
    pub fn abandons(
        &mut self,
        stream: StreamId,
        run: &StoredRun,
        delivery: &mut Delivery,
        compacted: i64,
    ) -> bool {
        if run.has_begun() {
            return false;
        }
        if let Some(&slot) = self.streams[stream.0].watchers.get(&run.watch_id)
            && self.watchers[slot].serial == run.watcher_serial
        {
            if !run.is_lost() {
                return false;
            }
            self.cancel_compacted(slot, compacted);
            self.settle_bookmarks();
            self.publish();
        }
        delivery.mute_from(run);
        true
    }

    /// The first key of each watcher of the stream; nothing if the stream is closed.
    pub fn watched_keys(&self, stream: StreamId) -> impl Iterator<Item = &[u8]> {
        let slots = self.streams.get(stream.0).into_iter().flat_map(|it| it.watchers.values());
        slots.map(|slot| self.watchers[*slot].span.to_request().0)
    }

    /// Asks for one bookmark for all watchers of the stream, at `current` or later. It is sent as
    /// soon as all of them are synced, which may be now; a stream without watchers gets none.
    pub fn request_bookmark(&mut self, stream: StreamId, current: i64) {
        let wanted = &mut self.streams[stream.0].bookmark_wanted;
        if wanted.is_none() {
            self.waiting.push(stream.0);
        }
        *wanted = Some(wanted.unwrap_or(0).max(current));
        self.settle_bookmarks();
        self.publish();
    }

    /// The progress interval of the stream has passed: sends a bookmark for every watcher that
    /// wants them, is synced and was sent nothing since the previous tick.
    pub fn tick(&mut self, stream: StreamId) {
        let slots: Vec<u32> = self.streams[stream.0].watchers.values().copied().collect();
        for slot in slots {
            let position = self.position;
            let watcher = &mut self.watchers[slot];
            let due = watcher.progress_notify && std::mem::replace(&mut watcher.quiet, true);
            if due && watcher.allows_bookmark(position) {
                let watch_id = watcher.watch_id;
                self.control(stream.0, WatchResponse { watch_id, ..at_revision(position) });
            }
        }
        self.publish();
    }

    /// Ends all streams because the member stops.
    pub fn stop(&mut self) {
        for (_, stream) in self.streams.iter() {
            stream.outbox.end(api::Error::Stopped);
        }
    }

    fn admit(&mut self, stream: StreamId, request: &WatchCreateRequest) -> Admission {
        if request.start_revision < 0 {
            return Err(Rejection::NegativeRevision);
        }
        let span =
            Span::from_request(&request.key, &request.range_end).ok_or(Rejection::EmptyRange)?;
        let watch_id =
            self.streams[stream.0].assign_id(request.watch_id).ok_or(Rejection::DuplicateId)?;
        Ok((watch_id, span))
    }

    fn start(
        &mut self,
        stream: StreamId,
        watch_id: i64,
        span: Span,
        request: &WatchCreateRequest,
        current: i64,
        compacted: i64,
    ) {
        let start = if request.start_revision == 0 { current + 1 } else { request.start_revision };
        if start < compacted {
            return self.control(stream.0, compacted_answer(watch_id, compacted));
        }
        self.watchers_created += 1;
        let serial = self.watchers_created;
        let watcher = Watcher::new(stream.0, watch_id, serial, span, start, compacted, request);
        let slot = self.watchers.insert(watcher);
        self.synced.insert(&self.watchers[slot].span, slot);
        self.streams[stream.0].watchers.insert(watch_id, slot);
        self.counters.watchers.fetch_add(1, Ordering::Relaxed);
        if start <= self.position {
            self.fall_behind(slot, start);
        }
    }

    /// Removes a watcher in any state.
    fn remove(&mut self, slot: u32) {
        if self.watchers[slot].progress != Progress::Synced {
            self.join_synced(slot);
        }
        let watcher = self.watchers.remove(slot);
        self.synced.remove(&watcher.span, slot);
        self.streams[watcher.stream].watchers.remove(&watcher.watch_id);
        self.counters.watchers.fetch_sub(1, Ordering::Relaxed);
    }

    /// Cancels a watcher that needs a compacted revision.
    pub(super) fn cancel_compacted(&mut self, slot: u32, compacted: i64) {
        let Watcher { stream, watch_id, .. } = self.watchers[slot];
        self.remove(slot);
        self.control(stream, compacted_answer(watch_id, compacted));
    }

    /// Marks a synced watcher as unsynced. It has received all events before revision `next`.
    pub(super) fn fall_behind(&mut self, slot: u32, next: i64) {
        let watcher = &mut self.watchers[slot];
        assert_eq!(watcher.progress, Progress::Synced, "only a synced watcher can fall behind");
        watcher.progress = Progress::Ready { next, turn: self.turn };
        self.synced.remove(&watcher.span, slot);
        self.unsynced.insert(&watcher.span, slot);
        self.ready.insert((next, slot));
        self.streams[watcher.stream].unsynced += 1;
        self.counters.slow_watchers.fetch_add(1, Ordering::Relaxed);
    }

    /// Marks a watcher as synced once it has received all events up to the hub's position.
    pub(super) fn join_synced(&mut self, slot: u32) {
        let watcher = &mut self.watchers[slot];
        let stream = &mut self.streams[watcher.stream];
        match std::mem::replace(&mut watcher.progress, Progress::Synced) {
            Progress::Synced => unreachable!("only an unsynced watcher can become synced"),
            Progress::Ready { next, .. } => {
                self.ready.remove(&(next, slot));
            }
            Progress::Parked(_) => stream.parked.retain(|&parked| parked != slot),
        }
        self.unsynced.remove(&watcher.span, slot);
        self.synced.insert(&watcher.span, slot);
        stream.unsynced -= 1;
        self.counters.slow_watchers.fetch_sub(1, Ordering::Relaxed);
    }

    /// Stages an event for a watcher.
    pub(super) fn give(&mut self, slot: u32, event: &Arc<Event>) {
        let watcher = &mut self.watchers[slot];
        watcher.last = event.revision().main;
        watcher.quiet = false;
        let (stream, watch_id, event_options) =
            (watcher.stream, watcher.watch_id, watcher.event_options);
        self.stage(
            stream,
            Item::Event { watch_id, event: event.clone(), event_options, empty_revisions: 0 },
        );
    }

    /// Whether the outbox of the watcher's stream has space for another revision.
    pub(super) fn has_room(&self, slot: u32) -> bool {
        let stream = &self.streams[self.watchers[slot].stream];
        stream.outbox.has_room(stream.staged_bytes)
    }

    /// Sends the bookmarks that have become possible; see [`Self::request_bookmark`].
    pub(super) fn settle_bookmarks(&mut self) {
        let mut waiting = std::mem::take(&mut self.waiting);
        waiting.retain(|&stream| !self.settle_bookmark(stream));
        self.waiting = waiting;
    }

    /// Records in each watcher's last staged events how far the watcher has got beyond them. So the response that
    /// completes a catch-up has the current revision in its header, as in etcd.
    pub(super) fn note_empty_revisions(&mut self) {
        for &slot in &self.touched {
            let stream = &mut self.streams[slot];
            for item in &mut stream.staged {
                let Item::Event { watch_id, event, empty_revisions, .. } = item else { continue };
                let watcher = &self.watchers[stream.watchers[&*watch_id]];
                if event.revision().main == watcher.last {
                    let count = watcher.delivered(self.position) - watcher.last;
                    *empty_revisions = u32::try_from(count).unwrap_or(0);
                }
            }
        }
    }

    /// Moves what was staged into the outboxes.
    pub(super) fn publish(&mut self) {
        for slot in self.touched.drain(..) {
            let stream = &mut self.streams[slot];
            stream.outbox.append(&mut stream.staged, stream.staged_bytes);
            stream.staged_bytes = 0;
        }
    }

    /// Sends the stream's requested bookmark if possible. Returns true if the request is no longer pending.
    fn settle_bookmark(&mut self, slot: u32) -> bool {
        let stream = &self.streams[slot];
        let wanted = stream.bookmark_wanted.expect("the stream has a pending progress request");
        let mut watchers = stream.watchers.values().map(|&slot| &self.watchers[slot]);
        if stream.unsynced > 0
            || self.position < wanted
            || !watchers.all(|watcher| watcher.allows_bookmark(self.position))
        {
            return false;
        }
        let watched = !stream.watchers.is_empty();
        self.streams[slot].bookmark_wanted = None;
        if watched {
            let answer = WatchResponse { watch_id: NO_WATCHER, ..at_revision(self.position) };
            self.control(slot, answer);
        }
        true
    }

    fn control(&mut self, stream: u32, response: WatchResponse) {
        self.stage(stream, Item::Control(Box::new(response)));
    }

    pub(super) fn stage(&mut self, slot: u32, item: Item) {
        let stream = &mut self.streams[slot];
        if stream.staged.is_empty() {
            self.touched.push(slot);
        }
        stream.staged_bytes += item.cost();
        stream.staged.push(item);
    }
}

fn created_answer(admitted: &Admission, current: i64) -> WatchResponse {
    match admitted {
        Ok((watch_id, _)) => {
            WatchResponse { watch_id: *watch_id, created: true, ..at_revision(current) }
        }
        Err(rejection) => rejected_answer(rejection.text(), current),
    }
}

fn rejected_answer(cancel_reason: String, current: i64) -> WatchResponse {
    WatchResponse {
        watch_id: NO_WATCHER,
        created: true,
        canceled: true,
        cancel_reason,
        ..at_revision(current)
    }
}

fn at_revision(revision: i64) -> WatchResponse {
    let header = Some(ResponseHeader { revision, ..ResponseHeader::default() });
    WatchResponse { header, ..WatchResponse::default() }
}

/// The cancellation of a watcher that needs a compacted revision: no reason text, and revision 0 in the header.
fn compacted_answer(watch_id: i64, compact_revision: i64) -> WatchResponse {
    WatchResponse { watch_id, canceled: true, compact_revision, ..at_revision(0) }
}
