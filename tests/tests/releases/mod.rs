//! Compatibility with our own releases: the data that they stored, the names that they offered, and clusters that
//! they share with this build.

mod interfaces;
mod mixed;
mod stored;

use std::path::{Path, PathBuf};
use std::process::Command;

use quorate_tests::{Member, Process, Server, Suite};

/// The directories of `tests/stored`, oldest first.
const RELEASES: [&str; 6] = ["0.1", "0.2", "0.3", "0.4", "0.5", "0.6"];

pub fn add(suite: &mut Suite) {
    stored::add(suite);
    interfaces::add(suite);
    mixed::add(suite);
}

fn stored_file(release: &str, name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("stored").join(release).join(name)
}

/// The `quoratectl` of the same build as `server`.
fn quoratectl(server: &Server) -> Command {
    Process::command(server.path.with_file_name("quoratectl"))
}

/// Completes a restore command with the flags of a member that has no data yet, runs it and starts the member.
async fn restore_into(member: &mut Member, restore: &mut Command) {
    restore.arg("--data-dir").arg(member.data_dir()).args(["--name", member.name()]);
    restore.args(["--initial-advertise-peer-urls", &member.peer_url()]);
    let flags = member.flags_mut();
    restore.args(["--initial-cluster", &flags.initial_cluster, "--bump-revision=0"]);
    output(restore.args(["--initial-cluster-token", &flags.token]));
    member.start();
    member.ready().await;
}

/// The standard output of a command that must succeed.
fn output(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}
