//! The charm's actions, which an operator runs on one unit with `juju run`.
//!
//! Each action is a thin wrapper around [`run`]: it sends a request to the unit's agent and reports the result, or the
//! cause and remedy of a failure. The agent does the work, or [`hooks`] does where the machine is changed. An action
//! must never wait for a hook of its own unit, because Juju runs only one of them at a time.
//!
//! Results have human-readable text in `output` and flat keys for scripts.

mod alarms;
mod backups;
mod certificates;
mod credentials;
mod health;
mod members;
mod outcome;
mod probe;
mod rebuild;
mod refresh;
mod release;
mod run;
mod space;
mod upgrade;
mod usage;

pub use alarms::{alarm_disarm, alarm_list};
pub use backups::{create_backup, list_backups, restore};
pub use certificates::renew_certificates;
pub use credentials::package_client_credentials;
pub use health::health;
pub use members::{cluster_string, member_list};
pub use outcome::{Failure, Outcome, Results};
pub use rebuild::rebuild_cluster;
pub use release::rollback_release;
pub use run::{Action, run};
pub use space::{compact, defrag};
pub use upgrade::{pre_refresh_check, resume_refresh};
pub use usage::usage;
