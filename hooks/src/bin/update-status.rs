//! Runs every few minutes and detects changes that trigger no hook.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
