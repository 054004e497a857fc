//! `--discovery` and related flags, which find the initial members without `--initial-cluster`.

use std::path::PathBuf;
use std::time::Duration;

use super::build::FlagReader;
use super::certificates::KeyPair;
use super::error::ConfigError;

/// How the initial members are discovered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Discovery {
    /// `--discovery`: a token of a service with the v2 API.
    Registry {
        /// The token's URL.
        url: String,
        /// An HTTP proxy for reaching the service.
        proxy: Option<String>,
    },
    /// `--discovery-endpoints`: a token in the keys of another cluster.
    Keys(DiscoveryKeys),
    /// `--discovery-srv`: the records of a domain.
    Records {
        /// The domain.
        domain: String,
        /// The suffix of the service name; may be empty.
        name: String,
    },
}

/// A token in v3 keys, and how to get there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiscoveryKeys {
    /// The token.
    pub token: String,
    /// The discovery cluster's endpoints; at least one.
    pub endpoints: Vec<String>,
    /// The trusted CA file; `None` uses the system's CAs.
    pub trusted_ca: Option<PathBuf>,
    /// The client certificate.
    pub pair: Option<KeyPair>,
    /// Do not verify the server's certificate.
    pub skip_verify: bool,
    /// `name:password`.
    pub user: Option<String>,
    /// Timeout for connecting to the discovery cluster.
    pub connect_limit: Duration,
    /// Timeout for a response from the discovery cluster.
    pub answer_limit: Duration,
}

/// Reads the discovery flags. As in etcd, the methods are mutually exclusive.
pub(super) fn discovery(get: &FlagReader<'_>) -> Result<Option<Discovery>, ConfigError> {
    let ways = ["initial-cluster", "discovery", "discovery-endpoints", "discovery-srv"];
    let is_given = |way: &&&str| get.settings.text(way).is_some_and(|text| !text.trim().is_empty());
    let given: Vec<&str> = ways.iter().filter(is_given).copied().collect();
    match given[..] {
        [] | ["initial-cluster"] if get.text("discovery-token")?.is_empty() => Ok(None),
        [] | ["initial-cluster"] => Err(ConfigError::Rule(
            "--discovery-token needs --discovery-endpoints, the client URLs of the discovery service".to_owned(),
        )),
        ["discovery"] => registry(get).map(Some),
        ["discovery-endpoints"] => keys(get).map(Some),
        ["discovery-srv"] => Ok(Some(Discovery::Records {
            domain: get.text("discovery-srv")?.trim().to_owned(),
            name: get.text("discovery-srv-name")?,
        })),
        _ => Err(ConfigError::Rule(format!(
            "multiple discovery or bootstrap flags are set: choose one of --{}",
            given.join(" and --")
        ))),
    }
}

fn registry(get: &FlagReader<'_>) -> Result<Discovery, ConfigError> {
    // Normalize the URL, because the member and cluster IDs are derived from it.
    let url = get.text("discovery")?.trim().trim_end_matches('/').to_owned();
    let place = url.strip_prefix("http://").or_else(|| url.strip_prefix("https://"));
    if !place.is_some_and(|place| place.contains('/')) {
        let expected =
            "expected a URL from the discovery service's /new endpoint: http://host:port/token";
        return Err(get.settings.invalid("discovery", expected.to_owned()));
    }
    let proxy = Some(get.text("discovery-proxy")?).filter(|proxy| !proxy.is_empty());
    Ok(Discovery::Registry { url, proxy })
}

fn keys(get: &FlagReader<'_>) -> Result<Discovery, ConfigError> {
    let token = get.text("discovery-token")?;
    if token.is_empty() {
        let line = "--discovery-endpoints needs --discovery-token, which identifies the cluster to bootstrap";
        return Err(ConfigError::Rule(line.to_owned()));
    }
    let pair = match (get.path("discovery-cert")?, get.path("discovery-key")?) {
        (Some(cert), Some(key)) => Some(KeyPair { cert, key }),
        (None, None) => None,
        _ => {
            let line = "--discovery-cert and --discovery-key must be set together";
            return Err(ConfigError::Rule(line.to_owned()));
        }
    };
    let (user, password) = (get.text("discovery-user")?, get.text("discovery-password")?);
    let user = match (user.as_str(), password.as_str()) {
        ("", _) => None,
        (_, "") => Some(user),
        _ => Some(format!("{user}:{password}")),
    };
    Ok(Discovery::Keys(DiscoveryKeys {
        token,
        endpoints: get.list("discovery-endpoints")?,
        trusted_ca: get.path("discovery-cacert")?,
        pair,
        skip_verify: get.bool("discovery-insecure-skip-tls-verify")?,
        user,
        connect_limit: get.duration("discovery-dial-timeout")?,
        answer_limit: get.duration("discovery-request-timeout")?,
    }))
}
