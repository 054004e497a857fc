//! A simulated machine's init: runs systemd units below the machine's root as real processes, and mounts its disks.
//!
//! There is one init process per machine. When its standard input closes, it kills its services and exits, so that
//! nothing outlives the model.

mod conditions;
pub(crate) mod control;
mod environment;
mod manager;
mod mounts;
mod process;
mod service;
mod services;
mod unit_file;

use std::io::Read;
use std::os::unix::net::UnixListener;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use manager::Manager;
pub(crate) use unit_file::parse_time;

/// Poll interval for services.
const TICK: Duration = Duration::from_millis(20);

/// The machine-init executable: `machine-init ROOT ADDRESS`.
pub fn machine_init() -> ExitCode {
    let mut args = std::env::args_os().skip(1);
    let (Some(root), Some(address)) = (args.next(), args.next()) else {
        eprintln!("usage: machine-init ROOT ADDRESS");
        return ExitCode::from(2);
    };
    let root = PathBuf::from(root);
    let listener = match UnixListener::bind(control::socket(&root)) {
        Ok(listener) => listener,
        Err(error) => {
            eprintln!("machine-init: {}: {error}", control::socket(&root).display());
            return ExitCode::FAILURE;
        }
    };
    if let Err(error) = crate::system::tmpfiles_at_boot(&root) {
        eprintln!("systemd-tmpfiles: {error}");
    }
    let manager = match Manager::new(root, address.to_string_lossy().into_owned()) {
        Ok(manager) => Arc::new(Mutex::new(manager)),
        Err(error) => {
            eprintln!("machine-init: {error}");
            return ExitCode::FAILURE;
        }
    };
    lock(&manager).start_enabled();
    let ticking = Arc::clone(&manager);
    std::thread::spawn(move || {
        loop {
            lock(&ticking).tick();
            std::thread::sleep(TICK);
        }
    });
    let serving = Arc::clone(&manager);
    std::thread::spawn(move || control::serve(&listener, &serving));
    wait_for_end();
    lock(&manager).kill_all();
    ExitCode::SUCCESS
}

/// Blocks until the model closes this process's standard input.
fn wait_for_end() {
    let mut rest = Vec::new();
    let _ = std::io::stdin().read_to_end(&mut rest);
}

/// Locks the manager, ignoring poisoning.
fn lock(manager: &Mutex<Manager>) -> std::sync::MutexGuard<'_, Manager> {
    manager.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
}
