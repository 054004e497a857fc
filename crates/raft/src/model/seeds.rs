//! Where a self-managing member finds its peers.

use std::sync::Arc;

/// Returns the seed URLs. Called before every round, on a thread that may block on file I/O.
pub type SeedSource = Arc<dyn Fn() -> Vec<String> + Send + Sync>;
