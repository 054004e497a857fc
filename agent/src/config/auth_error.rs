//! Errors in the authentication settings.

use std::io;
use std::path::PathBuf;

/// Why root's initial password is unusable. No variant holds the password.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RootPasswordError {
    #[error("the password is longer than {bytes_max} bytes; use a shorter password")]
    TooLong { bytes_max: usize },
    #[error("cannot read {}: {error}", path.display())]
    Unreadable { path: PathBuf, error: io::Error },
    #[error("{} is empty; write the password into it", .0.display())]
    EmptyFile(PathBuf),
}

/// Why the value of `--auth-token` is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum AuthTokenError {
    #[error(
        "expected simple, or jwt,sign-method=<method>,priv-key=<file>,pub-key=<file>,ttl=<duration>"
    )]
    UnknownType,
    #[error("expected name=value, found {0}")]
    NoEqualsSign(String),
    #[error("{0} is given twice")]
    DuplicateOption(String),
    #[error("jwt needs sign-method=<method>")]
    NoSignMethod,
    #[error(
        "unknown sign-method {0}: expected an RS, PS, ES or HS algorithm such as RS256, or EdDSA"
    )]
    UnknownSignMethod(String),
    #[error("jwt needs priv-key=<file>, or pub-key=<file> to verify only")]
    NoKey,
    #[error("expected a ttl such as 5m, found {0}")]
    InvalidTtl(String),
}
