//! A requirer of `etcd-client` changes its request: its user is updated.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
