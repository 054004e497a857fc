//! A unit departs: either this unit leaves the cluster, or another unit's member may need to be removed.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
