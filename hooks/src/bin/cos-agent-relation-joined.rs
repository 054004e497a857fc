//! A metrics collector joined: publishes this member's scrape job.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
