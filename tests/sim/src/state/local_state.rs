//! Checks that a member's unreplicated state agrees with its store: pinned revisions and waiting proposals.

use agent::member::Member;

/// The step at which a snapshot has replaced a member's store.
pub const REPLACEMENT_STEP: &str = "store replaced";

/// What the previous tick has shown of one member.
#[derive(Default)]
pub struct LocalState {
    /// The lowest pinned revision, if it was pinned before it was compacted.
    protected_revision: Option<i64>,
    /// See [`raft::Node::retryable_proposals`].
    retryable: Vec<(u64, u64)>,
    replacements: u32,
}

impl LocalState {
    /// Compaction must keep the rows of a running read, whichever keys that read covers.
    pub fn check_pins(&mut self, member: &Member) -> Result<(), String> {
        let protected = self.protected_revision.take();
        let Some(pinned) = member.store.lowest_pinned_revision() else { return Ok(()) };
        if protected != Some(pinned) && pinned < member.store.compact_revision() {
            return Ok(());
        }
        self.protected_revision = Some(pinned);
        let trimmed = member.store.read(|store| store.trimmed_revision());
        if trimmed > pinned {
            return Err(format!(
                "a read pins revision {pinned}, and compaction has removed rows up to {trimmed}"
            ));
        }
        Ok(())
    }

    /// A snapshot may contain any earlier proposal. `replacements` counts [`REPLACEMENT_STEP`] on the member's machine.
    pub fn check_proposals(&mut self, member: &Member, replacements: u32) -> Result<(), String> {
        let before = std::mem::take(&mut self.retryable);
        // Listing the proposals locks every shard of the waiters.
        if member.node.proposals_pending() > 0 {
            self.retryable = member.node.retryable_proposals();
        }
        if std::mem::replace(&mut self.replacements, replacements) == replacements {
            return Ok(());
        }
        let kept = before.iter().filter(|proposal| self.retryable.contains(proposal)).min();
        let Some((sequence, term)) = kept else { return Ok(()) };
        Err(format!(
            "proposal {sequence:x} of term {term} may be in the installed snapshot, and can still be proposed again"
        ))
    }
}
