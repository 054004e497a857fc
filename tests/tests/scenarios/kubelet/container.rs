//! A program as process 1, with its own root, host name and user, in the network of its pod.
//!
//! `unshare` makes the namespaces and starts the test program in them, which sets up the mounts and
//! is then replaced by the container's command.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader};
use std::os::unix::fs::{chroot, symlink};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use quorate_tests::Server;
use rustix::mount::{MountFlags, mount, mount_bind_recursive, mount_remount};
use rustix::process::{Pid, Signal, kill_process};

use super::SHARED;
use super::network::Link;
use super::sandbox::STATE;
use super::spec::{Mount, Spec};

/// The variable that holds a [`Plan`].
const PLAN: &str = "QUORATE_SCENARIO_CONTAINER";
const PROGRAMS: &str = "/usr/local/bin";
/// The image's symlinks to its programs.
const LINKS: [(&str, &str); 5] = [
    ("boot", "quorate"),
    ("discovery", "quorate"),
    ("etcd", "quorate"),
    ("etcdctl", "quoratectl"),
    ("etcdutl", "quoratectl"),
];
/// Host directories that a container gets read-only, for libraries and a shell.
const SYSTEM: [&str; 7] =
    ["/bin", "/lib", "/lib64", "/usr/bin", "/usr/lib", "/dev", "/etc/resolv.conf"];

pub(super) struct Container {
    unshare: Child,
    pub pid: Pid,
    env: Vec<(String, String)>,
    user: u32,
}

#[derive(serde::Deserialize, serde::Serialize)]
struct Plan {
    hostname: String,
    command: Vec<String>,
    env: Vec<(String, String)>,
    mounts: Vec<Mount>,
    user: u32,
    root_is_read_only: bool,
}

impl Container {
    /// Returns when the mounts are made.
    pub fn start(hostname: &str, spec: Spec, link: Link, volume: &Path, log: File) -> Self {
        let Spec { command, user, root_is_read_only, .. } = spec;
        let mut env = vec![
            ("PATH".to_owned(), format!("{PROGRAMS}:/usr/bin:/bin")),
            ("HOSTNAME".to_owned(), hostname.to_owned()),
        ];
        env.extend(spec.env);
        let mut mounts = image();
        for (source, target) in [(SHARED.into(), SHARED.into()), (volume.into(), spec.volume_path)]
        {
            mounts.push(Mount { source, target, is_read_only: false });
        }
        mounts.extend(spec.mounts);
        let hostname = hostname.to_owned();
        let plan = Plan { hostname, command, env, mounts, user, root_is_read_only };
        let mut unshare = Command::new("nsenter")
            .arg(format!("--net=/run/netns/{}", link.namespace()))
            .args(["unshare", "--mount", "--uts", "--pid", "--fork", "/proc/1/exe"])
            .env(PLAN, serde_json::to_string(&plan).unwrap())
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(log)
            .spawn()
            .unwrap();
        let mut line = String::new();
        BufReader::new(unshare.stdout.take().unwrap()).read_line(&mut line).unwrap();
        let pid = line.trim().parse().ok().and_then(Pid::from_raw);
        Self { unshare, pid: pid.expect("the container starts"), env: plan.env, user }
    }

    pub fn signal(&self, signal: Signal) {
        // Fails only if the process has already exited.
        let _ = kill_process(self.pid, signal);
        // Some releases of `unshare` stop when their child does.
        if [Signal::CONT, Signal::KILL].contains(&signal) {
            let _ = kill_process(Pid::from_child(&self.unshare), Signal::CONT);
        }
    }

    pub fn kill(mut self) {
        self.signal(Signal::KILL);
        self.unshare.wait().unwrap();
    }

    /// The exit code, if the container has exited; 128 plus the signal number if it was killed.
    pub fn exit_code(&mut self) -> Option<i32> {
        let status = self.unshare.try_wait().unwrap()?;
        status.code().or(status.signal().map(|signal| 128 + signal))
    }

    /// A command that runs its arguments inside this container.
    pub fn exec(&self) -> Command {
        let mut command = Command::new("nsenter");
        command.arg(format!("--target={}", self.pid.as_raw_nonzero()));
        command.args(["--net", "--mount", "--uts", "--pid", "--root", "--wd"]);
        command.args([format!("--setuid={}", self.user), format!("--setgid={}", self.user)]);
        command.env_clear().envs(self.env.clone());
        command
    }
}

fn image() -> Vec<Mount> {
    static MEMBER: std::sync::LazyLock<PathBuf> =
        std::sync::LazyLock::new(|| Server::ours().unwrap().path);
    let tool = MEMBER.with_file_name("quoratectl");
    let programs = [(MEMBER.clone(), "quorate"), (tool, "quoratectl")];
    let programs = programs.map(|(path, name)| (path, format!("{PROGRAMS}/{name}")));
    let system = SYSTEM.map(|path| (PathBuf::from(path), path.to_owned()));
    let present = system.into_iter().chain(programs).filter(|(source, _)| source.exists());
    present.map(|(source, target)| Mount { source, target, is_read_only: true }).collect()
}

/// The child side of [`Container::start`]. In that child it does not return.
pub fn become_container_if_asked() {
    let Ok(plan) = std::env::var(PLAN) else { return };
    assert_eq!(std::process::id(), 1, "a container has namespaces of its own");
    let plan: Plan = serde_json::from_str(&plan).unwrap();
    // This /proc is still the sandbox's, so it shows the PID that the kubelet sees.
    let pid = fs::read_link("/proc/self").unwrap();
    fs::write("/proc/sys/kernel/hostname", &plan.hostname).unwrap();
    enter_root(&plan).unwrap();
    println!("{}", pid.display());
    let mut command = Command::new(&plan.command[0]);
    command.args(&plan.command[1..]).env_clear().envs(plan.env).stdout(io::stderr());
    let error = command.current_dir("/").uid(plan.user).gid(plan.user).exec();
    eprintln!("{}: {error}", plan.command[0]);
    std::process::exit(127);
}

fn enter_root(plan: &Plan) -> io::Result<()> {
    let root = Path::new(STATE).join("root");
    let inside = |path: &str| root.join(path.trim_start_matches('/'));
    fs::create_dir_all(&root)?;
    mount("none", &root, "tmpfs", MountFlags::empty(), c"mode=755")?;
    for directory in ["/proc", "/tmp", "/etc", PROGRAMS] {
        fs::create_dir_all(inside(directory))?;
    }
    std::os::unix::fs::chown(inside("/tmp"), Some(plan.user), None)?;
    mount("none", inside("/proc"), "proc", MountFlags::empty(), None)?;
    fs::write(inside("/etc/hosts"), "127.0.0.1 localhost\n")?;
    for (name, program) in LINKS {
        symlink(program, inside(PROGRAMS).join(name))?;
    }
    for mount in &plan.mounts {
        bind(mount, &inside(&mount.target))?;
    }
    mount("none", inside("/dev/shm"), "tmpfs", MountFlags::empty(), None)?;
    if plan.root_is_read_only {
        mount_remount(&root, MountFlags::BIND | MountFlags::RDONLY, "")?;
    }
    chroot(root)
}

fn bind(mount: &Mount, target: &Path) -> io::Result<()> {
    if mount.source.is_dir() {
        fs::create_dir_all(target)?;
    } else if !target.exists() {
        fs::create_dir_all(target.parent().unwrap())?;
        File::create(target)?;
    }
    mount_bind_recursive(&mount.source, target)?;
    if mount.is_read_only {
        mount_remount(target, MountFlags::BIND | MountFlags::RDONLY, "")?;
    }
    Ok(())
}
