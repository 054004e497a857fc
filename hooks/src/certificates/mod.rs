//! TLS: issuing this unit's certificates, choosing the trusted CAs, and moving a running cluster from plaintext to TLS,
//! from one CA to the next, and back, without a failed write.
//!
//! Three invariants hold at all times and can be checked from the databags alone:
//!
//! - A unit uses a certificate only when every member trusts its CA ([`unit`], [`unit_databag`]) and clients have been
//!   given that CA.
//! - The Juju leader makes all units trust a CA from when any unit might use it, until no unit does and clients have
//!   been given its successor ([`app_databag`]).
//! - No two units are more than one phase apart ([`phase`]).
//!
//! A dying unit confirms nothing, so it follows the other units' CAs by itself ([`handover`]).
//!
//! Certificates come from relation [`certificates`](provider) or from the application's built-in CA ([`authority`]),
//! for which the Juju leader signs; [`issuer`] chooses between them. A member's key never leaves its unit, unless a
//! reactive (version 0) provider generates it. A client's key is published in the client's relation, identically by
//! every unit, and is shared among the units through the peer relation. Changing certificates or trusted CAs needs no
//! restart, because the member reloads the files. Changing the phase needs a rolling restart.
//!
//! Keys and certificates are generated and parsed in [`crypto`].

pub mod app_databag;
mod auth_conflict;
pub mod authority;
mod context;
pub mod credentials;
pub mod crypto;
pub mod extra_sans;
mod handover;
mod install;
pub mod issuer;
mod owned_secret;
pub mod pem;
pub mod phase;
pub mod provider;
mod reconcile;
pub mod renew;
pub(crate) mod secret_values;
mod security;
pub mod unit;
pub mod unit_databag;

pub(crate) use context::relations_of;
pub use phase::Phase;
pub(crate) use reconcile::has_secrets;
pub use reconcile::{Certificates, TlsOutcome};
pub use security::Security;
