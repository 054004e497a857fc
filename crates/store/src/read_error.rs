//! Why a read failed.

use thiserror::Error;

use crate::history::HistoryError;

/// Why a read failed.
#[derive(Clone, Debug, Error)]
pub enum ReadError {
    /// An etcd error to return to the client.
    #[error(transparent)]
    Etcd(#[from] api::Error),
    /// The database failed, so the member must exit.
    #[error(transparent)]
    History(#[from] HistoryError),
}
