//! Parses the certificate fields that the rest of the crate needs.

use std::net::IpAddr;

use x509_parser::certificate::X509Certificate;
use x509_parser::error::X509Error;
use x509_parser::extensions::GeneralName;
use x509_parser::prelude::FromDer;
use x509_parser::x509::X509Version;

use crate::make::Usage;

/// Why a DER certificate cannot be parsed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ParseError {
    #[error("cannot parse the certificate: {0}")]
    Malformed(x509_parser::nom::Err<X509Error>),
    #[error("trailing data after the certificate: write each certificate as a separate PEM block")]
    TrailingData,
    #[error("cannot parse the certificate's SANs: {0}")]
    Sans(X509Error),
    #[error("cannot parse the certificate's basic constraints or key usage: {0}")]
    Constraints(X509Error),
    #[error("cannot parse the certificate's extended key usage: {0}")]
    ExtendedKeyUsage(X509Error),
}

/// The certificate fields that this crate's checks use.
#[derive(Debug, Clone)]
pub(crate) struct CertificateFields {
    pub(crate) common_name: Option<String>,
    pub(crate) dns_names: Vec<String>,
    pub(crate) ip_addresses: Vec<IpAddr>,
    pub(crate) not_before: i64,
    pub(crate) not_after: i64,
    /// Big-endian, without leading zeros.
    pub(crate) serial: Vec<u8>,
    pub(crate) issuer: String,
    #[cfg(feature = "connections")]
    pub(crate) subject: String,
    /// Length of the subject in DER.
    pub(crate) subject_bytes: usize,
    pub(crate) is_ca: bool,
    /// Whether the certificate may issue others: it is a CA whose key usage, if present, allows certificate signing.
    /// Certificates older than X.509 v3 have no basic constraints and count as CAs.
    pub(crate) may_issue: bool,
    /// The path length constraint: the maximum number of intermediate CAs between this CA and a leaf.
    pub(crate) between_max: Option<usize>,
    /// SubjectPublicKeyInfo, DER.
    pub(crate) public_key: Vec<u8>,
    for_servers: bool,
    for_clients: bool,
}

impl CertificateFields {
    pub(crate) fn read(der: &[u8]) -> Result<Self, ParseError> {
        let (rest, certificate) = X509Certificate::from_der(der).map_err(ParseError::Malformed)?;
        if !rest.is_empty() {
            return Err(ParseError::TrailingData);
        }
        let (dns_names, ip_addresses) = names(&certificate)?;
        let (for_servers, for_clients) = purposes(&certificate)?;
        let (may_issue, between_max) = issuing(&certificate)?;
        let names = certificate.subject().iter_common_name();
        Ok(Self {
            // Go keeps the last of several common names, and etcd uses that one as the user name.
            common_name: names.filter_map(|name| name.as_str().ok()).last().map(str::to_owned),
            dns_names,
            ip_addresses,
            not_before: certificate.validity().not_before.timestamp(),
            not_after: certificate.validity().not_after.timestamp(),
            serial: number(certificate.raw_serial()),
            issuer: certificate.issuer().to_string(),
            #[cfg(feature = "connections")]
            subject: certificate.subject().to_string(),
            subject_bytes: certificate.subject().as_raw().len(),
            is_ca: certificate.is_ca(),
            may_issue,
            between_max,
            public_key: certificate.public_key().raw.to_vec(),
            for_servers,
            for_clients,
        })
    }

    pub(crate) fn is_for(&self, usage: Usage) -> bool {
        match usage {
            Usage::Server => self.for_servers,
            Usage::Client => self.for_clients,
            Usage::Both => self.for_servers && self.for_clients,
        }
    }
}

/// Length limit of a logged subject: a rejected client controls this text.
#[cfg(feature = "connections")]
const SUBJECT_CHARS_MAX: usize = 200;

/// A certificate's subject, escaped and truncated for logging.
#[cfg(feature = "connections")]
pub(crate) fn subject(der: &[u8]) -> Option<String> {
    let (_, certificate) = X509Certificate::from_der(der).ok()?;
    let subject = certificate.subject().to_string();
    Some(subject.chars().flat_map(char::escape_debug).take(SUBJECT_CHARS_MAX).collect())
}

/// Strips a serial number's leading zeros: DER prepends a zero byte when the high bit is set.
pub(crate) fn number(serial: &[u8]) -> Vec<u8> {
    serial.iter().copied().skip_while(|byte| *byte == 0).collect()
}

fn names(certificate: &X509Certificate<'_>) -> Result<(Vec<String>, Vec<IpAddr>), ParseError> {
    let mut dns_names = Vec::new();
    let mut ip_addresses = Vec::new();
    let Some(names) = certificate.subject_alternative_name().map_err(ParseError::Sans)? else {
        return Ok((dns_names, ip_addresses));
    };
    for name in &names.value.general_names {
        match name {
            GeneralName::DNSName(name) => dns_names.push((*name).to_owned()),
            GeneralName::IPAddress(bytes) => ip_addresses.extend(address(bytes)),
            _ => {}
        }
    }
    Ok((dns_names, ip_addresses))
}

fn address(bytes: &[u8]) -> Option<IpAddr> {
    <[u8; 4]>::try_from(bytes)
        .map(IpAddr::from)
        .or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from))
        .ok()
}

/// Returns whether the certificate may issue others, and its path length constraint, by Go's rules.
fn issuing(certificate: &X509Certificate<'_>) -> Result<(bool, Option<usize>), ParseError> {
    let constraints = certificate.basic_constraints().map_err(ParseError::Constraints)?;
    let is_ca = match &constraints {
        Some(constraints) => constraints.value.ca,
        None => certificate.version() != X509Version::V3,
    };
    let usage = certificate.key_usage().map_err(ParseError::Constraints)?;
    let may_sign = usage.is_none_or(|usage| usage.value.key_cert_sign());
    let between_max = constraints.and_then(|constraints| constraints.value.path_len_constraint);
    let between_max = between_max.map(|max| usize::try_from(max).unwrap_or(usize::MAX));
    Ok((is_ca && may_sign, between_max))
}

/// Returns whether the extended key usage allows (server, client) use. Without the extension, both are allowed.
fn purposes(certificate: &X509Certificate<'_>) -> Result<(bool, bool), ParseError> {
    match certificate.extended_key_usage().map_err(ParseError::ExtendedKeyUsage)? {
        None => Ok((true, true)),
        Some(usage) => {
            let usage = usage.value;
            Ok((usage.any || usage.server_auth, usage.any || usage.client_auth))
        }
    }
}
