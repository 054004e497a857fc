//! An old release of etcdctl, which holds a lock and watches a key with the Go client of that release.

use std::path::PathBuf;
use std::process::Command;

use quorate_tests::{Cluster, Process};
use serde_json::Value;

use super::guide;
use super::operation::{output, retry};
use super::tools::Tool;

pub struct Etcdctl {
    launcher: Launcher,
    lock: Process,
    watch: Process,
    /// The events that earlier `watch` processes received.
    earlier_events: Vec<Event>,
}

/// Builds the commands of one release.
struct Launcher {
    tool: Tool,
    home: PathBuf,
    /// One `NAME=VALUE` on each line.
    environment: String,
}

/// A put of the watched key.
#[derive(Clone, Copy, Debug)]
struct Event {
    revision: u64,
    version: u64,
}

impl Etcdctl {
    pub async fn start(tool: Tool, cluster: &Cluster) -> Self {
        let environment = guide::settings("etcdctl", cluster);
        let launcher = Launcher { tool, home: cluster.directory().to_owned(), environment };
        let mut lock = launcher.start("lock", "--ttl 60");
        retry("etcdctl holds its lock", async || {
            lock.assert_running();
            let log = lock.log();
            if log.contains(&format!("{}/", launcher.key("lock"))) { Ok(()) } else { Err(log) }
        })
        .await;
        let watch = launcher.watch_from(1);
        Self { launcher, lock, watch, earlier_events: Vec::new() }
    }

    /// Writes the watched key, and checks that the watch has received each write so far exactly once.
    pub async fn operate(&mut self, round: u8) {
        let name = format!("etcdctl {}", self.launcher.tool.version);
        let line = format!("put {} {round} --write-out json", self.launcher.key("watch"));
        let put = async || output(self.launcher.command(&line)).await;
        let response = retry(&format!("{name} writes"), put).await;
        let response: Value = serde_json::from_str(&response).unwrap();
        let revision = response["header"]["revision"].as_u64().unwrap();
        retry(&format!("{name} receives the event"), async || {
            self.resume_watch_after_leader_loss();
            if self.events().iter().any(|event| event.revision == revision) {
                return Ok(());
            }
            Err(format!("no event at revision {revision}"))
        })
        .await;
        let events = self.events();
        let is_complete = events.iter().zip(1..).all(|(event, version)| event.version == version);
        assert!(is_complete, "{name} missed or repeated an event: {events:?}");
        self.lock.assert_running();
    }

    /// `etcdctl watch` requires a leader, so it may be canceled during an election. Release 3.3 does not print the reason.
    fn resume_watch_after_leader_loss(&mut self) {
        if self.watch.exited().is_none() {
            return;
        }
        let is_canceled = self.watch.log().contains("watch is canceled by the server");
        assert!(is_canceled, "etcdctl watch exited");
        self.earlier_events = self.events();
        let last_revision = self.earlier_events.last().map_or(0, |event| event.revision);
        self.watch = self.launcher.watch_from(last_revision + 1);
    }

    fn events(&self) -> Vec<Event> {
        let mut events = self.earlier_events.clone();
        let log = self.watch.log();
        // The other lines are warnings, or not yet complete.
        for response in log.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()) {
            for event in response["Events"].as_array().into_iter().flatten() {
                let field = |name: &str| event["kv"][name].as_u64().unwrap();
                events.push(Event { revision: field("mod_revision"), version: field("version") });
            }
        }
        events
    }
}

impl Launcher {
    fn watch_from(&self, revision: u64) -> Process {
        self.start("watch", &format!("--rev {revision} --write-out json"))
    }

    /// Starts a long-running subcommand on its own key.
    fn start(&self, subcommand: &str, flags: &str) -> Process {
        let key = self.key(subcommand);
        let mut command = self.command(&format!("{subcommand} {key} {flags}"));
        Process::start(&mut command, &self.home.join(format!("{key}.log")))
    }

    fn key(&self, subcommand: &str) -> String {
        format!("etcdctl-{}-{subcommand}", self.tool.version)
    }

    fn command(&self, line: &str) -> Command {
        let mut command = self.tool.command(&self.home);
        let variables = self.environment.lines().map(|line| line.split_once('=').unwrap());
        command.args(line.split(' ')).envs(variables);
        command
    }
}
