//! A certificate provider for the client port is related: the unit requests certificates.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
