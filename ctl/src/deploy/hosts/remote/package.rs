//! Checks and installs the Debian package. Nothing here stops a member.

use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::time::Duration;

use json_types::phrases::UNRECOGNIZED_KEY;

use super::command::{Command, last_lines};
use super::files::{Readers, in_etc, replace};
use super::{DATA, Remote, SPARE_BYTES};
use crate::deploy::hosts::deadline::Deadline;
use crate::deploy::tls::files::failed;
use crate::model::failure::Failure;

const STAGE: &str = "/var/lib/quorate-cluster";
const STAGED_PACKAGE: &str = "/var/lib/quorate-cluster/quorate.deb";
const UNPACKED: &str = "/var/lib/quorate-cluster/unpacked";
/// Holds the checksum of the package with which the member was started.
pub(super) const INSTALLED: &str = "/var/lib/quorate-cluster/installed";

/// The control archive is at the start of a package, and has a few KiB.
const HEADER_BYTES_MAX: u64 = 256 << 10;

/// How long another package manager may hold apt's lock.
const APT_LOCK_MAX: Duration = Duration::from_secs(120);

/// What a package says about itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PackageFields {
    pub version: String,
    /// The package and its unpacked files together.
    space_bytes: u64,
}

/// Which `quorate` and `quoratectl` to run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Programs {
    Installed,
    /// Those of [`Remote::unpack_package`].
    Unpacked,
}

impl Programs {
    pub(super) fn path(self, name: &str) -> String {
        match self {
            Self::Installed => format!("/usr/bin/{name}"),
            Self::Unpacked => format!("{UNPACKED}/usr/bin/{name}"),
        }
    }
}

pub(super) fn record_installed(checksum: &str) -> Vec<Command> {
    replace(&[(INSTALLED.to_owned(), &format!("{checksum}\n"))], Readers::Root)
}

/// Neither the package nor needrestart may start or restart the member: the plan decides when.
fn unattended(words: &[&str]) -> Command {
    Command::new(words)
        .variable("DEBIAN_FRONTEND", "noninteractive")
        .variable("NEEDRESTART_SUSPEND", "1")
        .variable("QUORATE_START", "false")
        .variable("QUORATE_RESTART", "false")
        .long_running()
}

impl Remote {
    /// Reads a package's fields with the host's dpkg, which the workstation may lack.
    pub async fn inspect_package(&self, path: &Path) -> Result<PackageFields, Failure> {
        let unreadable = |error| failed("read", path, &error);
        let file = File::open(path).map_err(unreadable)?;
        let file_bytes = file.metadata().map_err(unreadable)?.len();
        let mut header = Vec::new();
        file.take(HEADER_BYTES_MAX).read_to_end(&mut header).map_err(unreadable)?;
        let [apt] = self.query([Command::new(&["test", "-x", "/usr/bin/apt-get"])]).await?;
        if !apt.is_success() {
            return Err(self.failure(
                "it has no apt-get; install the release archive, and remove package from cluster.yaml",
            ));
        }
        let show = Command::new(&["env", "TMPDIR=/run", "dpkg-deb", "--show"])
            .args(&["--showformat=${Package} ${Version} ${Installed-Size}", "/dev/stdin"]);
        let wrong = |cause: &str| {
            let path = path.display();
            Failure::Other(format!("{path} is not Quorate's Debian package ({cause})"))
        };
        let fields = match self.run_with_bytes(&show, &header).await {
            Err(error @ Failure::OnHost { .. }) => return Err(wrong(&error.to_string())),
            outcome => outcome?,
        };
        let words: Vec<&str> = fields.split_whitespace().collect();
        let ["quorate", version, installed_kib] = words[..] else { return Err(wrong(&fields)) };
        let installed_kib: u32 = self.parse("the package's size", installed_kib)?;
        let space_bytes = file_bytes + u64::from(installed_kib) * 1024;
        Ok(PackageFields { version: version.to_owned(), space_bytes })
    }

    /// Compares two versions by Debian's rules.
    pub async fn is_older(&self, version: &str, other: &str) -> Result<bool, Failure> {
        let compare = Command::new(&["dpkg", "--compare-versions", version, "lt", other]);
        let [output] = self.query([compare]).await?;
        match output.code {
            0 => Ok(true),
            1 => Ok(false),
            _ => Err(self.failure(output.cause())),
        }
    }

    pub async fn upload_package(&self, path: &Path, fields: &PackageFields) -> Result<(), Failure> {
        self.discard_package().await?;
        for place in [STAGE, "/usr/bin"] {
            self.check_space(place, fields.space_bytes + SPARE_BYTES, "the package").await?;
        }
        self.run(Command::new(&["mkdir", "-p", STAGE])).await?;
        self.upload(path, STAGED_PACKAGE, Command::new).await
    }

    /// Fails if apt would refuse the uploaded package. Unlike a simulation, a download needs apt's lock.
    pub async fn check_package(&self, wait: Duration) -> Result<(), Failure> {
        self.apt_install(&["--download-only"], wait).await
    }

    /// Installs the uploaded package. A running member goes on with its old program.
    pub async fn install_package(&self, wait: Duration) -> Result<(), Failure> {
        self.apt_install(&[], wait).await?;
        self.run(Command::new(&["rm", "-f", INSTALLED, STAGED_PACKAGE])).await.map(drop)
    }

    /// Records an installation after which no member needs a restart.
    pub async fn record_package(&self, checksum: &str) -> Result<(), Failure> {
        self.run_all(&record_installed(checksum)).await.map(drop)
    }

    async fn apt_install(&self, flags: &[&str], wait: Duration) -> Result<(), Failure> {
        let install = unattended(&["apt-get", "install", "--yes", "--quiet", "--reinstall"])
            .args(&["--no-remove", "--allow-downgrades", "-o", "Dpkg::Options::=--force-confold"])
            .args(&["-o", "DPkg::Lock::Timeout=3", STAGED_PACKAGE])
            .args(flags);
        let mut deadline = Deadline::after(wait.min(APT_LOCK_MAX));
        let mut has_repaired = false;
        loop {
            let [output] = self.query([install.clone()]).await?;
            if output.is_success() {
                return Ok(());
            }
            if output.stderr.contains("dpkg was interrupted") && !has_repaired {
                let repair = unattended(&["dpkg", "--force-confold", "--configure", "--pending"]);
                self.query([repair]).await?;
                has_repaired = true;
                continue;
            }
            let is_locked = ["Could not get lock", "another process using it"]
                .iter()
                .any(|text| output.stderr.contains(text));
            if !is_locked || !deadline.pause(&format!("{}: apt is locked", self.host)).await {
                let cause = last_lines(&format!("{}{}", output.stdout, output.stderr));
                return Err(self.failure(format!(
                    "apt refuses the package; repair apt there, and run the command again:\n{cause}"
                )));
            }
        }
    }

    /// Unpacks the uploaded package, so that its programs can check their settings before the installation.
    pub async fn unpack_package(&self) -> Result<(), Failure> {
        self.run(Command::new(&["dpkg-deb", "--extract", STAGED_PACKAGE, UNPACKED])).await.map(drop)
    }

    pub async fn discard_unpacked(&self) -> Result<(), Failure> {
        self.run(Command::new(&["rm", "-rf", UNPACKED])).await.map(drop)
    }

    pub async fn discard_package(&self) -> Result<(), Failure> {
        self.run(Command::new(&["rm", "-rf", STAGED_PACKAGE, UNPACKED])).await.map(drop)
    }

    /// Fails if the member would not start with these settings. The files that they name must exist.
    pub async fn check_settings(&self, programs: Programs, settings: &str) -> Result<(), Failure> {
        let staged = in_etc("quorate.yaml.staged");
        let create = Command::new(&["install", "-d", "--mode=700", DATA, "/var/log/quorate"]);
        self.run(create.args(&["--owner=quorate", "--group=quorate"])).await?;
        self.replace_files(&[(staged.clone(), settings)], Readers::Member, Vec::new()).await?;
        // The check would take the ports of a member that waits to join for another program's.
        let check = Command::unprivileged(&[&programs.path("quorate"), "check"])
            .args(&["--config-file", &staged])
            .variable("QUORATE_CHECK_SOCKETS", "false");
        let [report, _] = self.query([check, Command::new(&["rm", "-f", &staged])]).await?;
        if !report.is_success() {
            return Err(self.failure(report.cause()));
        }
        // A member only warns about a misspelled setting.
        let mut lines = report.stderr.lines().chain(report.stdout.lines());
        if let Some(warning) = lines.find(|line| line.contains(UNRECOGNIZED_KEY)) {
            return Err(self.failure(format!("{warning}\ncorrect the setting in cluster.yaml")));
        }
        Ok(())
    }
}
