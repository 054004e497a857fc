//! The initial members of a restored cluster, from `--initial-cluster` and related flags.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::time::Duration;

use raft::{DNS_WAIT, UrlMismatch, initial_member_id, match_urls_blocking};
use store::MemberId;
use thiserror::Error;

const SCHEMES: [&str; 4] = ["http", "https", "unix", "unixs"];

/// The initial cluster flags are invalid, by the same rules as in etcd.
#[derive(Debug, Error, PartialEq, Eq)]
pub enum InitialClusterError {
    /// An entry of `--initial-cluster` is not of the form `name=url`.
    #[error("--initial-cluster: expected name=url,name=url but {0:?} has no =")]
    Form(String),
    /// A URL is malformed.
    #[error("{flag}: expected http://host:port without a path, not {url:?}")]
    Url {
        /// The flag that contains the URL.
        flag: &'static str,
        /// The URL as given.
        url: String,
    },
    /// `--name` does not appear in `--initial-cluster`.
    #[error(
        "couldn't find local name {0:?} in the initial cluster configuration: --name must be one of the \
         names in --initial-cluster"
    )]
    NotListed(String),
    /// The same peer URL is listed twice.
    #[error("--initial-cluster has duplicate url {0}")]
    DuplicateUrl(String),
    /// This member's URLs in `--initial-cluster` differ from its advertised peer URLs.
    #[error(
        "--initial-cluster has {name}={listed}, and --initial-advertise-peer-urls is {advertised}"
    )]
    Addresses {
        /// This member's name.
        name: String,
        /// The URLs in `--initial-cluster`.
        listed: String,
        /// The URLs in `--initial-advertise-peer-urls`.
        advertised: String,
    },
}

/// The initial members of a cluster, and which of them is the local member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InitialCluster {
    /// The local member's ID.
    pub own: MemberId,
    /// All initial members, sorted by name.
    pub members: Vec<InitialMember>,
}

/// An initial member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InitialMember {
    /// The member ID, derived from the peer URLs and the cluster token.
    pub id: MemberId,
    /// The member's name in `--initial-cluster`.
    pub name: String,
    /// The member's peer URLs, sorted.
    pub peer_urls: Vec<String>,
}

impl InitialCluster {
    /// Reads the flags: `cluster` is `name=url,name=url`, where a name may come several times, `advertised`
    /// the URLs of the member `name`, separated by commas. Blocks while names are resolved, if the two flags spell
    /// the member's URLs differently.
    ///
    /// # Errors
    /// When they contradict each other or are malformed.
    pub fn parse(
        name: &str,
        cluster: &str,
        token: &str,
        advertised: &str,
    ) -> Result<Self, InitialClusterError> {
        let mut listed = BTreeMap::<&str, Vec<String>>::new();
        for part in cluster.split(',').map(str::trim).filter(|part| !part.is_empty()) {
            let (name, url) =
                part.split_once('=').ok_or_else(|| InitialClusterError::Form(part.to_owned()))?;
            listed.entry(name).or_default().push(checked(url, "--initial-cluster")?);
        }
        listed.values_mut().for_each(|urls| urls.sort_unstable());
        check_unique(listed.values().flatten())?;
        let own =
            listed.get(name).ok_or_else(|| InitialClusterError::NotListed(name.to_owned()))?;
        let own_id = initial_member_id(own, token);
        let parts = advertised.split(',');
        let advertised = parts.map(|url| checked(url, "--initial-advertise-peer-urls"));
        let mut advertised = advertised.collect::<Result<Vec<String>, _>>()?;
        advertised.sort_unstable();
        if !are_same(own, &advertised) {
            return Err(InitialClusterError::Addresses {
                name: name.to_owned(),
                listed: own.join(","),
                advertised: advertised.join(","),
            });
        }
        let members = listed.into_iter().map(|(name, peer_urls)| InitialMember {
            id: initial_member_id(&peer_urls, token),
            name: name.to_owned(),
            peer_urls,
        });
        Ok(Self { own: own_id, members: members.collect() })
    }
}

/// Whether both lists lead to the same member. Says on stderr when it waits for DNS.
fn are_same(listed: &[String], advertised: &[String]) -> bool {
    let compare = |wait| match_urls_blocking(advertised, &[listed.to_vec()], wait);
    match compare(Duration::ZERO) {
        Err(cause @ UrlMismatch::Unresolved(_)) => {
            // The comparison does not depend on stderr being open.
            let _ = writeln!(io::stderr(), "warning: {cause}; retrying for {DNS_WAIT:?}");
            compare(DNS_WAIT).is_ok()
        }
        outcome => outcome.is_ok(),
    }
}

fn check_unique<'a>(urls: impl Iterator<Item = &'a String>) -> Result<(), InitialClusterError> {
    let mut urls: Vec<&String> = urls.collect();
    urls.sort_unstable();
    match urls.windows(2).find(|pair| pair[0] == pair[1]) {
        Some(pair) => Err(InitialClusterError::DuplicateUrl(pair[0].clone())),
        None => Ok(()),
    }
}

/// Validates a URL and normalizes it as etcd does, so that the derived member IDs are the same.
fn checked(url: &str, flag: &'static str) -> Result<String, InitialClusterError> {
    let wrong = || InitialClusterError::Url { flag, url: url.to_owned() };
    let (scheme, place) = url.trim().split_once("://").ok_or_else(wrong)?;
    let scheme = scheme.to_lowercase();
    let is_file = scheme.starts_with("unix");
    let port = place.rsplit_once(':').filter(|(host, _)| !host.is_empty()).map(|(_, port)| port);
    let is_place = !place.contains(['/', '?', '#', '@', ' '])
        && port.is_some_and(|port| port.parse::<u16>().is_ok());
    let is_socket_path = is_file && !place.is_empty();
    if !SCHEMES.contains(&&*scheme) {
        return Err(wrong());
    }
    if !is_place && !is_socket_path {
        return Err(wrong());
    }
    Ok(format!("{scheme}://{place}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const THREE: &str = "b=http://10.0.0.2:2380,a=http://10.0.0.1:2380,c=http://10.0.0.3:2380";

    #[test]
    fn member_ids_match_etcd() {
        let url = "http://localhost:2380";
        let default = format!("default={url}");
        let initial_members =
            InitialCluster::parse("default", &default, "etcd-cluster", url).expect("valid");
        assert_eq!(initial_members.own.to_string(), "8e9e05c52164694d");
        let of = |name, url| InitialCluster::parse(name, THREE, "t", url).expect("valid");
        let (a, b) = (of("a", "http://10.0.0.1:2380"), of("b", "http://10.0.0.2:2380"));
        assert_eq!(a.members, b.members, "every member derives the same IDs");
        assert_eq!((a.own, b.own), (a.members[0].id, a.members[1].id));
    }

    #[test]
    fn hostname_in_one_flag_matches_its_ip_address_in_the_other() {
        let of =
            |advertised| InitialCluster::parse("a", "a=http://127.0.0.1:2380", "t", advertised);
        assert_eq!(of("http://localhost:2380"), Ok(of("http://127.0.0.1:2380").expect("equal")));
        assert!(of("http://localhost:2381").is_err() && of("https://localhost:2380").is_err());
    }

    #[test]
    fn error_names_the_conflicting_flags() {
        let url = "http://10.0.0.1:2380";
        for (name, cluster, advertised, expected) in [
            ("d", THREE, url, "couldn't find local name \"d\""),
            ("a", "a", url, "\"a\" has no ="),
            (
                "a",
                THREE,
                "http://10.0.0.9:2380",
                "--initial-advertise-peer-urls is http://10.0.0.9",
            ),
            ("a", "a=http://h:1,b=http://h:1", "http://h:1", "duplicate url http://h:1"),
            ("a", "a=http://h", "http://h", "--initial-cluster: expected http://host:port"),
            ("a", "a=http://h:1/x", "http://h:1/x", "without a path"),
            ("a", "a=http://h:1", "ftp://h:1", "--initial-advertise-peer-urls: expected"),
        ] {
            let error = InitialCluster::parse(name, cluster, "t", advertised).expect_err(expected);
            assert!(error.to_string().contains(expected), "{error}");
        }
    }
}
