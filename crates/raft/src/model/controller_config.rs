//! The membership controller's inputs from the operator and the platform.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::net::IpAddr;
use std::sync::Arc;

use tokio::sync::watch;

use crate::model::join_guard::JoinGuard;
use crate::model::surroundings::Surroundings;
use crate::model::timers::Timers;
use crate::model::waits::OperatorWaits;

/// The platform's view of the members, by name. `None` means unknown, for example while the platform is
/// unreachable, and never causes a removal.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Platform {
    /// The desired number of voters.
    pub desired_size: Option<usize>,
    /// The cluster size of the discovery token. The cluster may have grown since, so this never causes a removal.
    pub bootstrap_size: Option<usize>,
    /// The names of the desired members.
    pub desired_names: Option<BTreeSet<String>>,
    /// The members whose pod, unit or container exists.
    pub existing_names: Option<BTreeSet<String>>,
    /// The members that are running and ready.
    pub ready_names: Option<BTreeSet<String>>,
    /// The current addresses of the host names in peer URLs, which DNS may not know yet.
    pub addresses: BTreeMap<String, IpAddr>,
}

impl Platform {
    /// The cluster size up to which joining members are admitted.
    pub fn admitted_size(&self) -> Option<usize> {
        self.desired_size.or(self.bootstrap_size)
    }

    /// With sizes of at most `voters_max`: further members are replicas.
    #[must_use]
    pub fn limited_to(self, voters_max: Option<u8>) -> Self {
        let limit =
            |size: Option<usize>| Some(size?.min(voters_max.map_or(usize::MAX, usize::from)));
        Self {
            desired_size: limit(self.desired_size),
            bootstrap_size: limit(self.bootstrap_size),
            ..self
        }
    }

    /// Whether the desired members are known and `name` is not among them.
    pub(crate) fn excludes(&self, name: &str) -> bool {
        self.desired_names.as_ref().is_some_and(|names| !names.contains(name))
    }
}

/// The names that must not join, such as those of removed Juju units. A tombstone cannot tell: a member may leave and
/// come back under its name on purpose.
pub trait RemovedNames: Debug + Send + Sync {
    /// Whether the leader refuses `name`. Called for every join request, on a thread that may block on file I/O.
    fn contains(&self, name: &str) -> bool;
}

/// The settings of the membership controller.
#[derive(Clone, Debug)]
pub struct ControllerConfig {
    /// The controller's timeouts and intervals.
    pub timers: Timers,
    /// The platform's latest state. The last value stays in effect if the sender is dropped.
    pub platform: watch::Receiver<Platform>,
    /// The names whose join requests are refused. They never cause a removal.
    pub removed_names: Option<Arc<dyn RemovedNames>>,
    /// With `None`, this member demands no proof from joining members and has no password to prove.
    pub join_guard: Option<Arc<dyn JoinGuard>>,
    /// If true, the controller starts no operation on its own but still serves operator requests.
    pub is_paused: bool,
    /// Where every part of the member reports a condition that needs an operator.
    pub waits: OperatorWaits,
    /// Where joining records what it finds.
    pub surroundings: Surroundings,
}

impl ControllerConfig {
    /// Whether a desired size or a platform may ask for a member that is out of the cluster.
    pub(crate) fn may_want_members(&self) -> bool {
        self.platform.has_changed().is_ok() || self.platform.borrow().admitted_size().is_some()
    }
}

impl Default for ControllerConfig {
    fn default() -> Self {
        let (_, platform) = watch::channel(Platform::default());
        Self {
            timers: Timers::default(),
            platform,
            removed_names: None,
            join_guard: None,
            is_paused: false,
            waits: OperatorWaits::default(),
            surroundings: Surroundings::default(),
        }
    }
}
