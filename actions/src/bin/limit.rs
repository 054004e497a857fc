//! Lists, sets or removes limits on prefixes, users and addresses.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../../../hooks/src/launcher.rs"]
mod launcher;
