//! Checks the manual: its links, its size, and the pages that are generated from the charm and the chart.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod charm_page;
mod chart_page;
mod links;
mod rules;
mod tree;
