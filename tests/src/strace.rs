//! strace delays or fails the system calls of a program under test.

use std::process::Command;

/// The reason to skip a test that needs strace; `None` if strace is installed.
pub fn lacks_strace() -> Option<String> {
    let found = Command::new("strace").arg("--version").output();
    found.is_err().then(|| "strace is not installed".to_owned())
}
