//! The snapshot that decisions are based on: plain data without I/O.

use std::collections::{BTreeMap, BTreeSet};

use juju::{Config, Hook, Model, RelationId, StorageEvent, UnitName};

use super::agent::AgentStatus;
use super::auth::AuthState;
use super::data::{Capacity, DataDir, Storage};
use super::databag::ETCD_CLIENT;
use super::options::extra_sans::ExtraSans;
use super::options::source::{Source, SourceError};
use super::options::{OptionError, Options, Pause};
use super::paths::Paths;
use super::restore::Restore;
use super::security::Security;
use super::stored_state::{Leaving, Resource, StoredState};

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
    /// The availability zone of this unit's machine, according to Juju.
    pub zone: Option<String>,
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
    /// All options, as Juju reports them.
    pub config: Config,
    /// The options of the member, or what is wrong with them.
    pub options: Result<Options, OptionError>,
    /// Option `certificate-extra-sans`, or what is wrong with it.
    pub extra_sans: ExtraSans,
    /// Option `pause-after-unit-refresh`, or what is wrong with it.
    pub pause: Result<Pause, OptionError>,
    /// This machine's memory and disk; `None` if they cannot be measured.
    pub capacity: Option<Capacity>,
    /// The configured release, or the error in its options.
    pub source: Result<Source, SourceError>,
    /// The peer relation, once it exists.
    pub peer: Option<PeerRelation>,
    /// The units in Juju's `goal-state`; `None` if unavailable.
    pub goal: Option<Goal>,
    /// Without `goal-state`: true unless this is known to be the application's only unit.
    pub has_other_units: bool,
    /// The agent's status; `None` if it does not respond.
    pub agent: Option<AgentStatus>,
    /// State of the member's systemd service.
    pub service: ServiceState,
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

/// The endpoints whose clients get addresses in the endpoint's own space.
pub const BINDABLE: [&str; 2] = ["db", ETCD_CLIENT];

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
    /// The endpoints of [`BINDABLE`] that are bound to another space than `client`.
    pub spaces: BTreeMap<&'static str, Space>,
    /// This unit's public address.
    pub public: Option<String>,
}

/// This unit's addresses in the space of one endpoint. Each is `None` if it is the same as for `client`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Space {
    /// The listen address.
    pub bind: Option<String>,
    /// Where the endpoint's clients reach this unit.
    pub address: Option<String>,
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
pub enum ServiceState {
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

    /// The databags of the other units that are dying, whether or not the relation still lists them. Without
    /// `goal-state`, every unit that is not in the relation may be dying.
    pub fn bags_of_dying<'a>(
        &'a self,
        goal: Option<&'a Goal>,
    ) -> impl Iterator<Item = (&'a UnitName, &'a BTreeMap<String, String>)> {
        let all = self.units.iter().chain(&self.departed);
        all.filter(move |(unit, _)| match goal {
            Some(goal) => goal.get(*unit) == Some(&true),
            None => !self.units.contains_key(*unit),
        })
    }

    /// The members' units, as the Juju leader last published them.
    pub fn member_units(&self) -> Option<Vec<UnitName>> {
        let names = self.app("cluster")?.split(',').filter_map(|pair| pair.split('=').next());
        Some(names.filter_map(UnitName::from_member_name).collect())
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

    /// True if every other unit is known to lack the data of the application's cluster.
    pub fn no_other_unit_has_cluster(&self) -> bool {
        let Some(peer) = &self.peer else { return false };
        let (Some(cluster), Some(expected)) = (peer.current_cluster_id(), self.expected_units())
        else {
            return false;
        };
        let has_it = |bag: &BTreeMap<String, String>| bag.get("cluster-id") == Some(&cluster);
        let are_all_known = expected.iter().all(|unit| {
            *unit == self.unit || peer.units.get(unit).is_some_and(|bag| bag.contains_key("state"))
        });
        let dying = peer.bags_of_dying(self.goal.as_ref()).map(|(_, bag)| bag);
        are_all_known && !peer.units.values().chain(dying).any(has_it)
    }

    /// True if any other unit is not being removed. Without `goal-state`, every other unit counts.
    pub fn others_stay(&self) -> bool {
        match &self.goal {
            Some(goal) => goal.iter().any(|(unit, is_dying)| *unit != self.unit && !*is_dying),
            None => self.has_other_units,
        }
    }

    /// Whether this unit's member lists the member of `unit` as a read replica.
    pub fn is_replica(&self, unit: &UnitName) -> bool {
        let mut members = self.agent.iter().flat_map(|agent| &agent.members);
        members.any(|member| member.is_replica && member.name == unit.member_name())
    }

    /// True for a unit that is not known to be dying or gone.
    pub fn stays(&self, unit: &UnitName) -> bool {
        match &self.goal {
            Some(goal) => goal.get(unit) == Some(&false),
            None => !self.has_departed(unit),
        }
    }

    /// True for a unit of this application that no longer exists or, without `goal-state`, has departed.
    pub fn is_gone(&self, unit: &UnitName) -> bool {
        if unit.app() != self.unit.app() {
            return false;
        }
        match &self.goal {
            Some(goal) => !goal.contains_key(unit),
            None => self.has_departed(unit),
        }
    }

    /// True if this hook or an earlier one has reported the unit's removal.
    pub fn has_departed(&self, unit: &UnitName) -> bool {
        if unit.app() != self.unit.app() {
            return false;
        }
        let departs_now = self.departing.as_ref() == Some(unit);
        let departed_earlier = self.stored.gone_since_s.contains_key(&unit.member_name());
        departs_now || departed_earlier
    }

    /// Why this unit is leaving or has left, if so. A unit that left with its storage rejoins when the storage returns; a
    /// removed unit never does.
    pub fn leaving(&self) -> Option<Leaving> {
        if self.hook == Hook::Stop || self.is_dying() {
            return Some(Leaving::Removed);
        }
        let recorded = self.stored.leaving.or(self.stored.departure);
        if recorded == Some(Leaving::Removed) {
            return Some(Leaving::Removed);
        }
        if self.is_data_storage_hook(StorageEvent::Attached) {
            return None;
        }
        if recorded == Some(Leaving::Storage) {
            return Some(Leaving::Storage);
        }
        // Unless the data is known to be on the machine's own disk, it is, or would be, on the storage.
        let is_data_local = self.stored.data_dir == Some(self.paths.data());
        if self.is_data_storage_hook(StorageEvent::Detaching) && !is_data_local {
            return Some(Leaving::Storage);
        }
        None
    }

    fn is_data_storage_hook(&self, wanted: StorageEvent) -> bool {
        matches!(&self.hook, Hook::Storage { name, event } if name == "data" && *event == wanted)
    }

    /// True if the Juju leader has published that authentication is enabled.
    pub fn is_auth_enabled(&self) -> bool {
        self.peer
            .as_ref()
            .and_then(|peer| AuthState::read(&peer.app))
            .is_some_and(|state| state.is_enabled)
    }

    /// True when Juju is removing this unit. A departed hook names it, and `goal-state` reports it
    /// in every hook, including the `-relation-broken` hooks that precede the peer relation's.
    pub fn is_dying(&self) -> bool {
        self.departing.as_ref() == Some(&self.unit)
            || self.goal.as_ref().is_some_and(|goal| goal.get(&self.unit) == Some(&true))
    }
}
