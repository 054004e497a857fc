//! What the callers share with the writer thread.

mod hold_registry;
pub(crate) mod holds;
pub(crate) mod options;
pub(crate) mod pending;
pub(crate) mod progress;
mod removal_pace;
pub(crate) mod shared;
