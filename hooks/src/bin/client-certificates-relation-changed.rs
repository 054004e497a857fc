//! The clients' certificate provider published a certificate or a new CA.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
