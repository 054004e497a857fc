//! The data storage is detaching: the member leaves the cluster while it still has its data.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
