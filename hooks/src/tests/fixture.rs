//! Baseline facts for tests.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use juju::process::{self, Failure, Finished, Programs};
use juju::{Config, Hook};

use crate::machine::host::Host;
use crate::machine::unit::Unit;
use crate::model::agent::{AgentStatus, Member, State};
use crate::model::data::{DataDir, Disk, Storage};
use crate::model::facts::{Addresses, Facts, PeerRelation, ServiceState};
use crate::model::options::source::Source;
use crate::model::options::{Options, Pause};
use crate::model::paths::Paths;
use crate::model::security::Security;
use crate::model::stored_state::{Resource, StoredState};

/// The cluster of these tests.
pub(super) const CLUSTER: &str = "00000000000000aa";

/// The model of these tests.
pub(super) const MODEL: &str = "0f0f0f0f-0000-4000-8000-000000000001";

pub(super) fn entries(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    pairs.iter().map(|(key, text)| ((*key).to_owned(), (*text).to_owned())).collect()
}

pub(super) fn config(json: &str) -> Config {
    Config::from_config(serde_json::from_str(json).unwrap())
}

/// Unit `etcd/N` of a new application with these other units; Juju leader when it is number 0.
pub(super) fn unit(number: u32, others: &[u32]) -> Facts {
    let name = |number: &u32| format!("etcd/{number}").parse().unwrap();
    let own: juju::UnitName = name(&number);
    let host = Some(format!("10.0.0.{number}"));
    let paths = Paths::new("/", PathBuf::from("/charm"), &own.member_name());
    let goal = others.iter().chain([&number]).map(|number| (name(number), false)).collect();
    Facts {
        hook: Hook::UpdateStatus,
        unit: own.clone(),
        model: juju::Model { name: "prod".to_owned(), uuid: MODEL.to_owned() },
        zone: None,
        departing: None,
        now_s: 1000,
        fresh_token: "FRESH".to_owned(),
        is_juju_leader: number == 0,
        addresses: Addresses {
            peer_bind: host.clone(),
            peer: host.clone(),
            client_bind: host.clone(),
            client: host,
            ..Addresses::default()
        },
        config: config("{}"),
        options: Options::read(&config("{}")),
        extra_sans: Ok(BTreeSet::new()),
        pause: Ok(Pause::None),
        capacity: None,
        source: Ok(Source::Carried { sum: None }),
        peer: Some(PeerRelation {
            id: "cluster:0".parse().unwrap(),
            app: BTreeMap::new(),
            own: BTreeMap::new(),
            units: others.iter().map(|number| (name(number), BTreeMap::new())).collect(),
            departed: BTreeMap::new(),
        }),
        goal: Some(goal),
        has_other_units: !others.is_empty(),
        agent: None,
        service: ServiceState::Down,
        stored: StoredState::default(),
        storage: Storage::None,
        local: DataDir { path: paths.data(), ..DataDir::default() },
        resource: Resource::None,
        security: Security::default(),
        paths,
    }
}

/// A ready member, together with `others`, of a cluster bootstrapped by `etcd/0`.
pub(crate) fn member(number: u32, others: &[u32]) -> Facts {
    let mut facts = unit(number, others);
    set_app(&mut facts, &[("token", "T"), ("founder", "etcd/0"), ("cluster-id", CLUSTER)]);
    facts.service = ServiceState::Up;
    facts.agent = Some(agent(number, others));
    facts
}

pub(super) fn agent(number: u32, others: &[u32]) -> AgentStatus {
    let member = |number: &u32| Member {
        id: format!("{number:016x}"),
        name: format!("etcd-{number}"),
        peer_urls: vec![format!("http://10.0.0.{number}:2380")],
        client_urls: vec![format!("http://10.0.0.{number}:2379")],
        is_alive: Some(true),
        ..Member::default()
    };
    AgentStatus {
        name: format!("etcd-{number}"),
        version: "0.7.0".to_owned(),
        etcd_version: "3.7.1".to_owned(),
        state: State::Member,
        cluster_id: Some(CLUSTER.to_owned()),
        member_id: Some(format!("{number:016x}")),
        leader: Some(format!("{number:016x}")),
        is_ready: true,
        members: [number].iter().chain(others).map(member).collect(),
        ..AgentStatus::default()
    }
}

pub(super) fn set_app(facts: &mut Facts, pairs: &[(&str, &str)]) {
    facts.peer.as_mut().unwrap().app = entries(pairs);
}

pub(super) fn set_bag(facts: &mut Facts, unit: &str, pairs: &[(&str, &str)]) {
    facts.peer.as_mut().unwrap().units.insert(unit.parse().unwrap(), entries(pairs));
}

/// Storage `data/N`, mounted at `/data/N`.
pub(super) fn disk(number: u32) -> Disk {
    let location = PathBuf::from(format!("/data/{number}"));
    let data = DataDir { path: Paths::data_on(&location), ..DataDir::default() };
    Disk { id: format!("data/{number}").parse().unwrap(), location, is_mounted: true, data }
}

/// A unit on a machine whose programs all answer with `script`, which gets the number of the call and returns an exit code
/// and the output. Sleeping only advances the clock.
pub(crate) fn scripted(script: impl Fn(usize) -> (i32, String) + Send + Sync + 'static) -> Unit {
    let variables = [
        ("JUJU_CHARM_DIR", "/nonexistent"),
        ("JUJU_UNIT_NAME", "etcd/0"),
        ("JUJU_MODEL_NAME", "prod"),
        ("JUJU_MODEL_UUID", MODEL),
        ("JUJU_VERSION", "3.6.1"),
        ("JUJU_HOOK_NAME", "update-status"),
    ];
    let host = Scripted { script: Box::new(script), calls_and_time: Mutex::default() };
    Unit::new(variables.map(|(name, value)| (name.into(), value.into())).into(), Arc::new(host))
        .unwrap()
}

struct Scripted {
    script: Box<dyn Fn(usize) -> (i32, String) + Send + Sync>,
    calls_and_time: Mutex<(usize, Duration)>,
}

impl fmt::Debug for Scripted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Scripted")
    }
}

impl Programs for Scripted {
    fn run(&self, _: Command, _: Option<Vec<u8>>, _: process::Limits) -> Result<Finished, Failure> {
        let calls = &mut self.calls_and_time.lock().unwrap().0;
        let (code, stdout) = (self.script)(*calls);
        *calls += 1;
        Ok(Finished { code: Some(code), stdout: stdout.into(), stderr: Vec::new() })
    }
}

impl Host for Scripted {
    fn now(&self) -> Duration {
        self.elapsed()
    }

    fn elapsed(&self) -> Duration {
        self.calls_and_time.lock().unwrap().1
    }

    fn sleep(&self, time: Duration) {
        self.calls_and_time.lock().unwrap().1 += time;
    }

    fn is_port_taken(&self, _: &str, _: u16) -> bool {
        false
    }
}
