//! Watches of the v2 API.
//!
//! A waiter is registered under the path it watches and receives a single event. A streaming watch then waits again
//! from the next index. Events in between are in the tree's history, so the hub buffers nothing for slow clients.

use std::collections::BTreeMap;
use std::future::Future;
use std::ops::Bound;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use parking_lot::Mutex;

use crate::model::v2::{Applied, Error, Event, Index, Path};
use crate::state::shared::SharedStore;

/// The result delivered to a waiter.
type Answer = Result<Arc<Event>, Error>;

/// The watched path and a unique waiter number.
type Key = (Path, u64);

struct Waiter {
    recursive: bool,
    since: Index,
    answer: Option<Answer>,
    waker: Option<Waker>,
}

/// A thousand long polls must fit into 20 MB together with their connections.
const _: () = assert!(size_of::<(Key, Waiter)>() <= 160);

#[derive(Default)]
struct Waiters {
    by_place: BTreeMap<Key, Waiter>,
    next_number: u64,
}

/// All v2 waiters of a member. The apply path reports every change to the hub, in order.
///
/// The hub's lock must be taken before the store's: no method may be called from within [`SharedStore::read`].
#[derive(Default)]
pub struct Hub(Mutex<Waiters>);

impl Hub {
    /// Waits for the first event at or after `since` that matches a watch on `path`, or without `since` for the next
    /// such event. Completes immediately if the event is already in the history.
    ///
    /// # Errors
    /// `EventIndexCleared` when events from `since` on are no longer kept.
    pub fn wait(
        self: &Arc<Self>,
        store: &SharedStore,
        path: &Path,
        recursive: bool,
        since: Option<Index>,
    ) -> Result<Wait, Error> {
        let mut waiters = self.0.lock();
        // The hub's lock blocks notifications, so no event is missed: one applied before this read is found in the
        // history, and one applied after it is delivered to the new waiter.
        let (index, since, found) = store.read(|store| {
            let index = store.v2().index();
            let since = since.unwrap_or(index.next());
            (index, since, store.v2().event_since(path, recursive, since))
        });
        let answer = found?.map(Ok);
        let key = (path.clone(), waiters.next_number);
        waiters.next_number += 1;
        waiters.by_place.insert(key.clone(), Waiter { recursive, since, answer, waker: None });
        Ok(Wait { hub: self.clone(), key, index })
    }

    /// Notifies the waiters that match an applied write. Never blocks for long.
    pub fn applied(&self, applied: &Applied) {
        let mut waiters = self.0.lock();
        if waiters.by_place.is_empty() || applied.event.is_refresh {
            return;
        }
        let mut woken = Vec::new();
        let mut place = Some(applied.event.path.clone());
        while let Some(path) = place {
            let here =
                (Bound::Included((path.clone(), 0)), Bound::Included((path.clone(), u64::MAX)));
            for ((path, _), waiter) in waiters.by_place.range_mut(here) {
                if applied.event.concerns(path, waiter.recursive) {
                    woken.extend(waiter.tell(&applied.event));
                }
            }
            place = path.parent();
        }
        // A watch below a deleted directory fires only if the watched node existed.
        let below = (Bound::Excluded((applied.event.path.clone(), u64::MAX)), Bound::Unbounded);
        for ((path, _), waiter) in waiters.by_place.range_mut(below) {
            if !applied.event.removes_above(path) {
                break;
            }
            if applied.removed.binary_search(path).is_ok() {
                woken.extend(waiter.tell(&applied.event));
            }
        }
        drop(waiters);
        woken.into_iter().for_each(Waker::wake);
    }

    /// After a snapshot has replaced the store, looks up each waiter's event in the new history.
    pub fn replaced(&self, store: &SharedStore) {
        let mut woken = Vec::new();
        let mut waiters = self.0.lock();
        store.read(|store| {
            for ((path, _), waiter) in &mut waiters.by_place {
                let found = store.v2().event_since(path, waiter.recursive, waiter.since);
                if waiter.answer.is_none() {
                    waiter.answer = found.transpose();
                    woken.extend(waiter.waker.take_if(|_| waiter.answer.is_some()));
                }
            }
        });
        drop(waiters);
        woken.into_iter().for_each(Waker::wake);
    }

    /// The number of registered waiters.
    pub fn waiting(&self) -> usize {
        self.0.lock().by_place.len()
    }
}

impl Waiter {
    /// Stores the event, unless the waiter already has a result or waits for a later index. Returns the waker to call.
    fn tell(&mut self, event: &Arc<Event>) -> Option<Waker> {
        if self.answer.is_some() || event.index() < self.since {
            return None;
        }
        self.answer = Some(Ok(event.clone()));
        self.waker.take()
    }
}

/// A future that resolves to the awaited event. Dropping it unregisters the waiter.
pub struct Wait {
    hub: Arc<Hub>,
    key: Key,
    index: Index,
}

impl Wait {
    /// The tree's index when the wait began, for the response header.
    pub fn index(&self) -> Index {
        self.index
    }
}

impl Future for Wait {
    /// An error if a snapshot was installed whose history no longer reaches back to the awaited index.
    type Output = Result<Arc<Event>, Error>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let mut waiters = self.hub.0.lock();
        let waiter = waiters
            .by_place
            .get_mut(&self.key)
            .expect("the waiter stays registered until this Wait is dropped");
        if let Some(answer) = &waiter.answer {
            return Poll::Ready(answer.clone());
        }
        waiter.waker = Some(context.waker().clone());
        Poll::Pending
    }
}

impl Drop for Wait {
    fn drop(&mut self) {
        self.hub.0.lock().by_place.remove(&self.key);
    }
}
