//! Tests of decisions. Complete hooks are tested in the Juju simulator, in `tests/model`.

mod data_locations;
mod deadlines;
mod decisions;
mod defaults;
pub(crate) mod fixture;
mod health;
mod refresh;
mod rotation;
mod status_texts;
mod statuses;
