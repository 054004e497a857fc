//! TLS client and server tests, with certificates generated for each test.

#![allow(clippy::unwrap_used)]

mod files;
mod handshakes;
mod key_exchange;
mod kinds;
mod making;
mod organisations;
mod refusals;
mod rotation;
mod site;
