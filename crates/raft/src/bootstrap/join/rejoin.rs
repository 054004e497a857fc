//! Rejoining a cluster that was recovered without this member. The member sends a join request with its existing
//! settings; no operator has to add it.

use std::sync::Arc;
use std::time::Duration;

use host::task::blocking;
use storage::{DataDir, KnownCluster};
use store::MemberId;

use super::JoinSettings;
use crate::bootstrap::config::Config;
use crate::bootstrap::start::{StartError, find_own_urls, initial_member_identity, peers};
use crate::model::url::PeerAddress;
use crate::peer::{Discovered, discover, discover_at};

/// Join settings for a member without seeds. The other initial members serve as seeds.
pub(super) fn settings(config: &Config) -> JoinSettings {
    let seeds = peers(config);
    JoinSettings {
        name: config.name.clone(),
        client_urls: Vec::new(),
        seeds: Arc::new(move || seeds.clone()),
        finding: None,
        boot: None,
    }
}

/// This member's ID as listed by the peer at `at`. After rejoining a recovered cluster, it differs from the ID that
/// it had as an initial member.
pub(super) async fn own_id(config: &Config, at: &PeerAddress) -> MemberId {
    let found = discover_at(&config.dialer(), at).await;
    let members = found.map(|found| found.members).unwrap_or_default();
    let candidates: Vec<Vec<String>> =
        members.iter().map(|member| member.peer_urls.clone()).collect();
    let own = find_own_urls(config, &candidates, Duration::ZERO).await;
    let own = own.unwrap_or_else(|_| config.advertise_peer_urls.clone());
    let listed = members.iter().find(|member| member.peer_urls.iter().any(|url| own.contains(url)));
    listed.map_or_else(|| initial_member_identity(config).1, |member| MemberId(member.id))
}

/// Whether the existing cluster was recovered and lost a member with this member's peer URLs. If so, records that
/// in the empty data directory. Returns false if no peer responds; the start then reports the error.
///
/// # Errors
/// When the directory cannot be written.
pub(super) async fn is_missed(config: &Config, directory: &DataDir) -> Result<bool, StartError> {
    let Ok(answers) = discover(&config.dialer(), &peers(config)).await else { return Ok(false) };
    let missing = missing_urls(&answers);
    let own = find_own_urls(config, &missing, Duration::ZERO).await;
    let own = own.unwrap_or_else(|_| config.advertise_peer_urls.clone());
    // No member has ID 0, so this matches by URL only.
    let successor_cluster = answers.into_iter().find(|(_, found)| found.lineage.misses(0, &own));
    let Some((at, found)) = successor_cluster else { return Ok(false) };
    let successor_cluster =
        KnownCluster { cluster: found.cluster, peer_urls: vec![at.to_string()] };
    blocking(|| directory.record_successor(&successor_cluster))?;
    Ok(true)
}

/// The peer URLs of each member that a recovered cluster misses.
fn missing_urls(answers: &[(PeerAddress, Discovered)]) -> Vec<Vec<String>> {
    let missing = answers.iter().flat_map(|(_, found)| &found.lineage.missing);
    missing.map(|member| member.peer_urls.clone()).collect()
}
