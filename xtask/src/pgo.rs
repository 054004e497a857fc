//! `cargo xtask pgo`: records the profile for profile-guided optimisation (PGO), which later `dist` builds use.

use std::path::PathBuf;
use std::process::{Command, ExitCode};
use std::{env, fs};

use anyhow::{Context, Result};

use crate::step::{cargo, must, output, root, target_dir};

/// Options of `compare` that exercise every request type, compaction, snapshots and a start.
const PLAIN_TRAINING: &str = "--plain --servers ours --rounds 1 --seconds 1 --keys 30000 --million-keys 300000 \
    --gigabytes 0.05 --soak-minutes 0.2 --cases put-1,put-100,put-1000,txn-100,get-1,get-100,get-serializable-100,\
    list-1000,mixed-100,keepalive-100,watch-latency,watch-fanout,put-offered,million,soak";

/// Options of `compare` that add mTLS, authentication, the audit log and long values.
const PRODUCTION_TRAINING: &str = "--servers ours --members 3 --rounds 1 --seconds 2 --keys 30000 \
    --cases put-100,get-100,mixed-100,watch-latency,large-values,objects";

const MERGER: &str = "llvm-profdata";

/// `build_server` builds the server as it is shipped. The profile names functions by their
/// symbols, so it fits only a build of the same packages.
pub(crate) fn run(mut build_server: Command) -> Result<ExitCode> {
    let merger = merger()?;
    let (directory, raw) = (directory(), directory().join("raw"));
    // Build scripts are instrumented too, and write their profiles to this directory.
    let instrument = format!("-Cprofile-generate={}", directory.join("build").display());
    must(add_rustflag(&mut build_server, &instrument))?;
    // Moved, so that nobody takes the slow, instrumented program for the shipped one.
    let server = directory.join("quorate");
    fs::create_dir_all(&directory)
        .and_then(|()| fs::rename(target_dir().join("dist/quorate"), &server))
        .with_context(|| format!("cannot write {}", server.display()))?;
    if raw.exists() {
        fs::remove_dir_all(&raw).with_context(|| format!("cannot remove {}", raw.display()))?;
    }

    for options in [PLAIN_TRAINING, PRODUCTION_TRAINING] {
        let mut train = cargo(["run", "--release", "--locked", "--package", "quorate-benches"]);
        train.args(["--bin", "compare", "--", "--ours"]).arg(&server).args(options.split(' '));
        must(train.env("LLVM_PROFILE_FILE", raw.join("%p.profraw")))?;
    }
    must(Command::new(merger).args(["merge", "-o"]).arg(profile()).arg(raw))?;
    eprintln!("wrote {}; `charm`, `release`, `image` and `bench` now use it", profile().display());
    Ok(ExitCode::SUCCESS)
}

/// Whether a profile has been recorded.
pub(crate) fn has_profile() -> bool {
    profile().is_file()
}

/// Makes a `dist` build use the recorded profile, if there is one.
pub(crate) fn use_profile(build: &mut Command) {
    let profile = profile();
    if has_profile() {
        eprintln!(
            "optimising with {}; after changes, run `cargo xtask pgo` again",
            profile.display()
        );
        add_rustflag(build, &format!("-Cprofile-use={}", profile.display()));
    } else {
        eprintln!("building without PGO; run `cargo xtask pgo` first for a faster server");
    }
}

/// Absolute, because rustc runs in each dependency's own directory.
fn directory() -> PathBuf {
    root().join(target_dir()).join("pgo")
}

fn profile() -> PathBuf {
    directory().join("quorate.profdata")
}

fn add_rustflag<'a>(build: &'a mut Command, flag: &str) -> &'a mut Command {
    let others = env::var("RUSTFLAGS").unwrap_or_default();
    // Unlike in RUSTFLAGS, a path in this variable may contain spaces.
    let flags: Vec<_> = others.split_whitespace().chain([flag]).collect();
    build.env("CARGO_ENCODED_RUSTFLAGS", flags.join("\x1f"))
}

/// Finds an llvm-profdata that reads the raw profiles of this rustc: rustup's, or else one on the PATH.
fn merger() -> Result<PathBuf> {
    let rustc = |args: &[&str]| output(Command::new("rustc").args(args));
    let version = rustc(&["-vV"])?;
    let wanted = llvm_major(&version).context("`rustc -vV` reports no LLVM version")?;
    let libraries = PathBuf::from(rustc(&["--print", "target-libdir"])?.trim());
    let fits = |program: &PathBuf| {
        let version = output(Command::new(program).arg("--version"));
        version.is_ok_and(|version| llvm_major(&version) == Some(wanted))
    };
    let path = env::var_os("PATH").unwrap_or_default();
    let directories = [libraries.with_file_name("bin")].into_iter().chain(env::split_paths(&path));
    directories.map(|directory| directory.join(MERGER)).find(fits).with_context(|| {
        format!("no {MERGER} of LLVM {wanted} found; run: rustup component add llvm-tools")
    })
}

fn llvm_major(version: &str) -> Option<&str> {
    let (_, number) = version.split_once("LLVM version")?;
    number.trim_start_matches([':', ' ']).split('.').next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn llvm_version_is_read_from_both_programs() {
        assert_eq!(llvm_major("release: 1.95.0\nLLVM version: 22.1.2\n"), Some("22"));
        assert_eq!(llvm_major("Debian LLVM version 14.0.6\n  Optimized build.\n"), Some("14"));
        assert_eq!(llvm_major("llvm-profdata: Unknown command!"), None);
    }
}
