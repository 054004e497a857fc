//! Another unit or the Juju leader changed its peer databag.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
