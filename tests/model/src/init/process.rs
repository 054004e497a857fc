//! One process of a service: what systemd sets up before it runs the program.

use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::environment::{Variables, bind_to_machine_address, command};
use super::unit_file::UnitFile;

/// Exit code when the mount namespace cannot be set up (systemd.exec(5)).
pub(super) const EXIT_NAMESPACE: i32 = 226;
/// Exit code of a process whose program cannot be run.
pub(super) const EXIT_EXEC: i32 = 203;

/// Part of util-linux.
const SETPRIV: &str = "/usr/bin/setpriv";

/// Settings whose paths must exist, unless prefixed with `-`.
const PATHS: &[&str] = &["ReadWritePaths", "ReadOnlyPaths", "InaccessiblePaths", "BindPaths"];

/// The service that a process belongs to.
pub(super) struct Owner<'a> {
    pub name: &'a str,
    pub unit: &'a UnitFile,
    pub root: &'a Path,
    pub address: &'a str,
}

impl Owner<'_> {
    /// Builds the command for an `Exec...=` line. The flag is true if its failure is to be ignored.
    pub(super) fn prepare(
        &self,
        line: &str,
        variables: &Variables,
    ) -> Result<(Command, bool), String> {
        let (words, may_fail) = command(line, self.name, variables)?;
        let words = [self.capability_limit(), words].concat();
        let log = self.root.join("var").join(format!("{}.log", self.name));
        let log = std::fs::OpenOptions::new()
            .create(true)
            .append(true)
            .open(&log)
            .map_err(|error| format!("{}: {error}", log.display()))?;
        let errors = log.try_clone().map_err(|error| error.to_string())?;
        let home = |text: &String| bind_to_machine_address(text, self.address);
        let mut command = Command::new(&words[0]);
        command
            .args(words[1..].iter().map(home))
            .env_clear()
            .envs(variables.iter().map(|(key, value)| (key, home(value))))
            .current_dir(self.working_directory())
            .stdin(Stdio::null())
            .stdout(log)
            .stderr(errors)
            .process_group(0);
        Ok((command, may_fail))
    }

    /// The command prefix that applies `CapabilityBoundingSet=` to a service that runs as root. Empty if the simulator
    /// is not root, and so has no capabilities to take away.
    fn capability_limit(&self) -> Vec<String> {
        let is_limited = self.unit.has("CapabilityBoundingSet") && self.unit.last("User").is_none();
        if !is_limited || !rustix::process::geteuid().is_root() {
            return Vec::new();
        }
        let names = self.unit.all("Service", "CapabilityBoundingSet").join(" ").to_lowercase();
        let kept: String =
            names.split_whitespace().map(|name| name.replace("cap_", ",+")).collect();
        vec![SETPRIV.into(), "--inh-caps=-all".into(), format!("--bounding-set=-all{kept}")]
    }

    /// A working directory prefixed with `-` may be missing.
    fn working_directory(&self) -> &Path {
        let text = self.unit.last("WorkingDirectory");
        let optional = text.and_then(|text| text.strip_prefix('-')).map(Path::new);
        match (optional, text) {
            (Some(path), _) if path.is_dir() => path,
            (Some(_), _) | (None, None) => self.root,
            (None, Some(text)) => Path::new(text),
        }
    }

    /// Returns a required path that does not exist. A command prefixed with `+` requires none.
    pub(super) fn missing_path(&self, line: &str) -> Option<PathBuf> {
        let bare = line.trim_start_matches(['-', '@', ':', '!', '|']);
        if bare.starts_with('+') {
            return None;
        }
        let lists = PATHS.iter().flat_map(|key| self.unit.all("Service", key));
        let paths = lists.flat_map(str::split_whitespace).filter(|path| !path.starts_with('-'));
        let paths =
            paths.map(|path| path.trim_start_matches('+').split(':').next().unwrap_or(path));
        paths.map(PathBuf::from).find(|path| !path.exists())
    }

    /// Creates the directories that systemd manages for the service.
    pub(super) fn make_directories(&self) {
        for (key, below) in [
            ("RuntimeDirectory", "run"),
            ("StateDirectory", "var/lib"),
            ("LogsDirectory", "var/log"),
        ] {
            let mode = self.unit.last(&format!("{key}Mode"));
            let mode = mode.and_then(|text| u32::from_str_radix(text, 8).ok()).unwrap_or(0o755);
            for name in self.unit.last(key).unwrap_or_default().split_whitespace() {
                let dir = self.root.join(below).join(name);
                // If this fails, the service reports its own error.
                let _ = std::fs::create_dir_all(&dir);
                let _ = std::fs::set_permissions(&dir, std::fs::Permissions::from_mode(mode));
            }
        }
    }
}
