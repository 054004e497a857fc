//! Crashes on request, for tests of what comes after them.

use std::io::Write;

/// Aborts the process when `name` is in `QUORATE_FAILPOINT`, a list with commas. Builds without debug
/// assertions do nothing.
pub fn fail_point(name: &str) {
    if is_armed(name) {
        // Not through the log, whose queue ends with the process.
        let line = format!("fail-point {name} is reached\n");
        drop(std::io::stderr().write_all(line.as_bytes()));
        std::process::abort();
    }
}

pub(crate) fn is_armed(name: &str) -> bool {
    let lists = |names: String| names.split(',').any(|listed| listed == name);
    cfg!(debug_assertions) && std::env::var("QUORATE_FAILPOINT").is_ok_and(lists)
}
