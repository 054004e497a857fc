//! Errors of loading JWT keys.

use std::io;
use std::path::PathBuf;

use thiserror::Error;
use tls::pem::PemError;

use crate::config::JwtAlgorithm;

/// Why the keys cannot be used.
#[derive(Debug, Error)]
pub enum KeyError {
    /// A file cannot be read.
    #[error("{option}: could not read {path}: {error}")]
    Unreadable {
        /// The `--auth-token` option that names the key file.
        option: &'static str,
        /// The file.
        path: PathBuf,
        /// The I/O error.
        error: io::Error,
    },
    /// A file does not contain a usable key.
    #[error("{option}: {path} {reason}")]
    Unusable {
        /// The `--auth-token` option that names the key file.
        option: &'static str,
        /// The file.
        path: PathBuf,
        /// Why the key is unusable.
        reason: KeyFileError,
    },
    /// No key is configured.
    #[error("no key configured: set priv-key=<file>, or pub-key=<file> to verify only")]
    Missing,
    /// The signing key matches none of the public keys.
    #[error("the key in priv-key matches none of the keys in pub-key")]
    Mismatch,
}

/// What is wrong with a key file. Displays as a clause that follows the file's path.
#[derive(Debug, Error)]
pub enum KeyFileError {
    /// The file exceeds the size limit.
    #[error("is too large for a key file: {0}")]
    TooLarge(io::Error),
    /// The file is not valid PEM.
    #[error("cannot be read: {0}")]
    Pem(PemError),
    /// No PEM block of `priv-key` is a private key.
    #[error("contains no private key in PEM format")]
    NoPrivateKey,
    /// No PEM block of `pub-key` is a public key or a certificate.
    #[error("contains no public key in PEM format")]
    NoPublicKey,
    /// A private key has a passphrase.
    #[error("contains an encrypted key at line {line}: remove the passphrase (openssl pkey)")]
    Encrypted {
        /// The line at which the PEM block begins.
        line: usize,
    },
    /// A private key is malformed, or is for another algorithm.
    #[error("contains no private key for {algorithm:?} at line {line}")]
    WrongPrivateKey {
        /// The configured `sign-method`.
        algorithm: JwtAlgorithm,
        /// The line at which the PEM block begins.
        line: usize,
    },
    /// A public key is for another algorithm.
    #[error("contains a public key that is not for {algorithm:?} at line {line}")]
    WrongPublicKey {
        /// The configured `sign-method`.
        algorithm: JwtAlgorithm,
        /// The line at which the PEM block begins.
        line: usize,
    },
    /// A public key or certificate is not valid DER.
    #[error("contains a malformed public key at line {line}")]
    MalformedPublicKey {
        /// The line at which the PEM block begins.
        line: usize,
    },
    /// A PEM block of `pub-key` is neither a key nor a certificate.
    #[error("contains {label} at line {line}, which is not a public key: remove it")]
    UnexpectedBlock {
        /// The text after `BEGIN`.
        label: String,
        /// The line at which the PEM block begins.
        line: usize,
    },
    /// The file has more keys than a token is verified against.
    #[error("contains {count} keys; the limit is {limit}")]
    TooManyKeys {
        /// The number of keys in the file.
        count: usize,
        /// The maximum number of keys.
        limit: usize,
    },
}
