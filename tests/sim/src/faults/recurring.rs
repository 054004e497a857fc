//! A short fault that hits a healthy cluster again and again.

use std::time::Duration;

use super::Fault;
use crate::cluster::Cluster;
use crate::machine::clock::seconds_between;
use crate::machine::disk::Disks;
use crate::machine::network::MachineId;
use crate::setup::pick;

/// The time between two occurrences. The shortest is a relapse for a member that sheds, and the longest is not.
const CALM_MIN_S: f64 = 6.0;
const CALM_MAX_S: f64 = 16.0;

const BLINK_PROBABILITY: f64 = 0.4;

pub struct RecurringFault {
    pub fault: Fault,
    /// The length of each occurrence.
    pub lasts: Duration,
    /// The time from the end of one occurrence to the start of the next.
    pub calm: Duration,
    /// How long after the end of an occurrence etcd may need to complete a write that has waited.
    pub recovery: Duration,
    /// The only member that may shed its clients.
    pub sick: Option<MachineId>,
}

impl RecurringFault {
    pub fn random(cluster: &Cluster) -> Self {
        let (members, calm) = (cluster.members(), seconds_between(CALM_MIN_S, CALM_MAX_S));
        if members.len() > 1 && rand::random_bool(BLINK_PROBABILITY) {
            return Self::network_blink(calm);
        }
        Self::disk_pause(pick(&members), pick(&[Disks::Log, Disks::Database, Disks::Both]), calm)
    }

    /// A volume pauses, as for a snapshot or a failover of the storage.
    pub fn disk_pause(server: MachineId, disks: Disks, calm: Duration) -> Self {
        Self {
            fault: Fault::HungDisk(vec![server], disks),
            lasts: Duration::from_secs(5),
            calm,
            recovery: Duration::from_secs(2),
            sick: Some(server),
        }
    }

    /// No member does better than another. TCP retransmits 2.2 s after the end, and an election may follow.
    pub fn network_blink(calm: Duration) -> Self {
        Self {
            fault: Fault::PeerNetworkDown,
            lasts: Duration::from_secs(4),
            calm,
            recovery: Duration::from_millis(4500),
            sick: None,
        }
    }
}
