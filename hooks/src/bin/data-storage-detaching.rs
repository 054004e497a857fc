//! Storage for the data goes: the member leaves while it still has them.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
