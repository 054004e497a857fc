//! The unit goes; without storage of its own this is where its member leaves.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
