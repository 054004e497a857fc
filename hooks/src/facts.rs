//! The snapshot that decisions are made from: plain data, nothing that asks or acts.

use std::collections::{BTreeMap, BTreeSet};

use juju::{Hook, Model, RelationId, UnitName};

use crate::agent::AgentStatus;
use crate::certificates::Security;
use crate::data_dir::DataDir;
use crate::options::Options;
use crate::paths::Paths;
use crate::restore::Restore;
use crate::source::Source;
use crate::storage::Storage;
use crate::stored_state::{Resource, StoredState};

/// The units Juju works towards, and whether each is on its way out.
pub type Goal = BTreeMap<UnitName, bool>;

/// What a hook found when it began.
#[derive(Debug, Clone)]
pub struct Facts {
    /// The hook.
    pub hook: Hook,
    /// This unit.
    pub unit: UnitName,
    /// The model it is in.
    pub model: Model,
    /// In a departed hook, the unit that goes.
    pub departing: Option<UnitName>,
    /// Now, seconds since 1970.
    pub now_s: u64,
    /// A random text, should a cluster token be needed.
    pub fresh_token: String,
    /// True for the Juju leader.
    pub is_juju_leader: bool,
    /// The addresses of this unit.
    pub addresses: Addresses,
    /// The options of the member, or what is wrong with them.
    pub options: Result<Options, String>,
    /// The release asked for, or what is wrong with it.
    pub source: Result<Source, String>,
    /// The peer relation, once it exists.
    pub peer: Option<PeerRelation>,
    /// The units Juju works towards; `None` when it did not tell.
    pub goal: Option<Goal>,
    /// What the agent says; `None` when it does not answer.
    pub agent: Option<AgentStatus>,
    /// The service.
    pub service: Service,
    /// What was remembered.
    pub stored: StoredState,
    /// The storage `data`.
    pub storage: Storage,
    /// The data directory of a unit without storage.
    pub local: DataDir,
    /// The file of resource `release`.
    pub resource: Resource,
    /// How the member is to be reached, and what that waits for.
    pub security: Security,
    /// Where things are.
    pub paths: Paths,
}

/// Addresses, without ports.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Addresses {
    /// To listen on for peers.
    pub peer_bind: Option<String>,
    /// Where peers reach this unit.
    pub peer: Option<String>,
    /// To listen on for clients.
    pub client_bind: Option<String>,
    /// Where clients reach this unit.
    pub client: Option<String>,
    /// To listen on for clients of endpoint `db`, if it is bound to another space than `client`.
    pub db_bind: Option<String>,
    /// Where clients of endpoint `db` reach this unit, if that differs from `client`.
    pub db: Option<String>,
    /// Where the world reaches this unit.
    pub public: Option<String>,
}

/// The peer relation as committed before this hook.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerRelation {
    /// Its id.
    pub id: RelationId,
    /// The application's bag.
    pub app: BTreeMap<String, String>,
    /// This unit's bag.
    pub own: BTreeMap<String, String>,
    /// The bags of the other units that are there; any key may be missing.
    pub units: BTreeMap<UnitName, BTreeMap<String, String>>,
    /// The last bags of units that went, as far as Juju still has them: nobody waits for these.
    pub departed: BTreeMap<UnitName, BTreeMap<String, String>>,
}

/// How the service stands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Service {
    /// Runs, or is on its way to.
    Up,
    /// Stopped, or there is none.
    Down,
    /// The service manager gave up.
    Failed,
}

impl PeerRelation {
    /// A value of the application's bag that is not empty.
    pub fn app(&self, key: &str) -> Option<&str> {
        self.app.get(key).map(String::as_str).filter(|value| !value.is_empty())
    }

    /// The cluster, once it is formed.
    pub fn cluster_id(&self) -> Option<&str> {
        self.app("cluster-id")
    }

    /// The same, or the cluster of a restore that the Juju leader has not recorded yet.
    pub fn current_cluster_id(&self) -> Option<String> {
        let restored = Restore::missing_in(self, &self.app).map(|restore| restore.cluster_id);
        restored.or_else(|| self.cluster_id().map(str::to_owned))
    }

    /// False for a bag that still tells of a cluster which a restore has replaced.
    pub fn is_current(&self, bag: &BTreeMap<String, String>) -> bool {
        Restore::missing_in(self, bag).is_none()
    }

    /// The unit that founds the cluster.
    pub fn founder(&self) -> Option<UnitName> {
        self.app("founder")?.parse().ok()
    }
}

impl Facts {
    /// The units that belong to the application: this one, those in the relation and those that are
    /// to come. `None` when Juju did not tell all of it: absence cannot be known then.
    pub fn expected_units(&self) -> Option<BTreeSet<UnitName>> {
        let goal = self.goal.as_ref()?;
        let peer = self.peer.as_ref()?;
        let coming = goal.iter().filter(|(_, is_dying)| !**is_dying).map(|(unit, _)| unit);
        let mut units: BTreeSet<UnitName> = peer.units.keys().chain(coming).cloned().collect();
        // The relation may still list the unit that this hook says goodbye to.
        if let Some(departing) = &self.departing {
            units.remove(departing);
        }
        units.insert(self.unit.clone());
        Some(units)
    }

    /// True when other units are here to stay. Where Juju does not tell, those in the relation are.
    pub fn others_stay(&self) -> bool {
        match (&self.goal, &self.peer) {
            (Some(goal), _) => goal.iter().any(|(unit, is_dying)| *unit != self.unit && !*is_dying),
            (None, Some(peer)) => !peer.units.is_empty(),
            (None, None) => false,
        }
    }

    /// True for a unit that is here to stay, or that Juju tells nothing of.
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
