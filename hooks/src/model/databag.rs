//! The values published in relation databags.

use std::collections::BTreeMap;

use juju::{Changes, Status, UnitName};

use super::agent::{AgentStatus, Member};
use super::facts::{Addresses, Facts};
use super::settings::{Settings, url};

/// The peer endpoint.
pub const CLUSTER: &str = "cluster";
/// The endpoint of interface `etcd_client`.
pub const ETCD_CLIENT: &str = "etcd-client";
/// The endpoint of the metrics collector, and the name in the collector's certificate.
pub const COS_AGENT: &str = "cos-agent";

/// A databag's contents, or the keys that this charm manages.
pub type Entries = BTreeMap<&'static str, String>;

/// The initial cluster for an etcd proxy: the named URLs from which it fetches the member list. These are traditionally
/// peer URLs. Under TLS the peer ports accept only members, so client URLs are used.
pub fn proxy_string(members: &[Member]) -> String {
    let mut urls = members.iter().flat_map(|member| &member.client_urls);
    if urls.any(|url| url.starts_with("https://")) {
        client_string(members)
    } else {
        cluster_string(members)
    }
}

/// `name=peer-url,...` of all members that have both, in the order of their units.
pub fn cluster_string(members: &[Member]) -> String {
    joined(members, |member| &member.peer_urls)
}

/// `name=client-url,...` of all members that have both.
pub fn client_string(members: &[Member]) -> String {
    joined(members, |member| &member.client_urls)
}

fn joined(members: &[Member], urls: impl Fn(&Member) -> &[String]) -> String {
    let pairs = in_order(members)
        .into_iter()
        .filter(|member| !member.name.is_empty())
        .flat_map(|member| urls(member).iter().map(move |url| format!("{}={url}", member.name)));
    pairs.collect::<Vec<_>>().join(",")
}

/// Client URLs of all members, separated by commas.
pub fn connection_string(members: &[Member]) -> String {
    let urls = in_order(members).into_iter().flat_map(|member| member.client_urls.clone());
    urls.collect::<Vec<_>>().join(",")
}

/// Rewrites all members' URLs to one scheme. While TLS is being turned on or off, members advertise different schemes
/// and accept both, but clients cannot mix schemes.
fn with_scheme(scheme: &str, members: &[Member]) -> Vec<Member> {
    let told = |url: &String| match url.split_once("://") {
        Some(("http" | "https", rest)) => format!("{scheme}://{rest}"),
        _ => url.clone(),
    };
    let member = |member: &Member| Member {
        peer_urls: member.peer_urls.iter().map(told).collect(),
        client_urls: member.client_urls.iter().map(told).collect(),
        ..member.clone()
    };
    members.iter().map(member).collect()
}

/// Key in a unit's peer databag: its address in the space of `endpoint`, if `client` has another.
pub fn address_key(endpoint: &str) -> &'static str {
    if endpoint == ETCD_CLIENT { "etcd-client-address" } else { "db-address" }
}

/// The cluster as clients of `endpoint` reach it. `own` is this unit's value of [`address_key`]; members whose unit
/// publishes none keep their client URLs.
pub fn in_space(
    facts: &Facts,
    agent: &AgentStatus,
    endpoint: &str,
    own: Option<&String>,
) -> AgentStatus {
    let address = |unit: UnitName| {
        if unit == facts.unit {
            own
        } else {
            facts.peer.as_ref()?.units.get(&unit)?.get(address_key(endpoint))
        }
    };
    let mut agent = agent.clone();
    for member in &mut agent.members {
        let Some(host) = UnitName::from_member_name(&member.name).and_then(address) else {
            continue;
        };
        let moved = |old: &String| {
            Some(url(old.split_once("://")?.0, host, old.rsplit_once(':')?.1.parse().ok()?))
        };
        member.client_urls = member.client_urls.iter().filter_map(moved).collect();
    }
    agent
}

/// Sorts by unit number (etcd-2 before etcd-10), so that the order does not depend on the reporting member.
fn in_order(members: &[Member]) -> Vec<&Member> {
    let mut members: Vec<_> = members.iter().collect();
    members.sort_by_key(|member| (UnitName::from_member_name(&member.name), &member.name));
    members
}

/// Entries for this unit's peer databag.
pub fn peer_unit(facts: &Facts, settings: &Settings, agent: Option<&AgentStatus>) -> Entries {
    let mut entries = Entries::from([
        ("name", facts.paths.unit().to_owned()),
        ("peer-url", settings.peer_url.clone()),
        ("client-url", settings.client_url.clone()),
    ]);
    if let Some(agent) = agent {
        entries.insert("state", agent.state.as_str().to_owned());
        entries.insert("member-id", agent.member_id.clone().unwrap_or_default());
        entries.insert("cluster-id", agent.cluster_id.clone().unwrap_or_default());
        entries.insert("version", agent.workload_version().to_owned());
    }
    entries
}

/// The known entries of the peer relation's application databag, other than `token` and `founder`.
pub fn peer_app(facts: &Facts, cluster_id: Option<String>, agent: Option<&AgentStatus>) -> Entries {
    let mut entries = Entries::new();
    if let Some(cluster_id) = cluster_id {
        entries.insert("cluster-id", cluster_id);
        entries.insert("cluster-state", "existing".to_owned());
    }
    if let Some(token) = facts.peer.as_ref().and_then(|peer| peer.app("token")) {
        entries.insert("cluster-token", token.to_owned());
    }
    if let Some(address) = &facts.addresses.peer {
        entries.insert("leader-address", address.clone());
    }
    let cluster = agent.map(|agent| cluster_string(&agent.members)).unwrap_or_default();
    if !cluster.is_empty() {
        entries.insert("cluster", cluster);
    }
    entries
}

/// Endpoints that clients and proxies relate to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Endpoint {
    /// `client`: publishes this unit's address.
    Client,
    /// `db`: publishes the cluster's client URLs.
    Db,
    /// `proxy`: publishes the member list for an etcd proxy.
    Proxy,
}

impl Endpoint {
    /// All client endpoints.
    pub const ALL: [Self; 3] = [Self::Client, Self::Db, Self::Proxy];

    /// The endpoint's name in metadata.yaml.
    pub fn name(self) -> &'static str {
        match self {
            Self::Client => "client",
            Self::Db => "db",
            Self::Proxy => "proxy",
        }
    }

    /// The entries that this unit publishes on the endpoint. Empty while the unit is not a member, so that earlier
    /// values stay.
    pub fn entries(
        self,
        agent: &AgentStatus,
        addresses: &Addresses,
        port: u16,
        scheme: &str,
    ) -> Entries {
        let some =
            |entries: Entries| entries.into_iter().filter(|(_, text)| !text.is_empty()).collect();
        let address = addresses.client.clone().unwrap_or_default();
        let is_own = |member: &&Member| Some(&member.id) == agent.member_id.as_ref();
        match self {
            Self::Client
                if agent.members.iter().find(is_own).is_some_and(Member::is_tiebreaker) =>
            {
                ["port", "public_hostname", "hostname"].map(|key| (key, String::new())).into()
            }
            Self::Client => some(Entries::from([
                ("port", port.to_string()),
                ("public_hostname", addresses.public.clone().unwrap_or_else(|| address.clone())),
                ("hostname", address),
            ])),
            Self::Db => some(Entries::from([
                ("connection_string", connection_string(&with_scheme(scheme, &agent.members))),
                ("version", agent.workload_version().to_owned()),
            ])),
            Self::Proxy => {
                let members = with_scheme(scheme, &agent.members);
                some(Entries::from([("cluster", proxy_string(&members))]))
            }
        }
    }
}

/// The writes needed to bring `bag` to `entries`. An empty value removes the key.
pub fn changes(bag: &BTreeMap<String, String>, entries: &Entries) -> Changes {
    let differs = |key: &str, text: &String| bag.get(key).map_or("", String::as_str) != text;
    let value = |text: &String| (!text.is_empty()).then(|| text.clone());
    entries
        .iter()
        .filter(|(key, text)| differs(key, text))
        .map(|(key, text)| ((*key).to_owned(), value(text)))
        .collect()
}

/// The `status` value of an active unit while a member of the cluster is unreachable.
pub(crate) const DEGRADED: &str = "degraded";

/// The status in which a unit's last hook ended, from its databag; `None` if it has not published one yet.
pub fn reported_status(bag: &BTreeMap<String, String>) -> Option<Status> {
    match bag.get("status")?.as_str() {
        DEGRADED => Some(Status::Active),
        word => status_of(word),
    }
}

/// Parses a status name. Statuses that Juju sets itself say nothing about the cluster, except `error`.
pub fn status_of(name: &str) -> Option<Status> {
    match name {
        "active" => Some(Status::Active),
        "waiting" => Some(Status::Waiting),
        "maintenance" => Some(Status::Maintenance),
        "blocked" | "error" => Some(Status::Blocked),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(name: &str, host: &str) -> Member {
        Member {
            name: name.to_owned(),
            peer_urls: vec![format!("http://{host}:2380")],
            client_urls: vec![format!("http://{host}:2379")],
            ..Member::default()
        }
    }

    #[test]
    fn members_are_listed_by_unit_number_and_without_those_that_have_no_name() {
        let members = [member("etcd-10", "c"), member("", "x"), member("etcd-2", "b")];
        assert_eq!(cluster_string(&members), "etcd-2=http://b:2380,etcd-10=http://c:2380");
        assert_eq!(client_string(&members), "etcd-2=http://b:2379,etcd-10=http://c:2379");
        assert_eq!(connection_string(&members[2..]), "http://b:2379");
    }

    #[test]
    fn all_members_are_published_with_one_scheme() {
        let mut mixed = [member("etcd-0", "a"), member("etcd-1", "b")];
        mixed[1].client_urls = vec!["https://b:2379".to_owned()];
        let told = |scheme| connection_string(&with_scheme(scheme, &mixed));
        assert_eq!(told("https"), "https://a:2379,https://b:2379");
        assert_eq!(told("http"), "http://a:2379,http://b:2379");
    }

    #[test]
    fn only_what_differs_is_written() {
        let bag = [("a", "1"), ("b", "2"), ("c", "3")];
        let bag = bag.map(|(key, text)| (key.to_owned(), text.to_owned())).into();
        let entries = Entries::from([
            ("a", "1".into()),
            ("b", "9".into()),
            ("c", "".into()),
            ("d", "".into()),
        ]);
        let changes = changes(&bag, &entries);
        let expected = [("b".to_owned(), Some("9".to_owned())), ("c".to_owned(), None)];
        assert_eq!(changes, expected.into());
    }

    #[test]
    fn keys_of_the_earlier_etcd_charm_are_published() {
        let agent = AgentStatus {
            etcd_version: "3.7.1".into(),
            members: vec![member("etcd-0", "10.0.0.1")],
            ..AgentStatus::default()
        };
        let addresses = Addresses { client: Some("10.0.0.1".into()), ..Addresses::default() };
        let entries = |endpoint: Endpoint| endpoint.entries(&agent, &addresses, 2379, "http");
        let client = Entries::from([
            ("hostname", "10.0.0.1".into()),
            ("port", "2379".into()),
            ("public_hostname", "10.0.0.1".into()),
        ]);
        assert_eq!(entries(Endpoint::Client), client);
        assert_eq!(entries(Endpoint::Db)["connection_string"], "http://10.0.0.1:2379");
        assert_eq!(entries(Endpoint::Db)["version"], "3.7.1");
        assert_eq!(entries(Endpoint::Proxy)["cluster"], "etcd-0=http://10.0.0.1:2380");
    }

    /// Under TLS the peer ports accept only members.
    #[test]
    fn proxy_gets_urls_that_accept_it() {
        let agent = AgentStatus {
            members: vec![member("etcd-0", "a"), member("etcd-1", "b")],
            ..AgentStatus::default()
        };
        let cluster = |scheme| {
            Endpoint::Proxy.entries(&agent, &Addresses::default(), 2379, scheme)["cluster"].clone()
        };
        assert_eq!(cluster("https"), "etcd-0=https://a:2379,etcd-1=https://b:2379");
        assert_eq!(cluster("http"), "etcd-0=http://a:2380,etcd-1=http://b:2380");
    }
}
