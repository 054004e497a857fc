//! The data storage is attached. A unit that had lost its storage rejoins the cluster.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
