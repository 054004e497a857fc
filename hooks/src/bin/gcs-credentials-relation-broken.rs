//! The GCS provider is removed: backups to GCS stop.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
