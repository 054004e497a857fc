//! Test fixture: an etcd server, and helpers to run quoratectl and etcdctl against it.

use std::ffi::OsString;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use quorate_tests::{Port, Process, eventually_blocking};
use tempfile::TempDir;

use crate::etcdctl::running::Running;

/// The path of the `quoratectl` binary.
pub const QUORATECTL: &str = env!("CARGO_BIN_EXE_quoratectl");

/// A command line that takes longer is considered hung.
const LINE_SECONDS_MAX: &str = "20";

/// Shell functions for command lines: `ctl` runs the tool, `text` expands escapes, and `masked` hides output that
/// differs between runs.
const PRELUDE: &str = r#"
ctl() { timeout -k 1 "$SECONDS_MAX" "$CTL" "$@"; }
text() { printf "$1"; }
masked() {
    sed -E 's/((evi|er)sion"?:? ?:? ?)[0-9]+/\1N/g; s/[0-9a-f]{15,}|[0-9]{12,}/ID/g; s/(aining\(|"ttl":)[0-9]+/\1N/g
        s/"(ResponsePut|response_put)"/put/g; s/"(ResponseRange|response_range)"/range/g
        s/"(ResponseDeleteRange|response_delete_range)"/delete/g'
}
"#;

/// A running server.
pub struct Fixture {
    _server: Process,
    _ports: [Port; 2],
    directory: TempDir,
    /// The server's client address.
    pub endpoint: String,
    etcdctl: PathBuf,
}

impl Fixture {
    /// Starts a server. Cases that call it are skipped when [`missing`] gives a reason.
    pub fn start() -> Self {
        Self::start_as("http", |_| Vec::new())
    }

    /// Starts a server with this client URL scheme. `flags` builds extra flags from the working directory.
    pub fn start_as(scheme: &str, flags: impl Fn(&Path) -> Vec<String>) -> Self {
        let (etcd, etcdctl) =
            etcd().zip(etcdctl()).expect("the test is skipped without etcd and etcdctl");
        let directory = tempfile::tempdir().unwrap();
        let ports = [Port::claim(), Port::claim()];
        let [endpoint, peer] = ports.each_ref().map(Port::address);
        let mut command = serve(&etcd, directory.path(), &format!("{scheme}://{endpoint}"), &peer);
        command.args(flags(directory.path()));
        let mut server = Process::start(&mut command, &directory.path().join("etcd.log"));
        eventually_blocking("etcd accepts clients", || {
            server.assert_running();
            TcpStream::connect(&endpoint).is_ok()
        });
        Self { _server: server, _ports: ports, directory, endpoint, etcdctl }
    }

    /// The working directory of command lines.
    pub fn directory(&self) -> &Path {
        self.directory.path()
    }

    /// Runs a command line with quoratectl.
    pub fn run(&self, line: &str) -> Output {
        self.run_with(Path::new(QUORATECTL), line)
    }

    /// Starts quoratectl in the background.
    pub fn start_tool(&self, words: &[&str]) -> Running {
        let mut command = Command::new("timeout");
        command.args([LINE_SECONDS_MAX, QUORATECTL]).args(words).current_dir(self.directory());
        Running::start(command.env("ETCDCTL_ENDPOINTS", &self.endpoint))
    }

    /// Runs a command line with both tools and describes the difference, if any.
    pub fn difference(&self, line: &str) -> Option<String> {
        let theirs = self.run_etcdctl(line);
        let ours = self.run(line);
        let same = theirs.stdout == ours.stdout
            && theirs.status.code() == ours.status.code()
            && extends_message(&error_line(&ours), &error_line(&theirs));
        (!same).then(|| {
            format!("$ {line}\n--- etcdctl\n{}\n--- ours\n{}", shown(&theirs), shown(&ours))
        })
    }

    /// Runs a line with etcdctl.
    pub fn run_etcdctl(&self, line: &str) -> Output {
        self.run_with(&self.etcdctl, line)
    }

    fn run_with(&self, tool: &Path, line: &str) -> Output {
        let mut command = Command::new("sh");
        command.arg("-c").arg(format!("{PRELUDE}{line}")).current_dir(self.directory());
        for (name, _) in std::env::vars_os() {
            if name.to_string_lossy().starts_with("ETCDCTL_") {
                command.env_remove(name);
            }
        }
        command.env("CTL", tool).env("SECONDS_MAX", LINE_SECONDS_MAX);
        command.env("ETCDCTL_ENDPOINTS", &self.endpoint).env("ENDPOINT", &self.endpoint);
        command.stdin(Stdio::null()).output().unwrap()
    }
}

/// The reason to skip tests that need a server, if any.
pub fn missing() -> Option<String> {
    etcd().zip(etcdctl()).is_none().then(|| "etcd and etcdctl are not installed".to_owned())
}

/// The path of the reference etcd.
pub fn etcd() -> Option<PathBuf> {
    tool("QUORATE_TEST_REFERENCE", "etcd")
}

/// The path of the reference etcdctl.
pub fn etcdctl() -> Option<PathBuf> {
    tool("QUORATE_TEST_ETCDCTL", "etcdctl")
}

/// The program in the environment variable, or else the one on the PATH.
fn tool(variable: &str, name: &str) -> Option<PathBuf> {
    let first = |paths: OsString| std::env::split_paths(&paths).next();
    std::env::var_os(variable).and_then(first).or_else(|| find(name))
}

/// A program on the PATH.
pub fn find(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH")?;
    std::env::split_paths(&path).map(|place| place.join(name)).find(|path| path.is_file())
}

fn serve(etcd: &Path, directory: &Path, client: &str, peer: &str) -> Command {
    let mut command = Process::command(etcd);
    command.args(["--name", "m1", "--data-dir"]).arg(directory.join("data"));
    command.arg(format!("--listen-client-urls={client}"));
    command.arg(format!("--advertise-client-urls={client}"));
    command.arg(format!("--listen-peer-urls=http://{peer}"));
    command.arg(format!("--initial-advertise-peer-urls=http://{peer}"));
    command.arg(format!("--initial-cluster=m1=http://{peer}")).arg("--unsafe-no-fsync");
    command
}

/// The error line on stderr, without the logs and help that etcd's tools print around it.
pub fn error_line(output: &Output) -> String {
    let text = String::from_utf8_lossy(&output.stderr);
    let line = text.lines().rfind(|line| line.starts_with("Error: "));
    line.unwrap_or_default().to_owned()
}

/// Whether quoratectl's message starts with etcdctl's; it may add a remedy.
fn extends_message(ours: &str, theirs: &str) -> bool {
    ours.starts_with(theirs.trim_end_matches('.')) && ours.is_empty() == theirs.is_empty()
}

fn shown(output: &Output) -> String {
    let stdout = output.stdout.escape_ascii().to_string().replace("\\n", "\n");
    format!("{stdout}{}[{:?}]", String::from_utf8_lossy(&output.stderr), output.status.code())
}
