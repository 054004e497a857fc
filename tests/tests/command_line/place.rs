//! A directory and two ports for a member whose command line the test writes itself.

use std::path::PathBuf;
use std::process::Stdio;

use quorate_tests::{Port, Server};
use tempfile::TempDir;
use tokio::process::{Child, Command};

pub struct MemberSetup {
    pub directory: TempDir,
    pub client: Port,
    pub peer: Port,
}

impl MemberSetup {
    pub fn new() -> Self {
        let directory = tempfile::Builder::new().prefix("quorate-test-").tempdir().unwrap();
        Self { directory, client: Port::claim(), peer: Port::claim() }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// The required settings, as lines of a configuration file.
    pub fn settings(&self) -> String {
        let (client, peer) = (self.client.url(), self.peer.url());
        format!(
            "data-dir: {}\nlisten-client-urls: {client}\nadvertise-client-urls: {client}\n\
             listen-peer-urls: {peer}\ninitial-advertise-peer-urls: {peer}\n",
            self.path("data").display()
        )
    }

    /// The required settings, as flags.
    pub fn flags(&self) -> Vec<String> {
        let settings = self.settings();
        let flag =
            |line: &str| line.split_once(": ").map(|(key, value)| format!("--{key}={value}"));
        settings.lines().filter_map(flag).collect()
    }

    /// The server binary with these arguments and a clean environment.
    pub fn command<W: AsRef<std::ffi::OsStr>>(&self, server: &Server, words: &[W]) -> Command {
        let mut command = Command::new(&server.path);
        for (name, _) in std::env::vars_os() {
            if name.to_string_lossy().starts_with("ETCD_") {
                command.env_remove(name);
            }
        }
        command.args(words).current_dir(self.directory.path()).kill_on_drop(true);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    /// Starts a member with these arguments. Its output goes to the file `log`.
    pub fn start<W: AsRef<std::ffi::OsStr>>(&self, server: &Server, words: &[W]) -> Child {
        let log = std::fs::File::create(self.path("log")).unwrap();
        let mut command = self.command(server, words);
        command.stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap()
    }

    pub fn log(&self) -> String {
        String::from_utf8_lossy(&std::fs::read(self.path("log")).unwrap()).into_owned()
    }
}

/// Runs a command and returns its exit code and output.
pub async fn said(mut command: Command) -> (Option<i32>, String) {
    let output = command.output().await.unwrap();
    let text = [output.stdout, output.stderr].concat();
    (output.status.code(), String::from_utf8_lossy(&text).into_owned())
}
