//! A directory and two ports for a member whose command line the test writes itself.

use std::ffi::OsStr;
use std::path::PathBuf;
use std::process::Command;

use quorate_tests::{Client, Port, Process, Server, pb};
use tempfile::TempDir;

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
    pub fn command<W: AsRef<OsStr>>(&self, server: &Server, words: &[W]) -> Command {
        let mut command = Process::command(&server.path);
        command.args(words).current_dir(self.directory.path());
        command
    }

    /// Starts a member with these arguments. Its output goes to the file `log`.
    pub fn start<W: AsRef<OsStr>>(&self, server: &Server, words: &[W]) -> Process {
        Process::start(&mut self.command(server, words), &self.path("log"))
    }

    /// Starts a member with these arguments and waits until it serves.
    pub async fn serve<W: AsRef<OsStr>>(&self, server: &Server, words: &[W]) -> Process {
        let mut member = self.start(server, words);
        let client = Client::new(&self.client.url());
        let read = pb::RangeRequest { key: "a".into(), ..Default::default() };
        member
            .wait_until("the member serves", async || client.range(read.clone()).await.ok())
            .await;
        member
    }
}

/// Runs a command and returns its exit code and output.
pub async fn said(command: Command) -> (Option<i32>, String) {
    let output = tokio::process::Command::from(command).kill_on_drop(true).output().await.unwrap();
    let text = [output.stdout, output.stderr].concat();
    (output.status.code(), String::from_utf8_lossy(&text).into_owned())
}
