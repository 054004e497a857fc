//! Whether a request may run now. DESIGN.md lists every place where it can wait.

pub(crate) mod admission;
pub mod caller_limits;
pub(crate) mod exemptions;
pub mod fairness;
pub mod lease_pause;
pub mod prefix_limits;
pub(crate) mod quorum_space;
pub mod quota;
pub mod quota_compaction;
pub mod readiness;
pub mod space;
