//! Notes, which a member can learn again from its peers, and the boot records of a self-healing member. Their content is
//! opaque here.

use super::DataDir;
use crate::data_dir::error::DataDirError;
use crate::data_dir::incarnation::Incarnation;
use crate::data_dir::state::{BootRecord, IncarnationPurpose, MemberFiles, Note};

impl DataDir {
    /// The lines of a note; empty if the file does not exist. A directory without a member uses its newest archive.
    ///
    /// # Errors
    /// When it cannot be read, is damaged, or is of a later release.
    pub fn note(&self, note: Note) -> Result<String, DataDirError> {
        if self.identity().is_none()
            && let Some(newest) = self.archives()?.pop()
        {
            return MemberFiles::at(&newest).note(note);
        }
        self.files().note(note)
    }

    /// Replaces a note, durably. Each of `lines` ends with a newline.
    ///
    /// # Errors
    /// When it cannot be written; the one before stays.
    pub fn write_note(&self, note: Note, lines: &str) -> Result<(), DataDirError> {
        self.files().write_note(note, lines)
    }

    /// The line that was recorded.
    ///
    /// # Errors
    /// When it cannot be read or is damaged.
    pub fn boot_record(&self, record: BootRecord) -> Result<Option<String>, DataDirError> {
        self.files().boot_record(record)
    }

    /// Records a line durably; `None` removes the record.
    ///
    /// # Errors
    /// When that cannot be written.
    pub fn set_boot_record(
        &self,
        record: BootRecord,
        line: Option<&str>,
    ) -> Result<(), DataDirError> {
        match line {
            Some(line) => self.files().write_boot_record(record, line),
            None => self.files().remove_boot_record(record),
        }
    }

    /// Stores the incarnation of a join request that was sent while the damaged previous member was still here.
    ///
    /// # Errors
    /// When that cannot be written.
    pub fn adopt_claim(&self, incarnation: Incarnation) -> Result<(), DataDirError> {
        self.files().write_incarnation(IncarnationPurpose::Claim, incarnation)
    }
}
