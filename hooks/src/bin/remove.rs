//! The last hook: removes the unit's files from the machine, except for data.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
