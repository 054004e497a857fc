//! The Azure provider is related: the Juju leader requests its settings.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
