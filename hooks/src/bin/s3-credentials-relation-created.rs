//! An S3 provider is related: the Juju leader requests a bucket.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
