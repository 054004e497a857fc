//! Removes a revision of a secret that no unit reads any more.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
