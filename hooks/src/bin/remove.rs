//! The last hook: removes what is the unit's own on the machine, except for data.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
