//! Tests of decisions. Complete hooks are tested in the Juju simulator, in `tests/model`.

mod data_locations;
mod decisions;
mod defaults;
pub(crate) mod fixture;
mod health;
mod refresh;
mod rotation;
mod settling;
mod status_texts;
mod statuses;
