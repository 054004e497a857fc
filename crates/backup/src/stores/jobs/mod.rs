//! The work that spans several backups or needs the cluster: capture, schedule, retention and download.

pub(crate) mod capture;
pub mod cluster;
mod compare_timelines;
pub(crate) mod download;
pub(crate) mod export;
mod find_head;
mod history;
mod identify;
pub mod ownership;
pub mod races;
pub(crate) mod reservation;
pub mod retention;
pub(crate) mod runner;
pub(crate) mod schedule;
pub(crate) mod session;
mod space_budget;
pub(crate) mod space_guard;
pub(crate) mod spool;
pub(crate) mod v2;
