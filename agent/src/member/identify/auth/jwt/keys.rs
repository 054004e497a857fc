//! Loads JWT keys from the configured files.

use std::path::{Path, PathBuf};

use tls::pem::{Block, blocks};
use x509_parser::prelude::{FromDer, X509Certificate};
use x509_parser::x509::SubjectPublicKeyInfo;
use zeroize::Zeroizing;

use super::algorithm::{SigningKey, VerifyingKey, shared_key};
use super::error::{KeyError, KeyFileError};
use crate::config::{JwtAlgorithm, JwtSettings};

/// Maximum size of a key file.
const FILE_BYTES_MAX: u64 = 64 * 1024;

/// Maximum number of verification keys. A key rotation needs two.
const VERIFYING_MAX: usize = 8;

/// The bytes of the key files.
#[derive(PartialEq, Eq)]
pub(super) struct Files {
    public: Option<Vec<u8>>,
    private: Option<Zeroizing<Vec<u8>>>,
}

impl Files {
    /// Reads what the settings name.
    pub(super) fn read(settings: &JwtSettings) -> Result<Self, KeyError> {
        let public = settings.public_key.as_deref().map(|path| read(PUBLIC, path)).transpose()?;
        let private =
            settings.private_key.as_deref().map(|path| read(PRIVATE, path)).transpose()?;
        Ok(Self { public, private: private.map(Zeroizing::new) })
    }
}

const PUBLIC: &str = "pub-key";
const PRIVATE: &str = "priv-key";

fn read(option: &'static str, path: &Path) -> Result<Vec<u8>, KeyError> {
    bounded::read_file(path, FILE_BYTES_MAX).map_err(|error| {
        if bounded::is_too_large(&error) {
            let reason = KeyFileError::TooLarge(error);
            KeyError::Unusable { option, path: path.to_owned(), reason }
        } else {
            KeyError::Unreadable { option, path: path.to_owned(), error }
        }
    })
}

/// The signing key and the verification keys.
pub(super) struct Keys {
    /// `None` on a member that only verifies.
    pub(super) signing: Option<SigningKey>,
    pub(super) verifying: Vec<VerifyingKey>,
}

impl Keys {
    /// Parses the key files.
    pub(super) fn parse(settings: &JwtSettings, files: &Files) -> Result<Self, KeyError> {
        if settings.algorithm.is_hmac() {
            return secret(settings.algorithm, files);
        }
        let unusable = |option, path: &Option<PathBuf>| {
            let path = path.clone().unwrap_or_default();
            move |reason| KeyError::Unusable { option, path, reason }
        };
        let public = files.public.as_ref().map(|text| public_keys(settings.algorithm, text));
        let public = public.transpose().map_err(unusable(PUBLIC, &settings.public_key))?;
        let private = files.private.as_ref().map(|text| private_keys(settings.algorithm, text));
        let private = private.transpose().map_err(unusable(PRIVATE, &settings.private_key))?;
        let mut private = private.unwrap_or_default();
        let verifying = match public {
            // The first key signs, as in etcd. The others still verify, which keeps older tokens valid.
            None => private.iter().map(|private| private.public.clone()).collect(),
            Some(public) => match private.first() {
                Some(private) if !public.contains(&private.public) => {
                    return Err(KeyError::Mismatch);
                }
                _ => public,
            },
        };
        if verifying.is_empty() {
            return Err(KeyError::Missing);
        }
        let verifying = verifying
            .iter()
            .filter_map(|key| VerifyingKey::from_public(settings.algorithm, key))
            .collect();
        let signing = (!private.is_empty()).then(|| private.swap_remove(0).signing);
        Ok(Self { signing, verifying })
    }
}

/// As in etcd, the whole file is the secret, including a trailing newline.
fn secret(algorithm: JwtAlgorithm, files: &Files) -> Result<Keys, KeyError> {
    let secret = files.private.as_ref().filter(|secret| !secret.is_empty());
    let key = secret.and_then(|secret| shared_key(algorithm, secret)).ok_or(KeyError::Missing)?;
    Ok(Keys {
        signing: Some(SigningKey::Hmac(key.clone())),
        verifying: vec![VerifyingKey::Hmac(key)],
    })
}

/// A signing key and the bits of its public key.
struct Private {
    signing: SigningKey,
    public: Vec<u8>,
}

/// Every private key of the file.
fn private_keys(algorithm: JwtAlgorithm, text: &[u8]) -> Result<Vec<Private>, KeyFileError> {
    let keys = read_blocks(text)?.into_iter().filter(|block| block.label.ends_with("PRIVATE KEY"));
    let keys: Vec<_> = keys.map(|block| private_key(algorithm, block)).collect::<Result<_, _>>()?;
    if keys.is_empty() {
        return Err(KeyFileError::NoPrivateKey);
    }
    bounded(keys)
}

fn private_key(algorithm: JwtAlgorithm, block: Block) -> Result<Private, KeyFileError> {
    let line = block.line;
    if block.is_encrypted || block.label == "ENCRYPTED PRIVATE KEY" {
        return Err(KeyFileError::Encrypted { line });
    }
    SigningKey::from_der(algorithm, &Zeroizing::new(block.der))
        .map(|(signing, public)| Private { signing, public })
        .ok_or(KeyFileError::WrongPrivateKey { algorithm, line })
}

/// Every public key in the file, bare or in a certificate. Private keys are skipped.
fn public_keys(algorithm: JwtAlgorithm, text: &[u8]) -> Result<Vec<Vec<u8>>, KeyFileError> {
    let blocks = read_blocks(text)?.into_iter();
    let keys = blocks.filter_map(|block| public_key(algorithm, block).transpose());
    let keys: Vec<_> = keys.collect::<Result<_, _>>()?;
    if keys.is_empty() {
        return Err(KeyFileError::NoPublicKey);
    }
    bounded(keys)
}

fn public_key(algorithm: JwtAlgorithm, block: Block) -> Result<Option<Vec<u8>>, KeyFileError> {
    let Block { label, line, der, .. } = block;
    let key = match &*label {
        "PUBLIC KEY" => bare(&der),
        "RSA PUBLIC KEY" => Some(der),
        "CERTIFICATE" => certified(&der),
        _ if label.ends_with("PRIVATE KEY") || label.ends_with("PARAMETERS") => return Ok(None),
        _ => {
            return Err(KeyFileError::UnexpectedBlock { label, line });
        }
    };
    let key = key.ok_or(KeyFileError::MalformedPublicKey { line })?;
    if VerifyingKey::from_public(algorithm, &key).is_some() {
        Ok(Some(key))
    } else {
        Err(KeyFileError::WrongPublicKey { algorithm, line })
    }
}

fn bounded<T>(keys: Vec<T>) -> Result<Vec<T>, KeyFileError> {
    match keys.len() {
        count if count > VERIFYING_MAX => {
            Err(KeyFileError::TooManyKeys { count, limit: VERIFYING_MAX })
        }
        _ => Ok(keys),
    }
}

fn read_blocks(text: &[u8]) -> Result<Vec<Block>, KeyFileError> {
    blocks(text).map_err(KeyFileError::Pem)
}

fn bare(der: &[u8]) -> Option<Vec<u8>> {
    let (_, info) = SubjectPublicKeyInfo::from_der(der).ok()?;
    Some(info.subject_public_key.data.to_vec())
}

fn certified(der: &[u8]) -> Option<Vec<u8>> {
    let (_, certificate) = X509Certificate::from_der(der).ok()?;
    Some(certificate.public_key().subject_public_key.data.to_vec())
}
