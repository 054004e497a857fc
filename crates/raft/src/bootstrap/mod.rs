//! From a data directory to a member that can start: bootstrap, join and recovery. A module imports only earlier ones.
//!
//! | Module | Job |
//! |---|---|
//! | [`error`], [`config`] | what can go wrong, and what the operator has set |
//! | [`initial`] | the identities that follow from the configuration |
//! | [`new_cluster`], [`recovery`] | begin a cluster: empty, or from old data |
//! | [`check`], [`join`], [`start`] | predict a start; prepare the directory; open its storage |

pub(crate) mod check;
pub(crate) mod config;
pub(crate) mod error;
pub(crate) mod initial;
pub(crate) mod join;
pub(crate) mod new_cluster;
pub(crate) mod recovery;
pub(crate) mod start;
