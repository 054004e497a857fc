//! One watcher's events in a revision that is too large to be loaded. Its stream reads them from the history, a piece at a
//! time, as the client takes them.

use std::ops::ControlFlow;
use std::sync::Arc;

use api::etcdserverpb::ResponseHeader;

use super::Limits;
use super::catch_up::{WatchHistory, previous_of};
use super::event::Event;
use super::response::{EVENT_BYTES_MAX, RESPONSE_OVERHEAD_BYTES, begin_message};
use super::span::Span;
use super::watcher::{Filters, Watcher};
use crate::model::history::{HistoryError, ReadError};
use crate::model::ids::Revision;

/// The error that ends the stream. The watcher cannot be canceled instead, because it has a part of the revision.
const COMPACTED: &str =
    "etcdserver: a revision was compacted while its events were being sent; resume the watch";

/// The rows of one revision among which a watcher's events are. The first and the last one are such events.
#[derive(Clone, Copy, Debug)]
pub(super) struct Extent {
    pub(super) first: Revision,
    pub(super) last: Revision,
    pub(super) events: usize,
}

/// Encodes the events as gRPC messages. Nothing else may be written to the stream until [`Self::is_done`].
#[derive(Clone, Debug)]
pub struct StoredRun {
    pub(super) watch_id: i64,
    pub(super) watcher_serial: u64,
    pub(super) extent: Extent,
    /// The oldest main revision that the run reads. The hub delays its removal while this is alive.
    pub(super) oldest_revision: Arc<i64>,
    span: Span,
    filters: Filters,
    with_previous: bool,
    /// The first row of the next piece.
    next: Revision,
    framing: Framing,
    has_begun: bool,
    is_lost: bool,
}

/// How pieces become messages. All lengths are those of encoded events.
#[derive(Clone, Copy, Debug)]
enum Framing {
    /// Each piece is a message, which only a single event may make longer than `bytes_max`.
    Fragments { bytes_max: usize },
    /// A message begins with its length, so a first pass adds up the pieces and sends nothing.
    Measuring { bytes: usize },
    /// The second pass.
    Sending { bytes: usize, sent_bytes: usize },
}

impl StoredRun {
    pub(super) fn new(watcher: &Watcher, extent: Extent, limits: &Limits) -> Self {
        let framing = if watcher.event_options.fragments {
            Framing::Fragments { bytes_max: limits.fragment_bytes_max - RESPONSE_OVERHEAD_BYTES }
        } else {
            Framing::Measuring { bytes: 0 }
        };
        let with_previous = watcher.needs_previous(extent.first.main);
        Self {
            watch_id: watcher.watch_id,
            watcher_serial: watcher.serial,
            extent,
            oldest_revision: Arc::new(extent.first.main - i64::from(with_previous)),
            span: watcher.span.clone(),
            filters: watcher.filters,
            with_previous,
            next: extent.first,
            framing,
            has_begun: false,
            is_lost: false,
        }
    }

    /// Whether [`Self::read`] has returned any bytes.
    pub fn has_begun(&self) -> bool {
        self.has_begun
    }

    /// Whether [`Self::read`] has found the rows removed before the run had begun.
    pub(super) fn is_lost(&self) -> bool {
        self.is_lost
    }

    /// Whether the last piece has been read.
    pub fn is_done(&self) -> bool {
        self.next > self.extent.last
    }

    /// The bytes that are left of a message which would take several pieces. With that goal, [`Self::read`] returns all
    /// of them. While this is `None`, every piece is a whole message or empty.
    pub fn message_bytes_left(&self) -> Option<usize> {
        match self.framing {
            Framing::Sending { bytes, sent_bytes } => Some(bytes - sent_bytes),
            Framing::Fragments { .. } | Framing::Measuring { .. } => None,
        }
    }

    /// Reads events until they take `bytes_goal`, and returns the next bytes of the stream, if any. Blocks on I/O. The
    /// revision of `header` is ignored. Makes no progress if [`super::Hub::abandons`] the run.
    ///
    /// # Errors
    /// `Unavailable` if a compaction removes events or previous versions after the run has begun, and when the history
    /// cannot be read. The stream must end with the error.
    pub fn read(
        &mut self,
        past: &dyn WatchHistory,
        header: &ResponseHeader,
        bytes_goal: usize,
    ) -> Result<Vec<u8>, ReadError> {
        let is_first = self.next == self.extent.first;
        let events = self.read_events(past, bytes_goal)?;
        // Asked after the read, because a compaction may have happened during it.
        if past.retained_revision() > *self.oldest_revision {
            if self.has_begun {
                return Err(compacted());
            }
            self.is_lost = true;
            self.next = self.extent.first;
            return Ok(Vec::new());
        }
        let events = events.ok_or_else(compacted)?;
        let is_last = self.is_done();
        let header = ResponseHeader { revision: self.extent.first.main, ..*header };
        let mut piece = Vec::new();
        match self.framing {
            Framing::Fragments { .. } => {
                begin_message(&header, self.watch_id, !is_last, events.len(), &mut piece);
            }
            Framing::Measuring { .. } if is_first && is_last => {
                begin_message(&header, self.watch_id, false, events.len(), &mut piece);
            }
            Framing::Measuring { bytes } => {
                self.measured(bytes + events.len());
                return Ok(piece);
            }
            Framing::Sending { bytes, sent_bytes } => {
                let sent_bytes = sent_bytes + events.len();
                // A previous version may also be missing for a moment, as while a snapshot is installed.
                let is_as_measured = if is_last { sent_bytes == bytes } else { sent_bytes < bytes };
                if !is_as_measured {
                    return Err(compacted());
                }
                self.framing = Framing::Sending { bytes, sent_bytes };
                if is_first {
                    begin_message(&header, self.watch_id, false, bytes, &mut piece);
                }
            }
        }
        self.has_begun = true;
        piece.reserve_exact(events.len());
        piece.extend_from_slice(&events);
        Ok(piece)
    }

    /// Records the length so far. After the last event, goes back to the first.
    fn measured(&mut self, bytes: usize) {
        if !self.is_done() {
            self.framing = Framing::Measuring { bytes };
            return;
        }
        self.next = self.extent.first;
        self.framing = if bytes > EVENT_BYTES_MAX {
            Framing::Fragments { bytes_max: EVENT_BYTES_MAX }
        } else {
            Framing::Sending { bytes, sent_bytes: 0 }
        };
    }

    /// Encodes at least one event. `None` if the history lacks the run's last row.
    fn read_events(
        &mut self,
        past: &dyn WatchHistory,
        bytes_goal: usize,
    ) -> Result<Option<Vec<u8>>, HistoryError> {
        let mut events = Vec::new();
        let mut outcome = Ok(ControlFlow::Continue(()));
        let first = self.next;
        past.scan(first, first.main, &mut |revision, kind, record| {
            if !self.filters.accept(kind) || !self.span.contains(record.view().key) {
                return ControlFlow::Continue(());
            }
            let event = Event::from_history(revision, kind, record);
            outcome = self.append(past, event, bytes_goal, &mut events);
            match &outcome {
                Ok(flow) => *flow,
                Err(_) => ControlFlow::Break(()),
            }
        })?;
        Ok(outcome?.is_break().then_some(events))
    }

    /// Appends `event` unless it must begin the next fragment. Returns whether the piece takes another one.
    fn append(
        &mut self,
        past: &dyn WatchHistory,
        mut event: Event,
        bytes_goal: usize,
        events: &mut Vec<u8>,
    ) -> Result<ControlFlow<()>, HistoryError> {
        if self.with_previous {
            event = event.with_previous(previous_of(past, &event, None)?);
        }
        if let Framing::Fragments { bytes_max } = self.framing
            && !events.is_empty()
            && events.len() + event.field_len(self.with_previous) > bytes_max
        {
            return Ok(ControlFlow::Break(()));
        }
        event.encode_field(self.with_previous, events);
        self.next = Revision::new(event.revision().main, event.revision().sub + 1);
        let is_full = self.is_done() || events.len() >= bytes_goal;
        Ok(if is_full { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    }
}

fn compacted() -> ReadError {
    api::Error::Unavailable(COMPACTED.to_owned()).into()
}
