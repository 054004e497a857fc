//! The Azure provider is removed: backups to Azure stop.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
