//! Certificate signing requests (CSRs, PKCS#10).

use rcgen::{CertificateSigningRequestParams, DnType, DnValue, SanType};

use super::{pair, subject};
use crate::{Error, material};

/// The names that a CSR requests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Requested {
    /// Common name; empty for none.
    pub common_name: String,
    /// The DNS and IP address SANs, as text. Other SAN types are omitted, and are never signed.
    pub sans: Vec<String>,
}

/// A PKCS#10 request, PEM, for a certificate of this key.
///
/// # Errors
///
/// [`Error::Material`] for a key or a name that cannot be used.
pub fn signing_request(key_pem: &str, common_name: &str, sans: &[String]) -> Result<String, Error> {
    let key = pair::key(key_pem)?;
    let failed = subject::cannot("a signing request");
    let request = subject::params(common_name, sans)?.serialize_request(&key).map_err(&failed)?;
    request.pem().map_err(&failed)
}

/// Parses a CSR and verifies its signature.
///
/// # Errors
///
/// [`Error::Material`] if the CSR cannot be parsed or its signature is invalid.
pub fn requested(request_pem: &str) -> Result<Requested, Error> {
    Ok(names(&read(request_pem)?))
}

pub(super) fn read(request_pem: &str) -> Result<CertificateSigningRequestParams, Error> {
    let der = material::signing_request(request_pem.as_bytes())?;
    CertificateSigningRequestParams::from_der(&der)
        .map_err(|error| Error::Material(format!("the signing request cannot be used: {error}")))
}

pub(super) fn names(request: &CertificateSigningRequestParams) -> Requested {
    let common_name = match request.params.distinguished_name.get(&DnType::CommonName) {
        Some(DnValue::Utf8String(name)) => name.clone(),
        Some(DnValue::PrintableString(name)) => name.as_str().to_owned(),
        Some(DnValue::Ia5String(name)) => name.as_str().to_owned(),
        _ => String::new(),
    };
    let sans = request.params.subject_alt_names.iter().filter_map(|name| match name {
        SanType::DnsName(name) => Some(name.as_str().to_owned()),
        SanType::IpAddress(address) => Some(address.to_string()),
        _ => None,
    });
    Requested { common_name, sans: sans.collect() }
}
