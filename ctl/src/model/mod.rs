//! Errors, key ranges and Go's quoting rules. Nothing here does I/O.

pub mod failure;
pub mod quote;
pub mod ranges;
pub mod words;
