//! What a recovered or restored cluster owes to the cluster before it.

use agent::member::Member;
use raft::REVISIONS_SKIPPED;

/// The cluster that a recovery or a restore replaces.
#[derive(Clone, Copy)]
pub struct Predecessor {
    /// `None` if the new cluster cannot know the ID.
    pub cluster: Option<u64>,
    /// The highest revision that the new cluster can know of.
    pub revision: i64,
}

impl Predecessor {
    /// The cluster of `successor` must supersede this one, skip its revisions and compact them.
    pub fn check(self, successor: &Member) -> Result<(), String> {
        let (cluster, parents) = (successor.node.cluster_id(), successor.node.parents());
        if let Some(parent) = self.cluster
            && !parents.contains(&parent)
        {
            return Err(format!(
                "cluster {cluster:x} replaces {parent:x}, and supersedes only {parents:x?}"
            ));
        }
        let (reached, revision) = (self.revision, successor.store.current_revision());
        if revision < reached + REVISIONS_SKIPPED {
            return Err(format!(
                "cluster {cluster:x} begins at revision {revision}, and its predecessor had reached {reached}"
            ));
        }
        let compacted = successor.store.compact_revision();
        if compacted <= reached {
            return Err(format!(
                "cluster {cluster:x} is compacted up to {compacted}, and its predecessor had reached {reached}"
            ));
        }
        Ok(())
    }
}
