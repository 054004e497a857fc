//! The charm's services, as systemd runs them.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use model::Answer;

use super::member::{Member, State};
use super::{
    CONVERTS_BUT_NEVER_READY, CRASHING, NEVER_READY, WRITES_BUT_NEVER_READY, World, database,
    failure,
};

/// `RestartSec` of the member's service.
const RESTART_DELAY: Duration = Duration::from_secs(1);

/// A machine's root directory and a unit name of systemd.
pub(super) type ServiceName = (PathBuf, String);

#[derive(Debug, Default)]
pub(super) struct Service {
    is_enabled: bool,
    pub(super) is_active: bool,
    restarts: u64,
    start_at: Duration,
    /// The unit file as systemd last loaded it.
    unit_file: String,
}

impl Service {
    fn values<'a>(&'a self, key: &'a str) -> impl Iterator<Item = &'a str> {
        self.unit_file.lines().filter_map(move |line| line.strip_prefix(key)?.strip_prefix('='))
    }

    /// The variables in its environment files.
    pub(super) fn variables(&self) -> BTreeMap<String, String> {
        let read =
            |path: &str| fs::read_to_string(path.trim_start_matches('-')).unwrap_or_default();
        let text: String = self.values("EnvironmentFile").map(read).collect();
        let pairs = text
            .lines()
            .filter(|line| !line.starts_with('#'))
            .filter_map(|line| line.split_once('='));
        pairs.map(|(name, value)| (name.to_owned(), value.trim_matches('"').to_owned())).collect()
    }
}

fn unit_file((root, name): &ServiceName) -> String {
    fs::read_to_string(root.join("etc/systemd/system").join(name)).unwrap_or_default()
}

impl World {
    pub(super) fn systemctl(&mut self, root: &Path, args: &[String]) -> Answer {
        if args[0] == "daemon-reload" {
            let own = self.services.iter_mut().filter(|(name, _)| name.0 == root);
            own.for_each(|(name, service)| service.unit_file = unit_file(name));
            return Answer::default();
        }
        let name = (root.to_owned(), args[args.len() - 1].clone());
        let service = self.services.entry(name.clone()).or_default();
        if service.unit_file.is_empty() {
            service.unit_file = unit_file(&name);
        }
        let printed =
            |code, text: &str| Answer { code, stdout: format!("{text}\n"), ..Answer::default() };
        match args[0].as_str() {
            "is-active" if service.is_active => return printed(0, "active"),
            "is-active" => return printed(3, "inactive"),
            "show" => return printed(0, &service.restarts.to_string()),
            _ if service.unit_file.is_empty() => {
                return failure(5, &format!("Unit {} not found.", name.1));
            }
            "enable" | "disable" => service.is_enabled = args[0] == "enable",
            "start" => service.is_active = true,
            "stop" => {
                service.is_active = false;
                self.end_member(&name);
            }
            "kill" => match self.members.get_mut(&name) {
                Some(member) if member.state == State::Member => member.reload_at = Duration::ZERO,
                // Until it serves, a member has no handler for SIGHUP.
                Some(_) => self.crash(&name),
                None => return failure(1, "No main process to kill"),
            },
            "reset-failed" => {}
            other => panic!("systemctl {other} is not simulated"),
        }
        Answer::default()
    }

    pub(super) fn set_machine(&mut self, root: &Path, address: String, is_up: bool) {
        let was_up = if is_up {
            self.addresses.insert(root.to_owned(), address).is_some()
        } else {
            self.addresses.remove(root).is_some()
        };
        let own: Vec<_> = self
            .services
            .keys()
            .filter(|name| name.0 == root && was_up != is_up)
            .cloned()
            .collect();
        for name in &own {
            self.end_member(name);
            let service = self.services.get_mut(name).unwrap();
            service.unit_file = unit_file(name);
            service.is_active = is_up && service.is_enabled && !service.unit_file.is_empty();
            // A hook can run before the member listens.
            service.start_at = self.now + 2 * RESTART_DELAY;
        }
    }

    fn crash(&mut self, name: &ServiceName) {
        self.end_member(name);
        let service = self.services.get_mut(name).unwrap();
        (service.restarts, service.start_at) = (service.restarts + 1, self.now + RESTART_DELAY);
    }

    /// Starts the member of each active service that has none.
    pub(super) fn start_services(&mut self) {
        let is_due = |(name, service): &(&ServiceName, &Service)| {
            service.is_active
                && service.start_at <= self.now
                && !self.members.contains_key(*name)
                && !name.1.ends_with("-backup.service")
        };
        for name in
            self.services.iter().filter(is_due).map(|(name, _)| name.clone()).collect::<Vec<_>>()
        {
            let service = &self.services[&name];
            if service
                .values("ExecStartPre")
                .any(|line| !Path::new(line.rsplit(' ').next().unwrap()).exists())
            {
                continue;
            }
            let program = service.values("ExecStart").next().unwrap().split(' ').next().unwrap();
            let program = fs::read_to_string(program).ok().filter(|content| content != CRASHING);
            let variables = service.variables();
            if let (Some(content), Some(data_dir)) = (&program, variables.get("ETCD_DATA_DIR"))
                && !database::open(content, Path::new(data_dir))
            {
                continue;
            }
            let member = program.and_then(|content| {
                let is_never_ready =
                    [NEVER_READY, CONVERTS_BUT_NEVER_READY, WRITES_BUT_NEVER_READY]
                        .contains(&content.as_str());
                Member::start(variables, &self.addresses[&name.0], self.now, is_never_ready)
            });
            match member.filter(|member| {
                !member.listeners().any(|(_, host, port)| self.is_port_taken(host, port))
            }) {
                Some(member) => {
                    let [own, urls] =
                        ["ETCD_NAME", "ETCD_LISTEN_PEER_URLS"].map(|name| member.variable(name));
                    self.log.push(format!(
                        "{:.1?} {own}: starts at {urls} as {}",
                        self.now,
                        member.peer_url()
                    ));
                    self.members.insert(name, member);
                }
                None => self.crash(&name),
            }
        }
    }

    pub(super) fn is_port_taken(&self, host: &str, port: u16) -> bool {
        self.members
            .values()
            .flat_map(Member::listeners)
            .any(|(_, other, taken)| (other, taken) == (host, port))
    }
}
