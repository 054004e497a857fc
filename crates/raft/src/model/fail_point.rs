//! Fail points: deliberate crashes for crash recovery tests.

use std::io::Write;

/// Aborts the process if `name` is in the comma-separated list `QUORATE_FAILPOINT`. Does nothing in builds without
/// debug assertions.
pub fn fail_point(name: &str) {
    if is_armed(name) {
        // Bypass the logger: its queue is lost when the process aborts.
        let line = format!("fail-point {name} is reached\n");
        drop(std::io::stderr().write_all(line.as_bytes()));
        std::process::abort();
    }
}

fn is_armed(name: &str) -> bool {
    let lists = |names: String| names.split(',').any(|listed| listed == name);
    cfg!(debug_assertions) && std::env::var("QUORATE_FAILPOINT").is_ok_and(lists)
}
