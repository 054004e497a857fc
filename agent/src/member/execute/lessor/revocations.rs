//! The revocations that a leader has proposed and not applied.
//!
//! A leader that regains its quorum in the same term gives every lease more time. An earlier revocation may still be
//! committed after that, so its lease must stay expired. In a later term it has been applied or overwritten.

use std::collections::BTreeMap;

use store::LeaseId;

#[derive(Default)]
pub(super) struct Revocations {
    term: u64,
    /// How many proposals may revoke each lease. At most one entry for each lease that exists.
    attempts: BTreeMap<LeaseId, u32>,
}

impl Revocations {
    /// Forgets the revocations of other terms.
    pub fn in_term(&mut self, term: u64) -> &mut Self {
        if self.term != term {
            *self = Self { term, ..Self::default() };
        }
        self
    }

    pub fn propose(&mut self, ids: &[LeaseId]) {
        ids.iter().for_each(|id| *self.attempts.entry(*id).or_default() += 1);
    }

    /// Undoes one [`Self::propose`].
    pub fn withdraw(&mut self, ids: &[LeaseId]) {
        for id in ids {
            if let Some(left) = self.attempts.remove(id).map(|all| all - 1).filter(|left| *left > 0)
            {
                self.attempts.insert(*id, left);
            }
        }
    }

    pub fn applied(&mut self, id: LeaseId) {
        self.attempts.remove(&id);
    }

    pub fn contains(&self, id: LeaseId) -> bool {
        self.attempts.contains_key(&id)
    }

    pub fn proposed(&self) -> impl Iterator<Item = LeaseId> {
        self.attempts.keys().copied()
    }
}
