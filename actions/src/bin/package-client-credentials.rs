//! What a person needs to use the store, in an archive.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../../../hooks/src/launcher.rs"]
mod launcher;
