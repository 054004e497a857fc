//! The options and progress of one watcher.

use api::etcdserverpb::WatchCreateRequest;
use api::etcdserverpb::watch_create_request::FilterType;

use super::span::Span;
use crate::model::change::RowKind;

/// How far a watcher is behind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Progress {
    /// The watcher is fed directly, and has every event up to the hub's position.
    Synced,
    /// The watcher has all events before `next` and takes part in the next catch-up turn.
    Ready {
        /// The first main revision not yet offered to the watcher.
        next: i64,
        /// Number of the last turn planned before it became ready: it joins later ones only.
        turn: u64,
    },
    /// The watcher has all events before this revision and is waiting for outbox space.
    Parked(i64),
}

/// How events are written for a watcher.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct EventOptions {
    /// Include the replaced version (`prev_kv`).
    pub(super) previous: bool,
    /// Split large responses (`fragment`).
    pub(super) fragments: bool,
}

/// The kinds of events that a watcher has declined.
#[derive(Clone, Copy, Debug)]
pub(super) struct Filters {
    no_put: bool,
    no_delete: bool,
}

impl Filters {
    /// Whether the watcher wants an event of this `kind`.
    pub(super) fn accept(self, kind: RowKind) -> bool {
        match kind {
            RowKind::Put => !self.no_put,
            RowKind::Delete => !self.no_delete,
        }
    }
}

/// State of one watcher.
#[derive(Debug)]
pub(super) struct Watcher {
    pub(super) stream: u32,
    pub(super) watch_id: i64,
    /// Unique in the hub, whereas a client may use a watch ID again.
    pub(super) serial: u64,
    pub(super) span: Span,
    /// The first main revision that the watcher wants.
    pub(super) start: i64,
    /// The first main revision whose events must have their previous versions, if the watcher wants those. As in etcd, a
    /// watcher that asks to start at the compact revision is not owed them for that revision.
    previous_from: i64,
    /// No bookmark before the hub's position has reached this: a lower one would send a client
    /// that resumes from it back before its own start (etcd #20221).
    pub(super) bookmark_from: i64,
    /// The main revision of the last event given to the watcher.
    pub(super) last: i64,
    pub(super) progress: Progress,
    pub(super) event_options: EventOptions,
    pub(super) filters: Filters,
    pub(super) progress_notify: bool,
    /// Nothing was sent since the last tick of the progress interval.
    pub(super) quiet: bool,
}

impl Watcher {
    /// A synced watcher as asked for, starting at `start`. `compacted` is the store's compact revision.
    pub(super) fn new(
        stream: u32,
        watch_id: i64,
        serial: u64,
        span: Span,
        start: i64,
        compacted: i64,
        request: &WatchCreateRequest,
    ) -> Self {
        let filters = |filter: FilterType| request.filters.contains(&(filter as i32));
        let starts_at_compaction = request.start_revision > 0 && start == compacted;
        Self {
            stream,
            watch_id,
            serial,
            span,
            start,
            previous_from: start + i64::from(starts_at_compaction),
            bookmark_from: if request.start_revision == 0 { start - 1 } else { start },
            last: 0,
            progress: Progress::Synced,
            event_options: EventOptions { previous: request.prev_kv, fragments: request.fragment },
            filters: Filters {
                no_put: filters(FilterType::Noput),
                no_delete: filters(FilterType::Nodelete),
            },
            progress_notify: request.progress_notify,
            quiet: true,
        }
    }

    /// The revision up to which the watcher has been given every event that it wants, if the hub is at `position`.
    pub(super) fn delivered(&self, position: i64) -> i64 {
        match self.progress {
            Progress::Synced => position.max(self.start - 1),
            Progress::Ready { next, .. } | Progress::Parked(next) => next - 1,
        }
    }

    /// Whether the watcher must be canceled if its events at `main` cannot have their previous versions.
    pub(super) fn needs_previous(&self, main: i64) -> bool {
        self.event_options.previous && main >= self.previous_from
    }

    /// Whether a bookmark at `position` may be sent: the watcher is synced and `position` has reached `bookmark_from`.
    pub(super) fn allows_bookmark(&self, position: i64) -> bool {
        self.progress == Progress::Synced && position >= self.bookmark_from
    }
}
