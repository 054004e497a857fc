//! A secret has a new revision: passwords and client certificates are updated.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
