//! The charm's hooks: gather, decide, apply, report.
//!
//! Each hook is a small program over [`reconcile`], which serves them all: it gathers the
//! [`Facts`](facts::Facts) (hook tools, the agent's admin socket, files), [decides](decide) by pure
//! functions, [applies](apply) steps that can be repeated from any point, and
//! [publishes](publish) what came of it. A hook fails only for surprises; what a person typed and
//! members that are down end up in the status.
//!
//! TLS has a part of its own, [`certificates`], which are reconciled before each decision. So have
//! [`backup`] and [`restore`].
//!
//! Must never: found a cluster that nobody committed to, start a member that has left, remove a
//! member because something did not answer, or delete data.
//!
//! Called by the programs in `src/bin` and, for the parts that ask the agent, by the actions.

pub mod agent;
pub mod apply;
mod archive;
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
mod error;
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

pub use error::Error;
pub use gather::goal_state;
pub use run::{Unit, reconcile, run};
