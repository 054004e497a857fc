//! Tests the hub against a naive model with random histories, watchers, slow readers and compactions. Catch-up turns
//! run step by step, so that any other operation can happen between the steps.

mod client;
mod guarantees;
mod model;
mod scripted;
