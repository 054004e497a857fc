//! A CA that issues certificates.

use std::fmt;

use rcgen::{
    BasicConstraints, Certificate, CertificateRevocationListParams, IsCa, KeyUsagePurpose,
    RevokedCertParams, SerialNumber,
};

use super::pair::{generate, key};
use super::signer::Signer;
use super::{Pair, Usage, Validity, inspect, matches, permits, request, subject, verify_chain};
use crate::{Error, material};

/// The contents of a certificate to issue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Request {
    /// Common name of the subject; empty for none.
    pub common_name: String,
    /// The SANs: DNS names and IP addresses.
    pub sans: Vec<String>,
    /// The extended key usage.
    pub usage: Usage,
    /// The validity period.
    pub validity: Validity,
}

/// A CA certificate and its private key. The `Debug` output omits the key.
pub struct Authority {
    pair: Pair,
    signer: Signer,
}

impl fmt::Debug for Authority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Authority").field("pair", &self.pair).finish_non_exhaustive()
    }
}

impl Authority {
    /// Creates a self-signed CA with a new key. The CA can issue only leaf certificates.
    ///
    /// # Errors
    ///
    /// [`Error::Material`] if the name or validity period cannot be encoded in a certificate.
    pub fn new(name: &str, validity: Validity) -> Result<Self, Error> {
        if name.is_empty() {
            return Err(Error::Material("a CA needs a name".to_owned()));
        }
        let mut params = subject::params(name, &[])?;
        subject::valid(&mut params, validity)?;
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let key = generate()?;
        let certificate = params.self_signed(&key).map_err(subject::cannot("a CA certificate"))?;
        Self::from_pem(&certificate.pem(), &key.serialize_pem())
    }

    /// Loads an existing CA.
    ///
    /// # Errors
    ///
    /// [`Error::Material`] if the certificate is not a CA certificate or the key does not match it.
    pub fn from_pem(cert_pem: &str, key_pem: &str) -> Result<Self, Error> {
        if !inspect(cert_pem)?.is_ca {
            return Err(Error::Material(
                "the certificate is not a CA certificate, so it cannot issue certificates"
                    .to_owned(),
            ));
        }
        let key = key(key_pem)?;
        if !matches(cert_pem, key_pem) {
            return Err(Error::Material(
                "the CA key does not match the CA certificate: use a matching certificate and key"
                    .to_owned(),
            ));
        }
        let certificates = material::certificates(cert_pem.as_bytes())?;
        let signer = Signer::new(&certificates[0], key)?;
        let pair = Pair { cert_pem: cert_pem.to_owned(), key_pem: key_pem.to_owned() };
        Ok(Self { pair, signer })
    }

    /// The CA certificate, for trust bundles.
    pub fn cert_pem(&self) -> &str {
        &self.pair.cert_pem
    }

    /// The CA's private key. Anyone who holds it can issue certificates.
    pub fn key_pem(&self) -> &str {
        &self.pair.key_pem
    }

    /// Makes a certificate with a new key.
    ///
    /// # Errors
    ///
    /// [`Error::Material`] if a name cannot be encoded, or the certificate would not verify against this CA.
    pub fn issue(&self, request: &Request) -> Result<Pair, Error> {
        let mut params = subject::params(&request.common_name, &request.sans)?;
        subject::valid(&mut params, request.validity)?;
        subject::used_for(&mut params, request.usage);
        params.use_authority_key_identifier_extension = true;
        let key = generate()?;
        let draft = params.signed_by(&key, &self.signer.draft_issuer);
        let draft = draft.map_err(subject::cannot("a certificate"))?;
        Ok(Pair { cert_pem: self.finish(&draft, request.usage)?, key_pem: key.serialize_pem() })
    }

    /// Makes a CRL that lists `serials`, each in hexadecimal as [`inspect`] returns it.
    ///
    /// # Errors
    ///
    /// [`Error::Material`] if a serial number or the validity period is invalid.
    pub fn revocation_list(&self, serials: &[&str], validity: Validity) -> Result<String, Error> {
        let this_update = subject::time(validity.not_before)?;
        let revoked = serials.iter().map(|serial| {
            Ok(RevokedCertParams {
                serial_number: parse_serial(serial)?,
                revocation_time: this_update,
                reason_code: None,
                invalidity_date: None,
            })
        });
        let params = CertificateRevocationListParams {
            this_update,
            next_update: subject::time(validity.not_after)?,
            crl_number: validity.not_before.unsigned_abs().into(),
            issuing_distribution_point: None,
            revoked_certs: revoked.collect::<Result<_, Error>>()?,
            key_identifier_method: self.signer.key_identifier.clone(),
        };
        let draft =
            params.signed_by(&self.signer.draft_issuer).map_err(subject::cannot("a CRL"))?;
        Ok(crate::pem::encode("X509 CRL", &self.signer.finish(draft.der())?))
    }

    /// Issues a certificate for a CSR after checking the CSR's signature. Only the key, common name and SANs come from
    /// the CSR; the CA sets the usage and validity. The caller must first check that the requester is entitled to those
    /// names ([`super::requested`]).
    ///
    /// # Errors
    ///
    /// [`Error::Material`] when the request cannot be read or was not signed by its key, or as [`Self::issue`].
    pub fn sign(
        &self,
        request_pem: &str,
        usage: Usage,
        validity: Validity,
    ) -> Result<String, Error> {
        let mut request = request::read(request_pem)?;
        let asked = request::names(&request);
        let mut params = subject::params(&asked.common_name, &asked.sans)?;
        subject::valid(&mut params, validity)?;
        subject::used_for(&mut params, usage);
        params.use_authority_key_identifier_extension = true;
        request.params = params;
        let draft = request.signed_by(&self.signer.draft_issuer);
        self.finish(&draft.map_err(subject::cannot("a certificate"))?, usage)
    }

    /// Signs a certificate, and verifies it as a member would at the first second at which both it and the CA are valid.
    fn finish(&self, draft: &Certificate, usage: Usage) -> Result<String, Error> {
        let cert_pem = crate::pem::encode("CERTIFICATE", &self.signer.finish(draft.der())?);
        let (issued, ca) = (inspect(&cert_pem)?, inspect(self.cert_pem())?);
        if let Some(san) = issued.sans.iter().find(|san| !permits(self.cert_pem(), san)) {
            return Err(Error::Material(format!("the CA's name constraints do not permit {san}")));
        }
        verify_chain(&cert_pem, self.cert_pem(), usage, issued.not_before.max(ca.not_before))
            .map_err(|why| {
                Error::Material(format!("the CA cannot issue a usable certificate: {why}"))
            })?;
        Ok(cert_pem)
    }
}

fn parse_serial(text: &str) -> Result<SerialNumber, Error> {
    let bytes = base16ct::mixed::decode_vec(text);
    bytes.map(Into::into).map_err(|_| Error::Material(format!("{text:?} is not a serial number")))
}
