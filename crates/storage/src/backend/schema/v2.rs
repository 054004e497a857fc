//! Storage of v2 keys.

#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::sync::Arc;

use rusqlite::Connection;
use rusqlite::types::ValueRef;
use store::Loader;
use store::v2::{Applied, Event, Index, Malformed, Node, Path, Tree};

use super::digest::Digests;
use super::table::Table;
use super::tables::Tables;
use crate::backend::error::damaged;

/// A transaction's changes to the v2 tree. They are written at its end: each node once and in table order, and only
/// the events that the history still keeps.
#[derive(Default)]
pub(crate) struct Changes {
    /// In the order of the writes; `None` removes the node.
    nodes: Vec<(Path, Option<Node>)>,
    /// The new events, at most as many as the v2 history holds.
    events: VecDeque<Arc<Event>>,
    /// Events before this one are no longer kept.
    from: Index,
}

impl Changes {
    pub fn add(&mut self, applied: &Applied) {
        self.nodes.extend(applied.removed.iter().map(|path| (path.clone(), None)));
        self.nodes.extend(applied.written.iter().cloned().map(|(path, node)| (path, Some(node))));
        self.from = applied.events_from;
        while self.events.front().is_some_and(|event| event.index() < self.from) {
            self.events.pop_front();
        }
        self.events.push_back(applied.event.clone());
    }

    pub fn write(&mut self, connection: &Tables) -> rusqlite::Result<()> {
        if self.events.is_empty() {
            return Ok(());
        }
        self.write_nodes(connection)?;
        // Delete old events first, so that the new ones reuse their pages.
        remove_events_before(connection, self.from)?;
        let mut events = self.events.drain(..);
        events.try_for_each(|event| put_event(connection, event.index().0, &event.to_bytes()))
    }

    fn write_nodes(&mut self, connection: &Tables) -> rusqlite::Result<()> {
        let mut nodes = std::mem::take(&mut self.nodes);
        // Stable: the last write to a path stays the last.
        nodes.sort_by(|(one, _), (other, _)| one.as_str().cmp(other.as_str()));
        for (path, node) in nodes.chunk_by(|one, other| one.0 == other.0).filter_map(<[_]>::last) {
            match node {
                Some(node) => put_node(connection, path.as_str(), &node.to_bytes())?,
                None => connection.remove(Table::V2_NODE, &[path.as_str().into()])?,
            }
        }
        Ok(())
    }
}

/// The index of the last write.
pub(crate) fn index(connection: &Connection) -> rusqlite::Result<Index> {
    // A stopped member's database may have format 1.
    if !connection.table_exists(None, Table::V2_EVENT.name)? {
        return Ok(Index(0));
    }
    let last_event = "SELECT coalesce(max(idx), 0) FROM v2_event";
    let index: i64 = connection.query_row(last_event, [], |row| row.get(0))?;
    Ok(Index(index.cast_unsigned()))
}

/// Raises the index for a cluster that skips `revisions` v3 revisions, and discards the events.
pub(crate) fn skip_indexes(connection: &Tables, revisions: u64) -> rusqlite::Result<()> {
    let Some(raised) = index(connection)?.after_skipping(revisions) else { return Ok(()) };
    remove_events_before(connection, raised)?;
    let mut tree = Tree::default();
    tree.restart_history(raised);
    tree.events().try_for_each(|event| put_event(connection, event.index().0, &event.to_bytes()))
}

fn remove_events_before(connection: &Tables, index: Index) -> rusqlite::Result<()> {
    connection.remove_where(
        Table::V2_EVENT,
        "SELECT * FROM v2_event WHERE idx < ?1",
        "DELETE FROM v2_event WHERE idx < ?1",
        &[ValueRef::Integer(index.0.cast_signed())],
    )
}

fn put_node(connection: &Tables, path: &str, node: &[u8]) -> rusqlite::Result<()> {
    connection.put(Table::V2_NODE, path.into(), node.into())
}

fn put_event(connection: &Tables, index: u64, event: &[u8]) -> rusqlite::Result<()> {
    connection.put(Table::V2_EVENT, ValueRef::Integer(index.cast_signed()), event.into())
}

/// Stores a node received in a snapshot.
pub(crate) fn receive_node(connection: &Tables, path: &str, node: &[u8]) -> rusqlite::Result<()> {
    put_node(connection, path, node)
}

/// Stores an event received in a snapshot.
pub(crate) fn receive_event(connection: &Tables, index: u64, event: &[u8]) -> rusqlite::Result<()> {
    put_event(connection, index, event)
}

/// Loads the v2 tree into the store. A damaged row is an error: skipping it would make the members diverge.
pub(crate) fn load(
    connection: &Connection,
    loader: &mut Loader,
    found: &mut Digests,
) -> rusqlite::Result<()> {
    let malformed = |error: Malformed| damaged(1, &error.to_string());
    Table::V2_NODE.each(connection, found, |row| {
        loader.v2_node(row.get_ref(0)?.as_str()?, row.get_ref(1)?.as_blob()?).map_err(malformed)
    })?;
    Table::V2_EVENT.each(connection, found, |row| {
        loader.v2_event(row.get_ref(1)?.as_blob()?).map_err(malformed)
    })
}
