//! The name under which this program was invoked.

use std::path::Path;

const QUORATECTL: &str = "quoratectl";

/// The etcd tools that this program can replace.
const ETCD_TOOLS: [&str; 2] = ["etcdctl", "etcdutl"];

/// `etcdctl` or `etcdutl` if invoked under that name, otherwise `quoratectl`.
pub fn name() -> &'static str {
    let first = std::env::args_os().next().unwrap_or_default();
    let stem = Path::new(&first).file_stem().unwrap_or_default();
    ETCD_TOOLS.into_iter().find(|name| stem == *name).unwrap_or(QUORATECTL)
}

/// The version to report: under the name of an etcd tool, that of the etcd release it stands in for.
pub fn version() -> &'static str {
    if name() == QUORATECTL { env!("CARGO_PKG_VERSION") } else { api::ETCD_VERSION }
}

/// Prefixes a command's usage text with the program name.
pub fn usage(words: &str) -> String {
    format!("{} {words}", name())
}
