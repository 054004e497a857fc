//! Tests of the Juju simulator itself, using tiny shell script charms.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod agents;
mod client;
mod config;
mod hooks;
mod leaders;
mod machines;
mod operator;
mod refresh;
mod relations;
mod removal;
mod reuse;
mod secrets;
mod services;
mod storage;
mod time;
mod timers;
mod tiny;
mod tools;
