//! Decides whether peer URLs that are spelled differently lead to the same member, as a host name and its address do.
//!
//! A process that finds its own URLs in another spelling adopts that spelling. Member IDs, the membership and the
//! messages between members therefore need only comparisons of text, whose result does not depend on DNS.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use thiserror::Error;
use tokio::time::Instant;

use super::url::PeerAddress;

/// How long a start waits for a host name to appear in DNS, as in etcd. A pod often runs before it has its record.
pub const DNS_WAIT: Duration = Duration::from_secs(30);

/// Pause between two rounds of lookups.
pub(crate) const DNS_PAUSE: Duration = Duration::from_secs(1);

/// Timeout of one lookup. The C library turns to the second name server after five seconds.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(8);

/// Why [`match_urls`] found no match.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum UrlMismatch {
    /// The schemes, ports or IP addresses differ. No change in DNS can make the URLs match.
    #[error("the URLs differ")]
    Different,
    /// All host names resolve, to other addresses.
    #[error("the host names resolve to different addresses")]
    ResolvedElsewhere,
    /// These host names, separated by commas, do not resolve.
    #[error("cannot resolve {0}")]
    Unresolved(String),
    /// Several candidates match. Holds their URLs.
    #[error("{0} lead to the same address")]
    Ambiguous(String),
}

/// Returns the candidate that has the same peer URLs as `own`, in the candidate's spelling and order.
///
/// Each URL of either list needs one in the other with the same scheme and port, and with the same host or a common
/// address. DNS is queried only if no candidate matches as text, so equal lists need no name server. Names that do
/// not resolve are retried for `wait`, unless a match is found without them.
///
/// # Errors
/// Unless exactly one candidate matches. Equal candidates count as one.
pub async fn match_urls(
    own: &[String],
    candidates: &[Vec<String>],
    wait: Duration,
) -> Result<Vec<String>, UrlMismatch> {
    Comparison::new(own, candidates).run(wait, &look_up).await
}

/// As [`match_urls`], for callers that may have no runtime. Blocks.
///
/// # Errors
/// As [`match_urls`].
pub fn match_urls_blocking(
    own: &[String],
    candidates: &[Vec<String>],
    wait: Duration,
) -> Result<Vec<String>, UrlMismatch> {
    if let Some(outcome) = Comparison::new(own, candidates).without_dns() {
        return outcome;
    }
    // On its own thread, because a runtime cannot be entered from within another one.
    let resolve = || -> Result<Vec<String>, UrlMismatch> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
        let runtime =
            runtime.map_err(|error| UrlMismatch::Unresolved(format!("any name: {error}")))?;
        let outcome = runtime.block_on(match_urls(own, candidates, wait));
        runtime.shutdown_background();
        outcome
    };
    std::thread::scope(|scope| scope.spawn(resolve).join().expect("lookups do not panic"))
}

/// The addresses of a host name; none if it does not resolve.
fn look_up(name: String) -> BoxFuture<'static, Vec<IpAddr>> {
    Box::pin(async move {
        let authority = format!("{name}:0");
        match tokio::time::timeout(LOOKUP_TIMEOUT, host::net::look_up(&authority)).await {
            Ok(Ok(found)) => found.iter().map(|address| address.ip().to_canonical()).collect(),
            _ => Vec::new(),
        }
    })
}

type LookUp = dyn Fn(String) -> BoxFuture<'static, Vec<IpAddr>> + Sync;

/// Addresses by host name.
type Resolved = BTreeMap<String, Vec<IpAddr>>;

/// The inputs of [`match_urls`].
struct Comparison {
    own: UrlList,
    /// Only the candidates with the same schemes and ports as `own`.
    candidates: Vec<UrlList>,
}

struct UrlList {
    texts: Vec<String>,
    endpoints: Vec<Endpoint>,
}

struct Endpoint {
    /// The scheme and the port. For a unix socket the whole URL, which is compared only as text.
    service: String,
    /// In lower case; empty for a unix socket.
    host: String,
}

impl Comparison {
    fn new(own: &[String], candidates: &[Vec<String>]) -> Self {
        let own = UrlList::new(own);
        let distinct: BTreeSet<&Vec<String>> = candidates.iter().collect();
        let candidates = distinct.into_iter().map(|urls| UrlList::new(urls));
        let candidates = candidates.filter(|it| own.matches(it, |_, _| true)).collect();
        Self { own, candidates }
    }

    async fn run(self, wait: Duration, look_up: &LookUp) -> Result<Vec<String>, UrlMismatch> {
        if let Some(outcome) = self.without_dns() {
            return outcome;
        }
        let (names, deadline) = (self.names(), Instant::now() + wait);
        let mut is_logged = false;
        loop {
            let lookups: Vec<_> = names.iter().cloned().map(look_up).collect();
            let found = join_all(lookups).await;
            let outcome = self.with_addresses(&names.iter().cloned().zip(found).collect());
            let Err(UrlMismatch::Unresolved(unresolved)) = &outcome else { return outcome };
            if Instant::now() >= deadline {
                return outcome;
            }
            if !std::mem::replace(&mut is_logged, true) {
                let seconds = wait.as_secs();
                tracing::warn!(names = %unresolved, seconds, "waiting for host names in peer URLs to resolve");
            }
            tokio::time::sleep(DNS_PAUSE).await;
        }
    }

    /// The outcome, unless it depends on DNS.
    fn without_dns(&self) -> Option<Result<Vec<String>, UrlMismatch>> {
        let own = BTreeSet::from_iter(&self.own.texts);
        let equal = self.candidates.iter().find(|it| BTreeSet::from_iter(&it.texts) == own);
        if let Some(equal) = equal {
            return Some(Ok(equal.texts.clone()));
        }
        let is_final = self.candidates.is_empty() || self.names().is_empty();
        self.only_match(&Resolved::new()).or(is_final.then_some(Err(UrlMismatch::Different)))
    }

    fn with_addresses(&self, resolved: &Resolved) -> Result<Vec<String>, UrlMismatch> {
        let unresolved = resolved.iter().filter(|(_, addresses)| addresses.is_empty());
        let unresolved: Vec<&str> = unresolved.map(|(name, _)| name.as_str()).collect();
        let mismatch = if unresolved.is_empty() {
            UrlMismatch::ResolvedElsewhere
        } else {
            UrlMismatch::Unresolved(unresolved.join(", "))
        };
        self.only_match(resolved).unwrap_or(Err(mismatch))
    }

    /// `None` if no candidate matches.
    fn only_match(&self, resolved: &Resolved) -> Option<Result<Vec<String>, UrlMismatch>> {
        let is_same =
            |it: &&UrlList| self.own.matches(it, |one, other| one.is_on_host_of(other, resolved));
        let matching: Vec<&UrlList> = self.candidates.iter().filter(is_same).collect();
        match matching.as_slice() {
            [] => None,
            [only] => Some(Ok(only.texts.clone())),
            several => {
                let texts: Vec<String> = several.iter().map(|it| it.texts.join(",")).collect();
                Some(Err(UrlMismatch::Ambiguous(texts.join(" and "))))
            }
        }
    }

    /// The hosts whose addresses only DNS knows.
    fn names(&self) -> BTreeSet<String> {
        let endpoints = self.candidates.iter().chain([&self.own]).flat_map(|it| &it.endpoints);
        let named = endpoints.filter(|it| !it.host.is_empty() && it.fixed_addresses().is_none());
        named.map(|it| it.host.clone()).collect()
    }
}

impl UrlList {
    fn new(texts: &[String]) -> Self {
        let endpoints = texts.iter().map(|url| Endpoint::new(url)).collect();
        Self { texts: texts.to_vec(), endpoints }
    }

    /// Whether each URL of either list has one in the other with the same service, on the same host.
    fn matches(&self, other: &Self, is_same_host: impl Fn(&Endpoint, &Endpoint) -> bool) -> bool {
        let is_in = |one: &Endpoint, list: &Self| {
            list.endpoints.iter().any(|it| it.service == one.service && is_same_host(one, it))
        };
        self.endpoints.iter().all(|it| is_in(it, other))
            && other.endpoints.iter().all(|it| is_in(it, self))
    }
}

impl Endpoint {
    fn new(url: &str) -> Self {
        let tcp = PeerAddress::parse(url).filter(|it| !it.is_file).and_then(|address| {
            let port: u16 = address.authority.rsplit_once(':')?.1.parse().ok()?;
            let scheme = if address.is_tls { "https" } else { "http" };
            let host = address.host().to_ascii_lowercase();
            Some(Self { service: format!("{scheme} {port}"), host })
        });
        tcp.unwrap_or_else(|| Self { service: url.to_owned(), host: String::new() })
    }

    fn is_on_host_of(&self, other: &Self, resolved: &Resolved) -> bool {
        let addresses = |it: &Self| {
            it.fixed_addresses().or_else(|| resolved.get(&it.host).cloned()).unwrap_or_default()
        };
        let own = addresses(self);
        self.host.trim_end_matches('.') == other.host.trim_end_matches('.')
            || addresses(other).iter().any(|address| own.contains(address))
    }

    /// The addresses of a host that is an IP address or `localhost`.
    fn fixed_addresses(&self) -> Option<Vec<IpAddr>> {
        match self.host.trim_end_matches('.') {
            "localhost" => Some(vec![Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()]),
            host => host.parse::<IpAddr>().ok().map(|address| vec![address.to_canonical()]),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// When the name `late` appears in DNS.
    const LATE: Duration = Duration::from_secs(5);

    fn urls(list: &str) -> Vec<String> {
        list.split(',').map(str::to_owned).collect()
    }

    /// Compares with a name server that knows a few names. Returns the match, separated by commas.
    async fn compare(own: &str, candidates: &[&str]) -> Result<String, UrlMismatch> {
        let began = Instant::now();
        let look_up = move |name: String| -> BoxFuture<'static, Vec<IpAddr>> {
            let hosts: Vec<u8> = match name.as_str() {
                "a" | "a.kv" => vec![1],
                "late" if began.elapsed() >= LATE => vec![1],
                "b" => vec![2],
                "twice" => vec![9, 1],
                _ => Vec::new(),
            };
            let addresses = hosts.into_iter().map(|host| IpAddr::from([10, 0, 0, host]));
            Box::pin(std::future::ready(addresses.collect::<Vec<_>>()))
        };
        let candidates: Vec<Vec<String>> = candidates.iter().copied().map(urls).collect();
        let matched = Comparison::new(&urls(own), &candidates).run(DNS_WAIT, &look_up).await;
        matched.map(|urls| urls.join(","))
    }

    #[test]
    fn spellings_of_one_host_match_without_dns() {
        for (own, listed) in [
            ("http://KV-1.Example:2380", "http://kv-1.example.:2380"),
            ("http://[0:0:0:0:0:0:0:A]:1", "http://[::a]:1"),
            ("http://[::ffff:10.0.0.1]:1", "http://10.0.0.1:01"),
            ("http://localhost:1", "http://127.0.0.1:1"),
            ("https://[::1]:1", "https://LOCALHOST:1"),
            ("http://x:1,unix:///run/y", "unix:///run/y,http://x:1"),
        ] {
            let comparison = Comparison::new(&urls(own), &[urls(listed)]);
            assert_eq!(comparison.without_dns(), Some(Ok(urls(listed))), "{own}");
        }
    }

    #[test]
    fn other_scheme_port_address_or_socket_differs_without_dns() {
        for (own, listed) in [
            ("http://x:1", "https://x:1"),
            ("http://x:1", "http://x:2"),
            ("http://x:1,http://x:2", "http://x:1"),
            ("http://localhost:1", "http://127.0.0.2:1"),
            ("unix://x:1", "unix://X:1"),
        ] {
            let comparison = Comparison::new(&urls(own), &[urls(listed)]);
            assert_eq!(comparison.without_dns(), Some(Err(UrlMismatch::Different)), "{own}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn names_match_by_address_without_waiting_for_other_members() {
        let began = Instant::now();
        let members = ["http://a.kv:1", "http://b:1", "http://down:1", "http://a.kv:1"];
        for own in ["http://a:1", "http://10.0.0.1:1", "http://twice:1"] {
            assert_eq!(compare(own, &members).await.as_deref(), Ok("http://a.kv:1"), "{own}");
        }
        let both = "http://b:1,http://a:2";
        let own = "http://10.0.0.1:2,http://10.0.0.2:1";
        assert_eq!(compare(own, &[both]).await.as_deref(), Ok(both));
        let elsewhere = compare("http://a:1", &["http://b:1"]).await;
        assert_eq!(elsewhere, Err(UrlMismatch::ResolvedElsewhere));
        assert_eq!(began.elapsed(), Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn members_that_resolve_alike_are_told_apart_only_by_text() {
        let members = ["http://a:1", "http://a.kv:1"];
        assert_eq!(compare("http://a:1", &members).await.as_deref(), Ok("http://a:1"));
        let by_address = compare("http://10.0.0.1:1", &members).await;
        assert!(matches!(by_address, Err(UrlMismatch::Ambiguous(_))), "{by_address:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn unresolved_name_is_retried_for_a_bounded_time() {
        assert_eq!(compare("http://a:1", &["http://late:1"]).await.as_deref(), Ok("http://late:1"));
        let began = Instant::now();
        let never = compare("http://a:1", &["http://never:1"]).await;
        assert_eq!(never, Err(UrlMismatch::Unresolved("never".to_owned())));
        assert!((DNS_WAIT..=DNS_WAIT + DNS_PAUSE).contains(&began.elapsed()));
    }
}
