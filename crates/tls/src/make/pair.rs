//! Keys, requests, and a certificate together with its key.

use std::fmt;
use std::path::Path;

use linux::files::{self, Access};
use rcgen::{KeyPair, PKCS_RSA_SHA256, RsaKeySize};

use super::subject;
use crate::file::at;
use crate::provider::KEY_TYPES;
use crate::{Error, material};

/// Only the owner reads a key.
const KEY_MODE: u32 = 0o600;
const CERT_MODE: u32 = 0o644;

/// A certificate and its key. The `Debug` output omits the key.
#[derive(Clone, PartialEq, Eq)]
pub struct Pair {
    /// The certificate.
    pub cert_pem: String,
    /// The private key, PKCS#8.
    pub key_pem: String,
}

impl fmt::Debug for Pair {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pair").field("cert_pem", &self.cert_pem).finish_non_exhaustive()
    }
}

impl Pair {
    /// Writes both files, each atomically and durably; only the owner can read the key. The key is written first. A
    /// reload between the two writes sees a mismatched pair and keeps its loaded certificate.
    ///
    /// # Errors
    ///
    /// [`Error::File`] if either file cannot be written.
    pub fn write(&self, cert: &Path, key: &Path) -> Result<(), Error> {
        replace(key, &self.key_pem, KEY_MODE)?;
        replace(cert, &self.cert_pem, CERT_MODE)
    }
}

/// A new key, PKCS#8 PEM.
///
/// # Errors
///
/// [`Error::Material`] if the system's random number generator fails.
pub fn new_key() -> Result<String, Error> {
    Ok(generate()?.serialize_pem())
}

/// A new RSA key, PKCS#8 PEM, for CAs that sign only RSA keys. Every CA accepts its 2048 bits, and a longer key would
/// slow each handshake.
///
/// # Errors
///
/// [`Error::Material`] if the system's random number generator fails.
pub fn new_rsa_key() -> Result<String, Error> {
    let key = KeyPair::generate_rsa_for(&PKCS_RSA_SHA256, RsaKeySize::_2048);
    Ok(key.map_err(subject::cannot("an RSA key"))?.serialize_pem())
}

pub(super) fn generate() -> Result<KeyPair, Error> {
    KeyPair::generate().map_err(subject::cannot("a key"))
}

/// Parses a PEM private key for signing.
pub(super) fn key(key_pem: &str) -> Result<KeyPair, Error> {
    let der = material::private_key(key_pem.as_bytes())?;
    KeyPair::try_from(&der)
        .map_err(|_| Error::Material(format!("the private key cannot be used: use {KEY_TYPES}")))
}

fn replace(path: &Path, text: &str, mode: u32) -> Result<(), Error> {
    files::replace(path, text.as_bytes(), Access::Masked(mode))
        .map_err(|error| at(path, format!("cannot be written: {error}")))
}
