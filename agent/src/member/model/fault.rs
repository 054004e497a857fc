//! Maps internal failures of this member to client errors.

use api::Error;
use store::ReadError;

/// Converts a failed read into the client's error.
///
/// An unreadable row is reported as an internal error; the details go to the log only.
pub fn read(error: ReadError) -> Error {
    match error {
        ReadError::Etcd(error) => error,
        ReadError::History(error) => {
            tracing::error!(%error, "could not read from the database");
            Error::Internal("etcdserver: the database could not be read".to_owned())
        }
    }
}

/// The outcome of a proposal is of another kind than the proposal: a bug, not the client's fault.
pub fn mismatched_reply() -> Error {
    Error::Internal("etcdserver: the response type does not match the request".to_owned())
}
