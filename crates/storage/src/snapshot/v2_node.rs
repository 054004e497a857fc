//! Keys of the v2 API in a snapshot.

use std::sync::Arc;

use bytes::Buf;
use rusqlite::Connection;
use store::v2::Node;

use super::format::{RECORD_V2_NODE, damaged, put_record};
use crate::backend::BackendError;
use crate::backend::schema::digest::Digests;
use crate::backend::schema::table::Table;

/// Adds records for the nodes after the path `after`, until the chunk reaches about `end`. Returns the path to
/// continue after (`None` at the end) and the number of records.
pub(super) fn put(
    connection: &Connection,
    after: &str,
    found: &mut Digests,
    chunk: &mut Vec<u8>,
    end: usize,
) -> rusqlite::Result<(Option<Arc<str>>, u64)> {
    let mut statement =
        connection.prepare_cached("SELECT * FROM v2_node WHERE path > ?1 ORDER BY path")?;
    let mut nodes = statement.query([after])?;
    let (mut last, mut records) = (Arc::from(after), 0);
    let digest = found.of_mut(Table::V2_NODE.name);
    while chunk.len() < end {
        let Some(node) = nodes.next()? else { return Ok((None, records)) };
        Table::V2_NODE.count(node, 0, digest)?;
        let path = node.get_ref(0)?.as_str()?;
        let length = u32::try_from(path.len()).expect("paths are far below 4 GiB").to_le_bytes();
        put_record(chunk, RECORD_V2_NODE, &[&length, path.as_bytes(), node.get_ref(1)?.as_blob()?]);
        last = Arc::from(path);
        records += 1;
    }
    Ok((Some(last), records))
}

/// Takes a record apart: the path and the encoded node.
pub(super) fn take(mut payload: &[u8]) -> Result<(&str, &[u8]), BackendError> {
    let cut = || damaged("a v2 key is truncated");
    let length = payload.try_get_u32_le().map_err(|_| cut())? as usize;
    let (path, node) = payload.split_at_checked(length).ok_or_else(cut)?;
    let path = std::str::from_utf8(path)
        .map_err(|_| damaged("the path of a v2 key is not valid UTF-8"))?;
    Node::from_bytes(node).map_err(|error| damaged(error.to_string()))?;
    Ok((path, node))
}
