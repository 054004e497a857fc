//! The witness: a store outside the members' disks that records that a cluster was bootstrapped. It holds one text
//! value, changed only by compare-and-swap, and does not vote.

use std::time::Duration;

use futures::future::BoxFuture;

/// The error of a witness, backup store or restore source. The agent implements those, each with its own error type.
/// This crate only displays the error, which must fit on one line and include its cause.
pub type ExternalError = Box<dyn std::error::Error + Send + Sync>;

/// Stores the marker of one cluster. An error never means that the marker is missing.
pub trait Witness: Send + Sync {
    /// The witness's location, for messages.
    fn place(&self) -> String;

    /// Whether an uninstall may delete the witness and keep the members' disks. A missing marker then does not prove
    /// that a silent member has no data.
    fn is_deleted_on_uninstall(&self) -> bool {
        false
    }

    /// Reads the current content.
    fn read(&self) -> BoxFuture<'_, Result<WitnessReading, ExternalError>>;

    /// Stores `text` if the content still equals `seen`. Returns false otherwise.
    fn swap<'a>(
        &'a self,
        seen: &'a WitnessReading,
        text: &'a str,
    ) -> BoxFuture<'a, Result<bool, ExternalError>>;
}

/// What a witness held at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WitnessReading {
    /// The marker; `None` when it is certain that there is none.
    pub text: Option<String>,
    /// Why a missing marker is inconclusive, for example a witness that restarted without storage. One line.
    pub doubt: Option<String>,
    /// The uptime of a witness that loses its content on restart; `None` if it is durable.
    pub volatile_uptime: Option<Duration>,
}
