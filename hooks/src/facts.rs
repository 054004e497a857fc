//! The snapshot that decisions are based on: plain data without I/O.

use std::collections::{BTreeMap, BTreeSet};

use juju::{Hook, Model, RelationId, UnitName};

use crate::agent::AgentStatus;
use crate::certificates::Security;
use crate::certificates::extra_sans::ExtraSans;
use crate::data_dir::DataDir;
use crate::defaults::Capacity;
use crate::options::Options;
use crate::paths::Paths;
use crate::refresh::Pause;
use crate::restore::Restore;
use crate::source::Source;
use crate::storage::Storage;
use crate::stored_state::{Resource, StoredState};

/// The units in Juju's `goal-state`, and whether each is dying.
pub type Goal = BTreeMap<UnitName, bool>;

/// The state of Juju, the agent and the machine at the start of a hook.
#[derive(Debug, Clone)]
pub struct Facts {
    /// The hook that is running.
    pub hook: Hook,
    /// This unit.
    pub unit: UnitName,
    /// This unit's model.
    pub model: Model,
    /// In a `-relation-departed` hook, the departing unit.
    pub departing: Option<UnitName>,
    /// Current time in Unix seconds.
    pub now_s: u64,
    /// A random string, in case a new cluster token is needed.
    pub fresh_token: String,
    /// True for the Juju leader.
    pub is_juju_leader: bool,
    /// The addresses of this unit.
    pub addresses: Addresses,
    /// The options of the member, or what is wrong with them.
    pub options: Result<Options, String>,
    /// Option `certificate-extra-sans`, or what is wrong with it.
    pub extra_sans: ExtraSans,
    /// Option `pause-after-unit-refresh`, or what is wrong with it.
    pub pause: Result<Pause, String>,
    /// This machine's memory and disk; `None` if they cannot be measured.
    pub capacity: Option<Capacity>,
    /// The configured release, or the error in its options.
    pub source: Result<Source, String>,
    /// The peer relation, once it exists.
    pub peer: Option<PeerRelation>,
    /// The units in Juju's `goal-state`; `None` if unavailable.
    pub goal: Option<Goal>,
    /// The agent's status; `None` if it does not respond.
    pub agent: Option<AgentStatus>,
    /// State of the member's systemd service.
    pub service: Service,
    /// State stored by earlier hooks.
    pub stored: StoredState,
    /// The storage `data`.
    pub storage: Storage,
    /// The data directory of a unit without storage.
    pub local: DataDir,
    /// The file of resource `release`.
    pub resource: Resource,
    /// The TLS phase to run in, and what TLS is waiting for.
    pub security: Security,
    /// This unit's paths on the machine.
    pub paths: Paths,
}

/// Addresses, without ports.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Addresses {
    /// Listen address for peers.
    pub peer_bind: Option<String>,
    /// Where peers reach this unit.
    pub peer: Option<String>,
    /// Listen address for clients.
    pub client_bind: Option<String>,
    /// Where clients reach this unit.
    pub client: Option<String>,
    /// Listen address for clients of endpoint `db`, if it is bound to another space than `client`.
    pub db_bind: Option<String>,
    /// Where clients of endpoint `db` reach this unit, if that differs from `client`.
    pub db: Option<String>,
    /// This unit's public address.
    pub public: Option<String>,
}

/// The peer relation as committed before this hook.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerRelation {
    /// The relation ID.
    pub id: RelationId,
    /// The application databag.
    pub app: BTreeMap<String, String>,
    /// This unit's databag.
    pub own: BTreeMap<String, String>,
    /// The databags of the other current units. Any key may be missing.
    pub units: BTreeMap<UnitName, BTreeMap<String, String>>,
    /// The last databags of departed units, if Juju still has them. A dying unit has departed from all other units, and
    /// they from it.
    pub departed: BTreeMap<UnitName, BTreeMap<String, String>>,
}

/// State of a systemd service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Service {
    /// Running or starting.
    Up,
    /// Stopped or not installed.
    Down,
    /// systemd has given up restarting the service.
    Failed,
}

impl PeerRelation {
    /// A non-empty value from the application databag.
    pub fn app(&self, key: &str) -> Option<&str> {
        self.app.get(key).map(String::as_str).filter(|value| !value.is_empty())
    }

    /// The cluster ID, once the cluster is formed.
    pub fn cluster_id(&self) -> Option<&str> {
        self.app("cluster-id")
    }

    /// The cluster ID, including that of a restore which the Juju leader has not recorded yet.
    pub fn current_cluster_id(&self) -> Option<String> {
        let restored = Restore::missing_in(self, &self.app).map(|restore| restore.cluster_id);
        restored.or_else(|| self.cluster_id().map(str::to_owned))
    }

    /// False for a databag that still describes a cluster replaced by a restore.
    pub fn is_current(&self, bag: &BTreeMap<String, String>) -> bool {
        Restore::missing_in(self, bag).is_none()
    }

    /// The databags of the other units that are dying, whether or not the relation still lists them.
    pub fn bags_of_dying<'a>(
        &'a self,
        goal: Option<&'a Goal>,
    ) -> impl Iterator<Item = (&'a UnitName, &'a BTreeMap<String, String>)> {
        let all = self.units.iter().chain(&self.departed);
        all.filter(move |(unit, _)| goal.is_some_and(|goal| goal.get(*unit) == Some(&true)))
    }

    /// The unit that bootstraps the cluster.
    pub fn bootstrap_unit(&self) -> Option<UnitName> {
        self.app("founder")?.parse().ok()
    }
}

impl Facts {
    /// The application's units: this one, those in the relation and those still to come. `None` if Juju's information
    /// is incomplete, because a unit's absence cannot be proven then.
    pub fn expected_units(&self) -> Option<BTreeSet<UnitName>> {
        let goal = self.goal.as_ref()?;
        let peer = self.peer.as_ref()?;
        let coming = goal.iter().filter(|(_, is_dying)| !**is_dying).map(|(unit, _)| unit);
        let mut units: BTreeSet<UnitName> = peer.units.keys().chain(coming).cloned().collect();
        // The relation may still list the departing unit.
        if let Some(departing) = &self.departing {
            units.remove(departing);
        }
        units.insert(self.unit.clone());
        Some(units)
    }

    /// True if any other unit is not being removed. Without `goal-state`, every unit in the relation counts.
    pub fn others_stay(&self) -> bool {
        match (&self.goal, &self.peer) {
            (Some(goal), _) => goal.iter().any(|(unit, is_dying)| *unit != self.unit && !*is_dying),
            (None, Some(peer)) => !peer.units.is_empty(),
            (None, None) => false,
        }
    }

    /// True for a unit that is not being removed, or about which Juju reports nothing.
    pub fn stays(&self, unit: &UnitName) -> bool {
        self.goal.as_ref().is_none_or(|goal| goal.get(unit) == Some(&false))
    }

    /// True when Juju is removing this unit. A departed hook names it, and `goal-state` reports it
    /// in every hook, including the `-relation-broken` hooks that precede the peer relation's.
    pub fn is_dying(&self) -> bool {
        self.departing.as_ref() == Some(&self.unit)
            || self.goal.as_ref().is_some_and(|goal| goal.get(&self.unit) == Some(&true))
    }
}
