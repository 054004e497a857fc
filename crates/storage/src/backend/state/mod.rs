//! What the callers share with the writer thread.

pub(crate) mod options;
pub(crate) mod pending;
pub(crate) mod progress;
pub(crate) mod shared;
