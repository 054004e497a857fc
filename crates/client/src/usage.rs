//! The Usage and UsageV2 calls: space by key prefix (docs/design/formats/diagnostics.md).

use std::cmp::Reverse;

use prost::Message;
use serde::Serialize;

use crate::{Method, Request, printable};

/// Enough levels to tell Kubernetes' resources apart, such as `/registry/pods/`.
pub const DEPTH_DEFAULT: u32 = 2;

/// The prefixes that fit a screen together with the lists of keys.
pub const LIMIT_DEFAULT: u32 = 20;

/// The deepest level of prefixes that a member reports.
pub const DEPTH_MAX: u32 = 16;

/// The most prefixes that a member reports.
pub const LIMIT_MAX: u32 = 500;

/// The name of the keys that are in no prefix, such as `session:1`. Every real prefix ends with `/`.
pub const NO_PREFIX: &str = "(no prefix)";

/// How many prefixes the advice for a NOSPACE alarm names.
const PREFIXES_NAMED: usize = 3;

/// Asks for the space that the v3 keys under a prefix take.
#[derive(Clone, PartialEq, Message)]
pub struct UsageRequest {
    /// Empty for all keys.
    #[prost(bytes = "vec", tag = "1")]
    pub prefix: Vec<u8>,
    /// The levels of `/`-separated prefixes to report below `prefix`, up to [`DEPTH_MAX`].
    #[prost(uint32, tag = "2")]
    pub depth: u32,
    /// How many of the largest prefixes to report, up to [`LIMIT_MAX`].
    #[prost(uint32, tag = "3")]
    pub limit: u32,
}

/// Asks for the space that v2 keys take. The credentials are those of `/v2/keys`, in the call's metadata.
#[derive(Clone, PartialEq, Message)]
pub struct UsageV2Request {
    /// The prefix is the path of a directory.
    #[prost(message, required, tag = "1")]
    pub query: UsageRequest,
}

/// The space that the keys take which the caller may read.
#[derive(Clone, PartialEq, Message, Serialize)]
pub struct UsageResponse {
    /// All keys under the requested prefix.
    #[prost(message, required, tag = "1")]
    pub total: Usage,
    /// The largest prefixes, largest first. Each includes the prefixes below it.
    #[prost(message, repeated, tag = "2")]
    pub prefixes: Vec<Usage>,
    /// The number of smaller prefixes that the limit left out.
    #[prost(uint64, tag = "3")]
    pub prefixes_omitted: u64,
    /// The keys with the largest current version, largest first.
    #[prost(message, repeated, tag = "4")]
    pub largest_keys: Vec<Usage>,
    /// The keys with the most uncompacted revisions, most first.
    #[prost(message, repeated, tag = "5")]
    pub most_rewritten_keys: Vec<Usage>,
    /// The caller's permissions cover only a part of the requested prefix.
    #[prost(bool, tag = "6")]
    pub is_partial: bool,
    /// The keys without a further `/`-separated level, which are in none of the prefixes. Its name is empty. `None`
    /// for depth 0.
    #[prost(message, optional, tag = "7")]
    pub unprefixed: Option<Usage>,
}

/// The space that one prefix or one key takes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Message, Serialize)]
pub struct Usage {
    /// The prefix or key.
    #[prost(bytes = "vec", tag = "1")]
    #[serde(serialize_with = "printable::serialize")]
    pub name: Vec<u8>,
    /// `name` is only the beginning of a very long key.
    #[prost(bool, tag = "2")]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_truncated: bool,
    /// Keys that exist now.
    #[prost(uint64, tag = "3")]
    pub keys: u64,
    /// The size of the current versions, with keys and metadata.
    #[prost(uint64, tag = "4")]
    pub live_bytes: u64,
    /// The size of the older versions and deletions, which a compaction frees.
    #[prost(uint64, tag = "5")]
    pub history_bytes: u64,
    /// Keys with a lease or a v2 TTL.
    #[prost(uint64, tag = "6")]
    pub leased_keys: u64,
    /// Versions and deletions that have not been compacted.
    #[prost(uint64, tag = "7")]
    pub revisions: u64,
    /// The sum of the existing keys' versions: their writes since creation.
    #[prost(uint64, tag = "8")]
    pub writes: u64,
}

impl Request for UsageRequest {
    type Response = UsageResponse;
    const METHOD: Method = Method::Usage;
    const READS: bool = true;
}

impl Request for UsageV2Request {
    type Response = UsageResponse;
    const METHOD: Method = Method::UsageV2;
    const READS: bool = true;
}

impl Usage {
    /// The bytes that count towards the quota.
    pub fn bytes(&self) -> u64 {
        self.live_bytes.saturating_add(self.history_bytes)
    }
}

impl UsageResponse {
    /// The listed prefix with the most history outside of any other listed prefix, and the bytes of that history.
    pub fn most_history(&self) -> Option<(&[u8], u64)> {
        self.disjoint_prefixes(|usage| usage.history_bytes).first().copied()
    }

    /// The prefixes with their `size` outside of any other listed prefix, largest first. No byte is counted twice.
    fn disjoint_prefixes(&self, size: fn(&Usage) -> u64) -> Vec<(&[u8], u64)> {
        let mut shares: Vec<_> = self.prefixes.iter().map(|it| (&*it.name, size(it))).collect();
        for child in &self.prefixes {
            let contains_child = |name: &[u8]| child.name.starts_with(name) && child.name != name;
            let ancestors = shares.iter_mut().filter(|(name, _)| contains_child(name));
            if let Some((_, bytes)) = ancestors.max_by_key(|(name, _)| name.len()) {
                *bytes = bytes.saturating_sub(size(child));
            }
        }
        shares.extend(self.unprefixed.as_ref().map(|it| (NO_PREFIX.as_bytes(), size(it))));
        shares.retain(|(_, bytes)| *bytes > 0);
        shares.sort_by_key(|(_, bytes)| Reverse(*bytes));
        shares
    }
}

/// The three largest disjoint prefixes of both APIs: each with whether it is a v2 path, and its bytes. The keys in no
/// prefix count as one, named [`NO_PREFIX`].
pub fn largest_prefixes<'a>(
    v3: &'a UsageResponse,
    v2: &'a UsageResponse,
) -> Vec<(&'a [u8], bool, u64)> {
    let mut all = Vec::new();
    for (usage, is_v2) in [(v3, false), (v2, true)] {
        all.extend(
            usage
                .disjoint_prefixes(Usage::bytes)
                .into_iter()
                .map(|(name, bytes)| (name, is_v2, bytes)),
        );
    }
    all.sort_by_key(|(.., bytes)| Reverse(*bytes));
    all.truncate(PREFIXES_NAMED);
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disjoint_prefixes_leave_out_the_bytes_of_their_children() {
        let sizes = [("/r/", 90), ("/r/pods/", 60), ("/a/", 50), ("/r/events/", 30), ("/a/b/", 1)];
        let usage = |(name, live_bytes): (&str, u64)| Usage {
            name: name.into(),
            live_bytes,
            ..Usage::default()
        };
        let response = UsageResponse { prefixes: sizes.map(usage).into(), ..Default::default() };
        let expected = [("/r/pods/", 60), ("/a/", 49), ("/r/events/", 30), ("/a/b/", 1)];
        assert_eq!(
            response.disjoint_prefixes(Usage::bytes),
            expected.map(|(name, bytes)| (name.as_bytes(), bytes))
        );
    }

    #[test]
    fn keys_in_no_prefix_are_named() {
        let usage =
            |name: &str, live_bytes| Usage { name: name.into(), live_bytes, ..Usage::default() };
        let prefixes = vec![usage("/a/", 30), usage("/a/b/", 30)];
        let response =
            UsageResponse { prefixes, unprefixed: Some(usage("", 70)), ..Default::default() };
        let expected = [(NO_PREFIX.as_bytes(), false, 70), (&b"/a/b/"[..], false, 30)];
        assert_eq!(largest_prefixes(&response, &UsageResponse::default()), expected);
    }
}
