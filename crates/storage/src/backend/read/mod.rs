//! Reads committed rows: the read connections, and the scan that loads the store.

pub(crate) mod generation;
pub(crate) mod indexed;
pub(crate) mod load;
pub(crate) mod revisions;
