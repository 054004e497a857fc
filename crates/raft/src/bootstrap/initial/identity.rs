//! Finds the member that an empty data directory becomes: an initial member, or one that an operator has added.

use std::time::Duration;

use storage::{DataDir, Identity};
use store::MemberId;

use super::members::{initial_member_identity, other_members};
use crate::bootstrap::config::{BootstrapPolicy, Config};
use crate::bootstrap::error::StartError;
use crate::model::url::PeerAddress;
use crate::model::url_match::{DNS_WAIT, UrlMismatch, match_urls};
use crate::peer::{Discovered, DiscoveredMember, discover, discover_at};

/// Creates the identity of a new data directory. It is durable before raft writes anything.
pub(crate) async fn new_identity(
    config: &Config,
    data_dir: &DataDir,
) -> Result<Identity, StartError> {
    let (cluster, member) = if config.join_existing {
        check_listed(config)?;
        let answers = discover(&config.dialer(), &other_members(config)).await?;
        joining_member(config, &answers).await?
    } else {
        check_may_bootstrap(config, data_dir)?;
        initial_member_identity(config)
    };
    Ok(data_dir.create_identity(cluster, member)?)
}

/// Checks that the configuration is valid for an empty data directory.
pub(crate) fn check_listed(config: &Config) -> Result<(), StartError> {
    match &config.bootstrap_fault {
        Some(fault) => Err(StartError::Bootstrap(fault.clone())),
        None => Ok(()),
    }
}

/// Checks that this data directory, which belongs to no member, may bootstrap a cluster if the peers agree.
pub(crate) fn check_may_bootstrap(config: &Config, data_dir: &DataDir) -> Result<(), StartError> {
    check_listed(config)?;
    if config.bootstrap_policy == BootstrapPolicy::Never {
        let fault =
            "the data directory is empty and --bootstrap-policy is never; give --join-seeds";
        return Err(StartError::Bootstrap(fault.to_owned()));
    }
    if data_dir.past()?.is_some() {
        return Err(StartError::PreviouslyUsed { path: config.data_dir.clone() });
    }
    Ok(())
}

/// Finds this member in the cluster's member list by its peer URLs. A member that has started before must have lost
/// its disk, and fails here: the peers would reject its new incarnation anyway.
async fn joining_member(
    config: &Config,
    answers: &[(PeerAddress, Discovered)],
) -> Result<(u64, MemberId), StartError> {
    let listed = current_members(answers);
    let candidates: Vec<Vec<String>> =
        listed.iter().map(|(.., member)| member.peer_urls.clone()).collect();
    let own = find_own_urls(config, &candidates, DNS_WAIT).await;
    let own = own.map_err(|mismatch| StartError::NotAMember {
        cluster: answers.first().map_or(0, |(_, found)| found.cluster),
        urls: config.advertise_peer_urls.join(", "),
        detail: match mismatch {
            UrlMismatch::Different | UrlMismatch::ResolvedElsewhere => String::new(),
            cause => format!(" ({cause})"),
        },
    })?;
    let matching: Vec<_> =
        listed.into_iter().filter(|(.., member)| member.peer_urls == own).collect();
    if let Some((at, _, member)) = matching.iter().find(|(.., member)| member.is_pinned) {
        let (member, at) = (MemberId(member.id), at.to_string());
        return Err(StartError::Bootstrapped { member, at });
    }
    let (_, cluster, member) = matching.first().expect("the match is one of the candidates");
    Ok((*cluster, MemberId(member.id)))
}

/// Each listed member, with the address and the cluster ID of the peer that lists it.
fn current_members(
    answers: &[(PeerAddress, Discovered)],
) -> Vec<(&PeerAddress, u64, &DiscoveredMember)> {
    // A lagging peer may list a member that has since been removed.
    let is_gone = |id: u64| answers.iter().any(|(_, found)| found.removed.contains(&id));
    let listed = answers.iter().flat_map(|(at, found)| {
        found.members.iter().map(move |member| (at, found.cluster, member))
    });
    listed.filter(|(.., member)| !is_gone(member.id)).collect()
}

/// This member's ID as listed by the peer at `at`. After rejoining a recovered cluster, it differs from the ID that
/// it had as an initial member.
pub(crate) async fn listed_member_id(config: &Config, at: &PeerAddress) -> MemberId {
    let found = discover_at(&config.dialer(), at).await;
    let members = found.map(|found| found.members).unwrap_or_default();
    let candidates: Vec<Vec<String>> =
        members.iter().map(|member| member.peer_urls.clone()).collect();
    let own = find_own_urls(config, &candidates, Duration::ZERO).await;
    let own = own.unwrap_or_else(|_| config.advertise_peer_urls.clone());
    let listed = members.iter().find(|member| member.peer_urls.iter().any(|url| own.contains(url)));
    listed.map_or_else(|| initial_member_identity(config).1, |member| MemberId(member.id))
}

/// Finds this member's peer URLs among the `candidates` of an existing cluster. As in etcd, the member's entry in
/// `--initial-cluster` identifies it too, whatever it advertises.
pub(crate) async fn find_own_urls(
    config: &Config,
    candidates: &[Vec<String>],
    wait: Duration,
) -> Result<Vec<String>, UrlMismatch> {
    let (advertised, initial) = (config.advertise_peer_urls.as_slice(), config.initial_peer_urls());
    let is_listed_as_text = candidates.iter().any(|urls| sorted(urls) == sorted(advertised));
    if is_listed_as_text || advertised == initial {
        return match_urls(advertised, candidates, wait).await;
    }
    let by_entry = match_urls(initial, candidates, wait).await;
    match by_entry {
        Ok(urls) => Ok(urls),
        Err(_) => match_urls(advertised, candidates, Duration::ZERO).await,
    }
}

fn sorted(urls: &[String]) -> Vec<String> {
    let mut urls = urls.to_vec();
    urls.sort_unstable();
    urls
}
