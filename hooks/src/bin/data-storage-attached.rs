//! Storage for the data is there; a unit that had lost its own joins again.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
