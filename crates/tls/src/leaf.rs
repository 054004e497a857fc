//! Adapts leaf certificates to a form that webpki accepts.
//!
//! Go, and therefore etcd, accepts two kinds of leaf certificates that webpki rejects: those older than X.509 v3, which
//! `openssl x509 -req` creates when given no extensions, and those marked as a CA. Neither property affects the chain
//! of trust. webpki gets a copy rewritten as v3 without basic constraints, and verifies its path, validity period, key
//! usages and names as usual. Only the check of the leaf's signature uses the original signed bytes.

use rustls::pki_types::{
    AlgorithmIdentifier, CertificateDer, InvalidSignature, SignatureVerificationAlgorithm,
};
use x509_parser::asn1_rs::{Any, Class};
use x509_parser::certificate::X509Certificate;
use x509_parser::prelude::FromDer;
use x509_parser::x509::X509Version;

use crate::der::{elements, with_content};

/// `[0] { INTEGER 2 }`: version 3 (RFC 5280, section 4.1).
const VERSION_3: &[u8] = &[0xa0, 3, 2, 1, 2];
/// The context-specific tags of the version and extensions fields in RFC 5280.
const VERSION: u32 = 0;
const EXTENSIONS: u32 = 3;
/// The start of a basic constraints extension: its OID, 2.5.29.19.
const BASIC_CONSTRAINTS: &[u8] = &[6, 3, 0x55, 0x1d, 0x13];

/// The end-entity certificate that a peer presented.
pub(crate) struct Leaf<'a> {
    der: CertificateDer<'a>,
    /// If the certificate was rewritten: its original and its rewritten `TBSCertificate`.
    changed: Option<(&'a [u8], Vec<u8>)>,
}

impl<'a> Leaf<'a> {
    pub(crate) fn new(shown: &'a CertificateDer<'_>) -> Self {
        // An unparsable certificate is passed on unchanged, for webpki to reject.
        adapt(shown).unwrap_or(Self { der: shown.as_ref().into(), changed: None })
    }

    /// The certificate to give to webpki. Its key and names are those of the original.
    pub(crate) fn der(&self) -> &CertificateDer<'a> {
        &self.der
    }

    /// Calls `verify` with algorithms that check the leaf's signature against the original signed bytes.
    pub(crate) fn verify<T>(
        &self,
        algorithms: &[&'static dyn SignatureVerificationAlgorithm],
        verify: impl FnOnce(&[&dyn SignatureVerificationAlgorithm]) -> T,
    ) -> T {
        let Some((signed, given)) = &self.changed else { return verify(algorithms) };
        let restoring =
            |algorithm: &&'static _| OriginalBytesVerifier { algorithm: *algorithm, signed, given };
        let restoring: Vec<_> = algorithms.iter().map(restoring).collect();
        let algorithms: Vec<&dyn SignatureVerificationAlgorithm> =
            restoring.iter().map(|algorithm| algorithm as _).collect();
        verify(&algorithms)
    }
}

/// Rewrites a certificate for webpki; `None` if it needs no change or cannot be parsed.
fn adapt<'a>(shown: &'a CertificateDer<'_>) -> Option<Leaf<'a>> {
    let (_, certificate) = X509Certificate::from_der(shown).ok()?;
    if certificate.version() == X509Version::V3 && !certificate.is_ca() {
        return None;
    }
    let (_, whole) = Any::from_der(shown).ok()?;
    let (signature, to_be_signed) = Any::from_der(whole.data).ok()?;
    let signed = &whole.data[..whole.data.len() - signature.len()];
    let given = with_content(&to_be_signed, &fields(to_be_signed.data)?)?;
    let der = with_content(&whole, &[&given, signature].concat())?;
    Some(Leaf { der: der.into(), changed: Some((signed, given)) })
}

/// The fields of a certificate, as version 3 and without basic constraints.
fn fields(content: &[u8]) -> Option<Vec<u8>> {
    let mut fields = VERSION_3.to_vec();
    for (field, der) in elements(content)? {
        match (field.header.class(), field.header.tag().0) {
            (Class::ContextSpecific, VERSION) => {}
            (Class::ContextSpecific, EXTENSIONS) => {
                let (_, list) = Any::from_der(field.data).ok()?;
                let extensions = elements(list.data)?.into_iter();
                let kept = extensions.filter(|(it, _)| !it.data.starts_with(BASIC_CONSTRAINTS));
                let kept: Vec<&[u8]> = kept.map(|(_, der)| der).collect();
                fields.extend(with_content(&field, &with_content(&list, &kept.concat())?)?);
            }
            _ => fields.extend(der),
        }
    }
    Some(fields)
}

/// Wraps a signature algorithm to verify the original bytes (`signed`) in place of the rewritten ones (`given`).
#[derive(Debug)]
struct OriginalBytesVerifier<'a> {
    algorithm: &'static dyn SignatureVerificationAlgorithm,
    signed: &'a [u8],
    given: &'a [u8],
}

impl SignatureVerificationAlgorithm for OriginalBytesVerifier<'_> {
    fn verify_signature(
        &self,
        public_key: &[u8],
        message: &[u8],
        signature: &[u8],
    ) -> Result<(), InvalidSignature> {
        let message = if message == self.given { self.signed } else { message };
        self.algorithm.verify_signature(public_key, message, signature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        self.algorithm.public_key_alg_id()
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.algorithm.signature_alg_id()
    }
}
