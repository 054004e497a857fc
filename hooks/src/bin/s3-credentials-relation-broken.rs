//! The S3 provider is removed: backups to S3 stop.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
