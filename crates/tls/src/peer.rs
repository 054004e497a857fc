//! The peer's identity, from its certificate.

use std::net::IpAddr;

use crate::facts::{CertificateFields, ParseError};

/// Fields of the peer's verified certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerCertificate {
    /// Common name of the subject: etcd's user name under `--client-cert-auth`. The last one when
    /// there are several, as Go reads it.
    pub common_name: Option<String>,
    /// The DNS SANs.
    pub dns_names: Vec<String>,
    /// The IP address SANs.
    pub ip_addresses: Vec<IpAddr>,
    /// Expiry time, in seconds since the Unix epoch.
    pub not_after: i64,
    /// Serial number, lower-case hexadecimal.
    pub serial: String,
}

impl PeerCertificate {
    pub(crate) fn read(der: &[u8]) -> Result<Self, ParseError> {
        let facts = CertificateFields::read(der)?;
        Ok(Self {
            common_name: facts.common_name,
            dns_names: facts.dns_names,
            ip_addresses: facts.ip_addresses,
            not_after: facts.not_after,
            serial: base16ct::lower::encode_string(&facts.serial),
        })
    }
}
