//! Errors in the `backup-*` options.

use crate::model::options::values::{OptionTypeError, shown};

/// Why a `backup-*` option is invalid. No variant holds a value that may be a password or a private key.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BackupOptionError {
    /// The value has the wrong type.
    #[error(transparent)]
    WrongType(#[from] OptionTypeError),
    /// `backup-keep` is out of range.
    #[error("option backup-keep is {keep}: use a number from 1 to {keep_max}")]
    KeepOutOfRange {
        /// The configured value.
        keep: i64,
        /// The largest valid value.
        keep_max: i64,
    },
    /// An interval is not a duration, or is out of range.
    #[error("option {name} is `{}`: use a duration from 1s to 365d, such as 90m", shown(given))]
    InvalidInterval {
        /// The option's name.
        name: String,
        /// The configured value.
        given: String,
    },
    /// `backup-directory` is relative, or unsafe in a systemd unit file.
    #[error(
        "option backup-directory is `{}`: use an absolute path of letters, digits and ._-+",
        shown(given)
    )]
    InvalidDirectory {
        /// The configured value.
        given: String,
    },
    /// `backup-directory` is not a directory on this machine.
    #[error(
        "option backup-directory is `{}`: create or mount that directory on this machine",
        shown(given)
    )]
    MissingDirectory {
        /// The configured value.
        given: String,
    },
    /// The secret in `backup-user` cannot be read, or lacks a key.
    #[error(
        "option backup-user: use a secret with keys username and password, and run juju grant-secret"
    )]
    UnusableUserSecret,
    /// `backup-user` lacks the name or the password, or has a control character.
    #[error("option backup-user: use name:password, or the URI of a secret")]
    InvalidUser,
    /// `backup-encrypt-to` is not a usable list of public keys.
    #[error("option backup-encrypt-to {0}: use age public keys, or none")]
    InvalidRecipients(RecipientsError),
    /// The secret in `backup-identity` cannot be read, or lacks its key.
    #[error(
        "option backup-identity: use the URI of a secret with key identity, and run juju grant-secret"
    )]
    UnusableIdentitySecret,
}

/// What is wrong with the keys in `backup-encrypt-to`. The message follows the option's name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RecipientsError {
    /// The value has only comments and separators.
    #[error("has no key")]
    Empty,
    /// A key has the wrong prefix or checksum.
    #[error("has an invalid key")]
    InvalidKey,
    /// The list exceeds quoratectl's limit.
    #[error("has more than 16 keys")]
    TooMany,
    /// A classical key would defeat the post-quantum keys.
    #[error("mixes post-quantum and other keys")]
    MixedKinds,
}
