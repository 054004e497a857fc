//! The pinned packages that `xtask/src/reference.rs` installs for this suite.

use std::env;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;

use quorate_tests::{Process, provided};

pub const COREDNS: Tool = Tool { package: "coredns", version: "1.8.4", executable: "coredns" };
/// The client's balancer was rewritten in 3.3.14. This release has the earlier one, like 3.2.
pub const ETCDCTL_3_3: Tool = Tool { package: "etcd", version: "3.3.9", executable: "etcdctl" };
pub const ETCDCTL_3_4: Tool = Tool { package: "etcd", version: "3.4.16", executable: "etcdctl" };
/// Debian's release is too old to compare raft terms.
pub const PATRONI: Tool = Tool { package: "patroni", version: "4.1.5", executable: "patroni" };
pub const PSQL: Tool = Tool { package: "postgresql", version: "18.6", executable: "psql" };
pub const TRAEFIK: Tool = Tool { package: "traefik", version: "3.6.12", executable: "traefik" };
pub const VAULT: Tool = Tool { package: "vault", version: "1.19.0", executable: "vault" };

pub const ALL: [Tool; 7] = [COREDNS, ETCDCTL_3_3, ETCDCTL_3_4, PATRONI, PSQL, TRAEFIK, VAULT];

/// An executable in `programs/PACKAGE-VERSION/bin` below the target directory.
#[derive(Clone, Copy)]
pub struct Tool {
    package: &'static str,
    pub version: &'static str,
    executable: &'static str,
}

impl Tool {
    /// The directory that holds the package's `bin`.
    pub fn prefix(self) -> PathBuf {
        self.path().ancestors().nth(2).unwrap().to_owned()
    }

    pub fn path(self) -> PathBuf {
        self.find().expect("the case is skipped without its tools")
    }

    pub fn command(self, home: &Path) -> Command {
        isolated_command(self.path(), home)
    }

    fn find(self) -> Option<PathBuf> {
        provided(&format!("programs/{}-{}/bin/{}", self.package, self.version, self.executable))
    }
}

/// The reason to skip, if a package is not installed.
pub fn missing() -> Option<String> {
    if !cfg!(target_arch = "x86_64") {
        return Some("the programs are installed only on x86-64".to_owned());
    }
    let tool = ALL.into_iter().find(|tool| tool.find().is_none())?;
    Some(format!("no {} {}; run `cargo xtask test --all`", tool.package, tool.version))
}

/// A command that runs in `home` and inherits only `PATH`, so that no proxy or credential of the developer applies.
pub fn isolated_command(program: impl AsRef<OsStr>, home: &Path) -> Command {
    let mut command = Process::command(program);
    command.env_clear().env("PATH", env::var_os("PATH").unwrap_or_default());
    command.env("HOME", home).current_dir(home);
    command
}
