//! The JSON that the member, `quoratectl` and the charm exchange: the admin API (docs/reference/admin.md), and the
//! output of `quoratectl` that programs read.
//!
//! The reader and the writer may be of different releases. A reader ignores unknown fields and accepts unknown states
//! and codes. A new field needs a default, and no field ever changes its name or type.
//!
//! The crate does no I/O and depends only on `health` and serde, because every hook of the charm links it.

pub mod auth;
pub mod error;
pub mod error_code;
pub mod limits;
mod open_enum;
pub mod operations;
pub mod phrases;
pub mod printable;
pub mod quoratectl;
pub mod recovery;
pub mod requests;
pub mod restore;
pub mod status;
pub mod usage;
