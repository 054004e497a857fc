//! The global flags, and the syntax, value parsers and usage errors that the flags of all commands share.

mod arguments;
mod global;
mod syntax;
mod usage_errors;
mod values;

pub use arguments::{NoArgs, bytes, wrong};
pub use global::{Global, options};
pub use syntax::{Line, each_flag, has_long, tidy, tolerant};
pub use usage_errors::explained;
pub use values::{
    NO_TIMEOUT, ValueError, decimal, duration, hex, integer, number, path, switch, timeout,
    unsigned_hex,
};
