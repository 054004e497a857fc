//! Network, mount and PID namespaces around one case.
//!
//! The case runs as PID 1 and keeps its files on a tmpfs, so the kernel cleans up everything however the case ends. No
//! network interface leads outside.

use std::process::Command;
use std::sync::OnceLock;
use std::{env, fs};

use rustix::mount::{MountFlags, mount, mount_bind};

/// Where the kubelet keeps its files.
pub const STATE: &str = "/run/kubelet";
/// Set for the process that runs inside.
const INSIDE: &str = "QUORATE_SCENARIO_SANDBOX";

/// Why the namespaces cannot be made here, if they cannot.
pub fn unavailable() -> Option<String> {
    static WORKS: OnceLock<bool> = OnceLock::new();
    let works = WORKS.get_or_init(|| {
        let trial = "ip link add name one type veth peer name two".split(' ');
        is_inside() || unshared().args(trial).output().is_ok_and(|output| output.status.success())
    });
    (!works).then(|| "needs root, network namespaces, util-linux and iproute2".to_owned())
}

pub fn is_inside() -> bool {
    env::var_os(INSIDE).is_some() && std::process::id() == 1
}

/// Runs this program again for one case, inside. It inherits no proxy and no `KUBERNETES_*`.
pub fn run(case: &str) {
    let inherited = env::vars().filter(|(name, _)| name == "PATH" || name.starts_with("QUORATE_"));
    let mut command = unshared();
    command.arg(env::current_exe().unwrap()).args(["--exact", case]);
    command.env_clear().envs(inherited).env(INSIDE, "1").env("TMPDIR", super::SHARED);
    // The runner inside would print a second summary.
    let status = command.stdout(std::process::Stdio::null()).status().unwrap();
    assert!(status.success(), "{case} failed");
}

/// Hides the machine's /run, with its sockets, and its resolver.
pub(super) fn prepare() {
    assert!(is_inside(), "this would change the mounts of the machine");
    let resolver = fs::canonicalize("/etc/resolv.conf").unwrap();
    mount("none", "/run", "tmpfs", MountFlags::empty(), c"mode=755").unwrap();
    fs::create_dir(STATE).unwrap();
    fs::create_dir(super::SHARED).unwrap();
    mount("none", super::SHARED, "tmpfs", MountFlags::empty(), c"mode=777").unwrap();
    if resolver.starts_with("/run") {
        fs::create_dir_all(resolver.parent().unwrap()).unwrap();
        fs::write(&resolver, "").unwrap();
    }
    let ours = format!("{STATE}/resolv.conf");
    fs::write(&ours, super::dns::resolv_conf()).unwrap();
    mount_bind(ours, resolver).unwrap();
}

fn unshared() -> Command {
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "KILL", "unshare", "--net", "--mount", "--pid"]);
    command.args(["--fork", "--kill-child", "--mount-proc"]);
    command
}
