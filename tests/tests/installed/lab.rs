//! An operator's workstation and empty hosts, each in namespaces of its own, on a private network.
//!
//! The hosts run the real systemd, sshd, sudo, apt and dpkg. Only `cargo` is a stand-in; the scripts in `lab/` describe it.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use quorate_tests::{Server, etcdctl, eventually};
use rustix::fs::{Access, access};
use tempfile::TempDir;

use crate::installed::system::{self, program};

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/installed/lab");
pub const CHECKOUT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// Names the `quorate` of the newest release. Its `quoratectl` is in the same directory.
pub const EARLIER_BINARY: &str = "QUORATE_TEST_EARLIER_BINARY";

/// Ends a script that waits forever, so that the test fails with the script's output.
const SCRIPT_TIMEOUT: &str = "300s";

/// The namespaces of the workstation, as flags of `unshare` and `nsenter`.
const NAMESPACES: [&str; 3] = ["--mount", "--net", "--pid"];

/// Why there can be no workstation here, if so.
pub fn missing_workstation() -> Option<String> {
    if let Some(reason) = missing_program(&["bash", "curl", "ip", "nsenter", "timeout", "unshare"])
    {
        return Some(reason);
    }
    let mut probe = Command::new("unshare");
    let probe = probe.args(NAMESPACES).args(["--fork", "--mount-proc", "true"]).output();
    let may_unshare = probe.is_ok_and(|output| output.status.success());
    (!may_unshare).then(|| "this user may not create namespaces".to_owned())
}

/// Why no host can boot here, if so.
pub fn missing_hosts() -> Option<String> {
    let no_cgroup = || own_cgroup().is_none().then(|| "no writable cgroup2 hierarchy".to_owned());
    system::missing()
        .or_else(missing_workstation)
        .or_else(|| missing_program(&["apt-get", "deb-systemd-helper", "scp", "systemctl"]))
        .or_else(no_sshd)
        .or_else(no_cgroup)
}

/// Where `cargo xtask test --all` unpacks the programs that only the hosts get.
fn host_tools() -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("host-tools")
}

fn no_sshd() -> Option<String> {
    let is_there =
        ["usr/sbin/sshd", "usr/bin/sudo"].iter().all(|path| host_tools().join(path).exists());
    (!is_there).then(|| "no sshd and sudo for the hosts; run cargo xtask test --all".to_owned())
}

/// Names the first of these programs that is not installed.
pub fn missing_program(names: &[&str]) -> Option<String> {
    let name = names.iter().find(|name| program(name).is_none())?;
    Some(format!("no {name} on this machine"))
}

/// This process's cgroup, if cgroups can be created in it.
fn own_cgroup() -> Option<PathBuf> {
    let mounts = fs::read_to_string("/proc/mounts").ok()?;
    let mount = mounts.lines().find(|line| line.contains(" cgroup2 "))?.split(' ').nth(1)?;
    let cgroups = fs::read_to_string("/proc/self/cgroup").ok()?;
    let own = Path::new(mount).join(cgroups.lines().find_map(|line| line.strip_prefix("0::/"))?);
    access(&own, Access::WRITE_OK).is_ok().then_some(own)
}

/// A running workstation and its hosts. Dropping it kills all their processes.
pub struct Lab {
    workstation: Child,
    /// The workstation's PID 1, as this process sees it.
    pid: String,
    directory: TempDir,
    /// The parent of the hosts' cgroups, which systemd needs.
    cgroup: Option<PathBuf>,
    addresses: &'static [&'static str],
}

impl Lab {
    /// Starts a workstation, and boots a host at each address in 10.0.0.0/24.
    pub async fn start(addresses: &'static [&'static str]) -> Self {
        let directory = tempfile::Builder::new().prefix("quorate-lab").tempdir().unwrap();
        let cgroup = (!addresses.is_empty())
            .then(|| own_cgroup().unwrap().join(directory.path().file_name().unwrap()));
        for name in ["bin", "home"] {
            fs::create_dir(directory.path().join(name)).unwrap();
        }
        if let Some(etcdctl) = etcdctl() {
            std::os::unix::fs::symlink(etcdctl, directory.path().join("bin/etcdctl")).unwrap();
        }
        let mut command = command("unshare", directory.path());
        command.envs(cgroup.iter().map(|cgroup| ("LAB_CGROUP", cgroup)));
        command.args(NAMESPACES).args(["--fork", "workstation"]).args(addresses);
        let mut workstation = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let pid = BufReader::new(workstation.stdout.take().unwrap()).lines().next();
        let pid = pid.expect("the workstation starts").unwrap();
        let lab = Self { workstation, pid, directory, cgroup, addresses };
        for address in addresses {
            let is_up = format!("ssh root@{address} systemctl is-system-running");
            eventually("the host has booted", async || lab.try_run(&is_up).ok()).await;
        }
        lab
    }

    /// Runs a script on the workstation, and returns its output. Panics if one of its commands fails.
    pub fn run(&self, script: &str) -> String {
        self.try_run(script).unwrap_or_else(|output| panic!("{script}\nfailed:\n{output}"))
    }

    /// Like [`Self::run`], with the cluster's endpoints and the certificate of its user root.
    pub fn run_as_root(&self, script: &str) -> String {
        self.run(&format!("source tls/root.env\n{script}"))
    }

    /// Runs a script on a host, as a user who has sudo.
    pub fn run_on(&self, host: &str, script: &str) -> String {
        let quoted = |text: &str| format!("'{}'", text.replace('\'', r"'\''"));
        let command = format!("bash -euo pipefail -c {}", quoted(script));
        self.run(&format!("ssh {host} {}", quoted(&command)))
    }

    /// Starts a script that keeps its terminal, with its output in the file `log`.
    pub fn spawn(&self, script: &str, log: &str) {
        self.run(&format!("{{\n{script}\n}} &>{log} &"));
    }

    /// Repeats a script until it succeeds, and returns its output.
    pub async fn until(&self, script: &str) -> String {
        eventually(script, async || self.try_run(script).ok()).await
    }

    /// Runs a script in bash, with `lab/functions.sh`, up to the first failing command. Both streams are in the result.
    pub fn try_run(&self, script: &str) -> Result<String, String> {
        // Not a pipe, which the script's background processes would keep open.
        let log = tempfile::NamedTempFile::new_in(self.directory.path()).unwrap();
        let stream = File::options().append(true).open(log.path()).unwrap();
        let mut command = command("nsenter", self.directory.path());
        command.args(["--target", &self.pid]).args(NAMESPACES);
        command.args(["timeout", SCRIPT_TIMEOUT, "bash", "-euo", "pipefail", "-c"]);
        command.arg(format!("cd; source functions.sh\n{script}")).stdin(Stdio::null());
        let status = command.stdout(stream.try_clone().unwrap()).stderr(stream).status().unwrap();
        let output = String::from_utf8_lossy(&fs::read(log.path()).unwrap()).into_owned();
        if status.success() { Ok(output) } else { Err(output) }
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        for address in self.addresses.iter().filter(|_| std::thread::panicking()) {
            let journal =
                self.try_run(&format!("ssh root@{address} journalctl --unit=quorate* --lines=30"));
            eprintln!("--- {address}\n{}", journal.unwrap_or_else(|output| output));
        }
        // Closes the workstation's standard input, and returns when all its processes are gone.
        let _ = self.workstation.wait();
        if let Some(cgroup) = &self.cgroup {
            let _ = Command::new("find").arg(cgroup).args(["-type", "d", "-delete"]).status();
        }
    }
}

/// A command with the workstation's environment.
fn command(name: &str, lab: &Path) -> Command {
    let mut command = Command::new(program(name).unwrap());
    let path = format!("{SCRIPTS}:{0}/home/.cargo/bin:{0}/bin:/usr/sbin:/usr/bin", lab.display());
    command.env_clear().env("PATH", path).env("HOME", lab.join("home"));
    command.env("LAB", lab).env("LAB_CHECKOUT", CHECKOUT).env("LAB_HOST_TOOLS", host_tools());
    command.env("LAB_PROGRAMS", Server::ours().unwrap().path.parent().unwrap());
    for name in [system::PACKAGE, EARLIER_BINARY] {
        command.envs(std::env::var_os(name).map(|path| (name, path)));
    }
    command
}
