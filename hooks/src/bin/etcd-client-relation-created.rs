//! An application relates to `etcd-client`: one in another model gets its encryption key.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
