//! The trusted CAs, and certificate chain verification.

use std::time::Duration;

use rustls::pki_types::{CertificateDer, SignatureVerificationAlgorithm, TrustAnchor, UnixTime};
use webpki::{EndEntityCert, ExtendedKeyUsageValidator, KeyPurposeIdIter, VerifiedPath};

use crate::facts::{CertificateFields, ParseError};
use crate::leaf::Leaf;
use crate::make::Usage;
use crate::material;
use crate::material_error::MaterialError;
use crate::provider::provider;

/// Why a certificate failed chain verification.
#[derive(Debug)]
pub(crate) enum Untrusted {
    Expired,
    NotYetValid,
    UnknownIssuer,
    WrongPurpose(Usage),
    /// The certificate cannot be parsed.
    Unreadable(ParseError),
    /// webpki rejects the DER encoding of a certificate in the chain.
    BadEncoding(webpki::Error),
    IntermediateNotV3,
    IssuerNotCa,
    UnsupportedSignatureAlgorithm,
    BadSignature,
    Other(webpki::Error),
}

impl std::fmt::Display for Untrusted {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Expired => f.write_str("the certificate or one of its issuers has expired"),
            Self::NotYetValid => f.write_str("the certificate is not valid yet: check the clocks"),
            Self::UnknownIssuer => f.write_str("the certificate is not signed by a trusted CA"),
            Self::WrongPurpose(Usage::Client) => f.write_str(
                "the certificate is not valid for clients (extended key usage clientAuth)",
            ),
            Self::WrongPurpose(_) => f.write_str(
                "the certificate is not valid for servers (extended key usage serverAuth)",
            ),
            Self::Unreadable(error) => write!(f, "{error}"),
            Self::BadEncoding(error) => write!(f, "cannot parse the certificate ({error})"),
            Self::IntermediateNotV3 => {
                f.write_str("an intermediate certificate is not X.509 version 3: reissue it")
            }
            Self::IssuerNotCa => f.write_str("the issuer is not a CA certificate"),
            Self::UnsupportedSignatureAlgorithm => f.write_str(
                "unsupported signature algorithm (such as SHA-1): reissue the certificate with SHA-256",
            ),
            Self::BadSignature => f.write_str(
                "the signature does not match a trusted CA of that name, or the CA has an RSA key below 2048 bits",
            ),
            Self::Other(error) => write!(f, "certificate verification failed ({error})"),
        }
    }
}

/// A bundle of trusted CAs.
#[derive(Debug)]
pub(crate) struct Trust {
    certificates: Vec<CertificateDer<'static>>,
    /// The CA certificates' fields that trust anchors omit. Indexed like `anchors`.
    authorities: Vec<CertificateFields>,
    anchors: Vec<TrustAnchor<'static>>,
}

impl Trust {
    /// Trusts every certificate in the text. One unparsable certificate fails the whole bundle, so that a damaged file
    /// is noticed rather than half used.
    pub(crate) fn from_pem(text: &[u8]) -> Result<Self, MaterialError> {
        Self::from_der(material::certificates(text)?)
    }

    pub(crate) fn from_der(
        certificates: Vec<CertificateDer<'static>>,
    ) -> Result<Self, MaterialError> {
        let mut anchors = Vec::with_capacity(certificates.len());
        let mut authorities = Vec::with_capacity(certificates.len());
        for (index, der) in certificates.iter().enumerate() {
            let position = index + 1;
            let facts = CertificateFields::read(der)
                .map_err(|cause| MaterialError::UnreadableCa { position, cause })?;
            let anchor = webpki::anchor_from_trusted_cert(der)
                .map_err(|cause| MaterialError::UnusableCa { position, cause })?;
            anchors.push(anchor.to_owned());
            authorities.push(facts);
        }
        Ok(Self { certificates, authorities, anchors })
    }

    /// The CAs' distinguished names, without the enclosing SEQUENCE.
    #[cfg(feature = "connections")]
    pub(crate) fn subjects(&self) -> impl Iterator<Item = &[u8]> {
        self.anchors.iter().map(|anchor| anchor.subject.as_ref())
    }

    /// Every certificate of the bundle, in the order of the file.
    #[cfg(feature = "connections")]
    pub(crate) fn list(&self) -> Vec<crate::TrustedCertificate> {
        let all = self.certificates.iter().zip(&self.authorities);
        all.map(|(der, fields)| crate::TrustedCertificate::of(der, fields)).collect()
    }

    /// The earliest expiry among the CAs. Directly trusted leaves count only in a bundle without a CA.
    #[cfg(feature = "connections")]
    pub(crate) fn not_after(&self) -> Option<i64> {
        let first = self.authorities.iter().min_by_key(|one| (!one.may_issue, one.not_after));
        first.map(|authority| authority.not_after)
    }

    /// Checks that the certificate is valid at `now` for `usage` and chains to a CA in the bundle.
    pub(crate) fn verify(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        usage: Usage,
        now: i64,
    ) -> Result<(), Untrusted> {
        // As in Go, a certificate that is itself in the bundle is trusted: a self-signed certificate is configured as
        // its own CA.
        if self.certificates.iter().any(|trusted| trusted == leaf) {
            return verify_itself(leaf, usage, now);
        }
        match usage {
            Usage::Both => {
                self.lead(leaf, intermediates, Usage::Server, now)?;
                self.lead(leaf, intermediates, Usage::Client, now)
            }
            usage => self.lead(leaf, intermediates, usage, now),
        }
    }

    fn lead(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        usage: Usage,
        now: i64,
    ) -> Result<(), Untrusted> {
        let time = UnixTime::since_unix_epoch(Duration::from_secs(now.max(0).unsigned_abs()));
        let leaf = Leaf::new(leaf);
        let readable = EndEntityCert::try_from(leaf.der()).map_err(|error| reason(error, usage))?;
        let is_valid_issuer = |path: &VerifiedPath<'_>| self.is_valid_issuer(path, usage, now);
        let verify = |algorithms: &[&dyn SignatureVerificationAlgorithm]| {
            let (anchors, purpose) = (&self.anchors, Purpose(usage));
            readable
                .verify_for_usage(
                    algorithms,
                    anchors,
                    intermediates,
                    time,
                    purpose,
                    None,
                    Some(&is_valid_issuer),
                )
                .map(|_| ())
        };
        leaf.verify(provider().signature_verification_algorithms.all, verify)
            .map_err(|error| reason(error, usage))
    }

    /// Adds the checks that Go makes and webpki does not. webpki treats every trust anchor as a CA without expiry or
    /// constraints, and ignores the key usage of intermediates. In Go, a leaf in the bundle is trusted itself but
    /// cannot issue others. A CA may be in the bundle twice, renewed with the same key: one valid copy is enough.
    fn is_valid_issuer(
        &self,
        path: &VerifiedPath<'_>,
        usage: Usage,
        now: i64,
    ) -> Result<(), webpki::Error> {
        let mut between = 0;
        for certificate in path.intermediate_certificates() {
            between += 1;
            let facts =
                CertificateFields::read(&certificate.der()).map_err(|_| webpki::Error::BadDer)?;
            if !facts.may_issue {
                return Err(webpki::Error::EndEntityUsedAsCa);
            }
        }
        let anchor = path.anchor();
        let mut why = webpki::Error::UnknownIssuer;
        let all = self.anchors.iter().zip(&self.authorities);
        for (_, authority) in all.filter(|(known, _)| *known == anchor) {
            match may_begin(authority, between, usage, now) {
                Ok(()) => return Ok(()),
                Err(error) => why = error,
            }
        }
        Err(why)
    }
}

/// Checks that `authority` may be the root of a chain with `between` intermediate CAs.
fn may_begin(
    authority: &CertificateFields,
    between: usize,
    usage: Usage,
    now: i64,
) -> Result<(), webpki::Error> {
    if !(authority.not_before..=authority.not_after).contains(&now) {
        // The error's times are placeholders: they are never displayed, and the CA rather than the leaf is out of date.
        let time = UnixTime::since_unix_epoch(Duration::from_secs(now.max(0).unsigned_abs()));
        return Err(webpki::Error::CertExpired { time, not_after: time });
    }
    if !authority.may_issue {
        return Err(webpki::Error::EndEntityUsedAsCa);
    }
    if authority.between_max.is_some_and(|max| between > max) {
        return Err(webpki::Error::PathLenConstraintViolated);
    }
    if authority.is_for(usage) { Ok(()) } else { Err(webpki::Error::EmptyEkuExtension) }
}

fn verify_itself(leaf: &[u8], usage: Usage, now: i64) -> Result<(), Untrusted> {
    let facts = CertificateFields::read(leaf).map_err(Untrusted::Unreadable)?;
    if now > facts.not_after {
        return Err(Untrusted::Expired);
    }
    if now < facts.not_before {
        return Err(Untrusted::NotYetValid);
    }
    if !facts.is_for(usage) {
        return Err(Untrusted::WrongPurpose(usage));
    }
    Ok(())
}

/// The required extended key usage. Unlike webpki's validator, this accepts `anyExtendedKeyUsage`, as Go does.
struct Purpose(Usage);

/// `1.3.6.1.5.5.7.3.1`
const SERVER_AUTH: &[usize] = &[1, 3, 6, 1, 5, 5, 7, 3, 1];
/// `1.3.6.1.5.5.7.3.2`
const CLIENT_AUTH: &[usize] = &[1, 3, 6, 1, 5, 5, 7, 3, 2];
/// `2.5.29.37.0`
const ANY: &[usize] = &[2, 5, 29, 37, 0];

impl ExtendedKeyUsageValidator for Purpose {
    fn validate(&self, purposes: KeyPurposeIdIter<'_, '_>) -> Result<(), webpki::Error> {
        let wanted = if self.0 == Usage::Client { CLIENT_AUTH } else { SERVER_AUTH };
        let mut is_free = true;
        for purpose in purposes {
            is_free = false;
            let purpose = purpose?.to_decoded_oid();
            if purpose == wanted || purpose == ANY {
                return Ok(());
            }
        }
        // webpki's error variant with context cannot be constructed here; `reason` maps this one to a message.
        if is_free { Ok(()) } else { Err(webpki::Error::EmptyEkuExtension) }
    }
}

fn reason(error: webpki::Error, usage: Usage) -> Untrusted {
    use webpki::Error as E;
    match error {
        E::CertExpired { .. } => Untrusted::Expired,
        E::CertNotValidYet { .. } => Untrusted::NotYetValid,
        E::UnknownIssuer => Untrusted::UnknownIssuer,
        E::EmptyEkuExtension => Untrusted::WrongPurpose(usage),
        E::BadDer | E::BadDerTime | E::TrailingData(_) => Untrusted::BadEncoding(error),
        E::UnsupportedCertVersion => Untrusted::IntermediateNotV3,
        E::EndEntityUsedAsCa => Untrusted::IssuerNotCa,
        E::UnsupportedSignatureAlgorithmContext(_)
        | E::UnsupportedSignatureAlgorithmForPublicKeyContext(_) => {
            Untrusted::UnsupportedSignatureAlgorithm
        }
        E::InvalidSignatureForPublicKey => Untrusted::BadSignature,
        other => Untrusted::Other(other),
    }
}
