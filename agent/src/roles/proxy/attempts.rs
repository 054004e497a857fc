//! The order in which one request tries the members.

use std::sync::Arc;

use super::members::{Endpoint, Members};

/// Members that are tried for one request.
const ATTEMPTS_MAX: usize = 16;

/// One try at one member.
pub struct Attempt<E> {
    pub member: Arc<E>,
    /// A better member is still untried, so this one should refuse the request if it sheds its clients.
    pub has_alternative: bool,
}

/// Yields each member once, and then those again that have refused the request in favor of another.
pub struct Attempts<'a, E> {
    members: &'a Arc<Members<E>>,
    tried: Vec<Arc<E>>,
    last_resorts: Vec<Arc<E>>,
}

impl<'a, E: Endpoint> Attempts<'a, E> {
    pub fn new(members: &'a Arc<Members<E>>) -> Self {
        Self { members, tried: Vec::new(), last_resorts: Vec::new() }
    }

    /// Records that the member has refused the request unprocessed.
    pub fn declined(&mut self, attempt: Attempt<E>, reason: &str) {
        self.members.avoid(attempt.member.clone(), &reason);
        if attempt.has_alternative {
            self.last_resorts.push(attempt.member);
        }
    }
}

impl<E: Endpoint> Iterator for Attempts<'_, E> {
    type Item = Attempt<E>;

    fn next(&mut self) -> Option<Attempt<E>> {
        if self.tried.len() < ATTEMPTS_MAX
            && let Some(member) = self.members.next_except(&self.tried)
        {
            self.tried.push(member.clone());
            let has_alternative = self.members.has_active_except(&self.tried);
            return Some(Attempt { member, has_alternative });
        }
        self.last_resorts.pop().map(|member| Attempt { member, has_alternative: false })
    }
}
