//! The provider of certificates goes: TLS is turned off, or goes on with the own authority.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
