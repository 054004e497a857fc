//! The application under test, in a model of its own.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use model::{Bag, End, Model, Options, Version};
use serde_json::Value;

use super::{Store, tree};
use crate::fake::Fake;
use crate::safety::gateway::Gateway;

/// Name of the application.
pub const APP: &str = "etcd";
/// Leaves the options unset that [`OPEN`] sets, as a deployment without options does.
pub const CLOSED: [(&str, &str); 2] = [("tls", UNSET), ("client-cert-auth", UNSET)];
/// The options of a test that names no other value. Most tests are not about TLS, and inspect the members' ports.
const OPEN: [(&str, &str); 2] = [("tls", "false"), ("client-cert-auth", "false")];
const UNSET: &str = "(unset)";
/// Timeout for the cluster to reach the expected state.
pub const SETTLE: Duration = Duration::from_secs(120);
/// The same on simulated time, where only the regular update-status hooks run.
const SIMULATED_SETTLE: Duration = Duration::from_secs(1800);
/// Lines of each service's log that a failed test shows.
const LOG_LINES: usize = 25;
/// Lines of the model's log that a failed test shows.
const JOURNAL_LINES: usize = 80;
/// If this variable is 1, update-status does not run while a test waits. In real Juju it would take five minutes.
const PATIENT: &str = "QUORATE_PATIENT";
/// This variable's value is added to every test's seed, to run the same scenario in a different hook order.
const ORDER: &str = "QUORATE_ORDER";
/// Poll interval for a condition that does not depend on hooks.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The charm, deployed as `etcd`. If it is dropped during a panic, it prints the status, journal and logs.
pub struct Etcd {
    /// The model it is deployed in.
    pub model: Model,
    /// The members, if hooks run in this process.
    pub fake: Option<Arc<Fake>>,
    is_patient: bool,
    /// Set after an event that triggers no hook, so that only update-status can detect it.
    needs_time: Cell<bool>,
}

impl Etcd {
    /// `juju deploy ./quorate.charm etcd -n count`; no hook has run yet.
    pub fn deployed(seed: u64, count: u32) -> Self {
        let options = Options { seed, is_parallel: true, ..Options::default() };
        Self::deployed_as(options, count, &[], &[])
    }

    /// Deploys the charm on this version of Juju; no hook has run yet.
    pub fn deployed_on(juju: Version, seed: u64, count: u32, config: &[(&str, &str)]) -> Self {
        let options = Options { seed, juju, is_parallel: true, ..Options::default() };
        Self::deployed_as(options, count, config, &[])
    }

    /// Deploys the charm with custom model options, config and storage.
    pub fn deployed_as(
        options: Options,
        count: u32,
        config: &[(&str, &str)],
        storage: &[&str],
    ) -> Self {
        let order = std::env::var(ORDER).map_or(0, |text| text.parse().expect("a number"));
        let options = Options {
            seed: options.seed.wrapping_add(order).wrapping_add(super::suite::ORDER_OF_CASE.get()),
            has_fast_update_status: options.has_fast_update_status && !is_patient(),
            ..options
        };
        let etcd = if super::is_simulated() {
            Self::simulated(options)
        } else {
            Self::of(Model::new(options).expect("a model"))
        };
        let mut config = BTreeMap::from_iter(OPEN.iter().chain(config).copied());
        config.retain(|_, value| *value != UNSET);
        let config = Vec::from_iter(config);
        etcd.model.deploy(&etcd.charm(), APP, count, &config, storage).expect("deploy");
        etcd
    }

    /// An empty model that runs hooks in process.
    fn simulated(options: Options) -> Self {
        let fake = Arc::new(Fake::new());
        let options = Options {
            has_fast_update_status: false,
            hook_limit: SIMULATED_SETTLE,
            dir: Some(fake.model_dir()),
            simulation: Some(fake.clone()),
            ..options
        };
        Self {
            model: Model::new(options).expect("a model"),
            fake: Some(fake),
            is_patient: false,
            needs_time: Cell::new(false),
        }
    }

    /// The unpacked charm under test.
    pub fn charm(&self) -> PathBuf {
        self.fake
            .as_ref()
            .map_or_else(|| tree().expect("the suite skips without a charm"), |fake| fake.charm())
    }

    fn settle_max(&self) -> Duration {
        if self.fake.is_some() { SIMULATED_SETTLE } else { SETTLE }
    }

    /// Wraps a model in which the charm is already deployed.
    pub fn of(model: Model) -> Self {
        Self { model, fake: None, is_patient: is_patient(), needs_time: Cell::new(false) }
    }

    /// A healthy application of `count` units.
    pub fn healthy(seed: u64, count: u32) -> Self {
        let etcd = Self::deployed(seed, count);
        etcd.becomes_healthy();
        etcd
    }

    /// A healthy application of `count` units, deployed with no option.
    pub fn closed(seed: u64, count: u32) -> Self {
        Self::healthy_on(Options::default().juju, seed, count, &CLOSED)
    }

    /// A healthy application on the given Juju version, with options.
    pub fn healthy_on(juju: Version, seed: u64, count: u32, config: &[(&str, &str)]) -> Self {
        let options = Options { seed, is_parallel: true, juju, ..Options::default() };
        let etcd = Self::deployed_as(options, count, config, &[]);
        etcd.becomes_healthy();
        etcd
    }

    /// Runs hooks until every unit is active, the cluster's members match the units, and no hook is pending. Panics
    /// after [`SETTLE`].
    pub fn becomes_healthy(&self) {
        self.settle("all units are active members of one cluster", |etcd| {
            etcd.what_is_wrong().is_none()
        });
        self.hooks_never_failed();
    }

    /// Runs hooks until the condition holds. Panics after [`SETTLE`].
    pub fn settle(&self, what: &str, mut holds: impl FnMut(&Self) -> bool) {
        let mut looks = || {
            let is_so = holds(self);
            if !is_so && self.is_patient && self.needs_time.get() {
                self.model.update_status();
            }
            is_so
        };
        if let Err(error) = self.model.settle(self.settle_max(), what, |_| looks()) {
            let first = error.to_string().lines().next().unwrap_or_default().to_owned();
            panic!("{first}\nwrong: {}", self.what_is_wrong().unwrap_or_default());
        }
    }

    /// Lets update-status run during later waits, even with `QUORATE_PATIENT=1`. Call this after an event that triggers
    /// no hook: a crash, a mount, a full database, or a unit removal on Juju 4.0.
    pub fn allow_update_status(&self) {
        self.needs_time.set(true);
    }

    /// Polls until the condition returns a value, without running any hook. Panics after [`SETTLE`].
    pub fn eventually<T>(&self, what: &str, mut condition: impl FnMut() -> Option<T>) -> T {
        let until = self.model.elapsed() + self.settle_max();
        loop {
            if let Some(value) = condition() {
                return value;
            }
            assert!(self.model.elapsed() < until, "timed out: {what}");
            self.model.wait(POLL_INTERVAL);
        }
    }

    /// Returns the first violated health condition. Healthy means: every unit is active with the right peer count, all
    /// share one cluster ID, and the member names match the units.
    pub fn what_is_wrong(&self) -> Option<String> {
        let units = self.units();
        let status = self.model.status();
        let peers = if units.len() == 1 {
            "1 known peer".into()
        } else {
            format!("{} known peers", units.len())
        };
        for unit in &units {
            let shown = &status.units[unit].status;
            if shown.status != "active"
                || without_reminder(&shown.message) != format!("Healthy with {peers}")
            {
                return Some(format!("{unit} shows {} \"{}\"", shown.status, shown.message));
            }
        }
        let app = &status.apps[APP].status;
        if app.status != "active" {
            return Some(format!("the application shows {} \"{}\"", app.status, app.message));
        }
        let mut clusters: Vec<Value> = Vec::new();
        for unit in &units {
            let Some(told) = self.agent(unit) else {
                return Some(format!("{unit} does not answer"));
            };
            if let Some(wrong) = wrong_members(unit, &told, &units) {
                return Some(wrong);
            }
            clusters.push(told["cluster_id"].clone());
        }
        let recorded = self.model.databag("etcd:cluster", APP).get("cluster-id").cloned();
        let recorded = recorded.map_or(Value::Null, Value::from);
        clusters
            .iter()
            .find(|id| **id != recorded)
            .map(|id| format!("cluster {id} beside the recorded {recorded}: {clusters:?}"))
    }

    /// Panics when a hook has failed, or is in error.
    pub fn hooks_never_failed(&self) {
        let failed = |end: &End| matches!(end, End::Failed(_) | End::Refused(_));
        if let Some(entry) = self.model.journal().iter().find(|entry| failed(&entry.end)) {
            panic!("a hook failed: {entry}\n{}", entry.output);
        }
    }

    /// Panics if a hook failed for any reason other than losing Juju leadership.
    pub fn hooks_were_only_refused(&self) {
        let failed = |end: &End| matches!(end, End::Failed(_));
        if let Some(entry) = self.model.journal().iter().find(|entry| failed(&entry.end)) {
            panic!("a hook failed: {entry}\n{}", entry.output);
        }
    }

    /// The Unix time as hooks see it.
    pub fn unix_s(&self) -> i64 {
        let now = match &self.fake {
            Some(fake) => fake.world().unix_time(),
            None => std::time::UNIX_EPOCH.elapsed().unwrap(),
        };
        now.as_secs().cast_signed()
    }

    /// Names of the units, by number.
    pub fn units(&self) -> Vec<String> {
        self.model.units(APP)
    }

    /// The Juju leader.
    pub fn juju_leader(&self) -> String {
        self.model.leader(APP).expect("a live application has a Juju leader")
    }

    /// The unit whose member is the raft leader.
    pub fn raft_leader(&self) -> String {
        self.eventually("one member is the raft leader", || {
            let leads =
                |unit: &String| self.agent(unit).is_some_and(|told| told["is_leader"] == true);
            self.units().into_iter().find(leads)
        })
    }

    /// The member's status from the unit's admin socket; `None` if it does not respond.
    pub fn agent(&self, unit: &str) -> Option<Value> {
        let (code, answer) = self.admin(unit, &["status"]);
        (code == Some(0)).then_some(answer)
    }

    /// Runs `quorate admin` on a unit and returns the exit code and JSON output.
    pub fn admin(&self, unit: &str, words: &[&str]) -> (Option<i32>, Value) {
        let Ok(root) = self.model.root(unit) else { return (None, Value::Null) };
        let name = unit.replace('/', "-");
        let socket = root.join(format!("run/quorate-{name}/admin.sock"));
        if let Some(fake) = &self.fake {
            let answer = fake.world().admin(&socket, words);
            return (
                Some(answer.code.into()),
                serde_json::from_str(&answer.stdout).unwrap_or_default(),
            );
        }
        let output = Command::new(self.charm().join("bin/quorate"))
            .env_clear()
            .arg("admin")
            .arg("--socket")
            .arg(socket)
            .args(words)
            .output()
            .expect("quorate admin runs");
        (output.status.code(), serde_json::from_slice(&output.stdout).unwrap_or_default())
    }

    /// The unit's data directory when it has no Juju storage.
    pub fn data_dir(&self, unit: &str) -> PathBuf {
        let root = self.model.root(unit).expect("the unit has a machine");
        root.join("var/lib/quorate").join(unit.replace('/', "-"))
    }

    /// The databag of the peer relation.
    pub fn peer_bag(&self, of: &str) -> Bag {
        self.model.databag("etcd:cluster", of)
    }

    /// Names of all units except `unit`.
    pub fn others(&self, unit: &str) -> Vec<String> {
        self.units().into_iter().filter(|other| other != unit).collect()
    }

    /// Client URL of a unit with the default port.
    pub fn client_url(&self, unit: &str) -> String {
        format!("http://{}:2379", self.model.address(unit).expect("the unit has a machine"))
    }

    /// Client URLs of the units, in the order of their numbers.
    pub fn client_urls(&self) -> Vec<String> {
        self.units().iter().map(|unit| self.client_url(unit)).collect()
    }

    /// A client that connects only to `units`. Under TLS it has the operator's certificate.
    pub fn store_of(&self, units: &[String]) -> Store<'_> {
        let urls: Vec<_> = units.iter().map(|unit| self.client_url(unit)).collect();
        if self.peer_bag(APP).get("tls-phase").is_some_and(|phase| phase == "tls") {
            return Store::over_tls(
                self.fake.as_deref().map(|fake| (&self.model, fake)),
                self.operators(units),
            );
        }
        match &self.fake {
            Some(fake) => Store::simulated(&self.model, fake, urls),
            None => Store::new(&urls),
        }
    }

    /// For each unit, a client with the files of the unit's command `quoratectl`.
    fn operators(&self, units: &[String]) -> Vec<Gateway> {
        let operator = |unit: &String| {
            let root = self.model.root(unit).expect("the unit has a machine");
            let directory = root.join(format!("etc/quorate/{}/tls", unit.replace('/', "-")));
            let read = |name| std::fs::read_to_string(directory.join(name)).unwrap_or_default();
            let url = self.client_url(unit).replace("http:", "https:");
            Gateway { url, trust: read("operator-trust.pem"), identity: read("operator.pem") }
        };
        units.iter().map(operator).collect()
    }

    /// A client that uses all units' client ports.
    pub fn store(&self) -> Store<'_> {
        self.store_of(&self.units())
    }

    /// Names of the members, sorted, as the unit's agent knows them.
    pub fn member_names(&self, unit: &str) -> Vec<String> {
        self.agent(unit).map(|told| names(&told)).unwrap_or_default()
    }

    fn diagnostics(&self) -> String {
        let mut text = self.model.status().to_text();
        // A simulated wait fills the log with update-status hooks.
        let lines = if self.fake.is_some() { usize::MAX } else { JOURNAL_LINES };
        let _ = writeln!(text, "\n{}", self.model.journal_text(lines));
        if let Some(fake) = &self.fake {
            return format!("{text}\n== members ==\n{}", fake.world().log.join("\n"));
        }
        for unit in self.units() {
            let Ok(root) = self.model.root(&unit) else { continue };
            let log = root.join(format!("var/quorate-{}.service.log", unit.replace('/', "-")));
            let log = std::fs::read_to_string(log).unwrap_or_default();
            let lines: Vec<&str> = log.lines().collect();
            let tail = lines[lines.len().saturating_sub(LOG_LINES)..].join("\n");
            let _ = writeln!(text, "\n== agent of {unit} ==\n{tail}");
        }
        text
    }
}

impl Drop for Etcd {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}", self.diagnostics());
        } else if let Some(fake) = &self.fake {
            let unfit = std::mem::take(&mut fake.world().unfit_statuses);
            assert!(unfit.is_empty(), "too long, or not in Juju's terms: {unfit:#?}");
        }
    }
}

/// A status message without a reminder that follows from an ordinary operation, such as a restore or a CA rotation.
pub fn without_reminder(message: &str) -> &str {
    let reminders = [
        "; archive ",
        "; rotating the CA",
        "; packaged credentials",
        "; this unit is a read replica",
    ];
    let found = reminders.iter().find_map(|reminder| message.split_once(reminder));
    found.map_or(message, |(health, _)| health)
}

fn is_patient() -> bool {
    std::env::var(PATIENT).is_ok_and(|value| value == "1")
}

fn names(told: &Value) -> Vec<String> {
    let members = told["members"].as_array().cloned().unwrap_or_default();
    let mut names: Vec<String> = members
        .iter()
        .map(|member| member["name"].as_str().unwrap_or_default().to_owned())
        .collect();
    names.sort();
    names
}

/// Why the status that `unit` reports is not that of a ready voter or replica among exactly `units`, if so.
pub fn wrong_members(unit: &str, told: &Value, units: &[String]) -> Option<String> {
    let mut wanted: Vec<String> = units.iter().map(|unit| unit.replace('/', "-")).collect();
    wanted.sort();
    let names = names(told);
    if names != wanted {
        return Some(format!("{unit} knows members {names:?}, the units are {wanted:?}"));
    }
    if told["is_learner"] == true && told["is_replica"] != true {
        return Some(format!("{unit} is a learner"));
    }
    (told["state"] != "member" || told["is_ready"] != true)
        .then(|| format!("{unit} is {} and ready: {}", told["state"], told["is_ready"]))
}
