//! Converts certificates and keys to plain PEM.

use rustls::pki_types::PrivateKeyDer;

use crate::{Error, material, pem};

/// The certificates of any file that a member can load, each as PEM without other text. There is at least one.
///
/// # Errors
///
/// [`Error::Material`] if the file has no certificate or cannot be parsed.
pub fn certificates_as_pem(file: &[u8]) -> Result<Vec<String>, Error> {
    Ok(material::certificates(file)?.iter().map(|der| pem::encode("CERTIFICATE", der)).collect())
}

/// The private key of any file that a member can load, as PEM without other text.
///
/// # Errors
///
/// [`Error::Material`] if the file has no key, or the key is encrypted.
pub fn key_as_pem(file: &[u8]) -> Result<String, Error> {
    let key = material::private_key(file)?;
    let label = match key {
        PrivateKeyDer::Pkcs1(_) => "RSA PRIVATE KEY",
        PrivateKeyDer::Sec1(_) => "EC PRIVATE KEY",
        _ => "PRIVATE KEY",
    };
    Ok(pem::encode(label, key.secret_der()))
}
