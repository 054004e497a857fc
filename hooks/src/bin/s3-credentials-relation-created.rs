//! A provider of S3 is related: the Juju leader asks for a bucket.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
