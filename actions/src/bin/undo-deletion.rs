//! Writes deleted keys back from the backups.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../../../hooks/src/launcher.rs"]
mod launcher;
