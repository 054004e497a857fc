//! A relation of `etcd-client` ends: its users are deleted.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
