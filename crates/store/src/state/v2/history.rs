//! The most recent v2 events, for watches that start at a past index.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::model::v2::{Error, ErrorCode, Event, Index, Path};

/// Events kept (etcd's number).
const EVENTS_MAX: usize = 1000;

/// Maximum bytes of events kept: a thousand events with the largest values would take gigabytes. The newest event is
/// always kept.
const BYTES_MAX: usize = 64 << 20;

/// The last events. Every write makes one, so their indexes have no gaps.
#[derive(Debug, Default, PartialEq)]
pub(super) struct History {
    events: VecDeque<Arc<Event>>,
    bytes: usize,
}

impl History {
    /// The index of the last event; 0 before the first.
    pub fn last(&self) -> Index {
        self.events.back().map_or(Index(0), |event| event.index())
    }

    /// The index of the first event that is kept, or of the first there will be.
    pub fn first(&self) -> Index {
        self.events.front().map_or(Index(1), |event| event.index())
    }

    /// The events, oldest first.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Arc<Event>> {
        self.events.iter()
    }

    /// Appends the next event and drops the oldest ones that exceed the limits.
    ///
    /// # Panics
    /// When an index was skipped, because events are looked up by offset.
    pub fn push(&mut self, event: Arc<Event>) {
        let follows = self.events.is_empty() || event.index() == self.last().next();
        assert!(follows, "event {} follows {}", event.index(), self.last());
        self.bytes += event.bytes();
        self.events.push_back(event);
        while self.events.len() > EVENTS_MAX || (self.bytes > BYTES_MAX && self.events.len() > 1) {
            self.bytes -= self.events.pop_front().map_or(0, |oldest| oldest.bytes());
        }
    }

    /// The first event at or after `since` that matches a watch on `path`; `None` if there is none yet.
    pub fn find(
        &self,
        path: &Path,
        recursive: bool,
        since: Index,
    ) -> Result<Option<Arc<Event>>, Error> {
        if since < self.first() {
            let cause =
                format!("the requested history has been cleared [{}/{since}]", self.first());
            return Err(Error::new(ErrorCode::EventIndexCleared, cause, self.last()));
        }
        let skipped = usize::try_from(since.0 - self.first().0).unwrap_or(usize::MAX);
        let mut later = self.events.iter().skip(skipped);
        Ok(later.find(|event| event.concerns(path, recursive)).cloned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::v2::{Action, Content, Node, UnixNanos};

    fn event(index: u64, value_bytes: usize) -> Arc<Event> {
        let content = Content::File("x".repeat(value_bytes).into());
        let node = Node { content, created: Index(index), modified: Index(index), expires: None };
        Arc::new(Event {
            action: Action::Set,
            path: Path::root().child("a"),
            node,
            previous: None,
            is_refresh: false,
            at: UnixNanos(0),
        })
    }

    fn found(history: &History, since: u64) -> Result<u64, String> {
        let found = history.find(&Path::root(), true, Index(since));
        found.map(|event| event.map_or(0, |event| event.index().0)).map_err(|error| error.cause)
    }

    #[test]
    fn a_thousand_events_are_kept() {
        let mut history = History::default();
        assert_eq!((found(&history, 1), found(&history, 7)), (Ok(0), Ok(0)));
        (1..=1000).for_each(|index| history.push(event(index, 1)));
        assert_eq!(found(&history, 1), Ok(1));
        history.push(event(1001, 1));
        let cleared = "the requested history has been cleared [2/1]";
        assert_eq!(found(&history, 1), Err(cleared.to_owned()));
        assert_eq!((found(&history, 2), found(&history, 1001)), (Ok(2), Ok(1001)));
        assert_eq!((found(&history, 1002), found(&history, u64::MAX)), (Ok(0), Ok(0)));
    }

    #[test]
    fn long_values_shorten_the_history_but_the_last_event_stays() {
        let mut history = History::default();
        (1..=10).for_each(|index| history.push(event(index, BYTES_MAX / 4)));
        assert_eq!(history.first(), Index(8));
        history.push(event(11, 2 * BYTES_MAX));
        assert_eq!((history.first(), history.last()), (Index(11), Index(11)));
        history.push(event(12, 1));
        assert_eq!(history.first(), Index(12));
    }
}
