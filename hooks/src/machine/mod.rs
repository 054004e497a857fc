//! This machine and its member: files, disks, systemd, the admin socket, and Juju's relations and secrets. Every program
//! runs through the [`Host`](host::Host) trait.

pub mod agent;
pub(crate) mod database;
pub mod disks;
pub mod files;
pub(crate) mod folders;
pub mod host;
pub(crate) mod ports;
pub(crate) mod relations;
pub mod restart;
pub(crate) mod secrets;
pub mod service;
mod state;
mod status;
pub mod unit;
mod version;
pub mod watcher;
