//! The charm's actions, which an operator runs on one unit with `juju run`.
//!
//! Each action sends a request to the unit's agent and reports the result, or the
//! cause and remedy of a failure. The agent does the work, or [`hooks`] does where the machine is changed. An action
//! must never wait for a hook of its own unit, because Juju runs only one of them at a time.
//!
//! Results have human-readable text in `output` and flat keys for scripts.

mod alarms;
mod backups;
mod certificates;
mod confirmation;
mod credentials;
mod health;
mod limit;
mod members;
mod outcome;
mod rebuild;
mod refresh;
mod release;
mod restore;
mod run;
mod space;
mod upgrade;
mod usage;

pub use run::{RunError, run};
