//! Installs the release. Fails on a Juju without leader election.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
