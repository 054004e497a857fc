//! Runs the charm's code in this process, against a fake systemd and fake members.
//!
//! The fakes keep what the charm must get right: a member runs with the files that the charm wrote, reaches another only
//! if their URLs and certificates match, serves only with a quorum, and keeps its identity in its data directory. They
//! assume that Raft works. Quotas, storage engines and recovery from quorum loss need real members.

mod admin;
mod cluster;
mod conditions;
pub mod database;
mod member;
mod quoratectl;
mod restore;
mod status_rule;
mod systemd;
mod users;
mod watcher;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};

use hooks::Unit;
use hooks::machine::host::Host;
use juju::process::{Failure, Finished, Limits, Programs};
use model::{Answer, SimulatedHook, SimulatedService, Simulation};
use release::{ReleaseId, Releases};
use serde_json::json;
use tempfile::TempDir;

use cluster::Cluster;
use member::{Member, Verifier};
use systemd::{Service, ServiceName};

/// Services and members act at most this often.
const TICK: Duration = Duration::from_millis(400);

/// The content of a `quorate` executable decides how its member behaves. Any other content is a working release.
pub const CRASHING: &str = "crashes at its start";
pub const NEVER_READY: &str = "never becomes ready";
pub const OUTDATED: &str = "is release 0.5";
pub const PREVIOUS: &str = "is release 0.6";
pub const CONVERTS_SLOWLY: &str = "takes minutes to convert the database";
pub const CONVERTS_BUT_NEVER_READY: &str = "converts the database, and never becomes ready";
pub const WRITES_BUT_NEVER_READY: &str =
    "writes to the converted database, and never becomes ready";

/// The fakes of one model.
#[derive(Debug)]
pub struct Fake {
    world: Arc<Mutex<World>>,
    /// Holds the charm and the model.
    dir: TempDir,
}

/// The state of all machines.
#[derive(Debug, Default)]
pub struct World {
    /// The model's clock at the last tick, and the Unix time at which it read zero.
    now: Duration,
    epoch: Duration,
    /// The address of each machine, by its root directory.
    addresses: BTreeMap<PathBuf, String>,
    services: BTreeMap<ServiceName, Service>,
    members: BTreeMap<ServiceName, Member>,
    clusters: BTreeMap<u64, Cluster>,
    backups: Vec<quoratectl::Backup>,
    last_id: u64,
    verifier: Verifier,
    /// Partitions and full disks.
    pub conditions: conditions::Conditions,
    /// The status messages that were too long, or named a flag of the server. Any of them fails the case.
    pub unfit_statuses: BTreeSet<String>,
    /// What the members did, for the report of a failed test.
    pub log: Vec<String>,
    /// Every program that a hook has run, as `etcd/0 systemctl start ...`, except to control its watcher.
    pub calls: Vec<String>,
    /// Replaces the answer to each call that contains the key, except to those that only report.
    pub answers: BTreeMap<String, Answer>,
    /// The machine with this root directory loses power at the next call that contains the text.
    pub power_loss: Option<(&'static str, PathBuf)>,
    /// The content of the executable in the release with this checksum. Other releases cannot be fetched.
    pub releases: BTreeMap<String, &'static str>,
}

impl Fake {
    /// Writes the charm's directory, in which every program is a text file.
    pub fn new() -> Self {
        // Hooks call fsync after every write, which costs nothing in memory.
        let dir = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap();
        let world = World { epoch: SystemTime::UNIX_EPOCH.elapsed().unwrap(), ..World::default() };
        let fake = Self { world: Arc::new(Mutex::new(world)), dir };
        let (source, charm) = (Path::new(env!("CARGO_MANIFEST_DIR")).join("../.."), fake.charm());
        for kind in ["hooks", "actions"] {
            fs::create_dir_all(charm.join(kind)).unwrap();
            for launcher in fs::read_dir(source.join(kind).join("src/bin")).unwrap() {
                fs::write(charm.join(kind).join(launcher.unwrap().path().file_stem().unwrap()), "")
                    .unwrap();
            }
        }
        for file in ["metadata.yaml", "config.yaml", "actions.yaml"] {
            fs::copy(source.join(file), charm.join(file)).unwrap();
        }
        fs::create_dir(charm.join("bin")).unwrap();
        for program in ["quorate", "quoratectl", "quorate-charm"] {
            write_program(&charm.join("bin").join(program), "bundled");
        }
        fake
    }

    /// The unpacked charm.
    pub fn charm(&self) -> PathBuf {
        self.dir.path().join("charm")
    }

    /// The directory for the model.
    pub fn model_dir(&self) -> PathBuf {
        self.dir.path().join("model")
    }

    pub fn world(&self) -> MutexGuard<'_, World> {
        locked(&self.world)
    }
}

fn locked(world: &Mutex<World>) -> MutexGuard<'_, World> {
    world.lock().unwrap_or_else(PoisonError::into_inner)
}

fn write_program(path: &Path, content: &str) {
    fs::write(path, content).unwrap();
    fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
}

impl Simulation for Fake {
    fn run_hook(&self, hook: Arc<SimulatedHook>) -> Result<(), String> {
        let variables = hook.variables.clone();
        let unit = variables
            .iter()
            .find(|(name, _)| name == "JUJU_UNIT_NAME")
            .unwrap()
            .1
            .to_str()
            .unwrap()
            .to_owned();
        let machine = Machine { hook, unit, world: self.world.clone() };
        actions::run(&Unit::new(variables, Arc::new(machine)).unwrap())
            .map_err(|error| error.to_string())
    }

    fn run_service(&self, service: Arc<SimulatedService>) -> u8 {
        watcher::run(service, self.world.clone())
    }

    fn systemctl(&self, root: &Path, args: &[String]) -> Answer {
        self.world().systemctl(root, args)
    }

    fn set_machine(&self, root: &Path, address: Ipv4Addr, is_up: bool) {
        self.world().set_machine(root, address.to_string(), is_up);
    }

    fn is_in_use(&self, directory: &Path) -> bool {
        self.world().members.values().any(|member| member.data_dir().starts_with(directory))
    }

    fn advance(&self, now: Duration) {
        let mut world = self.world();
        // Nothing observes the members during a long step, so a few ticks are enough.
        let tick = TICK.max((now - world.now) / 4);
        while world.now + tick <= now {
            world.now += tick;
            world.start_services();
            world.run_members();
            world.run_backup_services();
        }
    }
}

/// The machine of one hook.
#[derive(Debug)]
struct Machine {
    hook: Arc<SimulatedHook>,
    unit: String,
    world: Arc<Mutex<World>>,
}

/// One call of a program of the charm.
struct Call {
    program: PathBuf,
    args: Vec<String>,
    variables: BTreeMap<String, String>,
}

impl Call {
    fn of(command: &Command) -> Self {
        let text = |word: &std::ffi::OsStr| word.to_str().unwrap().to_owned();
        Self {
            program: command.get_program().into(),
            args: command.get_args().map(text).collect(),
            variables: command
                .get_envs()
                .filter_map(|(name, value)| Some((text(name), text(value?))))
                .collect(),
        }
    }

    fn name(&self) -> String {
        self.program.file_name().unwrap().to_str().unwrap().to_owned()
    }

    /// The value of `--name value` or `--name=value`.
    fn flag(&self, name: &str) -> Option<&str> {
        let joined = || self.args.iter().find_map(|arg| arg.strip_prefix(name)?.strip_prefix('='));
        self.args
            .windows(2)
            .find(|pair| pair[0] == name)
            .map(|pair| pair[1].as_str())
            .or_else(joined)
    }
}

impl Programs for Machine {
    fn run(
        &self,
        command: Command,
        stdin: Option<Vec<u8>>,
        _: Limits,
    ) -> Result<Finished, Failure> {
        let call = Call::of(&command);
        let name = call.name();
        let line = format!("{} {name} {}", self.unit, call.args.join(" "));
        let replaced = {
            let mut world = locked(&self.world);
            let found = world
                .answers
                .iter()
                .find(|(part, _)| {
                    line.contains(*part) && name != "status-set" && name != "juju-log"
                })
                .map(|(_, answer)| answer.clone());
            if let Some((_, root)) = world.power_loss.take_if(|(part, _)| line.contains(*part)) {
                let address = world.addresses[&root].clone();
                world.set_machine(&root, address, false);
            }
            if name == "status-set" {
                world.check_status(&call.args);
            }
            if !line.contains("-watcher.service") {
                world.calls.push(line);
            }
            found
        };
        let stdin = stdin.map(|bytes| String::from_utf8(bytes).unwrap());
        let answer = replaced
            .or_else(|| self.hook.call(&name, &call.args, stdin))
            .or_else(|| locked(&self.world).run(&self.hook.root, &name, &call));
        finished(answer)
    }
}

/// The result of a program with this answer, or of one that does not exist.
fn finished(answer: Option<Answer>) -> Result<Finished, Failure> {
    let answer = answer.ok_or_else(|| Failure::NotRun(std::io::ErrorKind::NotFound.into()))?;
    Ok(Finished {
        code: Some(answer.code.into()),
        stdout: answer.stdout.into(),
        stderr: answer.stderr.into(),
    })
}

impl Host for Machine {
    fn now(&self) -> Duration {
        self.hook.now() + locked(&self.world).epoch
    }

    fn elapsed(&self) -> Duration {
        self.hook.now()
    }

    fn sleep(&self, time: Duration) {
        self.hook.sleep(time);
    }

    fn is_port_taken(&self, host: &str, port: u16) -> bool {
        locked(&self.world).is_port_taken(host, port)
    }
}

impl World {
    /// Runs a program that is neither Juju's nor systemd's. `None` if it does not exist.
    fn run(&mut self, root: &Path, name: &str, call: &Call) -> Option<Answer> {
        let words: Vec<&str> = call.args.iter().map(String::as_str).collect();
        Some(match (name, words.as_slice()) {
            ("quorate", ["admin", "--socket", socket, "--timeout-s", _, words @ ..]) => {
                self.admin(Path::new(socket), words)
            }
            ("quorate", ["--version"]) => {
                let version = match fs::read_to_string(&call.program).ok()?.as_str() {
                    OUTDATED => "0.5.0",
                    PREVIOUS => "0.6.0",
                    _ => env!("CARGO_PKG_VERSION"),
                };
                let stdout = format!("etcd Version: 3.7.1\nquorate Version: {version}\n");
                Answer { stdout, ..Answer::default() }
            }
            ("quorate", ["check", flags @ ..]) => {
                match flags.iter().find(|flag| flag.starts_with("--no-such")) {
                    Some(flag) => failure(1, &format!("quorate: unknown flag {flag}")),
                    None => Answer::default(),
                }
            }
            ("quorate", ["archive", "--data-dir", dir])
                if self.members.values().any(|one| one.data_dir() == Path::new(dir)) =>
            {
                failure(1, "a member is running in this directory")
            }
            ("quorate", ["archive", "--data-dir", dir]) => {
                let archive =
                    format!("{dir}/member.old-{}-{}", self.unix_time().as_secs(), self.new_id());
                fs::rename(format!("{dir}/member"), archive).unwrap();
                Answer::default()
            }
            ("quorate-charm", ["release", "fetch", ..]) => self.fetch(root, call),
            ("quoratectl", _) => self
                .quoratectl(call)
                .map_or_else(|line| failure(1, &line), |output| success(&output)),
            ("userdel", [user]) => {
                let (file, line) = (root.join("etc/passwd"), format!("{user}:"));
                let text = fs::read_to_string(&file).unwrap();
                fs::write(
                    file,
                    text.split_inclusive('\n')
                        .filter(|one| !one.starts_with(&line))
                        .collect::<String>(),
                )
                .unwrap();
                Answer::default()
            }
            _ => return None,
        })
    }

    fn fetch(&self, root: &Path, call: &Call) -> Answer {
        let sum = call.flag("--sum").unwrap().rsplit(':').next().unwrap();
        let Some(content) = self.releases.get(sum) else {
            return failure(
                3,
                &format!("cannot fetch {}: no route", call.flag("--source").unwrap()),
            );
        };
        let (id, program) = (ReleaseId::new(&sum[..12]).unwrap(), root.join("tmp/quorate"));
        write_program(&program, content);
        Releases::new(call.flag("--into").unwrap()).install_from(&id, &program).unwrap();
        success(&json!({ "id": id.as_str() }))
    }

    pub fn unix_time(&self) -> Duration {
        self.epoch + self.now
    }

    fn new_id(&mut self) -> u64 {
        self.last_id += 1;
        0xa000_0000_0000_0000 + self.last_id
    }
}

fn success(output: &serde_json::Value) -> Answer {
    Answer { stdout: output.to_string(), ..Answer::default() }
}

/// The answer of a program that fails.
pub fn failure(code: u8, line: &str) -> Answer {
    Answer { code, stderr: line.to_owned(), ..Answer::default() }
}

/// The answer of `quorate admin` to a request that the member rejects.
pub fn refusal(code: &str) -> Answer {
    Answer { code: 1, ..success(&json!({ "code": code, "error": format!("refused: {code}") })) }
}
