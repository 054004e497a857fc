//! The reasons for rejecting a request on `etcd-client`.

use super::{CERTIFICATE_BYTES_MAX, GRANTS_MAX, SUBJECT_BYTES_MAX};
use crate::features::access::etcd_client::requests::UnreadableCertificate;
use crate::model::options::values::shown;

/// Why a request gets no user. The requirer reads the message, so no variant names another application.
#[derive(Debug, thiserror::Error)]
pub(crate) enum AdmissionError {
    #[error(transparent)]
    Unreadable(UnreadableCertificate),
    #[error("mtls-cert is not a PEM certificate: correct it")]
    NotPem,
    #[error(
        "the certificate is too large: use at most {CERTIFICATE_BYTES_MAX} bytes, {SUBJECT_BYTES_MAX} for its subject"
    )]
    CertificateTooLarge,
    #[error("mtls-cert is a CA certificate or X.509 v1: use a client certificate")]
    CaCertificate,
    #[error("{0}; use another certificate")]
    Unverifiable(tls::Error),
    #[error("the certificate needs a common name: use no control characters")]
    InvalidCommonName,
    #[error("there are already {GRANTS_MAX} users: remove a relation")]
    TooManyUsers,
    #[error("user `{}` exists: assign it in option etcd-client-users", shown(name))]
    UserExists { name: String },
    #[error("common name `{}` belongs to another user: use another name", shown(name))]
    NameTaken { name: String },
    #[error("too many common names since the members started: use an earlier one")]
    TooManyNames,
    /// No new name or prefix is granted: the invalid option may be meant to protect it.
    #[error("an option of the provider is invalid: see its status")]
    InvalidPolicy,
    #[error("the request has no prefix: set one, or see option etcd-client-all-keys")]
    MissingPrefix,
    #[error("the prefix is invalid: use 1 to {bytes_max} bytes and no control character")]
    InvalidPrefix { bytes_max: usize },
    #[error("prefix `{}` overlaps that of another application: use another prefix", shown(prefix))]
    PrefixTaken { prefix: String },
    /// An application with all keys may keep its keys there without a reservation.
    #[error("prefix `{}` overlaps another one: see option etcd-client-all-keys", shown(prefix))]
    WellKnownPrefix { prefix: String },
    #[error("prefix `{}` overlaps an existing user's: see etcd-client-users", shown(prefix))]
    PrefixOfExistingUser { prefix: String },
    #[error("another client could read the keys in `{}`: see etcd-client-all-keys", shown(prefix))]
    PrefixExposed { prefix: String },
    #[error("the relation has used {count_max} prefixes: use an earlier one, or relate again")]
    TooManyPrefixes { count_max: usize },
}
