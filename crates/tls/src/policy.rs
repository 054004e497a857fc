//! TLS protocol settings and allowed peers.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use rustls::SupportedProtocolVersion;
use rustls::crypto::CryptoProvider;

use crate::provider::provider;
use crate::{CipherSuite, Error};

/// The default handshake timeout: a client that connects and sends nothing must not hold a connection
/// (GHSA-6vch-q96h-7gc3).
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// The supported TLS versions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Version {
    /// TLS 1.2.
    Tls12,
    /// TLS 1.3.
    Tls13,
}

impl FromStr for Version {
    type Err = Error;

    /// Reads etcd's spelling: `TLS1.2` or `TLS1.3`.
    fn from_str(text: &str) -> Result<Self, Error> {
        match text {
            "TLS1.2" => Ok(Self::Tls12),
            "TLS1.3" => Ok(Self::Tls13),
            _ => Err(Error::Options(format!("unknown TLS version {text:?}: use TLS1.2 or TLS1.3"))),
        }
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Tls12 => "TLS1.2",
            Self::Tls13 => "TLS1.3",
        })
    }
}

/// An application protocol, agreed on during the handshake.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Alpn {
    /// `h2`.
    H2,
    /// `http/1.1`.
    Http11,
}

impl Alpn {
    /// The registered name.
    pub fn name(self) -> &'static [u8] {
        match self {
            Self::H2 => b"h2",
            Self::Http11 => b"http/1.1",
        }
    }

    pub(crate) fn from_name(name: &[u8]) -> Option<Self> {
        [Self::H2, Self::Http11].into_iter().find(|alpn| alpn.name() == name)
    }
}

/// The protocol settings and allowed peers of a client or server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Policy {
    /// Minimum TLS version.
    pub min: Version,
    /// Maximum TLS version; `None` means the newest supported.
    pub max: Option<Version>,
    /// Cipher suites; empty means the defaults. TLS 1.3 suites are restricted only if the list names one: etcd
    /// configurations list TLS 1.2 suites and still allow TLS 1.3.
    pub cipher_suites: Vec<CipherSuite>,
    /// The peer's certificate must have one of these common names; empty allows any.
    pub allowed_cn: Vec<String>,
    /// The peer's certificate must be valid for one of these host names or IP addresses; empty allows any. Mutually
    /// exclusive with `allowed_cn`.
    pub allowed_hostnames: Vec<String>,
    /// Application protocols, most wanted first; empty negotiates none.
    pub alpn: Vec<Alpn>,
    /// Longest time a handshake may take.
    pub handshake_timeout: Duration,
}

impl Default for Policy {
    /// TLS 1.2 and newer, the default suites, no name restrictions, no ALPN, and [`HANDSHAKE_TIMEOUT`].
    fn default() -> Self {
        Self {
            min: Version::Tls12,
            max: None,
            cipher_suites: Vec::new(),
            allowed_cn: Vec::new(),
            allowed_hostnames: Vec::new(),
            alpn: Vec::new(),
            handshake_timeout: HANDSHAKE_TIMEOUT,
        }
    }
}

impl Policy {
    /// Checks that the parts fit together; [`crate::Server::open`] and [`crate::Client::open`] do
    /// this too.
    ///
    /// # Errors
    ///
    /// [`Error::Options`] if `min` exceeds `max`, suites are set although only TLS 1.3 is allowed (etcd rejects this
    /// too), no suite fits the only allowed version, both `allowed_cn` and `allowed_hostnames` are set, or the timeout
    /// is zero.
    pub fn check(&self) -> Result<(), Error> {
        let refuse = |why: String| Err(Error::Options(why));
        if let Some(max) = self.max.filter(|max| *max < self.min) {
            let min = self.min;
            return refuse(format!("minimum TLS version {min} is higher than the maximum, {max}"));
        }
        if self.min == Version::Tls13 && !self.cipher_suites.is_empty() {
            return refuse(
                "cipher suites cannot be configured when only TLS1.3 is enabled".to_owned(),
            );
        }
        let newest = self.max.unwrap_or(Version::Tls13);
        if newest == Version::Tls12 && self.provider().cipher_suites.is_empty() {
            return refuse(
                "none of the cipher suites is for TLS1.2, the only enabled version".to_owned(),
            );
        }
        if !self.allowed_cn.is_empty() && !self.allowed_hostnames.is_empty() {
            return refuse("allow either common names or host names, not both".to_owned());
        }
        if self.handshake_timeout.is_zero() {
            return refuse("the TLS handshake timeout is zero: set it to a few seconds".to_owned());
        }
        Ok(())
    }

    /// The versions, for rustls.
    pub(crate) fn versions(&self) -> Vec<&'static SupportedProtocolVersion> {
        let spoken = |version| version >= self.min && self.max.is_none_or(|max| version <= max);
        let mut versions = Vec::with_capacity(2);
        if spoken(Version::Tls13) {
            versions.push(&rustls::version::TLS13);
        }
        if spoken(Version::Tls12) {
            versions.push(&rustls::version::TLS12);
        }
        versions
    }

    /// The crypto provider, restricted to this policy's cipher suites.
    pub(crate) fn provider(&self) -> Arc<CryptoProvider> {
        if self.cipher_suites.is_empty() {
            return Arc::clone(provider());
        }
        let names_tls13 = self.cipher_suites.iter().any(|suite| suite.is_of_tls13());
        let has_tls13 = self.max != Some(Version::Tls12);
        let mut provider = CryptoProvider::clone(provider());
        provider.cipher_suites.retain(|suite| match suite.tls13() {
            Some(_) if !has_tls13 => false,
            Some(_) if !names_tls13 => true,
            _ => self.cipher_suites.iter().any(|wanted| wanted.is(suite.suite())),
        });
        Arc::new(provider)
    }

    pub(crate) fn alpn_names(&self) -> Vec<Vec<u8>> {
        self.alpn.iter().map(|alpn| alpn.name().to_vec()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(policy: &Policy) -> String {
        policy.check().unwrap_err().to_string()
    }

    #[test]
    fn default_policy_is_valid() {
        Policy::default().check().unwrap();
    }

    #[test]
    fn contradictory_options_are_rejected_with_a_reason() {
        let usual = Policy::default;
        let upside_down = Policy { min: Version::Tls13, max: Some(Version::Tls12), ..usual() };
        assert_eq!(
            refused(&upside_down),
            "minimum TLS version TLS1.3 is higher than the maximum, TLS1.2"
        );
        let suite = vec!["TLS_AES_128_GCM_SHA256".parse().unwrap()];
        let only_13 = Policy { min: Version::Tls13, cipher_suites: suite.clone(), ..usual() };
        assert!(refused(&only_13).contains("only TLS1.3"));
        let only_12 = Policy { max: Some(Version::Tls12), cipher_suites: suite, ..usual() };
        assert!(refused(&only_12).contains("TLS1.2"));
        let name = vec!["a".to_owned()];
        let both = Policy { allowed_cn: name.clone(), allowed_hostnames: name, ..usual() };
        assert!(refused(&both).contains("not both"));
        let hasty = Policy { handshake_timeout: Duration::ZERO, ..usual() };
        assert!(refused(&hasty).contains("zero"));
        assert!("TLS1.1".parse::<Version>().unwrap_err().to_string().contains("use TLS1.2"));
    }

    #[test]
    fn tls12_suites_do_not_restrict_tls13() {
        let one = vec!["TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256".parse().unwrap()];
        let policy = Policy { cipher_suites: one, ..Policy::default() };
        let suites = policy.provider().cipher_suites.clone();
        assert_eq!(suites.iter().filter(|suite| suite.tls13().is_some()).count(), 3);
        assert_eq!(suites.len(), 4);
    }
}
