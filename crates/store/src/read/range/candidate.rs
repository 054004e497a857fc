//! A row that may belong to a sorted or filtered range response.

use super::{Stop, View};
use crate::index::{At, Entry};
use crate::model::ids::Revision;
use crate::model::record::{Record, RecordView};
use crate::state::store::Store;

/// The fields that filters and sorting use, and the record if it is in memory.
pub(super) struct Candidate {
    pub revision: Revision,
    pub create: i64,
    pub version: i64,
    pub record: Option<Record>,
    /// Length of the record, bytes.
    pub size: u32,
    /// The record was already cached, rather than loaded for this response.
    is_hot: bool,
    /// `create` and `version` must be read from the record, which may have to be loaded first.
    in_record: bool,
}

impl Candidate {
    /// The version of `entry` as of `main`.
    pub fn new(store: &Store, entry: &Entry, main: i64) -> Option<Self> {
        match entry.at(main) {
            At::Absent => None,
            At::Newest => {
                let record = store.newest_in_memory(entry).cloned();
                Some(Self {
                    revision: entry.revision(),
                    create: entry.create(),
                    version: entry.version(),
                    size: entry.size(),
                    is_hot: record.is_some(),
                    record,
                    in_record: false,
                })
            }
            At::Past { revision, size } => {
                let record = store.fresh(revision).cloned();
                Some(Self {
                    revision,
                    create: 0,
                    version: 0,
                    size,
                    is_hot: record.is_some(),
                    record,
                    in_record: true,
                })
            }
        }
    }

    /// Fills in `create` and `version`, loading the record if they require it or if `with_record` is set.
    pub fn complete<V: View>(&mut self, view: &V, with_record: bool) -> Result<(), Stop> {
        if self.record.is_none() && (self.in_record || with_record) {
            self.record = Some(view.load(self.revision)?);
        }
        if let (true, Some(record)) = (self.in_record, &self.record) {
            let fields = record.view();
            (self.create, self.version) = (fields.create_revision, fields.version);
        }
        Ok(())
    }

    /// Bytes of the record if [`Self::complete`] read it from the history, else 0.
    pub fn loaded_bytes(&self) -> usize {
        if self.is_hot || self.record.is_none() { 0 } else { self.size as usize }
    }

    /// Frees memory while the row waits to be sent: drops the value for `keys_only`, and otherwise drops a record that
    /// can be reloaded from the database.
    pub fn shrink<V: View>(&mut self, view: &V, keys_only: bool) -> Result<(), Stop> {
        if keys_only {
            self.complete(view, true)?;
            let key = self
                .record
                .as_ref()
                .map(|record| Record::encode(&RecordView { value: &[], ..record.view() }));
            self.size = key.as_ref().map_or(0, |key| key.as_bytes().len() as u32);
            self.record = key;
        } else if !self.is_hot {
            self.record = None;
        }
        Ok(())
    }

    /// The value, once completed with the record.
    pub fn value(&self) -> &[u8] {
        self.record.as_ref().map_or(&[], |record| record.view().value)
    }
}
