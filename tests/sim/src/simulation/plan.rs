//! What a random run may do besides the faults of its schedule.

use super::disaster::Disaster;
use crate::setup::Setup;

/// About a fifth of these runs do excuse something.
const MAY_EXCUSE_PROBABILITY: f64 = 0.06;

/// Plain members have few ways out of a disaster.
const SELF_HEALING_DISASTER_PROBABILITY: f64 = 0.75;
const PLAIN_DISASTER_PROBABILITY: f64 = 0.25;

const LOG_DISKS_PROBABILITY: f64 = 0.2;
const NO_DIRECT_IO_PROBABILITY: f64 = 0.4;
const SMALL_DISKS_PROBABILITY: f64 = 0.05;

/// The default is that of a scripted scenario.
#[derive(Clone, Copy, Debug, Default)]
pub struct Plan {
    /// The run admits combinations of faults that excuse lost writes or a fork.
    pub may_excuse: bool,
    /// `--wal-dir`.
    pub has_log_disks: bool,
    /// The initial members' data disks are too small for a recovery.
    pub has_small_disks: bool,
    /// The initial members' file systems have no direct I/O, so the raft log writes and then syncs.
    pub lacks_direct_io: bool,
    pub disaster: Option<Disaster>,
    /// The run has yet to check the members' service during a lasting fault.
    pub owes_lasting_fault: bool,
    /// The run ends with an operator's mistakes.
    pub has_careless_operator: bool,
}

impl Plan {
    pub fn random(setup: &Setup, is_harsh: bool) -> Self {
        // The rules of these phases assume that every member votes, and that only a fault moves leadership.
        if setup.has_sites() {
            return Self::default();
        }
        let disaster_probability = if setup.is_self_healing {
            SELF_HEALING_DISASTER_PROBABILITY
        } else {
            PLAIN_DISASTER_PROBABILITY
        };
        Self {
            may_excuse: is_harsh || rand::random_bool(MAY_EXCUSE_PROBABILITY),
            has_log_disks: rand::random_bool(LOG_DISKS_PROBABILITY),
            has_small_disks: rand::random_bool(SMALL_DISKS_PROBABILITY),
            lacks_direct_io: rand::random_bool(NO_DIRECT_IO_PROBABILITY),
            disaster: (is_harsh || rand::random_bool(disaster_probability))
                .then(|| Disaster::random(setup)),
            owes_lasting_fault: setup.has_default_timers(),
            has_careless_operator: setup.has_default_timers(),
        }
    }
}
