//! All services of a machine, and the verbs of `systemctl`.

use std::fmt::Write;
use std::path::PathBuf;

use super::mounts::Mounts;
use super::service::{AbandonReason, Host, Phase, Service};
use super::services::Services;
use crate::wire::Answer;

/// Exit codes of systemctl(1).
const NOT_RUNNING: u8 = 3;
const NO_SUCH_UNIT: u8 = 5;

/// Flags that the simulator accepts and ignores.
const IGNORED_FLAGS: &[&str] = &[
    "--quiet",
    "-q",
    "--no-pager",
    "--system",
    "--no-ask-password",
    "--full",
    "-l",
    "--plain",
    "--all",
    "-a",
    "--no-legend",
];

/// The immediate result of a `systemctl` command.
pub(crate) enum CommandResult {
    /// The command is complete.
    Answer(Answer),
    /// The command must wait for these jobs.
    Wait(Vec<Job>),
}

/// A start or stop job that a command waits for.
pub(crate) struct Job {
    name: String,
    starts: bool,
}

/// The state of a machine's init.
#[derive(Debug)]
pub(crate) struct Manager {
    host: Host,
    services: Services,
}

impl Manager {
    /// Creates the init of a booting machine.
    pub(crate) fn new(root: PathBuf, address: String) -> Result<Self, String> {
        let mounts = Mounts::at_boot(root.clone())?;
        Ok(Self { host: Host { address, mounts }, services: Services::new(root) })
    }

    /// Starts the services that `systemctl enable` has linked.
    pub(crate) fn start_enabled(&mut self) {
        for name in self.services.enabled() {
            match self.services.load(&name) {
                Ok(service) => service.start(&self.host),
                Err(error) => eprintln!("{name}: {error}"),
            }
        }
    }

    pub(crate) fn tick(&mut self) {
        self.host.mounts.tick();
        for service in self.services.iter_mut() {
            service.tick(&self.host);
        }
    }

    pub(crate) fn kill_all(&mut self) {
        self.services.iter_mut().for_each(Service::kill);
    }

    /// Handles the commands that the model sends in the role of Juju's machine agent, or of `systemd-run`.
    fn serve_agent(&mut self, verb: &str, words: &[String]) -> Option<CommandResult> {
        let word = words.first().map(String::as_str).unwrap_or_default();
        let done = match verb {
            "address" => {
                self.host.address = word.into();
                Ok(())
            }
            "mount" => self.host.mounts.update(),
            "unmount" => self.host.mounts.unmount(word),
            "run" => {
                let service = self.services.add_transient(word, words.get(1)?);
                service.map(|service| service.start(&self.host))
            }
            _ => return None,
        };
        Some(done.map_or_else(|error| refuse(1, &error), |()| good("")))
    }

    /// One `systemctl` command line.
    pub(crate) fn ask(&mut self, args: &[String]) -> CommandResult {
        let mut words = Vec::new();
        let (mut now, mut no_block, mut is_value, mut properties) =
            (false, false, false, Vec::new());
        let mut is_hangup = false;
        let mut args = args.iter();
        while let Some(arg) = args.next() {
            match arg.as_str() {
                "--now" => now = true,
                "--no-block" => no_block = true,
                "--value" => is_value = true,
                "--signal=SIGHUP" => is_hangup = true,
                "-p" | "--property" => properties.extend(args.next().cloned()),
                flag if flag.starts_with("--property=") => {
                    properties.push(flag["--property=".len()..].into())
                }
                flag if flag.starts_with("-p") => properties.push(flag[2..].into()),
                flag if IGNORED_FLAGS.contains(&flag) => {}
                flag if flag.starts_with('-') => {
                    return refuse(
                        1,
                        &format!("systemctl: the simulator does not support option {flag}"),
                    );
                }
                word => words.push(word.to_owned()),
            }
        }
        let Some((verb, names)) = words.split_first() else {
            return refuse(1, "systemctl: no verb");
        };
        if let Some(answer) = self.serve_agent(verb, names) {
            return answer;
        }
        let names: Vec<String> = names
            .iter()
            .map(|name| if name.contains('.') { name.clone() } else { format!("{name}.service") })
            .collect();
        let asked = match verb.as_str() {
            "ping" => good(""),
            "daemon-reload" => {
                self.services.reload_files();
                good("")
            }
            "start" | "stop" | "restart" | "try-restart" | "reload-or-restart" => {
                self.change(verb, &names)
            }
            "reload" => self.reload(&names),
            "kill" => self.hang_up(&names, is_hangup),
            "enable" => self.enable(&names, now),
            "disable" => self.disable(&names, now),
            "is-active" => self.query(
                &names,
                |service| service.map_or("inactive", |service| service.phase.words().0),
                &["active"],
            ),
            "is-failed" => self.query(
                &names,
                |service| service.map_or("inactive", |service| service.phase.words().0),
                &["failed"],
            ),
            "is-enabled" => self.is_enabled(&names),
            "reset-failed" => {
                let all = names.is_empty();
                self.services
                    .iter_mut()
                    .filter(|service| all || names.contains(&service.name))
                    .for_each(Service::reset_failed);
                good("")
            }
            "show" => self.show(&names, &properties, is_value),
            "status" => self.status(&names),
            other => refuse(1, &format!("Unknown command verb '{other}'.")),
        };
        match asked {
            CommandResult::Wait(_) if no_block => good(""),
            asked => asked,
        }
    }

    fn change(&mut self, verb: &str, names: &[String]) -> CommandResult {
        let mut jobs = Vec::new();
        for name in names {
            let service = match self.services.load(name) {
                Ok(service) => service,
                Err(error) => {
                    return refuse(NO_SUCH_UNIT, &format!("Failed to {verb} {name}: {error}"));
                }
            };
            match verb {
                "start" => service.start(&self.host),
                "stop" => service.stop(),
                "try-restart" if service.phase != Phase::Active => continue,
                _ => service.restart(&self.host),
            }
            jobs.push(Job { name: name.clone(), starts: verb != "stop" });
        }
        CommandResult::Wait(jobs)
    }

    /// Returns the response once all jobs have finished.
    pub(crate) fn finished(&self, jobs: &[Job]) -> Option<Answer> {
        let mut answer = Answer::default();
        for job in jobs {
            let Some(service) = self.services.get(&job.name) else { continue };
            if service.is_busy() {
                return None;
            }
            if job.starts && service.phase != Phase::Active {
                answer.stderr.push_str(&failure(service));
            }
        }
        answer.code = u8::from(!answer.stderr.is_empty());
        Some(answer)
    }

    fn reload(&mut self, names: &[String]) -> CommandResult {
        for name in names {
            let service = self.services.load(name);
            if let Err(error) = service.and_then(|service| service.reload(&self.host)) {
                return refuse(1, &format!("Failed to reload {name}: {error}"));
            }
        }
        good("")
    }

    /// `systemctl kill`, for SIGHUP only.
    fn hang_up(&mut self, names: &[String], is_hangup: bool) -> CommandResult {
        if !is_hangup {
            return refuse(1, "systemctl kill: the simulator supports only --signal=SIGHUP");
        }
        for name in names {
            match self.services.load(name) {
                Ok(service) => service.hang_up(),
                Err(error) => return refuse(1, &format!("Failed to kill unit {name}: {error}")),
            }
        }
        good("")
    }

    fn enable(&mut self, names: &[String], now: bool) -> CommandResult {
        let dir = self.services.wants();
        for name in names {
            if let Err(error) = self.services.load(name) {
                return refuse(1, &format!("Failed to enable unit: {error}"));
            }
            let linked = std::fs::create_dir_all(&dir).and_then(|()| {
                match std::os::unix::fs::symlink(self.services.files().join(name), dir.join(name)) {
                    Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => Ok(()),
                    other => other,
                }
            });
            if let Err(error) = linked {
                return refuse(1, &format!("Failed to enable unit {name}: {error}"));
            }
        }
        if now { self.change("start", names) } else { good("") }
    }

    fn disable(&mut self, names: &[String], now: bool) -> CommandResult {
        for name in names {
            let link = self.services.wants().join(name);
            if !link.is_symlink() && !self.services.files().join(name).exists() {
                return refuse(
                    1,
                    &format!("Failed to disable unit: Unit file {name} does not exist."),
                );
            }
            let _ = std::fs::remove_file(link);
        }
        if now { self.change("stop", names) } else { good("") }
    }

    fn query(
        &self,
        names: &[String],
        word: impl Fn(Option<&Service>) -> &'static str,
        good: &[&str],
    ) -> CommandResult {
        let words: Vec<&str> = names.iter().map(|name| word(self.services.get(name))).collect();
        let code = if words.iter().any(|word| good.contains(word)) {
            0
        } else if good == ["failed"] {
            1
        } else {
            NOT_RUNNING
        };
        CommandResult::Answer(Answer {
            code,
            stdout: words.iter().map(|word| format!("{word}\n")).collect(),
            ..Answer::default()
        })
    }

    fn is_enabled(&self, names: &[String]) -> CommandResult {
        let mut answer = Answer { code: 1, ..Answer::default() };
        for name in names {
            if self.services.wants().join(name).is_symlink() {
                answer.code = 0;
                answer.stdout.push_str("enabled\n");
            } else if self.services.files().join(name).exists() {
                answer.stdout.push_str("disabled\n");
            } else {
                let _ = writeln!(
                    answer.stderr,
                    "Failed to get unit file state for {name}: No such file or directory"
                );
            }
        }
        CommandResult::Answer(answer)
    }

    fn show(&mut self, names: &[String], properties: &[String], is_value: bool) -> CommandResult {
        let wanted: Vec<&str> = properties.iter().flat_map(|text| text.split(',')).collect();
        let mut stdout = String::new();
        for name in names {
            let is_enabled = self.services.wants().join(name).is_symlink();
            let service = self.services.load(name).ok();
            let (active, sub) =
                service.as_ref().map_or(("inactive", "dead"), |service| service.phase.words());
            let all = [
                ("Id", name.clone()),
                ("LoadState", if service.is_some() { "loaded" } else { "not-found" }.into()),
                ("ActiveState", active.into()),
                ("SubState", sub.into()),
                (
                    "Result",
                    service.as_ref().map_or("success".into(), |service| service.result.clone()),
                ),
                ("MainPID", service.as_ref().map_or(0, |service| service.main_pid()).to_string()),
                ("NRestarts", service.as_ref().map_or(0, |service| service.restarts).to_string()),
                (
                    "StatusText",
                    service.as_ref().map_or(String::new(), |service| service.status_text.clone()),
                ),
                ("UnitFileState", if is_enabled { "enabled" } else { "disabled" }.into()),
                ("NeedDaemonReload", "no".into()),
            ];
            for (key, value) in
                all.iter().filter(|(key, _)| wanted.is_empty() || wanted.contains(key))
            {
                let _ = if is_value {
                    writeln!(stdout, "{value}")
                } else {
                    writeln!(stdout, "{key}={value}")
                };
            }
        }
        good(&stdout)
    }

    fn status(&mut self, names: &[String]) -> CommandResult {
        let mut answer = Answer::default();
        for name in names {
            match self.services.load(name) {
                Ok(service) => {
                    let (active, sub) = service.phase.words();
                    let _ = writeln!(
                        answer.stdout,
                        "{name}\n     Active: {active} ({sub})\n   Main PID: {}\n     Status: \"{}\"",
                        service.main_pid(),
                        service.status_text
                    );
                    if service.phase != Phase::Active {
                        answer.code = NOT_RUNNING;
                    }
                }
                Err(error) => {
                    answer.code = 4;
                    let _ = writeln!(answer.stderr, "{error}");
                }
            }
        }
        CommandResult::Answer(answer)
    }
}

/// The error output of `systemctl start`; empty if the start was skipped.
fn failure(service: &Service) -> String {
    let (name, why) = (&service.name, &service.result);
    match service.unstarted {
        Some(AbandonReason::Skipped) => String::new(),
        Some(AbandonReason::Dependency) => {
            format!("A dependency job for {name} failed. See 'journalctl -xe' for details.\n")
        }
        Some(AbandonReason::Assertion) => format!("Assertion failed on job for {name}.\n"),
        None => format!(
            "Job for {name} failed ({why}). See \"systemctl status {name}\" and the log below the machine's var/.\n"
        ),
    }
}

fn good(stdout: &str) -> CommandResult {
    CommandResult::Answer(Answer { stdout: stdout.into(), ..Answer::default() })
}

fn refuse(code: u8, why: &str) -> CommandResult {
    CommandResult::Answer(Answer { code, stderr: format!("{why}\n"), ..Answer::default() })
}
