//! Sessions: state shared by all tokens of a user, so that they can be revoked together.
//!
//! A single token expires when it is idle or its TTL ends; requests started with it continue. All tokens of
//! a user are revoked ("void") when the user is deleted, the password changes, authentication is disabled,
//! or a snapshot skips over auth changes. Requests started with them then end too, however late this member
//! learns of the revocation (docs/design/decisions/0011).

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::RwLock;

/// Unreferenced entries tolerated, on top of one per live entry, before they are purged.
const UNUSED_MAX: usize = 1024;

/// An authenticated user, valid until the user's tokens are revoked.
#[derive(Debug)]
pub struct Session {
    user: Arc<str>,
    is_revoked: AtomicBool,
}

impl Session {
    /// The user name.
    pub fn user(&self) -> &Arc<str> {
        &self.user
    }

    /// Whether this session, and with it all of its tokens, has been revoked.
    pub fn is_revoked(&self) -> bool {
        self.is_revoked.load(Ordering::Acquire)
    }

    fn end(&self) {
        self.is_revoked.store(true, Ordering::Release);
    }
}

/// The sessions that tokens and streams on this member hold.
#[derive(Debug, Default)]
pub struct Sessions {
    /// Write-locked on a user's first login. Its size is bounded by the live sessions.
    held: RwLock<SessionTable>,
    endings: AtomicU64,
}

#[derive(Debug, Default)]
struct SessionTable {
    of_users: HashMap<Arc<str>, Weak<Session>>,
    /// The map size that triggers the next purge of unreferenced entries.
    full_at: usize,
}

impl Sessions {
    /// Returns the current session of `user`, creating one if needed.
    pub fn of(&self, user: &str) -> Arc<Session> {
        if let Some(session) = self.held.read().of_users.get(user).and_then(Weak::upgrade) {
            return session;
        }
        self.held.write().enter(user)
    }

    /// Revokes the session of `user`, or all sessions for `None`.
    pub fn end(&self, user: Option<&str>) {
        let mut held = self.held.write();
        match user {
            Some(user) => held.of_users.remove(user).iter().for_each(end),
            None => held.of_users.drain().for_each(|(_, session)| end(&session)),
        }
        drop(held);
        // Incremented after the sessions are marked, so a reader that sees the count also sees the marks.
        self.endings.fetch_add(1, Ordering::Release);
    }

    /// The number of revocations so far.
    pub fn endings(&self) -> u64 {
        self.endings.load(Ordering::Acquire)
    }
}

fn end(session: &Weak<Session>) {
    if let Some(session) = session.upgrade() {
        session.end();
    }
}

impl SessionTable {
    fn enter(&mut self, user: &str) -> Arc<Session> {
        // Another thread may have been first.
        if let Some(session) = self.of_users.get(user).and_then(Weak::upgrade) {
            return session;
        }
        if self.of_users.len() >= self.full_at {
            self.of_users.retain(|_, session| session.strong_count() > 0);
            self.full_at = 2 * self.of_users.len() + UNUSED_MAX;
        }
        let user: Arc<str> = user.into();
        let session = Arc::new(Session { user: user.clone(), is_revoked: AtomicBool::new(false) });
        self.of_users.insert(user, Arc::downgrade(&session));
        session
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ending_a_session_affects_all_holders_and_next_login_gets_a_new_session() {
        let sessions = Sessions::default();
        let (one, same, bob) = (sessions.of("alice"), sessions.of("alice"), sessions.of("bob"));
        sessions.end(Some("alice"));
        assert!(one.is_revoked() && same.is_revoked() && !bob.is_revoked());
        let next = sessions.of("alice");
        assert!(!next.is_revoked());
        assert_eq!(&**next.user(), "alice");
        sessions.end(None);
        assert!(next.is_revoked() && bob.is_revoked());
        assert_eq!(sessions.endings(), 2);
    }

    #[test]
    fn unused_sessions_are_removed_and_used_ones_are_kept() {
        let sessions = Sessions::default();
        let kept = sessions.of("kept");
        for number in 0..10 * UNUSED_MAX {
            sessions.of(&number.to_string());
            assert!(sessions.held.read().of_users.len() <= UNUSED_MAX + 2);
        }
        sessions.end(Some("kept"));
        assert!(kept.is_revoked());
    }
}
