//! etcd's v2 store. etcd keeps it only in memory: it is the JSON in the newest raft snapshot plus the later WAL entries.
//!
//! The membership (`/0`), the keys (`/1`) and the users and roles (`/2`) share one index, and a request may compare
//! that index. So all three are replayed, and the keys and users are extracted afterwards.

use std::collections::BTreeMap;

use bytes::Bytes;
use prost::Message;
use serde::Deserialize;
use store::v2::auth_paths::{ENABLED, ROLES, SWITCH_VERSION, USERS, place};
use store::v2::{Content, Expected, Index, New, Node, Path, Request, Tree, UnixNanos, Write};

use super::messages::{V2Envelope, V2Request};
use crate::format::records::StoredMember;

const KEYS: &str = "/1";
const AUTH: &str = "/2";
/// Stands in for the nodes of the membership, of which only the effect on the index matters after the snapshot.
const PLACEHOLDER: &str = "/0/placeholder";

/// Go's zero time, which a node without a TTL has.
const NEVER: &str = "0001-01-01T00:00:00Z";

/// Why the v2 store in a raft snapshot cannot be read.
#[derive(Debug, thiserror::Error)]
pub(super) enum V2StoreError {
    #[error("cannot read the v2 store, or its keys are more than 60 levels deep: {0}")]
    Json(serde_json::Error),
    #[error("the v2 index {0} is out of range")]
    IndexOutOfRange(u64),
    #[error(transparent)]
    Path(store::v2::Error),
    #[error("a v2 key has an invalid expiry time: {0}")]
    Expiry(chrono::ParseError),
}

/// A copy of etcd's v2 store, with etcd's paths.
#[derive(Default)]
pub(super) struct V2Store {
    tree: Tree,
    /// Writes to paths that Quorate cannot hold.
    skipped: usize,
    /// A node was deleted or has expired, so clients may know the index although no key is left.
    has_deleted: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct SavedStore {
    root: SavedNode,
    current_index: u64,
    stats: Option<SavedStats>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct SavedStats {
    delete_success: u64,
    compare_and_delete_success: u64,
    expire_count: u64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct SavedNode {
    path: String,
    created_index: u64,
    modified_index: u64,
    expire_time: String,
    value: String,
    /// `null` for a file.
    children: Option<BTreeMap<String, SavedNode>>,
}

/// The write to the v2 store in the data of a normal entry, if there is one.
pub(super) fn request_of(data: &Bytes) -> Option<V2Request> {
    let writes =
        |request: &V2Request| matches!(&request.method[..], b"PUT" | b"POST" | b"DELETE" | b"SYNC");
    if let Some(bare) = V2Request::decode(data.clone()).ok().filter(writes) {
        return Some(bare);
    }
    let envelope = V2Envelope::decode(data.clone()).ok()?;
    let internal = envelope.cluster_version_set.or(envelope.member_attributes_set);
    envelope.v2.filter(writes).or_else(|| internal.map(|_| internal_write()))
}

/// A write that etcd makes for its membership or cluster version.
pub(super) fn internal_write() -> V2Request {
    V2Request { method: "PUT".into(), path: PLACEHOLDER.into(), ..V2Request::default() }
}

impl V2Store {
    /// Parses the data of a raft snapshot.
    pub fn from_json(json: &[u8]) -> Result<Self, V2StoreError> {
        let mut store = Self::default();
        if json.is_empty() {
            return Ok(store);
        }
        let saved: SavedStore = serde_json::from_slice(json).map_err(V2StoreError::Json)?;
        if saved.current_index > i64::MAX.cast_unsigned() / 2 {
            return Err(V2StoreError::IndexOutOfRange(saved.current_index));
        }
        store.has_deleted = saved.stats.is_some_and(|stats| {
            [stats.delete_success, stats.compare_and_delete_success, stats.expire_count] != [0; 3]
        });
        let mut nodes = vec![saved.root];
        while let Some(saved) = nodes.pop() {
            let path = Path::parse(&saved.path).map_err(V2StoreError::Path)?;
            let content = match saved.children {
                Some(_) => Content::Directory,
                None => Content::File(saved.value.into()),
            };
            let (created, modified) = (Index(saved.created_index), Index(saved.modified_index));
            let expires = expiry(&saved.expire_time)?;
            nodes.extend(saved.children.into_iter().flat_map(BTreeMap::into_values));
            if !path.is_root() {
                store.tree.put(path, Node { content, created, modified, expires });
            }
        }
        if saved.current_index > 0 {
            store.tree.restart_history(Index(saved.current_index));
        }
        Ok(store)
    }

    /// Applies a request as etcd does. A request that etcd rejected changes nothing here either.
    pub fn apply(&mut self, request: &V2Request) {
        // etcd's responses and snapshots replace invalid UTF-8 too.
        let text = |bytes: &Bytes| String::from_utf8_lossy(bytes).into_owned();
        let Ok(path) = Path::parse(&text(&request.path)) else {
            self.skipped += 1;
            return self.apply(&internal_write());
        };
        let expected = Expected::from_parameters(&text(&request.prev_value), request.prev_index);
        let new = New {
            value: text(&request.value).into(),
            directory: request.dir,
            expires: (request.expiration != 0).then_some(UnixNanos(request.expiration)),
            refresh: request.refresh,
        };
        let write = match &request.method[..] {
            b"SYNC" => Write::Expire(u32::MAX),
            b"POST" => Write::CreateInOrder(path, New { refresh: false, ..new }),
            // The root of the keys is read-only.
            _ if path.as_str() == KEYS => return,
            b"PUT" => Write::put(path, request.prev_exist, expected, new),
            _ => Write::delete(path, expected, request.dir, request.recursive),
        };
        let applied = self.tree.apply(&Request { at: UnixNanos(request.time), write });
        self.has_deleted |= applied.iter().flatten().any(|applied| !applied.removed.is_empty());
    }

    /// The index of the last write, including etcd's own.
    pub fn index(&self) -> Index {
        self.tree.index()
    }

    /// The peer URLs and learner flag of a member.
    pub fn member(&self, id: u64) -> Option<StoredMember> {
        let path = Path::parse(&format!("/0/members/{id:x}/raftAttributes")).ok()?;
        let listing = self.tree.get(&path, false, UnixNanos(0)).ok()?;
        serde_json::from_str(listing.nodes.first()?.1.value()?).ok()
    }

    /// The keys, users and roles under Quorate's paths, and the number of keys that are left out.
    pub fn convert(self) -> (Tree, usize) {
        let (mut tree, mut skipped, auth) = (Tree::default(), self.skipped, place(&[]));
        for (path, node) in self.tree.nodes() {
            let below = |top| path.as_str().strip_prefix(top).filter(|it| it.starts_with('/'));
            if let Some(Ok(key)) = below(KEYS).map(Path::parse) {
                // In etcd any client may write this key, but here it would define users.
                if key == auth || key.is_below(&auth) {
                    skipped += 1
                } else {
                    tree.put(key, node.clone())
                }
            } else if let Some(record) = below(AUTH) {
                add_auth_record(&mut tree, record, node);
            }
        }
        if tree.nodes_total() > 0 || self.has_deleted {
            // One above etcd's index: a client that waits for an event that it has not seen must read again.
            tree.restart_history(self.tree.index().next());
        }
        (tree, skipped)
    }
}

/// Users and roles have the same JSON in etcd and Quorate.
fn add_auth_record(tree: &mut Tree, record: &str, node: &Node) {
    let parts: Vec<&str> = record.split('/').skip(1).collect();
    let content = match (&parts[..], node.value().map(|value| &**value)) {
        ([ENABLED], Some("true")) => Content::File(SWITCH_VERSION.to_string().into()),
        ([USERS | ROLES, _], Some(_)) => node.content.clone(),
        _ => return,
    };
    for depth in 0..parts.len() {
        tree.put(place(&parts[..depth]), Node { content: Content::Directory, ..node.clone() });
    }
    tree.put(place(&parts), Node { content, ..node.clone() });
}

/// A time beyond the year 2262 counts as never, as for a new key.
fn expiry(text: &str) -> Result<Option<UnixNanos>, V2StoreError> {
    if text == NEVER {
        return Ok(None);
    }
    let time = chrono::DateTime::parse_from_rfc3339(text);
    let time = time.map_err(V2StoreError::Expiry)?;
    // etcd treats all times before 2000 as "no TTL".
    const YEAR_2000_S: i64 = 946_684_800;
    if time.timestamp() < YEAR_2000_S {
        return Ok(None);
    }
    Ok(time.timestamp_nanos_opt().map(UnixNanos))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn index_is_kept_when_all_keys_were_deleted() {
        let index_after = |methods: &[&'static str]| {
            let mut store = V2Store::default();
            store.apply(&internal_write());
            for method in methods {
                store.apply(&V2Request {
                    method: (*method).into(),
                    path: "/1/a".into(),
                    ..V2Request::default()
                });
            }
            store.convert().0.index()
        };
        assert_eq!(index_after(&[]), Index(0));
        assert_eq!(index_after(&["PUT", "DELETE"]), Index(4));
    }
}
