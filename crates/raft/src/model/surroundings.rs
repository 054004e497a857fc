//! What a member that waits to start has last found out about its cluster.

use std::sync::Arc;

use parking_lot::Mutex;

/// The findings of one round of joining.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sighting {
    /// The clusters that the directory, the peers and the witness name, oldest first.
    pub(crate) clusters: Vec<u64>,
    /// A revision that one of them has reached.
    pub(crate) revision: i64,
    /// The address of a member that runs or starts with data.
    pub(crate) running_at: Option<String>,
    /// The addresses that do not respond.
    pub(crate) silent: Vec<String>,
    /// Whether no other address is known.
    pub(crate) is_alone: bool,
}

/// Lets an operator's restore know which clusters it replaces while no member runs. Clones share their content.
#[derive(Clone, Debug, Default)]
pub struct Surroundings(Arc<Mutex<Option<Sighting>>>);

impl Surroundings {
    pub(crate) fn note(&self, sighting: Sighting) {
        *self.0.lock() = Some(sighting);
    }

    /// `None` before the first round.
    pub(crate) fn last(&self) -> Option<Sighting> {
        self.0.lock().clone()
    }
}
