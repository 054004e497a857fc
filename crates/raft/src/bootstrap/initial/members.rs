//! The initial members of a cluster, according to `--initial-cluster` or the witness.

use std::collections::BTreeMap;
use std::io;

use storage::{BootRecord, DataDir, Identity};
use store::MemberId;

use crate::bootstrap::config::Config;
use crate::bootstrap::error::StartError;
use crate::model::ids::{cluster_id, initial_member_id};
use crate::model::marker::Marker;
use crate::model::types::Peer;

/// The membership that a directory without raft state writes as its first entry. `None` for a joining member.
///
/// # Errors
/// If there are other initial members, and the directory was initialized to join and so may not bootstrap.
pub(crate) fn first_membership(
    config: &Config,
    data_dir: &DataDir,
    identity: &Identity,
    may_bootstrap: bool,
) -> Result<Option<BTreeMap<u64, Peer>>, StartError> {
    let members = witnessed(data_dir, identity)?.or_else(|| initial_members(config, identity));
    let Some(members) = members else { return Ok(None) };
    assert!(members.contains_key(&identity.member_id.0), "only an initial member bootstraps");
    // The peers would mistake this member for its former self from before the disk loss, or for a new member.
    if !may_bootstrap && members.len() > 1 {
        return Err(StartError::NotAnInitialMember { path: config.data_dir.clone() });
    }
    Ok(Some(members))
}

/// The initial membership, if this member is an initial member. Used while no raft state is on disk, which includes
/// a restart after a crash between writing the identity and the first entry.
fn initial_members(config: &Config, identity: &Identity) -> Option<BTreeMap<u64, Peer>> {
    if config.join_existing {
        return None;
    }
    // All initial members must write the same entry, and they do not know each other's incarnations. Only a
    // single-member cluster can record one.
    let is_alone = config.initial_cluster.len() == 1;
    let initial_members: BTreeMap<u64, Peer> = initial_members_of(config)
        .map(|(id, _, urls)| {
            let incarnation = is_alone.then_some(identity.incarnation.0);
            (id.0, Peer { peer_urls: urls.clone(), becomes_voter: true, incarnation })
        })
        .collect();
    let ids: Vec<MemberId> = initial_members.keys().map(|id| MemberId(*id)).collect();
    let is_own_cluster = cluster_id(&ids) == identity.cluster_id;
    if is_own_cluster && initial_members.contains_key(&identity.member_id.0) {
        return Some(initial_members);
    }
    None
}

/// Like [`initial_members`], for initial members that were agreed through a witness.
fn witnessed(
    data_dir: &DataDir,
    identity: &Identity,
) -> Result<Option<BTreeMap<u64, Peer>>, StartError> {
    let Some(line) = data_dir.boot_record(BootRecord::Genesis)? else { return Ok(None) };
    let marker: Marker = serde_json::from_str(&line).map_err(io::Error::other)?;
    let initial_members = marker.first_membership();
    if initial_members.contains_key(&identity.member_id.0) {
        return Ok(Some(initial_members));
    }
    Ok(None)
}

/// The cluster ID and member ID that this member has as an initial member.
pub(crate) fn initial_member_identity(config: &Config) -> (u64, MemberId) {
    let ids: Vec<MemberId> = initial_members_of(config).map(|(id, ..)| id).collect();
    // Prefer the URLs in `--initial-cluster`: the advertised URLs may spell the same address differently.
    let listed =
        initial_members_of(config).find(|(_, name, _)| *name == config.name).map(|(id, ..)| id);
    let advertised =
        || initial_member_id(&config.advertise_peer_urls, &config.initial_cluster_token);
    (cluster_id(&ids), listed.unwrap_or_else(advertised))
}

/// The IDs, names and peer URLs of the initial members.
pub(crate) fn initial_members_of(
    config: &Config,
) -> impl Iterator<Item = (MemberId, &str, &Vec<String>)> {
    let initial_members = config.initial_cluster.iter();
    initial_members.map(|(name, urls)| {
        (initial_member_id(urls, &config.initial_cluster_token), name.as_str(), urls)
    })
}

/// The peer URLs in `--initial-cluster`, except this member's.
pub(crate) fn peers(config: &Config) -> Vec<String> {
    config
        .initial_cluster
        .iter()
        .flat_map(|(_, urls)| urls)
        .filter(|url| !config.advertise_peer_urls.contains(url))
        .cloned()
        .collect()
}

/// As [`peers`], also without another spelling of this member's URLs.
pub(super) fn other_members(config: &Config) -> Vec<String> {
    let mut urls = peers(config);
    urls.retain(|url| !config.initial_peer_urls().contains(url));
    urls
}
