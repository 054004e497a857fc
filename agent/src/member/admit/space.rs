//! What decides whether a write has the space that it needs.

use std::sync::Arc;

use crate::config::AutoCompaction;
use crate::member::admit::quorum_space::AdmittedBytes;
use crate::member::admit::quota::Quota;
use crate::member::admit::quota_compaction::QuotaCompaction;
use crate::member::model::core::Core;

/// The quota and the voters' disks, as this member sees them.
pub struct Space {
    pub(super) core: Arc<Core>,
    /// The storage quota.
    pub quota: Quota,
    /// Keeps history from filling the quota.
    pub compaction: QuotaCompaction,
    /// The writes that the voters' disks have yet to store.
    pub(super) admitted_bytes: AdmittedBytes,
}

impl Space {
    /// Without quota compaction.
    pub fn new(core: Arc<Core>) -> Self {
        Self {
            quota: Quota::new(core.limits.quota_bytes),
            compaction: QuotaCompaction::new(None, AutoCompaction::Off),
            admitted_bytes: AdmittedBytes::default(),
            core,
        }
    }

    /// Whether this member has compacted, to stay below its quota, revisions that the retention still covers.
    pub fn is_history_shortened(&self) -> bool {
        let current_revision = self.core.store.current_revision();
        self.compaction.is_history_shortened(current_revision, host::Instant::now())
    }
}
