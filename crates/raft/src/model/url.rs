//! Minimal parsing of peer URLs. The agent has already validated them.

use std::fmt;
use std::time::Duration;

/// How long DNS is waited for by [`each_address`].
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);

/// Maximum number of addresses used per host name.
const ADDRESSES_MAX: usize = 16;

/// Returns `url`, plus one URL per address if its host name resolves to several, as a headless Service does.
/// Connections to the name alone might reach the same member every time, or the caller itself.
pub async fn each_address(url: &str) -> Vec<String> {
    let mut urls = vec![url.to_owned()];
    let Some(named) = PeerAddress::parse(url).filter(|it| !it.is_file) else { return urls };
    let lookup = tokio::time::timeout(LOOKUP_TIMEOUT, host::net::look_up(&named.authority));
    let found: Vec<_> = lookup.await.into_iter().flatten().flatten().take(ADDRESSES_MAX).collect();
    let ipv4 = found.iter().filter(|address| address.is_ipv4()).count();
    // One IPv4 and one IPv6 address count as a single host.
    if ipv4.max(found.len() - ipv4) > 1 {
        let at = |authority| PeerAddress { authority, ..named }.to_string();
        urls.extend(found.iter().map(ToString::to_string).map(at));
    }
    urls
}

/// A peer's address and transport.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct PeerAddress {
    /// `host:port`, or the path of a unix socket.
    pub(crate) authority: String,
    /// The scheme is https or unixs: TLS is required, with no plaintext fallback.
    pub(crate) is_tls: bool,
    /// The address is a Unix socket.
    pub(crate) is_file: bool,
}

impl PeerAddress {
    /// Parses `http://host:port[/]`, `https://host:port[/]`, `unix://path` or `unixs://path`.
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

    /// The host name or IP address, without brackets and port, that the peer's certificate must match.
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
    fn peer_address_has_a_location_and_a_transport() {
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
