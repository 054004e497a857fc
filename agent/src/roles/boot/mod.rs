//! `quorate boot`: a member in self-healing mode, designed to be PID 1 of a container.
//!
//! `raft::join` decides what to do with the data directory. This role supplies it with information from the
//! platform, and maps its errors to exit codes.

mod backups;
mod client_seeds;
pub mod deis;
pub mod environment;
mod kubernetes;
mod platform;
mod registration;
mod restore;
mod supervisor;
mod witness;

use std::process::ExitCode;
use std::sync::Arc;

use raft::{StartError, StartFault};

pub use self::supervisor::Boot;
use super::member;
use crate::config::{Config, ProxyMode};

/// Exit codes, those of sysexits.h.
const EXIT_DATA: u8 = 65;
const EXIT_IO: u8 = 74;
const EXIT_LOCKED: u8 = 75;
/// The exit code for invalid settings.
pub const EXIT_SETTINGS: u8 = 78;

/// Runs a member until it is stopped, or prints one line that says why it cannot run.
pub fn run(config: Config) -> ExitCode {
    if config.proxy.mode != ProxyMode::Off {
        return member::run(config);
    }
    let mut code = EXIT_SETTINGS;
    let status = member::restarting(&config, || {
        let boot = Arc::new(Boot::open(&config)?);
        member::run_logged(config.clone(), Some(boot))
            .inspect_err(|error| code = exit_code(error, &config))
    });
    if status == ExitCode::SUCCESS { status } else { code.into() }
}

/// Runs a discovery service. In a deis/etcd pod, also creates the configured token.
pub fn run_discovery(config: Config) -> ExitCode {
    if let Err(error) = deis::make_token(&config) {
        crate::logging::complain(format_args!("{error:#}"));
        return EXIT_SETTINGS.into();
    }
    member::run(config)
}

fn exit_code(error: &anyhow::Error, config: &Config) -> u8 {
    // An error from before the member opened the data directory may still be caused by that directory: a
    // second process, for example, fails on its ports first.
    let of_directory = || {
        let found = storage::DataDir::inspect(&config.data_dir, config.wal_dir.as_deref());
        found.err().map_or(StartFault::Settings, |error| (&error).into())
    };
    match error.downcast_ref().map_or_else(|| Some(of_directory()), StartError::fault) {
        Some(StartFault::Foreign | StartFault::Corrupt) => EXIT_DATA,
        Some(StartFault::Io | StartFault::MissingDisk | StartFault::NoSpace) => EXIT_IO,
        Some(StartFault::Locked) => EXIT_LOCKED,
        Some(StartFault::Settings) => EXIT_SETTINGS,
        None => 1,
    }
}
