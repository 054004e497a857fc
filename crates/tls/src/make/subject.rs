//! Builds the parameters of a certificate or CSR.

use rcgen::{
    CertificateParams, DnType, ExtendedKeyUsagePurpose, KeyUsagePurpose, SanType, SerialNumber,
};
use rustls::pki_types::DnsName;
use time::OffsetDateTime;

use super::{Usage, Validity};
use crate::Error;
use crate::provider::provider;

/// Longest common name that X.509 allows (RFC 5280, appendix A.1).
const COMMON_NAME_CHARS_MAX: usize = 64;

/// Below the limit of 20 bytes that X.509 sets (RFC 5280, section 4.1.2.2).
const SERIAL_BYTES: usize = 16;

/// Certificate parameters with only the common name and SANs set.
pub(super) fn params(common_name: &str, sans: &[String]) -> Result<CertificateParams, Error> {
    if common_name.chars().count() > COMMON_NAME_CHARS_MAX {
        return Err(Error::Material(format!(
            "common name {common_name:?} is longer than {COMMON_NAME_CHARS_MAX} characters: shorten it"
        )));
    }
    let mut params = CertificateParams::default();
    params.distinguished_name = rcgen::DistinguishedName::new();
    if !common_name.is_empty() {
        params.distinguished_name.push(DnType::CommonName, common_name);
    }
    params.subject_alt_names = sans.iter().map(|name| san(name)).collect::<Result<_, _>>()?;
    Ok(params)
}

/// An address, with or without brackets, or a DNS name, with or without a wildcard in front.
fn san(name: &str) -> Result<SanType, Error> {
    let bare = name.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(name);
    if let Ok(address) = bare.parse() {
        return Ok(SanType::IpAddress(address));
    }
    let refused = || {
        Error::Material(format!(
            "{name:?} is neither an IP address nor a DNS name: correct or remove it"
        ))
    };
    let rest = name.strip_prefix("*.").unwrap_or(name);
    DnsName::try_from(rest).map_err(|_| refused())?;
    Ok(SanType::DnsName(name.try_into().map_err(|_| refused())?))
}

/// Sets the validity period and a random serial number.
pub(super) fn valid(params: &mut CertificateParams, validity: Validity) -> Result<(), Error> {
    if validity.not_before >= validity.not_after {
        return Err(Error::Material(format!(
            "a certificate cannot expire ({}) before it becomes valid ({})",
            validity.not_after, validity.not_before
        )));
    }
    params.serial_number = Some(serial()?);
    params.not_before = time(validity.not_before)?;
    params.not_after = time(validity.not_after)?;
    Ok(())
}

pub(super) fn time(second: i64) -> Result<OffsetDateTime, Error> {
    OffsetDateTime::from_unix_timestamp(second).map_err(|_| {
        Error::Material(format!("timestamp {second} is out of range for a certificate"))
    })
}

/// Sets the key usage and extended key usage.
pub(super) fn used_for(params: &mut CertificateParams, usage: Usage) {
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = match usage {
        Usage::Server => vec![ExtendedKeyUsagePurpose::ServerAuth],
        Usage::Client => vec![ExtendedKeyUsagePurpose::ClientAuth],
        Usage::Both => {
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth]
        }
    };
}

/// A random serial number. rcgen's default is derived from the key, so revoking a certificate would also revoke its
/// renewals with the same key.
fn serial() -> Result<SerialNumber, Error> {
    let mut bytes = [0; SERIAL_BYTES];
    let failed = |_| Error::Material("the system's random number generator failed".to_owned());
    provider().secure_random.fill(&mut bytes).map_err(failed)?;
    // Positive, and not zero.
    bytes[0] = (bytes[0] & 0x7f) | 0x40;
    Ok(SerialNumber::from_slice(&bytes))
}

/// Maps an rcgen error to "cannot make `what`".
pub(super) fn cannot(what: &str) -> impl Fn(rcgen::Error) -> Error + '_ {
    move |error| Error::Material(format!("cannot create {what}: {error}"))
}
