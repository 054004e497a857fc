//! Reads committed rows: consistent views of a database, and the scan that loads the store.

pub(crate) mod generation;
pub(crate) mod load;
