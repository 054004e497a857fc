//! Signs certificates and CRLs under a CA's exact subject.
//!
//! Verifiers compare the issuer's name with the CA's subject byte by byte. rcgen cannot write every subject: it keeps one
//! value for each attribute type, which loses a part of `DC=com, DC=example`, and it rejects multi-valued RDNs. So rcgen
//! writes a draft under a placeholder name, and [`Signer::finish`] replaces that name and signs again.

use rcgen::{CertificateParams, Issuer, KeyIdMethod, KeyPair, SigningKey};
use x509_parser::asn1_rs::Tag;
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::ParsedExtension;
use x509_parser::prelude::FromDer;

use super::subject;
use crate::Error;
use crate::der::{elements, with_content};
use crate::facts::ParseError;
use crate::material_error::MaterialError;

/// A CA's key, subject and key identifier.
pub(super) struct Signer {
    /// Signs the drafts. It has no key usages, so it also signs the CRLs of a CA without `cRLSign`, which members accept.
    pub(super) draft_issuer: Issuer<'static, KeyPair>,
    pub(super) key_identifier: KeyIdMethod,
    /// In DER.
    subject: Vec<u8>,
}

impl Signer {
    pub(super) fn new(ca_der: &[u8], key: KeyPair) -> Result<Self, MaterialError> {
        let (_, ca) = X509Certificate::from_der(ca_der).map_err(ParseError::Malformed)?;
        let mut params = CertificateParams::default();
        for extension in ca.extensions() {
            if let ParsedExtension::SubjectKeyIdentifier(id) = extension.parsed_extension() {
                params.key_identifier_method = KeyIdMethod::PreSpecified(id.0.to_vec());
            }
        }
        Ok(Self {
            key_identifier: params.key_identifier_method.clone(),
            draft_issuer: Issuer::new(params, key),
            subject: ca.subject().as_raw().to_vec(),
        })
    }

    /// Turns rcgen's draft of a certificate or CRL into the CA's. Both are DER.
    pub(super) fn finish(&self, draft: &[u8]) -> Result<Vec<u8>, Error> {
        const VALID: &str = "rcgen writes valid DER";
        let (whole, _) = elements(draft).expect(VALID).remove(0);
        let [(body, _), (_, algorithm), (signature, _)] =
            <[_; 3]>::try_from(elements(whole.data).expect(VALID)).expect(VALID);
        let mut fields = elements(body.data).expect(VALID);
        // In both formats the first SEQUENCE is the algorithm, and the second is the issuer (RFC 5280, 4.1 and 5.1).
        let mut sequences = fields.iter_mut().filter(|(field, _)| field.tag() == Tag::Sequence);
        sequences.nth(1).expect(VALID).1 = &self.subject;
        let content = Vec::from_iter(fields.iter().flat_map(|(_, der)| der.iter().copied()));
        let body = with_content(&body, &content).expect(VALID);

        let bits = self.draft_issuer.key().sign(&body).map_err(subject::cannot("a signature"))?;
        // A BIT STRING begins with the number of its unused bits.
        let signature = with_content(&signature, &[&[0], &bits[..]].concat()).expect(VALID);
        Ok(with_content(&whole, &[&body[..], algorithm, &signature[..]].concat()).expect(VALID))
    }
}
