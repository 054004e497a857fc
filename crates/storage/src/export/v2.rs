//! The v2 keys of an export.

use store::v2::{Event, Path};

use super::uncommitted::merge;
use super::{Export, damaged};
use crate::backend::BackendError;
use crate::backend::schema::table::Table;

impl Export {
    /// Every v2 node: its path and its encoding.
    ///
    /// # Errors
    /// Any error from `visit`; also if the database cannot be read or has a damaged row.
    pub fn each_v2_node<E: From<BackendError>>(
        &self,
        visit: impl FnMut(&str, &[u8]) -> Result<(), E>,
    ) -> Result<(), E> {
        merge(&self.uncommitted.v2_nodes, visit, |stored| {
            self.each_pair(Table::V2_NODE, &["SELECT * FROM v2_node ORDER BY path"], |row| {
                Ok(stored(row.get_ref(0)?.as_str()?, row.get_ref(1)?.as_blob()?))
            })
        })
    }

    /// The most recent v2 events, oldest first.
    ///
    /// # Errors
    /// Any error from `visit`; also if the database cannot be read or has a damaged row.
    pub fn each_v2_event<E: From<BackendError>>(
        &self,
        mut visit: impl FnMut(Event) -> Result<(), E>,
    ) -> Result<(), E> {
        let decode = |index: &u64, bytes: &[u8]| {
            if *index < self.uncommitted.v2_events_from {
                return Ok(());
            }
            let event = Event::from_bytes(bytes).map_err(damaged(1));
            visit(event.map_err(|error| E::from(self.failed(&error)))?)
        };
        merge(&self.uncommitted.v2_events, decode, |stored| {
            self.each_pair(Table::V2_EVENT, &["SELECT * FROM v2_event ORDER BY idx"], |row| {
                let index: i64 = row.get(0)?;
                Ok(stored(&index.cast_unsigned(), row.get_ref(1)?.as_blob()?))
            })
        })
    }

    /// Whether there is a v2 node at `path`.
    ///
    /// # Errors
    /// When the database cannot be read.
    pub fn has_v2_node(&self, path: &Path) -> Result<bool, BackendError> {
        if let Some(node) = self.uncommitted.v2_nodes.get(path.as_str()) {
            return Ok(node.is_some());
        }
        let sql = "SELECT 1 FROM v2_node WHERE path = ?1";
        let found = self.tables().prepare(sql).and_then(|mut it| it.exists([path.as_str()]));
        found.map_err(|error| self.failed(&error))
    }
}
