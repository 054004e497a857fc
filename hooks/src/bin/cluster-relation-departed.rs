//! A unit goes: this one leaves the cluster, or another one's member may have to be removed.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
