//! Tests of decisions, and of complete hooks on a machine simulated by scripts.

mod collector;
mod data;
mod data_locations;
mod decisions;
mod defaults;
mod fixture;
mod handover;
mod health;
mod hook_runs;
mod machine;
mod refresh;
mod releases;
mod removal;
mod removed_units;
mod rotation;
mod settling;
mod statuses;
