//! One folder for each concern. No feature imports another: [`crate::reconcile`] passes values of [`crate::model`] between
//! them.
//!
//! Each feature has the same three parts. `read` asks Juju and the machine, and changes nothing. `decide` has no I/O.
//! `execute` makes the changes; every step is idempotent, so a hook can be killed at any point and run again.

pub mod access;
pub mod backup;
pub(crate) mod data;
pub(crate) mod member;
pub(crate) mod monitoring;
pub mod release;
pub(crate) mod tls;
