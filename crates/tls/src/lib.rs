//! Certificates and TLS: load, reload while running, verify, make.
//!
//! This is the only crate that uses rustls directly, so all programs share one crypto provider ([`install_provider`],
//! docs/design/decisions/0009), one set of certificate rules and the same error messages. It must never fall back to something
//! weaker: if a file is missing, half written or mismatched, the previous configuration stays in use, and a handshake
//! that fails any check closes the connection. It must never write a key that other users can read, or put a key into a
//! log or an error.
//!
//! Called by the agent and by raft (listeners and connections), and by the charm's short programs
//! ([`make`] only, with `default-features = false`). Decisions and invariants are in DESIGN.md.
//!
//! - [`Server`], [`Client`]: the two ends of a connection; [`Stream`] is plaintext or TLS.
//! - [`Policy`], [`Version`], [`CipherSuite`], [`Alpn`]: protocol settings and allowed peers.
//! - [`AcceptPolicy`], [`HandshakeSlots`]: which connections a listener accepts, and how many may be pending.
//! - [`Reloader`]: reloads files that were replaced.
//! - [`Expiry`]: when the loaded certificates expire. [`TrustedCertificate`]: what a loaded CA bundle contains.
//! - [`shared_ca()`]: whether one CA bundle accepts the certificates of another.
//! - [`pem`]: reads PEM for the whole project, and rejects a file with a damaged block.
//! - [`make`]: creates, inspects and compares keys, CSRs, certificates and CAs.

#[cfg(feature = "connections")]
mod accept_policy;
#[cfg(feature = "connections")]
mod cipher;
#[cfg(feature = "connections")]
mod client;
#[cfg(feature = "connections")]
mod client_hello;
#[cfg(feature = "connections")]
mod contents;
#[cfg(feature = "connections")]
mod crl;
mod der;
mod error;
#[cfg(feature = "connections")]
mod expiry;
mod facts;
mod file;
#[cfg(feature = "connections")]
mod handshake;
#[cfg(feature = "connections")]
mod handshake_slots;
#[cfg(feature = "connections")]
mod https;
#[cfg(feature = "connections")]
mod identity;
mod leaf;
pub mod make;
mod material;
mod material_error;
#[cfg(feature = "connections")]
mod peer;
pub mod pem;
#[cfg(feature = "connections")]
mod policy;
mod provider;
#[cfg(feature = "connections")]
mod read_ahead;
#[cfg(feature = "connections")]
mod refusals;
#[cfg(feature = "connections")]
mod reload;
#[cfg(feature = "connections")]
mod server;
#[cfg(feature = "connections")]
mod shared_ca;
#[cfg(feature = "connections")]
mod sources;
#[cfg(feature = "connections")]
mod stream;
mod trust;
#[cfg(feature = "connections")]
mod trusted;
#[cfg(feature = "connections")]
mod verifier;
#[cfg(feature = "connections")]
mod watch;

#[cfg(feature = "connections")]
pub use accept_policy::{
    AcceptError, AcceptPolicy, AcceptedConnection, Peek, Screened, TLS_FIRST_BYTE,
};
#[cfg(feature = "connections")]
pub use cipher::CipherSuite;
#[cfg(feature = "connections")]
pub use client::{Client, ClientFiles};
#[cfg(feature = "connections")]
pub use client_hello::offers_http1;
#[cfg(feature = "connections")]
pub use crl::revoke_the_same;
pub use error::Error;
#[cfg(feature = "connections")]
pub use error::HandshakeError;
#[cfg(feature = "connections")]
pub use expiry::{Expiry, ExpiryStage};
pub use file::check_system_ca_file;
#[cfg(feature = "connections")]
pub use handshake_slots::{HandshakeSlot, HandshakeSlots};
#[cfg(feature = "connections")]
pub use https::https_config;
#[cfg(feature = "connections")]
pub use peer::PeerCertificate;
#[cfg(feature = "connections")]
pub use policy::{Alpn, HANDSHAKE_TIMEOUT, Policy, Version};
pub use provider::{install_provider, is_certificate_error};
#[cfg(feature = "connections")]
pub use read_ahead::ReadAhead;
#[cfg(feature = "connections")]
pub use reload::{RELOAD_INTERVAL, Reloaded, Reloader, Side};
#[cfg(feature = "connections")]
pub use server::{Accepted, ClientAuth, Server, ServerFiles};
#[cfg(feature = "connections")]
pub use shared_ca::shared_ca;
#[cfg(feature = "connections")]
pub use stream::{ClientStream, ServerStream, Stream};
#[cfg(feature = "connections")]
pub use trusted::TrustedCertificate;
