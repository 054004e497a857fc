//! `--initial-cluster`, and what a member with an empty data directory must find in it.

use std::collections::BTreeMap;
use std::time::Duration;

use raft::UrlMismatch;

use super::error::ConfigError;
use super::types::{ClusterState, Config, InitialMember};
use super::url::{Url, UrlError};

/// Why a text is not a valid value of `--initial-cluster`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MemberListError {
    /// This entry is not of the form `name=url`.
    #[error("expected name=url,name=url but {0:?} has no =")]
    NoEqualsSign(String),
    /// A member's peer URL is invalid.
    #[error(transparent)]
    Url(#[from] UrlError),
}

/// Reads `name=url,name=url`; a name may come several times, once per address.
pub(super) fn parse(text: &str) -> Result<Vec<InitialMember>, MemberListError> {
    let mut members = BTreeMap::<String, Vec<Url>>::new();
    for part in text.split(',').map(str::trim).filter(|part| !part.is_empty()) {
        let (name, url) =
            part.split_once('=').ok_or_else(|| MemberListError::NoEqualsSign(part.to_owned()))?;
        let url = Url::parse(url)?;
        members.entry(name.to_owned()).or_default().push(url);
    }
    let sorted = members.into_iter().map(|(name, mut peer_urls)| {
        peer_urls.sort();
        InitialMember { name, peer_urls }
    });
    Ok(sorted.collect())
}

impl InitialMember {
    /// Reads a list as `--initial-cluster` has it.
    ///
    /// # Errors
    /// If an entry has no `=` or an invalid URL.
    pub fn parse_list(text: &str) -> Result<Vec<Self>, MemberListError> {
        parse(text)
    }
}

impl Config {
    /// This member's URLs in `--initial-cluster`, if its name is listed there.
    pub fn listed_peer_urls(&self) -> Option<&Vec<Url>> {
        let own = self.initial_members.iter().find(|member| member.name == self.name);
        own.map(|member| &member.peer_urls)
    }

    /// Advertises this member's URLs in `--initial-cluster` if they are another spelling of the advertised ones: the
    /// other members derive the IDs from that text, and connect to it. Waits at most `wait` for names to resolve.
    ///
    /// # Errors
    /// If the URLs are not the same; the configuration is then unchanged.
    pub async fn adopt_listed_peer_urls(&mut self, wait: Duration) -> Result<(), UrlMismatch> {
        let Some(listed) = self.listed_peer_urls().cloned() else { return Ok(()) };
        let (advertised, candidates) = (texts(&self.urls.advertise_peer), [texts(&listed)]);
        raft::match_urls(&advertised, &candidates, wait).await?;
        self.urls.advertise_peer = listed;
        Ok(())
    }

    /// The checks for a member with an empty data directory: it must be listed as an initial member, with
    /// its own addresses. As in etcd, a member with data ignores `--initial-cluster`, so a stale value does
    /// not block its start. URLs are compared as text, so call [`Self::adopt_listed_peer_urls`] first.
    ///
    /// # Errors
    /// If this member is missing, is listed with other addresses (checked on bootstrap, not on join), or an
    /// address appears twice. A member that joins through seeds need not be listed.
    pub fn check_bootstrap(&self) -> Result<(), ConfigError> {
        if self.join.is_some() && self.cluster_state == ClusterState::Existing {
            // The seeds say who the members are.
            return self.check_unique();
        }
        let own = self.initial_members.iter().find(|member| member.name == self.name);
        let own = own.ok_or_else(|| {
            ConfigError::Rule(format!(
                "couldn't find local name {:?} in the initial cluster configuration: --name must \
                 be one of the names in --initial-cluster",
                self.name
            ))
        })?;
        self.check_unique()?;
        match self.cluster_state {
            ClusterState::New => self.check_advertised(own),
            ClusterState::Existing => Ok(()),
        }
    }

    fn check_unique(&self) -> Result<(), ConfigError> {
        let mut urls: Vec<&Url> =
            self.initial_members.iter().flat_map(|member| &member.peer_urls).collect();
        urls.sort();
        match urls.windows(2).find(|pair| pair[0] == pair[1]) {
            Some(pair) => {
                Err(ConfigError::Rule(format!("--initial-cluster has duplicate url {}", pair[0])))
            }
            None => Ok(()),
        }
    }

    fn check_advertised(&self, own: &InitialMember) -> Result<(), ConfigError> {
        let advertised = &self.urls.advertise_peer;
        if let Some(url) = own.peer_urls.iter().find(|url| !advertised.contains(url)) {
            return Err(ConfigError::Rule(format!(
                "--initial-cluster has {}={url} but missing from \
                 --initial-advertise-peer-urls={}",
                own.name,
                join(advertised)
            )));
        }
        if let Some(url) = advertised.iter().find(|url| !own.peer_urls.contains(url)) {
            return Err(ConfigError::Rule(format!(
                "--initial-advertise-peer-urls has {url} but missing from --initial-cluster={}={}",
                own.name,
                join(&own.peer_urls)
            )));
        }
        Ok(())
    }
}

fn join(urls: &[Url]) -> String {
    texts(urls).join(",")
}

fn texts(urls: &[Url]) -> Vec<String> {
    urls.iter().map(ToString::to_string).collect()
}
