//! Problems with a release that the operator must fix.

use crate::model::options::source::SourceError;
use crate::model::status::cause_in;
use crate::model::stored_state::FailedSource;

/// Why the configured release cannot be installed. The unit shows the message and keeps a working release.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum UnavailableRelease {
    #[error(transparent)]
    InvalidSource(SourceError),
    #[error("option source-sum is set without bin-source: set bin-source too, or reset source-sum")]
    ChecksumWithoutArchive,
    /// Juju did not deliver the resource. `reason` comes from the stored state.
    #[error("resource release: {}; attach it again", cause_in(without_tool(reason)))]
    UnreadableResource { reason: String },
    /// The stored record of a failed fetch, from this hook or a recent hook.
    #[error("{}", .0.message)]
    FetchFailed(FailedSource),
}

/// Juju's own message in the error of a hook tool. The whole error is already in the log.
fn without_tool(error: &str) -> &str {
    error.split_once("ERROR ").map_or(error, |(_, message)| message)
}
