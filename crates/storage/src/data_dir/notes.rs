//! What a member remembers of its peers and can learn again; docs/design/formats/identity.md.

use super::{DataDir, DataDirError, MEMBER, sealed};

/// A line-based file whose loss a member can tolerate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Note {
    /// How much of the log each member has acknowledged.
    Acknowledged,
    /// The addresses that the host names in peer URLs resolved to.
    Addresses,
    /// The last backup that was reported to the cluster.
    Backup,
    /// The peer URLs of the other members.
    Peers,
    /// The terms of the committed log, and whether the member is fenced after a fork.
    History,
    /// Which peers ran release 0.1 at their last handshake.
    Releases,
    /// Hashes of the root passwords that the member last saw in its Secret.
    RootPassword,
}

impl Note {
    pub(super) fn file(self) -> &'static str {
        match self {
            Self::Acknowledged => "acknowledged",
            Self::Addresses => "addresses",
            Self::Backup => "backup",
            Self::Peers => "peers",
            Self::History => "history",
            Self::Releases => "releases",
            Self::RootPassword => "root-password",
        }
    }

    fn title(self) -> String {
        format!("quorate {} 1\n", self.file())
    }
}

impl DataDir {
    /// The lines of a note; empty if the file does not exist. A directory without a member uses its newest archive.
    ///
    /// # Errors
    /// When it cannot be read, is damaged, or is of a later release.
    pub fn note(&self, note: Note) -> Result<String, DataDirError> {
        let archive = if self.identity().is_none() { self.archives()?.pop() } else { None };
        let path = archive.unwrap_or_else(|| self.path.join(MEMBER)).join(note.file());
        let Some(text) = sealed::read(&path)? else { return Ok(String::new()) };
        text.strip_prefix(&note.title()).map(str::to_owned).ok_or(DataDirError::Newer { path })
    }

    /// Replaces a note, durably. Each of `lines` ends with a newline.
    ///
    /// # Errors
    /// When it cannot be written; the one before stays.
    pub fn write_note(&self, note: Note, lines: &str) -> Result<(), DataDirError> {
        sealed::write(&self.path.join(MEMBER).join(note.file()), &(note.title() + lines))
    }
}
