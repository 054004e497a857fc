//! Finds `quoratectl`, which has the clients of the backup stores.

use std::path::PathBuf;
use std::process::Command;

pub const PROGRAM: &str = "quoratectl";

/// A command for the `quoratectl` next to this executable, or else for the one in `PATH`. It inherits no `ETCDCTL_*`
/// variable: a container has those for its operator.
pub fn command() -> Command {
    let beside = std::env::current_exe().ok().map(|own| own.with_file_name(PROGRAM));
    let mut command =
        Command::new(beside.filter(|it| it.exists()).unwrap_or_else(|| PathBuf::from(PROGRAM)));
    for (name, _) in std::env::vars_os() {
        if name.as_encoded_bytes().starts_with(b"ETCDCTL_") {
            command.env_remove(name);
        }
    }
    command
}
