//! Cipher suites by the names of `--cipher-suites`.

use std::fmt;
use std::str::FromStr;

use rustls::CipherSuite as Suite;

use crate::Error;

/// A supported cipher suite.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CipherSuite(Suite);

/// The supported suites, by the names that etcd accepts (Go's names, which are IANA's).
const SUPPORTED: &[(&str, Suite)] = &[
    ("TLS_AES_128_GCM_SHA256", Suite::TLS13_AES_128_GCM_SHA256),
    ("TLS_AES_256_GCM_SHA384", Suite::TLS13_AES_256_GCM_SHA384),
    ("TLS_CHACHA20_POLY1305_SHA256", Suite::TLS13_CHACHA20_POLY1305_SHA256),
    ("TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", Suite::TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256),
    ("TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", Suite::TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384),
    (
        "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
        Suite::TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
    ),
    ("TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", Suite::TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256),
    ("TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", Suite::TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384),
    (
        "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
        Suite::TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
    ),
];

/// Go's older names for the two ChaCha20 suites of TLS 1.2.
const ALIASES: &[(&str, Suite)] = &[
    (
        "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305",
        Suite::TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
    ),
    ("TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305", Suite::TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256),
];

/// Suites that etcd accepts and rustls deliberately omits: they lack forward secrecy, or use CBC or RC4.
const OUTDATED: &[&str] = &[
    "TLS_RSA_WITH_RC4_128_SHA",
    "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
    "TLS_RSA_WITH_AES_128_CBC_SHA",
    "TLS_RSA_WITH_AES_256_CBC_SHA",
    "TLS_RSA_WITH_AES_128_CBC_SHA256",
    "TLS_RSA_WITH_AES_128_GCM_SHA256",
    "TLS_RSA_WITH_AES_256_GCM_SHA384",
    "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA",
    "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
    "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
    "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256",
    "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
    "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
];

impl CipherSuite {
    /// The names of all supported suites.
    pub fn names() -> impl Iterator<Item = &'static str> {
        SUPPORTED.iter().map(|(name, _)| *name)
    }

    /// Parses a list of names in any case. Suites that etcd accepts and rustls lacks are skipped;
    /// the second value is then a warning that names them. If none remains, the defaults apply, which are all
    /// stronger than the skipped suites.
    ///
    /// # Errors
    ///
    /// [`Error::Options`] for an unknown name.
    pub fn parse_list(names: &[String]) -> Result<(Vec<Self>, Option<String>), Error> {
        let names = names.iter().map(|name| name.trim().to_ascii_uppercase());
        let (skipped, kept): (Vec<_>, Vec<_>) = names.partition(|name| OUTDATED.contains(&&**name));
        let suites = kept.iter().map(|name| name.parse()).collect::<Result<Vec<Self>, _>>()?;
        if skipped.is_empty() {
            return Ok((suites, None));
        }
        let skipped = skipped.join(", ");
        let instead = if suites.is_empty() { ", using the default suites" } else { "" };
        let warning = format!(
            "skipping unsupported cipher suites {skipped}{instead}; clients that offer only CBC, RC4 or RSA \
             key exchange cannot connect"
        );
        Ok((suites, Some(warning)))
    }

    pub(crate) fn is(self, suite: Suite) -> bool {
        self.0 == suite
    }

    /// Whether this is a TLS 1.3 suite. TLS 1.3 shares no suites with earlier versions.
    pub(crate) fn is_of_tls13(self) -> bool {
        SUPPORTED.iter().take(3).any(|(_, suite)| *suite == self.0)
    }
}

impl FromStr for CipherSuite {
    type Err = Error;

    /// Reads a name as `--cipher-suites` takes it.
    fn from_str(text: &str) -> Result<Self, Error> {
        let found = SUPPORTED.iter().chain(ALIASES).find(|(name, _)| *name == text);
        if let Some((_, suite)) = found {
            return Ok(Self(*suite));
        }
        let what =
            if OUTDATED.contains(&text) { "is outdated and not supported" } else { "is unknown" };
        let names: Vec<_> = Self::names().collect();
        let why = format!("cipher suite {text:?} {what}: choose from {}", names.join(", "));
        Err(Error::Options(why))
    }
}

impl fmt::Display for CipherSuite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let found = SUPPORTED.iter().find(|(_, suite)| *suite == self.0);
        f.write_str(found.expect("every CipherSuite comes from this table").0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_maps_to_a_supported_suite_and_back() {
        for name in CipherSuite::names() {
            let suite: CipherSuite = name.parse().unwrap();
            assert_eq!(suite.to_string(), name);
            let suites = &crate::provider::provider().cipher_suites;
            let spoken = suites.iter().find(|spoken| suite.is(spoken.suite())).unwrap();
            assert_eq!(suite.is_of_tls13(), spoken.tls13().is_some(), "{name}");
        }
        assert_eq!(CipherSuite::names().count(), crate::provider::provider().cipher_suites.len());
    }

    #[test]
    fn legacy_go_name_maps_to_the_same_suite() {
        let earlier: CipherSuite = "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305".parse().unwrap();
        assert_eq!(earlier, "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256".parse().unwrap());
    }

    #[test]
    fn a_list_skips_outdated_suites() {
        let parse = |names: &[&str]| {
            CipherSuite::parse_list(&names.iter().map(|&name| name.to_owned()).collect::<Vec<_>>())
        };
        let (good, old) = ("TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "TLS_RSA_WITH_AES_128_CBC_SHA");
        let (suites, warning) = parse(&[old, &good.to_lowercase()]).unwrap();
        assert_eq!(suites, [good.parse().unwrap()]);
        assert!(warning.unwrap().contains(old));
        assert_eq!(parse(&[good]).unwrap().1, None);
        assert_eq!(parse(&[]).unwrap(), (Vec::new(), None));
        let (suites, warning) = parse(&[old]).unwrap();
        assert!(suites.is_empty() && warning.unwrap().contains("using the default suites"));
        assert!(parse(&[good, "TLS_NULL"]).unwrap_err().to_string().contains("is unknown"));
    }

    #[test]
    fn outdated_suite_is_rejected_with_alternatives() {
        let text = "TLS_RSA_WITH_AES_128_CBC_SHA".parse::<CipherSuite>().unwrap_err().to_string();
        assert!(text.contains("\"TLS_RSA_WITH_AES_128_CBC_SHA\" is outdated"), "{text}");
        assert!(text.contains("TLS_AES_128_GCM_SHA256, "), "{text}");
        let text = "TLS_NULL".parse::<CipherSuite>().unwrap_err().to_string();
        assert!(text.contains("is unknown"), "{text}");
    }
}
