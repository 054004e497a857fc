//! Waiting for changes.

use std::sync::Arc;

use store::v2::{Error, Event, Index, Wait};

use super::access::{Permission, Principal, RequestedKeys};
use crate::member::Member;
use crate::member::admit::caller_limits::WatchOrigin;
use crate::member::model::identity::ClientIdentity;
use crate::member::record::traffic::{WatchRegistration, WatchedKeys};

/// Maximum concurrent v2 watches per member. Each takes a few hundred bytes here, plus the memory of an
/// idle connection.
const WATCHES_MAX: usize = 16_384;

/// A v2 watch. It buffers nothing: events that it has not seen yet are in the tree's history.
pub struct Watching {
    member: Arc<Member>,
    principal: Principal,
    keys: RequestedKeys,
    wait: Wait,
    _registration: WatchRegistration,
}

impl Watching {
    /// Waits for the first event from `since` on, or for the next one there will be.
    ///
    /// # Errors
    /// `EventIndexCleared` when events from `since` on are no longer kept; `RaftInternal` with
    /// `TooManyRequests` beyond 16384 waiting clients, at the caller's limit, and when the member is corrupt.
    pub fn begin(
        member: &Arc<Member>,
        client: &ClientIdentity,
        principal: Principal,
        keys: RequestedKeys,
        since: Option<Index>,
    ) -> Result<Self, Error> {
        if member.is_corrupt() {
            return Err(api::Error::Corrupt.into());
        }
        let waiters = &member.v2.waiters;
        if waiters.waiting() >= WATCHES_MAX {
            return Err(api::Error::TooManyRequests.into());
        }
        let _slot = member.reserve_watch(client, WatchOrigin::New)?;
        let (path, recursive) = (&keys.path, keys.recursive);
        let wait = waiters.wait(&member.store, path, recursive, since)?;
        let watched = match super::before_hidden_name(path.as_str()) {
            // `quoratectl top` must not show a hidden name.
            Some(visible) => visible.to_owned(),
            None => format!("{}{}", path.as_str(), if recursive { "/" } else { "" }),
        };
        let _registration = member.recorder.watches.register(client, WatchedKeys::V2(watched));
        Ok(Self { member: member.clone(), principal, keys, wait, _registration })
    }

    /// The tree's index when the waiting began.
    pub fn index(&self) -> Index {
        self.wait.index()
    }

    /// The event; `None` when the member stops, when the events waited for are lost to a snapshot, and when the
    /// client may no longer see them.
    pub async fn event(&mut self) -> Option<Arc<Event>> {
        let event = tokio::select! {
            event = &mut self.wait => event.ok()?,
            () = self.member.stopped() => return None,
        };
        let read = Permission::Key { keys: &self.keys, writes: false };
        self.principal.check(&self.member, read).ok()?;
        Some(event)
    }

    /// Continues the watch after `event`; `None` if the following events have already left the history.
    pub fn after(mut self, event: &Event) -> Option<Self> {
        let next = Some(event.index().next());
        let waiters = &self.member.v2.waiters;
        self.wait =
            waiters.wait(&self.member.store, &self.keys.path, self.keys.recursive, next).ok()?;
        Some(self)
    }
}
