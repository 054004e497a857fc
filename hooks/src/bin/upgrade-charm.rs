//! The charm directory holds another revision, maybe with another agent.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
