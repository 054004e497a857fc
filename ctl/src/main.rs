//! The `quoratectl` binary. The commands are in the library.

/// The commit of this build, or `unknown` outside a git checkout. The macro makes cargo recompile its caller after every
/// commit, so it must stay out of the libraries.
const COMMIT: &str = git_version::git_version!(
    args = ["--always", "--abbrev=8", "--exclude=*"],
    fallback = "unknown"
);

fn main() {
    ctl::run(COMMIT)
}
