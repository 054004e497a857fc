//! The certificate provider is removed: TLS is turned off, or continues with the built-in CA.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
