//! The little that is needed of URLs here: the agent has checked them already.

use std::fmt;
use std::time::Duration;

/// How long DNS is waited for by [`each_address`].
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);

/// Addresses taken of one name.
const ADDRESSES_MAX: usize = 16;

/// `url`, and where its name has several addresses, as that of a headless Service does, a URL for each: a
/// connection to the name may lead to the same member every time, or back to the caller.
pub async fn each_address(url: &str) -> Vec<String> {
    let mut urls = vec![url.to_owned()];
    let Some(named) = PeerAddress::parse(url).filter(|it| !it.is_file) else { return urls };
    let lookup = tokio::time::timeout(LOOKUP_TIMEOUT, tokio::net::lookup_host(&named.authority));
    let found: Vec<_> = lookup.await.into_iter().flatten().flatten().take(ADDRESSES_MAX).collect();
    let ipv4 = found.iter().filter(|address| address.is_ipv4()).count();
    // One of each family is one host.
    if ipv4.max(found.len() - ipv4) > 1 {
        let at = |authority| PeerAddress { authority, ..named }.to_string();
        urls.extend(found.iter().map(ToString::to_string).map(at));
    }
    urls
}

/// Where a peer is reached, and how it is spoken to there.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct PeerAddress {
    /// `host:port`, or the path of a unix socket.
    pub(crate) authority: String,
    /// The URL says https or unixs: with TLS, and never without.
    pub(crate) is_tls: bool,
    /// It is a unix socket.
    pub(crate) is_file: bool,
}

impl PeerAddress {
    /// Of `http://host:port[/]`, `https://host:port[/]`, `unix://path` or `unixs://path`.
    pub(crate) fn parse(url: &str) -> Option<Self> {
        let (scheme, rest) = url.split_once("://")?;
        let (is_tls, is_file) = match scheme {
            "http" => (false, false),
            "https" => (true, false),
            "unix" => (false, true),
            "unixs" => (true, true),
            _ => return None,
        };
        let authority = if is_file { rest } else { rest.split('/').next().unwrap_or_default() };
        let authority = Some(authority).filter(|authority| !authority.is_empty())?.to_owned();
        Some(Self { authority, is_tls, is_file })
    }

    /// Name or IP, without brackets and port: what a certificate is compared with.
    pub(crate) fn host(&self) -> &str {
        if self.is_file {
            return "localhost";
        }
        let host =
            self.authority.rsplit_once(':').map_or(self.authority.as_str(), |(host, _)| host);
        host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host)
    }
}

impl fmt::Display for PeerAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = match (self.is_file, self.is_tls) {
            (false, false) => "http",
            (false, true) => "https",
            (true, false) => "unix",
            (true, true) => "unixs",
        };
        write!(f, "{scheme}://{}", self.authority)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_has_a_place_and_a_way_to_speak() {
        let address = PeerAddress::parse("http://127.0.0.1:2380/").expect("valid");
        assert_eq!((address.authority.as_str(), address.is_tls), ("127.0.0.1:2380", false));
        assert_eq!(address.host(), "127.0.0.1");
        let address = PeerAddress::parse("https://[::1]:2380").expect("valid");
        assert_eq!((address.host(), address.is_tls), ("::1", true));
        assert_eq!(address.to_string(), "https://[::1]:2380");
        let address = PeerAddress::parse("unixs:///run/a.sock").expect("valid");
        assert_eq!((address.authority.as_str(), address.is_file), ("/run/a.sock", true));
        assert_eq!((address.host(), address.is_tls), ("localhost", true));
        assert_eq!(address.to_string(), "unixs:///run/a.sock");
        for text in ["127.0.0.1:2380", "http://", "unix://", "ftp://a:1"] {
            assert_eq!(PeerAddress::parse(text), None, "{text}");
        }
    }
}
