//! A typed API for Juju's hook tools and the hook environment.
//!
//! Hooks and actions call this crate. It runs the tools that the Juju agent puts on `PATH`, one process per call, and
//! depends on no other workspace crate. A tool that is missing, fails, hangs or prints unexpected output yields an
//! [`Error`] with the tool's own message. Secrets never appear on a command line, and nothing is cached between calls.
//! The API is synchronous, and every call has a timeout and an output size limit.
//!
//! - [`Environment`]: the unit, model and machine, the running [`Hook`] and its context.
//! - [`Tools`]: the hook tools as methods; each documents its command line.
//! - [`UnitName`], [`RelationId`], [`StorageId`], [`SecretId`], [`Version`], [`Port`]: Juju's identifiers as validated
//!   types.
//! - [`Values`]: a charm's configuration ([`Config`]) or an action's parameters ([`Parameters`]).
//!
//! The behaviour follows the tools of Juju 2.9, 3.6 and 4.0. Arguments use the same forms as Juju's Python library,
//! because every Juju release is tested with those.

mod call;
mod environment;
mod error;
mod hook;
mod names;
mod process;
mod tools;
mod values;
mod version;

pub use environment::{
    ActionContext, Environment, EnvironmentError, Model, Proxies, RelationContext, SecretContext,
    StorageContext,
};
pub use error::{Error, Result};
pub use hook::{Hook, RelationEvent, SecretEvent, StorageEvent};
pub use names::{ParseError, RelationId, SecretId, StorageId, UnitName};
pub use tools::{
    AddressKind, ApplicationStatus, Bag, CALL_TIME_MAX, Changes, Goal, GoalState, Interface,
    InterfaceAddress, Level, MESSAGE_CHARS_MAX, Network, OUTPUT_BYTES_MAX, Port, Protocol,
    RESOURCE_TIME_MAX, RESULT_BYTES_MAX, Reboot, ReportedStatus, Rotation, Scope, SecretContent,
    SecretInfo, SecretOptions, SecretRef, SecretView, Status, Storage, Tools,
};
pub use values::{Config, Parameters, Values};
pub use version::Version;
