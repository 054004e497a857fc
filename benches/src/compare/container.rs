//! Runs a server in a Docker container that only adds a memory limit: programs, files and network are the host's.

use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context as _, Result, ensure};

/// An image without files. It stays after the run.
const IMAGE: &str = "quorate-compare-empty";

/// A tar archive ends with two blocks of zeros.
const EMPTY_ARCHIVE: [u8; 1024] = [0; 1024];

/// The host's directories with the shell and the C library.
const SYSTEM_DIRECTORIES: [&str; 3] = ["/usr", "/lib", "/lib64"];

/// Kills the server when standard input ends, so that the container does not outlive a killed Docker client.
const SUPERVISOR: &str =
    r#"exec 3<&0; "$0" "$@" & server=$!; { read -r _ <&3; kill -9 $server; } & wait $server"#;

/// Creates the image, unless it exists.
///
/// # Errors
/// When Docker is missing or refuses.
pub fn prepare() -> Result<()> {
    let inspected = Command::new("docker").args(["image", "inspect", IMAGE]).output();
    if inspected.context("cannot run docker")?.status.success() {
        return Ok(());
    }
    let mut import = Command::new("docker");
    import.args(["import", "-", IMAGE]).stdin(Stdio::piped()).stdout(Stdio::null());
    let mut import = import.spawn()?;
    import.stdin.take().context("docker has no input")?.write_all(&EMPTY_ARCHIVE)?;
    ensure!(import.wait()?.success(), "docker cannot import the image {IMAGE}");
    Ok(())
}

/// The command that runs `program` with `memory_mib` and no swap. The container can write to `directory`, and gets the
/// command's variable named `variable`. The command exits when the program does.
///
/// # Errors
/// When `program` does not exist.
pub fn command(
    program: &Path,
    directory: &Path,
    variable: &str,
    memory_mib: u64,
) -> Result<Command> {
    let program = program.canonicalize()?;
    let (user, group) = (rustix::process::getuid().as_raw(), rustix::process::getgid().as_raw());
    let mut command = Command::new("docker");
    command.args(["run", "--rm", "--interactive", "--network=host", "--env", variable]);
    command.arg(format!("--user={user}:{group}"));
    command.args([format!("--memory={memory_mib}m"), format!("--memory-swap={memory_mib}m")]);
    let system = SYSTEM_DIRECTORIES.into_iter().map(Path::new).filter(|path| path.exists());
    for path in system.chain([program.as_path()]) {
        command.arg(format!("--volume={0}:{0}:ro", path.display()));
    }
    command.arg(format!("--volume={0}:{0}", directory.display()));
    command.args([IMAGE, "/usr/bin/bash", "-c", SUPERVISOR]).arg(program).stdin(Stdio::piped());
    Ok(command)
}
