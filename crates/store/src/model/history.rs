//! How the store reaches versions that are no longer in memory, and the errors of a read.

use std::ops::ControlFlow;

use thiserror::Error;

use crate::model::change::RowKind;
use crate::model::ids::Revision;
use crate::model::record::Record;

/// Read access to the rows on disk, including those not yet committed.
///
/// Every row that was handed out in a [`crate::Change`] can be read back at once, committed to the
/// database or not. Calls block on I/O; they are made off the asynchronous threads or for few rows.
pub trait History: Send + Sync {
    /// The record of one row.
    ///
    /// # Errors
    /// When the row cannot be read; its absence is an error too, because callers request only revisions that are in the
    /// index.
    fn load(&self, revision: Revision) -> Result<Record, HistoryError>;

    /// The records of several rows, in the order of `revisions`. Rows that are stored together are read together.
    ///
    /// # Errors
    /// As [`Self::load`].
    fn load_many(&self, revisions: &[Revision]) -> Result<Vec<Record>, HistoryError> {
        revisions.iter().map(|revision| self.load(*revision)).collect()
    }

    /// The record of one row, if reading it needs no wait for the disk. Otherwise, and after an error, ask [`Self::load`].
    fn load_without_waiting(&self, _revision: Revision) -> Option<Record> {
        None
    }

    /// Visits the encoded records from `first` to the end of the main revision `to`, in order, until told to stop.
    /// `visit` may read the history.
    ///
    /// # Errors
    /// When a row cannot be read.
    fn scan_encoded(
        &self,
        first: Revision,
        to: i64,
        visit: &mut EncodedRowVisitor<'_>,
    ) -> Result<(), HistoryError>;

    /// As [`Self::scan_encoded`], with a copy of each record.
    ///
    /// # Errors
    /// When a row cannot be read.
    fn scan_from(
        &self,
        first: Revision,
        to: i64,
        visit: &mut dyn FnMut(Revision, RowKind, Record) -> ControlFlow<()>,
    ) -> Result<(), HistoryError> {
        let mut outcome = Ok(());
        self.scan_encoded(first, to, &mut |revision, kind, encoded| match stored_record(
            revision, encoded,
        ) {
            Ok(record) => visit(revision, kind, record),
            Err(error) => {
                outcome = Err(error);
                ControlFlow::Break(())
            }
        })?;
        outcome
    }

    /// As [`Self::scan_from`], for the rows with `from <= main <= to`.
    ///
    /// # Errors
    /// When a row cannot be read.
    fn scan(
        &self,
        from: i64,
        to: i64,
        visit: &mut dyn FnMut(Revision, RowKind, Record) -> ControlFlow<()>,
    ) -> Result<(), HistoryError> {
        self.scan_from(Revision::new(from, 0), to, visit)
    }
}

/// Takes one row of a scan, with its encoded `mvccpb.KeyValue`.
pub type EncodedRowVisitor<'a> = dyn FnMut(Revision, RowKind, &[u8]) -> ControlFlow<()> + 'a;

/// Copies the record of a row that a scan has visited.
pub(crate) fn stored_record(revision: Revision, encoded: &[u8]) -> Result<Record, HistoryError> {
    Record::from_encoded(encoded)
        .map_err(|error| HistoryError::Io(format!("the row of revision {revision} is {error}")))
}

/// A row could not be read. This is fatal: the member's state no longer matches the replicated log.
#[derive(Clone, Debug, Error)]
pub enum HistoryError {
    /// The index names a row that the database does not have.
    #[error("revision {0} is in the index but not in the database")]
    Missing(Revision),
    /// The database failed or returned a damaged row.
    #[error("reading the database: {0}")]
    Io(String),
}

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
