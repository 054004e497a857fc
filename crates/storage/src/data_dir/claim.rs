//! The incarnations of a directory that has no identity yet: one for join requests and another for bootstrapping.
//!
//! An incarnation is durable before any peer sees it, so peers recognize the directory after a crash. A joining
//! member gets the membership that it was already granted, and an initial member is admitted to the cluster that
//! the others have started meanwhile.

use std::path::Path;

use super::DataDirError;
use super::identity::Incarnation;
use super::sealed;

const INCARNATION: &str = "incarnation ";

/// What the incarnation was generated for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum IncarnationPurpose {
    /// Joining an existing cluster.
    Claim,
    /// Bootstrapping a new cluster.
    Bootstrap,
}

impl IncarnationPurpose {
    /// The name of the file.
    pub(super) fn file(self) -> &'static str {
        match self {
            Self::Claim => "claim",
            Self::Bootstrap => "founder",
        }
    }

    fn title(self) -> &'static str {
        match self {
            Self::Claim => "quorate claim 1",
            Self::Bootstrap => "quorate founder 1",
        }
    }
}

/// Reads the incarnation stored in the directory `member`, if any.
pub(super) fn read(
    member: &Path,
    purpose: IncarnationPurpose,
) -> Result<Option<Incarnation>, DataDirError> {
    let path = member.join(purpose.file());
    let Some(text) = sealed::read(&path)? else { return Ok(None) };
    let mut lines = text.lines();
    if lines.next() != Some(purpose.title()) {
        return Err(DataDirError::Newer { path });
    }
    let incarnation = lines.next().and_then(|line| line.strip_prefix(INCARNATION)?.parse().ok());
    incarnation.map(Some).ok_or_else(|| DataDirError::Damaged {
        path,
        reason: "the incarnation is missing or invalid".to_owned(),
    })
}

/// Stores the incarnation durably.
pub(super) fn write(
    member: &Path,
    purpose: IncarnationPurpose,
    incarnation: Incarnation,
) -> Result<(), DataDirError> {
    let text = format!("{}\n{INCARNATION}{incarnation}\n", purpose.title());
    sealed::write(&member.join(purpose.file()), &text)
}
