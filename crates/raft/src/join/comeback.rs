//! Coming back to a cluster that was recovered without this member: it asks there for a new place, with the
//! settings it always had and without being added by hand.

use std::sync::Arc;

use storage::{DataDir, KnownCluster};
use store::MemberId;

use super::JoinSettings;
use crate::config::Config;
use crate::machine::blocking;
use crate::peer::{discover, discover_at};
use crate::start::{StartError, founder_identity, peers};
use crate::url::PeerAddress;

/// What a member without seeds joins with: the other founders may know the cluster as well.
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

/// The id by which the member at `at` lists this one: who has come back to a recovered cluster has another one
/// than as a founder.
pub(super) async fn own_id(config: &Config, at: &PeerAddress) -> MemberId {
    let own = &config.advertise_peer_urls;
    let found = discover_at(&config.dialer(), at).await.ok();
    let mut members = found.into_iter().flat_map(|found| found.members);
    let listed = members.find(|member| member.peer_urls.iter().any(|url| own.contains(url)));
    listed.map_or_else(|| founder_identity(config).1, |member| MemberId(member.id))
}

/// Whether the members of the existing cluster have a place for who was reached at this one's addresses
/// before they were recovered; noted in its directory, which is empty. When nobody answers, the start says
/// so.
///
/// # Errors
/// When the directory cannot be written.
pub(super) async fn is_missed(config: &Config, directory: &DataDir) -> Result<bool, StartError> {
    let own = &config.advertise_peer_urls;
    let Ok(answers) = discover(&config.dialer(), &peers(config)).await else { return Ok(false) };
    // Nobody has the id 0.
    let heir = answers.into_iter().find(|(_, found)| found.lineage.misses(0, own));
    let Some((at, found)) = heir else { return Ok(false) };
    let heir = KnownCluster { cluster: found.cluster, peer_urls: vec![at.to_string()] };
    blocking(|| directory.leave_to(&heir))?;
    Ok(true)
}
