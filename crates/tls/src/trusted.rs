//! What a loaded CA bundle contains.

use sha2::{Digest, Sha256};

use crate::facts::CertificateFields;

/// One certificate of a loaded CA bundle.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrustedCertificate {
    /// The SHA-256 of the DER encoding, as 64 lower-case hexadecimal digits.
    pub sha256: String,
    /// The distinguished name, such as `CN=quorate CA`.
    pub subject: String,
    /// The expiry, in seconds since the Unix epoch.
    pub not_after_s: i64,
    /// False for a leaf, which is trusted itself but cannot issue certificates.
    pub is_ca: bool,
}

impl TrustedCertificate {
    pub(crate) fn of(der: &[u8], fields: &CertificateFields) -> Self {
        Self {
            sha256: base16ct::lower::encode_string(&Sha256::digest(der)),
            subject: fields.subject.clone(),
            not_after_s: fields.not_after,
            is_ca: fields.may_issue,
        }
    }
}
