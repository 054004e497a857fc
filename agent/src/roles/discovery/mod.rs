//! Discovers the initial members through a v2 discovery service, another cluster's v3 keys, or DNS SRV
//! records.
//!
//! - [`mod@entries`]: evaluates the registrations, as a pure function
//! - [`mod@registry`]: a token of a service that speaks the v2 API (`--discovery`)
//! - [`mod@keys`]: a token in v3 keys (`--discovery-endpoints`)
//! - [`mod@records`]: SRV records (`--discovery-srv`)

mod entries;
mod keys;
mod records;
mod registry;

use std::sync::Arc;

use raft::BootstrapPolicy;
use storage::DataDir;

pub use self::entries::CompleteCluster;
use crate::config::{ClusterState, Config, Discovery, InitialMember, Url};
use crate::member::lifecycle::{Lifecycle, State};

/// This member's registration.
#[derive(Clone, Debug)]
pub struct OwnRegistration {
    /// The ID that this member will have as an initial member.
    id: String,
    /// This member's name, paired with each of its peer URLs.
    text: String,
    /// Whether to continue if this member is already registered. It may have lost its disk since, so this
    /// avoids a second cluster only under a bootstrap policy that requires all initial members to be empty.
    may_resume: bool,
}

impl OwnRegistration {
    fn new(config: &Config, token: &str) -> Self {
        let urls = config.urls.advertise_peer.iter().map(ToString::to_string).collect::<Vec<_>>();
        let parts: Vec<String> = urls.iter().map(|url| format!("{}={url}", config.name)).collect();
        Self {
            id: raft::initial_member_id(&urls, token).to_string(),
            text: parts.join(","),
            may_resume: config.bootstrap_policy != BootstrapPolicy::Majority,
        }
    }
}

/// Reports what discovery is waiting for: once in the log, and in the process state.
#[derive(Clone)]
pub struct Progress(Arc<Lifecycle>);

impl Progress {
    fn waits(&self, reason: String) {
        if self.0.stages().borrow().reason != reason {
            tracing::info!("{reason}");
            self.0.enter(State::Joining, reason);
        }
    }
}

/// Replaces `--initial-cluster` with the discovered members. As in etcd, a member with data skips
/// discovery.
///
/// # Errors
/// One line with the remedy; [`CompleteCluster`] if other members have already bootstrapped the cluster.
pub async fn find_initial_members(
    config: &mut Config,
    lifecycle: &Arc<Lifecycle>,
) -> anyhow::Result<()> {
    let applies = match (&config.discovery, config.cluster_state) {
        (None, _) => false,
        (Some(_), ClusterState::New) => true,
        // SRV records list the current members, so a joining member can use them too, unless it has seeds. A
        // token lists only the initial members.
        (Some(Discovery::Records { .. }), ClusterState::Existing) => config.join.is_none(),
        (Some(_), ClusterState::Existing) => false,
    };
    if applies && !has_data(config)? {
        discover(config, lifecycle).await?;
        let names: Vec<&str> = config.initial_members.iter().map(|it| it.name.as_str()).collect();
        tracing::info!(members = names.join(","), "discovered the initial members");
    }
    Ok(())
}

/// As [`find_initial_members`], whatever the data directory holds.
///
/// # Errors
/// As [`find_initial_members`].
pub async fn discover(config: &mut Config, lifecycle: &Arc<Lifecycle>) -> anyhow::Result<()> {
    let Some(discovery) = config.discovery.clone() else { return Ok(()) };
    let progress = Progress(lifecycle.clone());
    let found = match discovery {
        Discovery::Registry { url, proxy } => {
            config.cluster_token.clone_from(&url);
            let own = OwnRegistration::new(config, &url);
            registry::initial_members(&url, proxy.as_deref(), Some(&own), &progress).await?
        }
        Discovery::Keys(keys) => {
            config.cluster_token.clone_from(&keys.token);
            let own = OwnRegistration::new(config, &keys.token);
            keys::initial_members(keys, Some(own), progress).await?
        }
        Discovery::Records { domain, name } => {
            let found = records::initial_members(&domain, &name, config).await?;
            // Advertise the URL from the SRV record, because the other members use that one.
            if let Some(own) = found.iter().find(|member| member.name == config.name) {
                config.urls.advertise_peer.clone_from(&own.peer_urls);
            }
            found
        }
    };
    config.initial_members = found;
    Ok(())
}

/// Discovers the members' peer URLs without registering.
///
/// # Errors
/// As [`find_initial_members`].
pub async fn find_members(config: &Config) -> anyhow::Result<Vec<String>> {
    let (lifecycle, _) = Lifecycle::new(&config.name);
    let progress = Progress(lifecycle);
    let found = match &config.discovery {
        None => config.initial_members.clone(),
        Some(Discovery::Registry { url, proxy }) => {
            registry::initial_members(url, proxy.as_deref(), None, &progress).await?
        }
        Some(Discovery::Keys(keys)) => keys::initial_members(keys.clone(), None, progress).await?,
        Some(Discovery::Records { domain, name }) => {
            return Ok(records::urls(domain, name)
                .await?
                .iter()
                .map(ToString::to_string)
                .collect());
        }
    };
    let urls = found.iter().flat_map(|member| &member.peer_urls);
    Ok(urls.map(|url| url.as_str().to_owned()).collect())
}

/// Whether the data directory is that of a member.
///
/// # Errors
/// If the directory cannot be inspected.
pub fn has_data(config: &Config) -> anyhow::Result<bool> {
    let directory = DataDir::inspect(&config.data_dir, config.wal_dir.as_deref())?;
    Ok(directory.as_ref().and_then(DataDir::identity).is_some())
}

/// Parses registration values into members.
///
/// # Errors
/// If a value is malformed, or two members have the same name.
fn members(texts: &[String], place: &str) -> anyhow::Result<Vec<InitialMember>> {
    let mut members: Vec<InitialMember> = Vec::new();
    for text in texts {
        let read = InitialMember::parse_list(text);
        let read = read
            .map_err(|error| anyhow::anyhow!("invalid member registration at {place}: {error}"))?;
        for member in read {
            if let Some(other) = members.iter().find(|other| other.name == member.name) {
                anyhow::bail!(
                    "two members registered at {place} are named {}, with {} and {}: use a new token, and \
                     give each member its own --name",
                    member.name,
                    join(&other.peer_urls),
                    join(&member.peer_urls)
                );
            }
            members.push(member);
        }
    }
    members.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(members)
}

fn join(urls: &[Url]) -> String {
    urls.iter().map(Url::as_str).collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn registrations_become_the_initial_cluster() {
        let texts = ["b=http://b:1,b=http://b:2", "a=http://a:1"].map(str::to_owned);
        let found = members(&texts, "x").expect("valid registrations");
        let shown: Vec<String> = found
            .iter()
            .map(|member| format!("{} {}", member.name, join(&member.peer_urls)))
            .collect();
        assert_eq!(shown, ["a http://a:1", "b http://b:1,http://b:2"]);
        let twice = ["a=http://a:1", "a=http://b:1"].map(str::to_owned);
        let error = members(&twice, "x").unwrap_err().to_string();
        assert!(error.contains("are named a, with http://a:1 and http://b:1"), "{error}");
        assert!(members(&["a".to_owned()], "x").is_err());
    }
}
