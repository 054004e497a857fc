//! Contact between a cluster and the one that has replaced it. `lineage::History::meet` has the rules.
//!
//! A member of the older cluster learns the newer one's history from a rejected handshake or a discovery request. If it
//! has writes that the newer cluster lacks, it reports them there as a [`Rival`].

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use lineage::{HexId, History};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use storage::KnownCluster;
use tokio::time::Instant;

use super::dial::Dialer;
use super::discover::ask;
use super::frame::Kind;
use super::message::OtherCluster;
use super::pool::LocalMember;
use crate::model::codec::{Wire, wire_json};
use crate::model::marker::ProcessIdentity;
use crate::model::url::PeerAddress;

/// Far more than the members of two clusters.
const TRACKED_MAX: usize = 32;

/// A report lasts for three of the longest pauses of a member that waits to join.
const REPORT_VALID_FOR: Duration = Duration::from_secs(40);

const REPORT_TIMEOUT: Duration = Duration::from_secs(2);

/// A member of an older cluster that has writes which the receiver's cluster lacks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Rival {
    pub(crate) member: HexId,
    pub(crate) agent: ProcessIdentity,
    pub(crate) history: History,
    /// Always false. Release 0.6 requires the field.
    pub(crate) leads: bool,
    /// The Unix second at which the member first found the conflict. Release 0.6 omits it.
    pub(crate) stopped_s: Option<u64>,
}

wire_json!(Rival);

impl Rival {
    /// Sends the report to one member of the newer cluster.
    pub(crate) async fn report_to(&self, dialer: &Dialer, address: &PeerAddress) -> io::Result<()> {
        ask(dialer, address, Kind::Rival, self.to_bytes(), REPORT_TIMEOUT).await.map(drop)
    }
}

/// What a running member has heard of related clusters.
#[derive(Default)]
pub(crate) struct Rivals {
    /// The last report of each member of an older cluster.
    reports: Mutex<BTreeMap<u64, (Instant, Rival)>>,
    /// Addresses that have rejected this member, and may belong to a newer cluster.
    to_ask: Mutex<Vec<PeerAddress>>,
}

impl Rivals {
    /// The reports that are still valid.
    pub(crate) fn reports(&self) -> Vec<Rival> {
        let mut reports = self.reports.lock();
        reports.retain(|_, (received, _)| received.elapsed() < REPORT_VALID_FOR);
        reports.values().map(|(_, rival)| rival.clone()).collect()
    }

    pub(crate) fn take_addresses(&self) -> Vec<PeerAddress> {
        std::mem::take(&mut self.to_ask.lock())
    }
}

impl LocalMember {
    /// The history that this member reports to a caller.
    pub(crate) fn history(&self) -> History {
        self.machine.history(self.cluster)
    }

    pub(crate) fn hear_rival(&self, rival: Rival) {
        let mut reports = self.rivals.reports.lock();
        if reports.len() < TRACKED_MAX || reports.contains_key(&rival.member.0) {
            reports.insert(rival.member.0, (Instant::now(), rival));
        }
        self.machine.lineage_to_tend.notify_one();
    }

    /// Has the lineage task ask `addresses` which cluster they belong to.
    pub(crate) fn ask_about_cluster(&self, addresses: &[PeerAddress]) {
        let mut to_ask = self.rivals.to_ask.lock();
        for address in addresses {
            if to_ask.len() < TRACKED_MAX && !to_ask.contains(address) {
                to_ask.push(address.clone());
            }
        }
        self.machine.lineage_to_tend.notify_one();
    }

    /// Stops this member if `other`, which responds at `addresses`, has replaced its cluster. Its next start decides
    /// about the data, from the whole raft log.
    pub(crate) fn meet(&self, other: &OtherCluster, addresses: &[PeerAddress]) {
        if self.history().meet(&other.history).is_some() {
            let peer_urls = addresses.iter().map(ToString::to_string).collect();
            self.record_successor(KnownCluster { cluster: other.cluster, peer_urls });
        }
    }
}
