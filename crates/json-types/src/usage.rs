//! The response of `POST /v1/usage`.

use serde::{Deserialize, Serialize};

/// The space that the keys take.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct UsageReport {
    /// All keys under the requested prefix.
    pub total: UsageRow,
    /// The largest prefixes, largest first. Each includes the prefixes below it.
    pub prefixes: Vec<UsageRow>,
    /// The number of smaller prefixes that the limit left out.
    pub prefixes_omitted: u64,
    /// The keys with the largest current version, largest first.
    pub largest_keys: Vec<UsageRow>,
    /// The keys with the most uncompacted revisions, most first.
    pub most_rewritten_keys: Vec<UsageRow>,
    /// The caller's permissions cover only a part of the requested prefix.
    pub is_partial: bool,
    /// The keys without a further `/`-separated level, which are in none of the prefixes. Its name is empty. `None`
    /// for depth 0.
    pub unprefixed: Option<UsageRow>,
}

/// The space that one prefix or one key takes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct UsageRow {
    /// The prefix or key, escaped for terminals.
    pub name: String,
    /// `name` is only the beginning of a very long key.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_truncated: bool,
    /// Keys that exist now.
    pub keys: u64,
    /// The size of the current versions, with keys and metadata.
    pub live_bytes: u64,
    /// The size of the older versions and deletions, which a compaction frees.
    pub history_bytes: u64,
    /// Keys with a lease or a v2 TTL.
    pub leased_keys: u64,
    /// Versions and deletions that have not been compacted.
    pub revisions: u64,
    /// The sum of the existing keys' versions: their writes since creation.
    pub writes: u64,
}
