//! Errors of reading age keys. No variant holds a private key.

use std::io;
use std::path::PathBuf;

/// Why a file of public or private keys cannot be read.
#[derive(Debug, thiserror::Error)]
pub(super) enum KeyFileError {
    #[error("a private key was given on the command line")]
    PrivateKeyAsPath,
    #[error("cannot read {}: {error}", path.display())]
    Unreadable { path: PathBuf, error: io::Error },
}

/// Why the values of `--encrypt-to` are invalid.
#[derive(Debug, thiserror::Error)]
pub(super) enum RecipientError {
    #[error(transparent)]
    File(KeyFileError),
    #[error("{0} contains no key")]
    EmptyFile(String),
    #[error("a private key was given")]
    PrivateKey,
    #[error("key {position} is not an age public key")]
    Malformed { position: usize },
    #[error("more than {limit} keys were given")]
    TooMany { limit: usize },
    #[error("post-quantum keys (age1pq1...) cannot be combined with other keys")]
    MixedKeyTypes,
}

/// Why a text is not a list of private keys. Displays as a clause that follows the file's or variable's name.
#[derive(Debug, thiserror::Error)]
pub(super) enum IdentityError {
    #[error("contains no key")]
    Empty,
    #[error("contains a public key instead of a private key")]
    PublicKey,
    #[error("is not an age private key (AGE-SECRET-KEY-...)")]
    Malformed,
}
