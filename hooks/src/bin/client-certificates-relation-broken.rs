//! The clients' certificate provider is removed: the client port returns to the members' CA.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
