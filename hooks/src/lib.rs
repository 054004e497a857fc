//! The charm's hooks: gather, decide, apply, report.
//!
//! Every hook runs [`reconcile`]. It gathers the [`Facts`](facts::Facts) from hook tools, the agent's admin socket and
//! files, [decides](decide) with pure functions, [applies](apply) idempotent steps, and [publishes](publish) the
//! result. A hook fails only on unexpected errors; invalid options and members that are down are reported in the
//! status.
//!
//! TLS ([`certificates`]) is reconciled before each decision. [`backup`] and [`restore`] also have their own modules.
//!
//! A hook must never bootstrap a cluster before Juju has committed the choice of the bootstrap unit, start a member
//! that has left, remove a member merely because a request failed, or delete data.
//!
//! Called by the programs in `src/bin`. The actions use the parts that talk to the agent.

pub mod agent;
pub mod apply;
mod archive;
mod auth;
pub mod backup;
mod carried;
pub mod certificates;
pub mod clock;
pub mod command;
mod cos_agent;
pub mod data_dir;
pub mod data_location;
pub mod databag;
pub mod decide;
pub mod defaults;
mod earlier_options;
mod error;
mod etcd_client;
pub mod facts;
pub mod files;
pub mod folders;
mod gather;
pub mod health;
pub mod limits;
mod option_values;
pub mod options;
pub mod paths;
mod peer_hooks;
mod ports;
pub mod publish;
pub mod recovery_plan;
pub mod refresh;
mod relations;
mod removal;
pub mod report;
mod resource;
pub mod restart;
pub mod restore;
pub mod rollback;
mod rollout;
mod run;
pub mod service;
pub mod settings;
mod settle;
pub mod software;
pub mod source;
pub mod storage;
pub mod stored_state;
#[cfg(test)]
mod tests;
pub mod trial;

pub use auth::lacks_authentication;
pub use error::Error;
pub use gather::goal_state;
pub use run::{Unit, reconcile, run};
