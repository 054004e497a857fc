//! TLS: who makes this unit's certificates, whom it trusts, and how a living cluster gets from plain
//! to TLS, from one authority to the next, and back, without a write that fails.
//!
//! Three rules carry all of it; each holds at every moment and needs nobody's memory:
//!
//! - A unit uses a certificate only when every member accepts its authority ([`unit`], [`unit_databag`]), and
//!   clients have heard of it.
//! - The Juju leader has everybody accept an authority from the moment somebody might use it, and
//!   until nobody does and clients have heard of its successor ([`app_databag`]).
//! - Nobody is two phases away from anybody else ([`phase`]).
//!
//! Certificates come over relation [`certificates`](provider), or from the application's own
//! [`authority`], whose leader signs: [`issuer`] says which. A member's key never leaves its unit, except
//! that a provider of the reactive generation makes it. A client's is in its relation, the same from every
//! unit, and in the peer relation, where the units find it. Changing a certificate or whom to trust needs no
//! restart: the member reads the files again. Changing the phase does, one member after another.
//!
//! Keys and certificates are made and read in [`crypto`].

pub mod app_databag;
pub mod authority;
mod context;
pub mod credentials;
pub mod crypto;
mod install;
pub mod issuer;
pub mod member_probe;
mod owned_secret;
pub mod pem;
pub mod phase;
pub mod provider;
mod reconcile;
pub mod renew;
mod secret_values;
mod security;
pub mod unit;
pub mod unit_databag;

pub use phase::Phase;
pub(crate) use reconcile::has_secrets;
pub use reconcile::{Certificates, TlsOutcome};
pub use security::Security;
