//! An operator's shell with a model of its own. It learns about the model only from the `juju` client.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};
use std::{env, thread};

use model::{Bag, Version};
use serde_json::Value;
use tempfile::TempDir;
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::cloud::Cloud;
use crate::common::{APP, Store, tree, wrong_members};
use crate::safety::gateway::Gateway;

/// The file that `cargo xtask charm` writes on amd64. The charm under test takes its place.
pub const CHARM: &str = "./target/charm/quorate_amd64.charm";
/// Precedes every script: the charm is built already, and the operator confirms what Juju asks.
const PRELUDE: &str = r#"cargo() { [ "$*" = "xtask charm" ]; }; exec <<<y"#;
/// How long idle units may leave a condition unmet before update-status is hastened.
const IDLE_MAX: Duration = Duration::from_secs(1);

/// Dropping it destroys the model.
pub struct Workstation {
    /// The option `max-voters`, which a healthy cluster follows.
    pub voters_max: usize,
    pub(super) cloud: Cloud,
    directory: TempDir,
    model: String,
    /// False until `add-model` has succeeded, so that no other model of that name is destroyed.
    owns_model: bool,
}

/// The shell.
impl Workstation {
    /// The version and the seed apply to the stand-in.
    pub fn new(juju: Version, seed: u64) -> Self {
        let cloud = Cloud::new(juju, seed);
        let directory = TempDir::with_prefix_in("quorate-test-", cloud.files()).unwrap();
        let model = directory.path().file_name().unwrap().to_str().unwrap().to_lowercase();
        let add =
            format!("juju add-model {model} --no-switch --config update-status-hook-interval=1m");
        let mut juju = Self { voters_max: usize::MAX, cloud, directory, model, owns_model: false };
        juju.run(&add);
        juju.owns_model = true;
        juju.run(juju.cloud.setup());
        juju.fetch(&juju.cloud.charm(), CHARM);
        juju
    }

    /// Puts a packed or unpacked charm at `path` in the working directory.
    pub fn fetch(&self, charm: &Path, path: &str) {
        let (charm, path) = (charm.canonicalize().unwrap(), self.directory.path().join(path));
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        if charm.is_dir() {
            std::os::unix::fs::symlink(charm, path).unwrap();
        } else {
            fs::copy(charm, path).unwrap();
        }
    }

    /// Runs commands as the manual prints them, and returns their output. A line `juju status` is repeated until the
    /// cluster is healthy. Panics if a command or an action fails.
    pub fn run(&self, script: &str) -> String {
        let (lines, mut output) = (Vec::from_iter(script.lines()), String::new());
        for (index, part) in lines.split(|line| line.starts_with("juju status")).enumerate() {
            if index > 0 {
                self.becomes_healthy();
            }
            part.iter().for_each(|line| eprintln!("$ {line}"));
            output += &self.try_run(&part.join("\n")).unwrap_or_else(|error| panic!("{error}"));
            // `juju run` exits with 0 after `action-fail`.
            assert!(!output.contains("Action id "), "{output}");
        }
        output
    }

    /// The standard output of a script, or both streams if one of its commands fails.
    pub fn try_run(&self, script: &str) -> Result<String, String> {
        let mut path = Vec::from_iter(self.cloud.client_dir().map(Path::to_owned));
        path.push(tree().unwrap().join("bin"));
        path.extend(env::split_paths(&env::var_os("PATH").unwrap()));
        let mut command = Command::new("timeout");
        command.arg(self.cloud.pace().timeout.as_secs().to_string());
        command.args(["bash", "-ec", &format!("{PRELUDE}\n{script}")]).current_dir(&self.directory);
        // The user's own endpoints and credentials must not reach the clients.
        let inherited = env::vars_os().filter(|(name, _)| !name.to_string_lossy().contains("CTL_"));
        command.env_clear().envs(inherited).env("PATH", env::join_paths(path).unwrap());
        let output = command.env("JUJU_MODEL", &self.model).output().unwrap();
        let [stdout, stderr] =
            [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
        // Juju also exits with 0 if it cannot schedule an action.
        if !output.status.success() || stderr.contains("failed to schedule") {
            return Err(format!("{script}\n{}\n{stdout}{stderr}", output.status));
        }
        Ok(stdout.into_owned())
    }

    /// Runs a script as root on a unit, and returns its output without the last newline.
    pub fn exec(&self, unit: &str, script: &str) -> Result<String, String> {
        let script = script.replace('\'', r"'\''");
        Ok(self.try_run(&format!("juju exec --unit {unit} 'set -e; {script}'"))?.trim_end().into())
    }

    fn json(&self, command: &str) -> Result<Value, String> {
        let text = self.try_run(&format!("juju {command} --format json"))?;
        serde_json::from_str(&text).map_err(|error| format!("juju {command}: {error}: {text}"))
    }

    /// Deploys a charm that does nothing, and requires `interface` at its endpoint `etcd`.
    pub fn deploy_client(&self, app: &str, interface: &str) {
        let metadata = format!(
            "name: {app}\nsummary: A client\ndescription: A client\nrequires:\n  etcd:\n    interface: {interface}\n"
        );
        let manifest = "bases: [{name: ubuntu, channel: '24.04', architectures: [amd64, arm64]}]\n";
        let mut zip =
            ZipWriter::new(File::create(self.directory.path().join("client.charm")).unwrap());
        for (name, text) in [
            ("metadata.yaml", &*metadata),
            ("manifest.yaml", manifest),
            ("dispatch", "#!/bin/sh\n"),
        ] {
            zip.start_file(name, SimpleFileOptions::default().unix_permissions(0o755)).unwrap();
            zip.write_all(text.as_bytes()).unwrap();
        }
        drop(zip.finish().unwrap());
        self.run(&format!("juju deploy ./client.charm {app}"));
    }

    pub fn power_off(&self, unit: &str) {
        self.cloud.power_off(unit, &self.field(unit, "machine"), |script| self.ssh(unit, script));
    }

    pub fn power_on(&self, unit: &str) {
        self.cloud.power_on(unit, &self.field(unit, "machine"), |script| self.ssh(unit, script));
    }

    fn ssh(&self, unit: &str, script: &str) {
        self.run(&format!("juju ssh --pty=false {unit} \"sudo sh -c '{script}'\""));
    }
}

/// What the operator sees of the application `etcd`.
impl Workstation {
    /// Each unit's part of `juju status`.
    pub fn units(&self) -> BTreeMap<String, Value> {
        let status = self.json("status").unwrap();
        status["applications"][APP]["units"].as_object().cloned().into_iter().flatten().collect()
    }

    fn field(&self, unit: &str, name: &str) -> String {
        self.units()[unit][name].as_str().unwrap().to_owned()
    }

    pub fn address(&self, unit: &str) -> String {
        self.field(unit, "public-address")
    }

    /// A client of all units, with the operator's certificate of the first unit that runs.
    pub fn store(&self) -> Store<'static> {
        let units = self.units();
        let is_up = |(_, shown): &(&String, &Value)| shown["juju-status"]["current"] != "lost";
        let read = |(unit, _): (&String, &Value)| {
            let directory = format!("/etc/quorate/{}/tls", unit.replace('/', "-"));
            let file = |name| self.exec(unit, &format!("cat {directory}/{name}")).ok();
            Some((file("operator-trust.pem")?, file("operator.pem")?))
        };
        let (trust, identity) = units.iter().filter(is_up).find_map(read).expect("a unit has TLS");
        let gateway = |unit: &String| Gateway {
            url: format!("https://{}:2379", self.address(unit)),
            trust: trust.clone(),
            identity: identity.clone(),
        };
        Store::over_tls(None, units.keys().map(gateway).collect())
    }

    /// The results of an action, also of a failed one.
    pub fn results(&self, unit: &str, action: &str) -> Value {
        self.json(&format!("run {unit} {action}")).unwrap()[unit]["results"].clone()
    }

    /// The output of `quorate admin` on a unit; null if the member does not respond.
    pub fn admin(&self, unit: &str, command: &str) -> Value {
        let name = unit.replace('/', "-");
        let script = format!(
            "/opt/quorate/{name}/current/quorate admin --socket /run/quorate-{name}/admin.sock {command}"
        );
        self.exec(unit, &script)
            .map_or(Value::Null, |text| serde_json::from_str(&text).expect(&text))
    }

    /// What each unit publishes at `endpoint` to the first unit of `app`; nothing while that unit does not exist.
    pub fn published(&self, app: &str, endpoint: &str) -> BTreeMap<String, Bag> {
        let shown = self.json(&format!("show-unit {app}/0")).unwrap_or_default();
        let mut relations =
            shown[format!("{app}/0")]["relation-info"].as_array().into_iter().flatten();
        let relation = relations.find(|relation| relation["related-endpoint"] == endpoint);
        let units = relation.and_then(|relation| relation["related-units"].as_object());
        let bag = |unit: &Value| serde_json::from_value(unit["data"].clone()).unwrap();
        units.into_iter().flatten().map(|(name, unit)| (name.clone(), bag(unit))).collect()
    }

    /// Waits until no hook runs and the condition holds.
    pub fn settle(&self, what: &str, mut holds: impl FnMut() -> bool) {
        eprintln!("waiting until {what}");
        let (pace, began) = (self.cloud.pace(), Instant::now());
        let is_idle =
            |unit: &Value| matches!(unit["juju-status"]["current"].as_str(), Some("idle" | "lost"));
        let mut last_busy = began;
        loop {
            if !self.units().values().all(is_idle) {
                last_busy = Instant::now();
            } else if last_busy.elapsed() >= pace.quiet && holds() {
                return;
            } else if last_busy.elapsed() >= IDLE_MAX {
                self.cloud.hasten_update_status();
            }
            assert!(began.elapsed() < pace.timeout, "timed out: {what}\n{:?}", self.health());
            thread::sleep(pace.poll);
        }
    }

    /// Waits until all units are active members of one cluster. Panics if a hook has ever failed, unless
    /// [`Self::power_off`] has ended it.
    pub fn becomes_healthy(&self) {
        self.settle("the cluster is healthy", || self.health().is_ok());
        let log = self.try_run("juju debug-log --replay --no-tail --level ERROR").unwrap();
        let is_failed_hook = |line: &&str| {
            line.starts_with("unit-etcd-")
                && line.contains("\" (via ")
                && !line.ends_with("the machine lost power")
        };
        assert_eq!(log.lines().find(is_failed_hook), None);
    }

    fn health(&self) -> Result<(), String> {
        let units = self.units();
        let voters = units.len().min(self.voters_max);
        let plural = if voters == 1 { "" } else { "s" };
        let healthy = format!("Healthy with {voters} known peer{plural}");
        for (name, unit) in &units {
            let shown = &unit["workload-status"];
            let message = shown["message"].as_str().unwrap_or_default();
            if shown["current"] != "active" || crate::common::without_reminder(message) != healthy {
                return Err(format!("{name} shows {shown}"));
            }
        }
        let shown = &self.json("status")?["applications"][APP]["application-status"];
        if shown["current"] != "active" {
            return Err(format!("the application shows {shown}"));
        }
        let (names, mut clusters) = (Vec::from_iter(units.into_keys()), BTreeSet::new());
        for name in &names {
            let status = self.admin(name, "status");
            if let Some(wrong) = wrong_members(name, &status, &names) {
                return Err(wrong);
            }
            clusters.insert(status["cluster_id"].to_string());
        }
        if clusters.len() == 1 { Ok(()) } else { Err(format!("the clusters are {clusters:?}")) }
    }
}

impl Drop for Workstation {
    fn drop(&mut self) {
        if !self.owns_model {
            return;
        }
        if thread::panicking() {
            eprintln!(
                "{}",
                self.cloud
                    .diagnostics(|script| self.try_run(script).unwrap_or_else(|output| output))
            );
        }
        let destroy =
            format!("juju destroy-model {} --no-prompt --destroy-storage --force", self.model);
        eprintln!("$ {destroy}");
        if let Err(error) = self.try_run(&destroy) {
            eprintln!("{error}");
            assert!(thread::panicking(), "model {} is left: destroy it by hand", self.model);
        }
    }
}
