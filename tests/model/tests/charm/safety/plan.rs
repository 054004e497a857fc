//! The steps of the random operator: a pure function of the seed and the catalog.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::RangeInclusive;
use std::time::Duration;

use model::{FaultKind, Version};
use serde_json::{Map, Value, json};
use sha2::{Digest, Sha256};

use crate::common::CLOSED;
use crate::safety::catalog::Catalog;

/// Steps of one seed, not counting Juju's faults.
const STEPS: usize = 6;
/// Tool calls of an ordinary hook.
const TOOL_CALLS: u64 = 40;
/// Units that the application has at most, not counting those being removed.
const UNITS_MAX: usize = 4;
/// Hooks that run at most before the next step interrupts them.
const HOOKS_BETWEEN_MAX: u64 = 8;

/// The time of the fastest hook, and the limits for the slowest, of which a seed draws one.
const HOOK_MIN: Duration = Duration::from_millis(20);
const HOOK_MAX_MS: [u64; 4] = [100, 1_000, 3_000, 10_000];
/// The longest outage of an agent or the controller, in seconds.
const OUTAGE_MAX_S: u64 = 600;

/// The options that decide whether a cluster is secured, which are changed more often than the others.
const SECURITY: [&str; 2] = ["tls", "client-cert-auth"];

/// An operator's command, or an event.
#[derive(Clone, Debug)]
pub enum Step {
    AddUnit,
    RemoveUnit(String),
    /// Only of a unit whose machine is off.
    ForceRemoveUnit(String),
    PowerOff(String),
    PowerOn(String),
    MoveLeader(String),
    /// Restarts Juju's agent on the unit's machine.
    RestartAgent(String),
    /// Stops that agent before the next step, and starts it this long after that step.
    StopAgent(String, Duration),
    /// The controller is unreachable for this long, so the operator can do nothing meanwhile.
    StopController(Duration),
    /// A fault in the unit's next hook, after this many tool calls.
    Inject(String, u32, FaultKind),
    /// From now on, `goal-state` fails.
    BreakGoalState,
    /// Whether Juju drops the grants of new secrets.
    DropGrants(bool),
    /// The relation at `db` is removed by force and made again, which leaves a stale ID.
    ReplaceRelation,
    Set(String, String),
    Reset(String),
    /// The unit, the action and its parameters.
    Action(String, String, Value),
    Relate(String),
    Unrelate(String),
    /// `create-backup`, then `restore` of that backup, on this unit.
    BackupAndRestore(String),
}

/// One life of an application.
pub struct Plan {
    /// The version of Juju.
    pub juju: Version,
    /// The range from which each hook's time is drawn.
    pub hook_time: RangeInclusive<Duration>,
    /// The number of units to deploy.
    pub units: u32,
    /// The options to deploy with.
    pub config: Vec<(&'static str, &'static str)>,
    /// Each step with the number of hooks that run before the next one; `None` for all that are pending.
    pub steps: Vec<(Step, Option<u64>)>,
    /// Steps that remove every reason for the application not to be healthy.
    pub repairs: Vec<Step>,
}

impl Plan {
    /// Even seeds run as Juju 3.6 and odd ones as 4.0.
    pub fn new(seed: u64, catalog: &Catalog) -> Self {
        let mut random = Random { seed, draws: 0 };
        let units = [1, 2, 3, 3][random.below(4) as usize];
        let mut config = vec![("tls-grace", "0")];
        config.extend(CLOSED.map(|unset| [(unset.0, "false"), unset][random.below(2) as usize]));
        let up = (0..units).map(|number| format!("etcd/{number}")).collect();
        let mut planner =
            Planner { random, catalog, next_unit: units, state: State { up, ..State::default() } };
        let juju = if seed.is_multiple_of(2) { Version::V3_6 } else { Version::V4_0 };
        // These draws have a sequence of their own, so that a seed's other steps do not depend on them.
        let mut timing = Random { seed, draws: u64::MAX / 2 };
        let hook_time = HOOK_MIN..=Duration::from_millis(HOOK_MAX_MS[timing.below(4) as usize]);
        let mut steps = Vec::new();
        for _ in 0..STEPS {
            steps.extend(planner.fault_of(juju).map(|fault| (fault, Some(0))));
            steps.extend(outage(&mut timing, &planner.state.up).map(|outage| (outage, Some(0))));
            steps.extend(std::iter::repeat_with(|| planner.step()).flatten().next());
        }
        let State { off, invalid, related, .. } = planner.state;
        let mut repairs: Vec<Step> = off.into_iter().map(Step::PowerOn).collect();
        repairs.extend(invalid.into_iter().map(Step::Reset));
        // Only the certificate provider answers.
        repairs
            .extend(related.into_iter().filter(|name| name != "certificates").map(Step::Unrelate));
        repairs.push(Step::DropGrants(false));
        Self { juju, hook_time, units, config, steps, repairs }
    }
}

/// An outage of Juju, before every fourth step.
fn outage(random: &mut Random, units: &BTreeSet<String>) -> Option<Step> {
    let time = Duration::from_secs(random.below(OUTAGE_MAX_S));
    match random.below(8) {
        0 => Some(Step::StopAgent(random.pick(units)?, time)),
        1 => Some(Step::StopController(time)),
        _ => None,
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "  Juju {}, {} units, {:?}", self.juju, self.units, self.config)?;
        writeln!(f, "  hooks take {:?}", self.hook_time)?;
        for (number, (step, hooks)) in self.steps.iter().enumerate() {
            let hooks = hooks.map_or("all".to_owned(), |count| count.to_string());
            writeln!(f, "  step {}: {step:?}, then {hooks} hooks", number + 1)?;
        }
        write!(f, "  repairs: {:?}", self.repairs)
    }
}

struct Planner<'a> {
    random: Random,
    catalog: &'a Catalog,
    next_unit: u32,
    state: State,
}

/// What the steps so far have done.
#[derive(Default)]
struct State {
    /// Units that stay and whose machines run.
    up: BTreeSet<String>,
    /// Units whose machines are off.
    off: BTreeSet<String>,
    /// Units that are being removed or are gone.
    removed: BTreeSet<String>,
    /// Options that were set, and those of them that have an invalid value.
    set: BTreeSet<String>,
    invalid: BTreeSet<String>,
    /// Endpoints that are related, and those that ever were.
    related: BTreeSet<String>,
    ever_related: BTreeSet<String>,
}

impl Planner<'_> {
    /// `None` if the kind of step that was drawn is impossible now.
    fn step(&mut self) -> Option<(Step, Option<u64>)> {
        let step = match self.random.below(10) {
            0..=1 => self.scale(),
            2..=4 => self.machine(),
            5..=6 => self.option(),
            7 => self.relation(),
            _ => self.action(),
        }?;
        let hooks = self.random.below(2 * HOOKS_BETWEEN_MAX);
        Some((step, Some(hooks).filter(|hooks| *hooks < HOOKS_BETWEEN_MAX)))
    }

    /// A fault of Juju itself, before every other step.
    fn fault_of(&mut self, juju: Version) -> Option<Step> {
        let State { up, removed, .. } = &self.state;
        let unit = self.random.pick(up.iter().chain(removed))?;
        let calls = self.random.below(TOOL_CALLS) as u32;
        match self.random.below(16) {
            0..=2 => Some(Step::RestartAgent(unit)),
            3..=5 => Some(Step::Inject(unit, calls, FaultKind::FailTool)),
            6 => Some(Step::Inject(unit, calls, FaultKind::KillHook)),
            7 if juju.major == 3 => Some(Step::BreakGoalState),
            7 => Some(Step::DropGrants(true)),
            8 => Some(Step::ReplaceRelation),
            _ => None,
        }
    }

    fn scale(&mut self) -> Option<Step> {
        let state = &mut self.state;
        let staying: BTreeSet<String> = &(&state.up | &state.off) - &state.removed;
        if staying.len() == 1 || staying.len() < UNITS_MAX && self.random.below(3) == 0 {
            state.up.insert(format!("etcd/{}", self.next_unit));
            self.next_unit += 1;
            return Some(Step::AddUnit);
        }
        let unit = self.random.pick(&staying)?;
        state.up.remove(&unit);
        state.removed.insert(unit.clone());
        Some(Step::RemoveUnit(unit))
    }

    fn machine(&mut self) -> Option<Step> {
        let state = &mut self.state;
        let (up, off) = (self.random.pick(&state.up), self.random.pick(&state.off));
        match (self.random.below(5), off) {
            (0, _) => up.map(Step::MoveLeader),
            (1 | 2, Some(unit)) => {
                state.off.remove(&unit);
                state.up.extend(Some(unit.clone()).filter(|unit| !state.removed.contains(unit)));
                Some(Step::PowerOn(unit))
            }
            (3, Some(unit)) if up.is_some() => {
                state.off.remove(&unit);
                state.removed.insert(unit.clone());
                Some(Step::ForceRemoveUnit(unit))
            }
            _ => {
                let unit = state.up.take(&up?)?;
                state.off.insert(unit.clone());
                Some(Step::PowerOff(unit))
            }
        }
    }

    fn option(&mut self) -> Option<Step> {
        let (random, state) = (&mut self.random, &mut self.state);
        let kind = random.below(8);
        if kind == 0 {
            let name = state.set.take(&random.pick(&state.set)?)?;
            state.invalid.remove(&name);
            // The default grace period would outlast the run.
            let is_grace = name == "tls-grace";
            return Some(if is_grace { Step::Set(name, "0".into()) } else { Step::Reset(name) });
        }
        if kind <= 3 {
            return Some(Step::Set(random.pick(SECURITY)?, random.pick(["true", "false"])?));
        }
        // Without TLS, this option blocks the application, like an invalid value.
        if kind == 7 && self.catalog.options.contains_key("auth") {
            state.set.insert("auth".into());
            state.invalid.insert("auth".into());
            return Some(Step::Set("auth".into(), "true".into()));
        }
        let name = random.pick(self.catalog.options.keys().filter(|name| *name != "auth"))?;
        let values = &self.catalog.options[&name];
        let value = match kind {
            4 if name != "tls-grace" => values.invalid?.to_owned(),
            _ => random.pick(&values.valid)?,
        };
        state.invalid.retain(|other| *other != name);
        state.invalid.extend(values.invalid.filter(|bad| *bad == value).map(|_| name.clone()));
        state.set.insert(name.clone());
        Some(Step::Set(name, value))
    }

    fn relation(&mut self) -> Option<Step> {
        let (random, state) = (&mut self.random, &mut self.state);
        // The client that checks the cluster stays related at `db`.
        let any = random.pick(self.catalog.endpoints.iter().filter(|name| *name != "db"))?;
        let endpoint = if random.below(2) == 0 { "certificates".to_owned() } else { any };
        if state.related.remove(&endpoint) {
            return Some(Step::Unrelate(endpoint));
        }
        state.ever_related.insert(endpoint.clone()).then(|| {
            state.related.insert(endpoint.clone());
            Step::Relate(endpoint)
        })
    }

    fn action(&mut self) -> Option<Step> {
        let (random, state) = (&mut self.random, &self.state);
        let unit = random.pick(&state.up)?;
        let name = random.pick(self.catalog.actions.keys())?;
        if name == "restore" {
            // Restoring anything but the newest state would discard acknowledged writes on purpose.
            let is_calm = state.off.is_empty()
                && state.invalid.is_empty()
                && !state.related.contains("client-certificates")
                && !state.related.iter().any(|name| name.ends_with("-credentials"));
            return is_calm.then_some(Step::BackupAndRestore(unit));
        }
        let mut params = Map::new();
        for (parameter, schema) in &self.catalog.actions[&name] {
            // The operator takes this token from the plan.
            if name == "renew-certificates" && parameter == "confirm" {
                continue;
            }
            let value = match schema["type"].as_str() {
                Some("boolean") => json!(true),
                Some("integer") => json!(1 + random.below(4)),
                _ => json!("not valid!"),
            };
            params.extend((random.below(2) == 0).then(|| (parameter.clone(), value)));
        }
        Some(Step::Action(unit, name, params.into()))
    }
}

struct Random {
    seed: u64,
    draws: u64,
}

impl Random {
    fn below(&mut self, bound: u64) -> u64 {
        self.draws += 1;
        self.hash("") % bound
    }

    /// Picks by the highest hash instead of by position, so that a new option or action changes only the few seeds
    /// that pick it.
    fn pick<T: AsRef<str>>(&mut self, names: impl IntoIterator<Item = T>) -> Option<String> {
        self.draws += 1;
        let best = names.into_iter().max_by_key(|name| self.hash(name.as_ref()));
        best.map(|name| name.as_ref().to_owned())
    }

    fn hash(&self, name: &str) -> u64 {
        let digest = Sha256::digest(format!("{} {} {name}", self.seed, self.draws));
        u64::from_le_bytes(digest[..8].try_into().unwrap())
    }
}
