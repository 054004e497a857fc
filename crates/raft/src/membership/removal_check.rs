//! Learns from the seeds that this member was removed or its cluster superseded, when no known peer can report it:
//! the member was admitted and removed before it first ran, or all other members have moved.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;

use crate::consensus::Shared;
use crate::model::seeds::SeedSource;
use crate::model::stop_reason::StopReason;
use crate::model::url::PeerAddress;
use crate::peer::{Discovered, discover_at};
use storage::KnownCluster;

/// Pause between two rounds of queries to the seeds.
const ASK_PAUSE: Duration = Duration::from_secs(2);

/// Seeds asked in one round.
const SEEDS_MAX: usize = 64;

/// Queries the seeds while this member has no contact with a leader.
pub(crate) async fn ask_seeds_when_forgotten(shared: Arc<Shared>, seeds: SeedSource) {
    loop {
        tokio::time::sleep(ASK_PAUSE).await;
        let hears = shared.local.silence() < 2 * shared.election_timeout;
        if hears || shared.leadership.borrow().is_self {
            continue;
        }
        let seeds = host::task::blocking(|| seeds());
        let asked = seeds.iter().filter_map(|url| PeerAddress::parse(url)).take(SEEDS_MAX);
        let dialer = &shared.local.dialer;
        let asked = asked.map(|address| async move {
            let found = discover_at(dialer, &address).await.ok()?;
            Some((address, found))
        });
        let answers: Vec<_> = join_all(asked).await.into_iter().flatten().collect();
        let cluster = shared.local.cluster;
        if let Some((at, found)) =
            answers.iter().find(|(_, it)| it.lineage.is_recovered_from(cluster))
        {
            let successor_cluster =
                KnownCluster { cluster: found.cluster, peer_urls: vec![at.to_string()] };
            return shared.local.record_successor(successor_cluster);
        }
        if answers.iter().any(|(_, found)| has_tombstone(&shared, found)) {
            if shared.local.learn_of_removal() {
                shared.stopped(StopReason::Removed);
            }
            return;
        }
    }
}

fn has_tombstone(shared: &Shared, found: &Discovered) -> bool {
    found.cluster == shared.local.cluster && found.removed.contains(&shared.local.member)
}
