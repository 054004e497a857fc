//! Waiting for changes.

use std::sync::Arc;

use store::v2::{Error, Event, Index, Path, Wait};

use super::access::{Permission, Principal};
use super::read::check_sound;
use crate::member::Member;

/// Clients of a member that wait at the same time. Each takes a few hundred bytes here, and as much as an
/// idle one with its connection.
const WATCHES_MAX: usize = 16_384;

/// A client that waits. What happens between two events is in the tree's history, so nothing is kept for it.
pub struct Watching {
    member: Arc<Member>,
    principal: Principal,
    path: Path,
    recursive: bool,
    wait: Wait,
}

impl Watching {
    /// Waits for the first event from `since` on, or for the next one there will be.
    ///
    /// # Errors
    /// `EventIndexCleared` when events from `since` on are no longer kept; `RaftInternal` with
    /// `TooManyRequests` beyond 16384 waiting clients, and when the member is corrupt.
    pub fn begin(
        member: &Arc<Member>,
        principal: Principal,
        path: Path,
        recursive: bool,
        since: Option<Index>,
    ) -> Result<Self, Error> {
        check_sound(member)?;
        let waiters = &member.v2.waiters;
        if waiters.waiting() >= WATCHES_MAX {
            return Err(api::Error::TooManyRequests.into());
        }
        let wait = waiters.wait(&member.store, &path, recursive, since)?;
        Ok(Self { member: member.clone(), principal, path, recursive, wait })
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
        let read = Permission::Key { path: &self.path, writes: false, recursive: self.recursive };
        self.principal.check(&self.member, read).ok()?;
        Some(event)
    }

    /// Goes on after an event; `None` when the client was so slow that the next ones are no longer kept.
    pub fn after(mut self, event: &Event) -> Option<Self> {
        let next = Some(event.index().next());
        let waiters = &self.member.v2.waiters;
        self.wait = waiters.wait(&self.member.store, &self.path, self.recursive, next).ok()?;
        Some(self)
    }
}
