//! Prints the members in the format of an etcd proxy's initial cluster.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../../../hooks/src/launcher.rs"]
mod launcher;
