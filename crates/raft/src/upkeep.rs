//! What the operator and the platform tell the membership controller.

use std::collections::BTreeSet;

use tokio::sync::watch;

use crate::timers::Timers;
use crate::waits::OperatorWaits;

/// What the platform says of the members, by their names. `None` is "not known", also while the platform
/// does not answer: nobody is removed for it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Platform {
    /// Voters that there are to be.
    pub desired_size: Option<usize>,
    /// The size of the discovery token. The cluster may have been grown since, so nobody is removed for it.
    pub founding_size: Option<usize>,
    /// Members that there are to be.
    pub desired_names: Option<BTreeSet<String>>,
    /// Those whose pod, unit or container exists.
    pub existing_names: Option<BTreeSet<String>>,
    /// Those that run and are ready.
    pub ready_names: Option<BTreeSet<String>>,
}

impl Platform {
    /// The size up to which newcomers are admitted.
    pub fn admitted_size(&self) -> Option<usize> {
        self.desired_size.or(self.founding_size)
    }

    /// Whether it knows which members are desired, and this is none of them.
    pub(crate) fn excludes(&self, name: &str) -> bool {
        self.desired_names.as_ref().is_some_and(|names| !names.contains(name))
    }
}

/// The settings of the membership controller.
#[derive(Clone, Debug)]
pub struct Upkeep {
    /// How long it waits for what.
    pub timers: Timers,
    /// The platform's latest word. It stands when the sender is dropped.
    pub platform: watch::Receiver<Platform>,
    /// It begins nothing by itself; what an operator asks for is done.
    pub is_paused: bool,
    /// Where every part of the member reports a condition that needs an operator.
    pub waits: OperatorWaits,
}

impl Default for Upkeep {
    fn default() -> Self {
        let (_, platform) = watch::channel(Platform::default());
        Self {
            timers: Timers::default(),
            platform,
            is_paused: false,
            waits: OperatorWaits::default(),
        }
    }
}
