//! Addresses as etcd writes them: `http://host:port`, never with a path.

use std::fmt;
use std::net::IpAddr;
use std::path::Path;

use client::redact::hide_passwords;

/// The scheme of a URL.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Scheme {
    /// Without TLS.
    Http,
    /// With TLS.
    Https,
    /// A unix socket.
    Unix,
    /// A unix socket with TLS.
    Unixs,
}

impl Scheme {
    const ALL: [Self; 4] = [Self::Http, Self::Https, Self::Unix, Self::Unixs];

    fn as_str(self) -> &'static str {
        match self {
            Self::Http => "http",
            Self::Https => "https",
            Self::Unix => "unix",
            Self::Unixs => "unixs",
        }
    }
}

/// A URL, ordered and compared by its text as in etcd, because the cluster ID and the initial members' IDs
/// are derived from that text.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Url {
    text: String,
    scheme: Scheme,
    host: String,
    port: u16,
}

/// Why a text is not a valid [`Url`]. Each variant holds the rejected text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UrlError {
    /// The scheme is missing or is no [`Scheme`].
    #[error("a URL starts with http://, https://, unix:// or unixs://: {0}")]
    UnknownScheme(String),
    /// The URL has credentials, which are redacted in the text.
    #[error("a URL must not have a user name or password: {0}")]
    HasPassword(String),
    /// The URL has a path, a query or a fragment.
    #[error("a URL must not have a path: {0}")]
    HasPath(String),
    /// The URL contains `@`, `%` or a space.
    #[error("a URL has only scheme, host and port: {0}")]
    InvalidCharacter(String),
    /// The port is missing, or an IPv6 address lacks its brackets.
    #[error("a URL needs host and port, as http://host:port: {0}")]
    NoHostAndPort(String),
    /// The port is not a 16-bit number.
    #[error("a port is a number from 0 to 65535: {0}")]
    InvalidPort(String),
}

impl Url {
    /// Reads one address.
    ///
    /// # Errors
    /// If the text breaks a rule of etcd's `types.NewURLs`.
    pub fn parse(text: &str) -> Result<Self, UrlError> {
        let (scheme, rest) = scheme(text.trim())?;
        // Normalize the scheme as etcd does, so that derived IDs do not depend on how it was typed.
        let text = format!("{}://{rest}", scheme.as_str());
        if matches!(scheme, Scheme::Unix | Scheme::Unixs) {
            return Ok(Self { host: rest.into(), text, scheme, port: 0 });
        }
        reject_password(&text)?;
        if rest.contains(['/', '?', '#']) {
            return Err(UrlError::HasPath(text));
        }
        if rest.contains(['@', ' ', '%']) {
            return Err(UrlError::InvalidCharacter(text));
        }
        let (host, port) = split(rest).ok_or_else(|| UrlError::NoHostAndPort(text.clone()))?;
        let port = port.parse().map_err(|_| UrlError::InvalidPort(text.clone()))?;
        Ok(Self { host: host.into(), text, scheme, port })
    }

    /// Reads addresses separated by commas; sorted, each once.
    ///
    /// # Errors
    /// As [`Url::parse`]; an empty text is an empty list.
    pub fn parse_list(text: &str) -> Result<Vec<Self>, UrlError> {
        if text.trim().is_empty() {
            return Ok(Vec::new());
        }
        let urls = text.split(',').map(Self::parse).collect::<Result<Vec<_>, _>>();
        // A comma in a password splits its URL, and the error would quote the first part.
        let mut urls = urls.map_err(|error| reject_password(text).err().unwrap_or(error))?;
        urls.sort();
        urls.dedup();
        Ok(urls)
    }

    /// The text that the URL was parsed from.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// The URL's scheme.
    pub fn scheme(&self) -> Scheme {
        self.scheme
    }

    /// Name or IP, the latter without brackets; the path of a unix socket.
    pub fn host(&self) -> &str {
        &self.host
    }

    /// The URL's port; 0 lets the system choose a port.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// `host:port` for a socket, IPv6 in brackets.
    pub fn authority(&self) -> String {
        if self.host.contains(':') {
            format!("[{}]:{}", self.host, self.port)
        } else {
            format!("{}:{}", self.host, self.port)
        }
    }

    /// Whether TLS is spoken there.
    pub fn speaks_tls(&self) -> bool {
        matches!(self.scheme, Scheme::Https | Scheme::Unixs)
    }

    /// The file of a unix socket.
    pub fn socket_path(&self) -> Option<&Path> {
        let is_unix = matches!(self.scheme, Scheme::Unix | Scheme::Unixs);
        is_unix.then(|| Path::new(&self.host))
    }

    /// Whether both name one socket, plain and with TLS perhaps.
    pub fn shares_socket(&self, other: &Self) -> bool {
        self.socket_path() == other.socket_path() && self.same_host_and_port(other)
    }

    /// Whether a socket can be bound to it without asking a name server.
    pub(super) fn can_be_bound(&self) -> bool {
        if let Some(path) = self.socket_path() {
            return !path.as_os_str().is_empty();
        }
        self.host == "localhost" || self.host.parse::<IpAddr>().is_ok()
    }

    /// The host, if it is an IP address other than a loopback or wildcard address: etcd's rule for
    /// `SetMemberLocalAddr`.
    pub(super) fn source_address(&self) -> Option<IpAddr> {
        let address = self.host.parse::<IpAddr>().ok()?.to_canonical();
        (!address.is_loopback() && !address.is_unspecified()).then_some(address)
    }

    /// Whether the host is a wildcard address such as `0.0.0.0`.
    pub(super) fn is_for_all_addresses(&self) -> bool {
        self.host.parse::<IpAddr>().is_ok_and(|address| address.is_unspecified())
    }

    fn same_host_and_port(&self, other: &Self) -> bool {
        fn host(url: &Url) -> &str {
            if url.host == "localhost" { "127.0.0.1" } else { &url.host }
        }
        self.port == other.port && host(self) == host(other)
    }
}

impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl fmt::Debug for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

fn reject_password(text: &str) -> Result<(), UrlError> {
    match hide_passwords(text) {
        shown if shown == text => Ok(()),
        shown => Err(UrlError::HasPassword(shown.into_owned())),
    }
}

fn scheme(text: &str) -> Result<(Scheme, &str), UrlError> {
    let found = text.split_once("://").and_then(|(name, rest)| {
        let is_meant = |scheme: &Scheme| scheme.as_str().eq_ignore_ascii_case(name);
        Some((Scheme::ALL.into_iter().find(is_meant)?, rest))
    });
    found.ok_or_else(|| UrlError::UnknownScheme(text.to_owned()))
}

fn split(authority: &str) -> Option<(&str, &str)> {
    if let Some(rest) = authority.strip_prefix('[') {
        let (host, rest) = rest.split_once(']')?;
        return Some((host, rest.strip_prefix(':')?));
    }
    let (host, port) = authority.split_once(':')?;
    (!port.contains(':')).then_some((host, port))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_host_names_ipv4_and_ipv6() {
        let url = Url::parse(" http://[::1]:2379 ").unwrap();
        assert_eq!((url.host(), url.port(), url.authority()), ("::1", 2379, "[::1]:2379".into()));
        assert_eq!(Url::parse("http://node-1.example:1").unwrap().host(), "node-1.example");
        assert_eq!(Url::parse("HTTP://a:1"), Url::parse("http://a:1"));
        assert!(Url::parse("https://10.0.0.1:2380").unwrap().can_be_bound());
    }

    #[test]
    fn a_list_is_sorted_and_has_no_duplicates() {
        let urls = Url::parse_list("http://b:2,http://a:1,http://b:2").unwrap();
        assert_eq!(urls.iter().map(Url::as_str).collect::<Vec<_>>(), ["http://a:1", "http://b:2"]);
        assert!(Url::parse_list("").unwrap().is_empty());
    }

    #[test]
    fn invalid_url_error_gives_the_reason() {
        let cases = [
            ("foo", "a URL starts with http://, https://, unix:// or unixs://: foo"),
            ("http://a", "a URL needs host and port, as http://host:port: http://a"),
            ("http://::1:80", "a URL needs host and port, as http://host:port: http://::1:80"),
            ("http://a:1/x", "a URL must not have a path: http://a:1/x"),
            ("http://a:99999", "a port is a number from 0 to 65535: http://a:99999"),
            ("http://a:http", "a port is a number from 0 to 65535: http://a:http"),
            ("http://u@a:1", "a URL has only scheme, host and port: http://u@a:1"),
        ];
        for (text, expected) in cases {
            assert_eq!(Url::parse(text).unwrap_err().to_string(), expected);
        }
    }

    #[test]
    fn password_is_rejected_without_being_quoted() {
        for password in ["s3cret", "s3/cret", "s3,cret"] {
            let error = Url::parse_list(&format!("http://u:{password}@a:1")).unwrap_err();
            assert_eq!(
                error.to_string(),
                "a URL must not have a user name or password: http://***@a:1"
            );
        }
    }
}
