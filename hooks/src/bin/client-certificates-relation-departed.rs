//! Tells a dying unit that it is being removed, before `client-certificates-relation-broken` runs.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
