//! A certificate with its key, loaded as a pair.

use std::path::Path;
use std::sync::Arc;

use rustls::sign::{CertifiedKey, SingleCertAndKey};

use crate::Error;
use crate::contents::Contents;
use crate::facts::CertificateFields;
use crate::file::{FILE_BYTES_MAX, at};
use crate::material::{certificates, private_key};
use crate::provider::{KEY_TYPES, provider};

/// The certificate chain and key that a client or server presents.
#[derive(Debug)]
pub(crate) struct Identity {
    pub(crate) shown: Arc<SingleCertAndKey>,
    pub(crate) not_after: i64,
}

impl Identity {
    /// Reads both files. Rejects a certificate and key that do not match, as happens when only one has been replaced so
    /// far.
    pub(crate) fn read(cert: &Path, key: &Path, contents: &mut Contents) -> Result<Self, Error> {
        let chain =
            certificates(&contents.read(cert, FILE_BYTES_MAX)?).map_err(|why| at(cert, why))?;
        let secret =
            private_key(&contents.read(key, FILE_BYTES_MAX)?).map_err(|why| at(key, why))?;
        let leaf = chain.first().expect("the certificate chain is not empty");
        let facts = CertificateFields::read(leaf).map_err(|why| at(cert, why))?;
        let signer = provider()
            .key_provider
            .load_private_key(secret)
            .map_err(|_| at(key, format!("the key cannot be used: use {KEY_TYPES}")))?;
        let public = signer.public_key().map(|public| public.to_vec());
        if let Some(public) = public.filter(|public| *public != facts.public_key) {
            let has_key =
                |der| CertificateFields::read(der).is_ok_and(|facts| facts.public_key == public);
            let (shown, secret) = (cert.display(), key.display());
            return Err(match chain.iter().position(|der| has_key(der)) {
                Some(index) => at(
                    cert,
                    format!(
                        "certificate {} in the file matches the key {secret}: put that certificate first, \
                     followed by its issuers up to the CA",
                        index + 1
                    ),
                ),
                None => at(
                    key,
                    format!(
                        "the key does not match the certificate {shown}: use a matching certificate and key"
                    ),
                ),
            });
        }
        let shown = Arc::new(SingleCertAndKey::from(CertifiedKey::new(chain, signer)));
        Ok(Self { shown, not_after: facts.not_after })
    }
}
