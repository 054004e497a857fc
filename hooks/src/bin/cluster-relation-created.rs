//! The peer relation exists: the bootstrap unit can be chosen.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
