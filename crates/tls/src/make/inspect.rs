//! Inspects certificates and checks them against keys and CAs.

use sha2::{Digest, Sha256};

use super::Usage;
use crate::facts::CertificateFields;
use crate::material_error::MaterialError;
use crate::trust::Trust;
use crate::{Error, material, provider};

/// The main fields of a certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Inspected {
    /// Common name of the subject, the last one when there are several.
    pub common_name: Option<String>,
    /// The SANs (DNS names and IP addresses), as text.
    pub sans: Vec<String>,
    /// Start of the validity period, in seconds since the Unix epoch.
    pub not_before: i64,
    /// End of the validity period (inclusive), in seconds since the Unix epoch.
    pub not_after: i64,
    /// Serial number, lower-case hexadecimal.
    pub serial: String,
    /// Issuer's distinguished name, as text.
    pub issuer: String,
    /// Whether this is a CA certificate.
    pub is_ca: bool,
    /// Whether it could issue others if it were in a CA bundle. Also true for X.509 version 1, which has no CA flag.
    pub may_issue: bool,
    /// Length of the subject in DER. A server sends the subjects of its CA bundle in every handshake.
    pub subject_bytes: usize,
    /// SHA-256 of the public key (SubjectPublicKeyInfo), lower-case hexadecimal.
    pub public_key_sha256: String,
}

/// Reads the first certificate of the text.
///
/// # Errors
///
/// [`Error::Material`] if the text has no certificate or cannot be parsed.
pub fn inspect(cert_pem: &str) -> Result<Inspected, Error> {
    let facts = first(cert_pem)?;
    let addresses = facts.ip_addresses.iter().map(ToString::to_string);
    Ok(Inspected {
        common_name: facts.common_name,
        sans: facts.dns_names.into_iter().chain(addresses).collect(),
        not_before: facts.not_before,
        not_after: facts.not_after,
        serial: base16ct::lower::encode_string(&facts.serial),
        issuer: facts.issuer,
        is_ca: facts.is_ca,
        may_issue: facts.may_issue,
        subject_bytes: facts.subject_bytes,
        public_key_sha256: base16ct::lower::encode_string(&Sha256::digest(&facts.public_key)),
    })
}

/// Whether the key is that of the first certificate; false as well when either cannot be read.
pub fn matches(cert_pem: &str, key_pem: &str) -> bool {
    let (Ok(facts), Ok(key)) = (first(cert_pem), material::private_key(key_pem.as_bytes())) else {
        return false;
    };
    let key = provider::provider().key_provider.load_private_key(key);
    let public = key.ok().and_then(|key| key.public_key().map(|public| public.to_vec()));
    public.is_some_and(|public| public == facts.public_key)
}

/// Checks that the first certificate in `leaf_pem` chains to a CA in the bundle and is valid at `now` for `usage`.
/// Further certificates in `leaf_pem` serve as intermediates.
///
/// # Errors
///
/// [`Error::Material`] with the reason.
pub fn verify_chain(leaf_pem: &str, bundle_pem: &str, usage: Usage, now: i64) -> Result<(), Error> {
    let chain = material::certificates(leaf_pem.as_bytes())?;
    let trust = Trust::from_pem(bundle_pem.as_bytes())
        .map_err(|why| Error::Material(format!("CA bundle: {why}")))?;
    let (leaf, intermediates) = chain.split_first().expect("the certificate chain is not empty");
    trust
        .verify(leaf, intermediates, usage, now)
        .map_err(|why| Error::Material(format!("the certificate does not verify: {why}")))
}

fn first(cert_pem: &str) -> Result<CertificateFields, MaterialError> {
    let certificates = material::certificates(cert_pem.as_bytes())?;
    let leaf = certificates.first().expect("the certificate chain is not empty");
    Ok(CertificateFields::read(leaf)?)
}
