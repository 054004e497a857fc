//! Every few minutes: what changed without a hook is noticed here.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
