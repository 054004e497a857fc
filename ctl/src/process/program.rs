//! The name under which this program was invoked, and its version.

use std::path::Path;
use std::sync::OnceLock;

/// The program's own name.
pub const QUORATECTL: &str = "quoratectl";

/// The name of etcd's tool for files.
pub const ETCDUTL: &str = "etcdutl";

/// The etcd tools that this program can replace.
const ETCD_TOOLS: [&str; 2] = ["etcdctl", ETCDUTL];

/// Set once at the start. Only the binary knows the commit, so that a new commit does not recompile this library.
static COMMIT: OnceLock<&str> = OnceLock::new();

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

/// Records the commit for [`commit_line`].
pub fn set_commit(commit: &'static str) {
    COMMIT.get_or_init(|| commit);
}

/// The last line of the version output, with its newline. Empty under the name of an etcd tool, whose output scripts parse.
pub fn commit_line() -> String {
    if name() != QUORATECTL {
        return String::new();
    }
    COMMIT.get().map(|commit| format!("Git SHA: {commit}\n")).unwrap_or_default()
}

/// Prefixes a command's usage text with the program name.
pub fn usage(words: &str) -> String {
    format!("{} {words}", name())
}
