//! The unit is being removed. Without attached storage, its member leaves the cluster in this hook.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
