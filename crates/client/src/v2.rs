//! The responses of the v2 API, as `quoratectl` and a member's discovery client decode them.

use http::HeaderMap;
use serde::Deserialize;

/// The error code for a key that does not exist.
pub const KEY_NOT_FOUND: u32 = 100;
/// The error code for a failed comparison.
pub const COMPARE_FAILED: u32 = 101;
/// The error code for a key that already exists.
pub const KEY_EXISTS: u32 = 105;

/// A key or a directory. The server omits the fields that are empty.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Node {
    /// The full path; empty for the root directory.
    pub key: String,
    /// Whether the node is a directory.
    pub dir: bool,
    /// Empty for a directory.
    pub value: String,
    /// The entries of a directory, if the response lists any.
    pub nodes: Option<Vec<Node>>,
    /// The index of the write that created the node.
    pub created_index: u64,
    /// The index of the last write to the node.
    pub modified_index: u64,
    /// The expiry time in RFC 3339 format, if the node has a TTL.
    pub expiration: Option<String>,
    /// Seconds until the node expires; zero if the node has no TTL.
    pub ttl: i64,
}

impl Node {
    /// The last segment of the key.
    pub fn name(&self) -> &str {
        self.key.rsplit('/').next().unwrap_or_default()
    }
}

/// The store's index from the header `X-Etcd-Index`; 0 without that header.
pub fn etcd_index(headers: &HeaderMap) -> u64 {
    let header = headers.get("x-etcd-index");
    header.and_then(|value| value.to_str().ok()?.parse().ok()).unwrap_or_default()
}
