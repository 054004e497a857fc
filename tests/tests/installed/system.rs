//! A minimal root directory for dpkg, the package's scripts and the member: no service manager, no /proc, no /dev.

use std::collections::BTreeSet;
use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use tempfile::TempDir;

/// The package to install, which `cargo xtask test --all` makes.
pub const PACKAGE: &str = "QUORATE_TEST_PACKAGE";

/// What the package's scripts call, and `setpriv`, which starts the member as its user.
const PROGRAMS: [&str; 9] =
    ["getent", "grep", "groupadd", "id", "install", "rmdir", "setpriv", "sh", "useradd"];

/// The package's dependencies, copied from the host.
const DEPENDENCIES: [&str; 3] = ["libc6", "libgcc-s1", "passwd"];

/// Directories to search for programs, including those not on an ordinary user's PATH.
const FOLDERS: [&str; 4] = ["/usr/bin", "/usr/sbin", "/bin", "/sbin"];

/// Directories of /usr that Debian also links at the top level.
const MERGED: [&str; 4] = ["bin", "lib", "lib64", "sbin"];

/// Why no package can be installed here, if so.
pub fn missing() -> Option<String> {
    if !rustix::process::geteuid().is_root() {
        return Some("only root may install packages".to_owned());
    }
    let programs = PROGRAMS.iter().chain(&["dpkg", "dpkg-query", "ldd", "chroot"]);
    if let Some(name) = programs.copied().find(|name| program(name).is_none()) {
        return Some(format!("no {name} on this machine"));
    }
    let is_named = std::env::var_os(PACKAGE).is_some();
    (!is_named).then(|| format!("no package in {PACKAGE}; cargo xtask test --all makes one"))
}

/// A minimal root directory, removed when dropped.
pub struct System {
    root: TempDir,
}

impl System {
    pub fn new() -> Self {
        let system = Self { root: tempfile::tempdir().unwrap() };
        // Else the package's own account could not enter it.
        fs::set_permissions(system.root.path(), Permissions::from_mode(0o755)).unwrap();
        for folder in MERGED {
            fs::create_dir_all(system.path("usr").join(folder)).unwrap();
            symlink(Path::new("usr").join(folder), system.path(folder)).unwrap();
        }
        for folder in ["etc", "run", "tmp", "var/lib/dpkg/info", "var/lib/dpkg/updates"] {
            fs::create_dir_all(system.path(folder)).unwrap();
        }
        fs::write(system.path("etc/passwd"), "root:x:0:0:root:/root:/bin/sh\n").unwrap();
        fs::write(system.path("etc/group"), "root:x:0:\n").unwrap();
        for name in PROGRAMS {
            let own = program(name).unwrap();
            system.bring_libraries(&own);
            fs::copy(own, system.path("usr/bin").join(name)).unwrap();
        }
        let known = done(Command::new("dpkg-query").arg("--status").args(DEPENDENCIES));
        fs::write(system.path("var/lib/dpkg/status"), known).unwrap();
        system
    }

    /// Resolves a relative path inside this root.
    pub fn path(&self, path: &str) -> PathBuf {
        self.root.path().join(path)
    }

    /// Runs dpkg on this root and returns its output.
    pub fn dpkg(&self, action: &str, what: &str) -> String {
        let mut command = Command::new("dpkg");
        // Otherwise dpkg would write to the host's log.
        command.arg(format!("--log={}", self.path("dpkg.log").display()));
        command.arg(format!("--root={}", self.root.path().display()));
        done(command.args([action, what]))
    }

    /// Installs the package under test, and the libraries that it depends on.
    pub fn install(&self) -> String {
        let package = std::env::var(PACKAGE).unwrap();
        let said = self.dpkg("--install", &package);
        self.bring_libraries(&self.path("usr/bin/quorate"));
        self.bring_libraries(&self.path("usr/bin/quoratectl"));
        said
    }

    /// A command that runs inside this root as `account`, with an empty environment. The process is killed when the
    /// starting thread exits.
    pub fn command(&self, account: &str, line: &str) -> Command {
        let mut command = Command::new(program("chroot").unwrap());
        let own = ["setpriv", "--clear-groups", "--pdeathsig=KILL"];
        command.arg(self.root.path()).args(own);
        command.args([format!("--reuid={account}"), format!("--regid={account}")]);
        command.arg("--").args(line.split_whitespace());
        command.env_clear().env("PATH", "/usr/bin").stdin(Stdio::null());
        command
    }

    fn bring_libraries(&self, program: &Path) {
        let said = done(Command::new("ldd").arg(program));
        let files: BTreeSet<&str> =
            said.split_whitespace().filter(|word| word.starts_with('/')).collect();
        for file in files {
            let place = self.path(file.trim_start_matches('/'));
            fs::create_dir_all(place.parent().unwrap()).unwrap();
            fs::copy(file, place).unwrap();
        }
    }
}

/// The path of a system program, if it is installed.
pub fn program(name: &str) -> Option<PathBuf> {
    FOLDERS.iter().map(|folder| Path::new(folder).join(name)).find(|path| path.is_file())
}

/// Runs a command that must succeed, and returns its output.
fn done(command: &mut Command) -> String {
    let Output { status, stdout, stderr } = command.output().unwrap();
    let errors = String::from_utf8_lossy(&stderr);
    assert!(status.success(), "{command:?}: {status}\n{errors}");
    String::from_utf8(stdout).unwrap()
}
