//! A typed API for Juju's hook tools and the hook environment.
//!
//! Hooks and actions call this crate. It runs the tools that the Juju agent puts on `PATH`, one process per call, and
//! depends on no other workspace crate. A tool that is missing, fails, hangs or prints unexpected output yields an
//! [`Error`] with the tool's own message. Secrets never appear on a command line, and nothing is cached between calls.
//! The API is synchronous, and every call has a timeout and an output size limit.
//!
//! - [`Environment`]: the unit and its model, the running [`Hook`] and its context.
//! - [`Tools`]: the hook tools as methods; each documents its command line.
//! - [`UnitName`], [`RelationId`], [`StorageId`], [`SecretId`], [`Version`]: Juju's identifiers as validated
//!   types.
//! - [`process`]: runs the tools, and the charm's other programs.
//! - [`Values`]: a charm's configuration ([`Config`]) or an action's parameters ([`Parameters`]).
//!
//! The behaviour follows the tools of Juju 2.9, 3.6 and 4.0. Arguments use the same forms as Juju's Python library,
//! because every Juju release is tested with those.

mod call;
mod environment;
mod error;
mod hook;
mod names;
pub mod process;
mod tools;
mod values;
mod version;

// Stops a build for another system before this crate is compiled.
use linux as _;

pub use environment::{
    Environment, EnvironmentError, Model, Proxies, RelationContext, SecretContext,
};
pub use error::{Error, Result};
pub use hook::{Hook, RelationEvent, SecretEvent, StorageEvent};
pub use names::{ParseError, RelationId, SecretId, StorageId, UnitName};
pub use tools::{
    AddressKind, Bag, Changes, Level, MESSAGE_CHARS_MAX, Network, RESULT_BYTES_MAX, ReportedStatus,
    Scope, SecretContent, SecretInfo, SecretOptions, SecretRef, SecretView, Status, Tools,
};
pub use values::{Config, Parameters, Values};
pub use version::Version;
