//! Converts certificates and keys to plain PEM.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rustls::pki_types::PrivateKeyDer;

use crate::{Error, material};

/// The bytes that fill a line of 64 characters (RFC 7468, section 2).
const LINE_BYTES: usize = 48;

/// The certificates of any file that a member can load, each as PEM without other text. There is at least one.
///
/// # Errors
///
/// [`Error::Material`] if the file has no certificate or cannot be parsed.
pub fn certificates_as_pem(file: &[u8]) -> Result<Vec<String>, Error> {
    Ok(material::certificates(file)?.iter().map(|der| pem("CERTIFICATE", der)).collect())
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
    Ok(pem(label, key.secret_der()))
}

pub(super) fn pem(label: &str, der: &[u8]) -> String {
    let lines = String::from_iter(der.chunks(LINE_BYTES).map(|line| STANDARD.encode(line) + "\n"));
    format!("-----BEGIN {label}-----\n{lines}-----END {label}-----\n")
}
