//! The name this program was called by.

use std::path::Path;

const OURS: &str = "quoratectl";

/// The tools of etcd in whose place it can stand.
const ETCDS: [&str; 2] = ["etcdctl", "etcdutl"];

/// That of etcd's tool for who calls it so, else `quoratectl`.
pub fn name() -> &'static str {
    let first = std::env::args_os().next().unwrap_or_default();
    let stem = Path::new(&first).file_stem().unwrap_or_default();
    ETCDS.into_iter().find(|name| stem == *name).unwrap_or(OURS)
}

/// The version to report: under the name of an etcd tool, that of the etcd release it stands in for.
pub fn version() -> &'static str {
    if name() == OURS { env!("CARGO_PKG_VERSION") } else { api::ETCD_VERSION }
}

/// How a command is typed, after the program's name.
pub fn usage(words: &str) -> String {
    format!("{} {words}", name())
}
